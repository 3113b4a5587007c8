// `zkpeer observe --changes`: every committed transaction as a line of JSON on standard output.

import process from "node:process";
import { clearTimeout, setTimeout } from "node:timers";
import { hex, type Zxid } from "../../base/ids.ts";
import { Changes } from "../../feed/finality.ts";
import { keptLog } from "../../feed/kept_log.ts";
import { askMissed, whyMissing } from "../../feed/missed.ts";
import type { Peer } from "../../peer/peer.ts";
import type { Closable } from "../../ports.ts";
import type { Txn } from "../../txn/txn.ts";
import { txnJson } from "../data/show.ts";
import type { View, ViewContext } from "./observation.ts";
import { LineQueue, processOutlet } from "./output.ts";
import { Position } from "./position.ts";
import { readableJson } from "../../text/safe.ts";

/** How long the reader may take for the last lines when the command is asked to stop. */
const LAST_LINES_MS = 1000;
/** The pause before the leader is asked again for missed transactions. */
const AGAIN_MS = 500;

export interface ChangesOptions {
  readonly withData: boolean;
  /** How many bytes of lines may wait for the reader. */
  readonly bytesMax: number;
  /**
   * The last transaction that the reader has. Null: the one that the data folder names; without
   * one, the output begins when the observer joins.
   */
  readonly after: Zxid | null;
  /** The data folder is kept and stores the position of the output. */
  readonly isKept: boolean;
}

export class ChangesView implements View {
  readonly ownsOutput = true;
  readonly #context: ViewContext;
  readonly #options: ChangesOptions;
  readonly #changes: Changes;
  readonly #lines: LineQueue;
  readonly #position: Position | null;
  readonly #savePosition = (): void => this.#position?.save();
  #peer: Peer | null = null;
  #asking: Closable | null = null;
  #again: ReturnType<typeof setTimeout> | null = null;
  #isOver = false;

  constructor(context: ViewContext, options: ChangesOptions) {
    this.#context = context;
    this.#options = options;
    this.#position = options.isKept ? new Position(context.config.dataDir) : null;
    process.on("exit", this.#savePosition); // when the reader has closed the output
    const outlet = processOutlet(() => context.end(0));
    this.#lines = new LineQueue(outlet, options.bytesMax, (zxid) => {
      this.#position?.reach(zxid);
      this.#changes.goOn();
    });
    this.#changes = new Changes({
      change: (txn) => this.#print(txn),
      hasRoom: () => this.#lines.hasRoom,
      missing: (after, upTo) => this.#find(after, upTo),
      broken: (why) => this.#broken(why),
    }, { after: options.after ?? this.#position?.zxid ?? null, bytesMax: options.bytesMax });
  }

  started(peer: Peer): void {
    this.#peer = peer;
    if (peer.tree !== null) this.#changes.started(peer.tree.lastZxid);
  }

  joined({ tree }: Peer): void {
    if (tree === null) return;
    this.#changes.established(tree.lastZxid);
    if (this.#position?.zxid === null) this.#position.reach(this.#changes.last);
  }

  left(): void {
    this.#changes.ended();
  }

  committed(txn: Txn): void {
    this.#changes.committed(txn);
  }

  treeReplaced(zxid: Zxid): void {
    this.#changes.treeReplaced(zxid);
  }

  /** A slow reader still gets the buffered lines, unless the command is asked to stop. */
  async finish(asked: Promise<void>): Promise<void> {
    this.#isOver = true;
    this.#asking?.close();
    if (this.#again !== null) clearTimeout(this.#again);
    const late = asked.then(() =>
      new Promise<void>((done) => void setTimeout(done, LAST_LINES_MS).unref())
    );
    await Promise.race([this.#lines.emptied(), late]);
    this.#savePosition();
    process.off("exit", this.#savePosition);
  }

  #print(txn: Txn): void {
    const { withData, bytesMax } = this.#options;
    const { zxid } = txn.header;
    if (this.#lines.push(readableJson(txnJson(txn, withData)), zxid)) return;
    this.#changes.end(
      `the reader of standard output is too slow: ${bytesMax / 2 ** 20} MiB wait for it, ` +
        `and there is no room for transaction ${hex(zxid)}`,
    );
  }

  // ---- what the observer has missed -------------------------------------------------------------

  #find(after: Zxid, upTo: Zxid): void {
    const { ports } = this.#context;
    const peer = this.#peer;
    if (peer === null) return;
    const kept = keptLog(ports.disk, peer.store.dirs.logs, after, upTo, (why) => {
      this.#changes.end(why);
    });
    if (kept !== null) return this.#changes.found(kept);
    this.#ask(peer, after, upTo, 0);
  }

  #ask(peer: Peer, after: Zxid, upTo: Zxid, tries: number): void {
    if (this.#isOver) return;
    const { log } = this.#context;
    const later = (why: string): void => {
      log.note("debug", "observe", "asking again for the transactions that were missed", { why });
      this.#again = setTimeout(() => this.#ask(peer, after, upTo, tries + 1), AGAIN_MS);
    };
    const side = peer.guest?.sideLink() ?? null;
    if (side === null) return later("there is no leader");
    this.#asking = askMissed(after, side, peer.newClock(), (missed) => {
      if (missed.kind === "found") return this.#changes.found(missed.txns.values());
      const why = whyMissing(missed, after, upTo);
      if (why !== null) this.#changes.end(why);
      else later(missed.kind === "failed" ? missed.why : missed.kind);
    });
  }

  #broken(why: string): void {
    this.#context.log.note("error", "observe", `the changes end here: ${why}`);
    this.#context.end(1);
  }
}
