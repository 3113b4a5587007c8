// `zkpeer observe --changes`: every committed transaction as a line of JSON on standard output.

import process from "node:process";
import { setTimeout } from "node:timers";
import { hex, type Zxid } from "../../base/ids.ts";
import { type Consumer, Feed } from "../../tools/feed/feed.ts";
import { type Bookmark, markAt } from "../../tools/feed/bookmark.ts";
import { sourceOf } from "../../tools/feed/peer_source.ts";
import type { Peer } from "../../server/peer/peer.ts";
import { readableJson } from "../../base/text/safe.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { Position } from "../../host/wiring/position.ts";
import { txnJson, txnPaths } from "../frame/show.ts";
import type { View, ViewContext } from "./observation.ts";
import { LineQueue, processOutlet } from "./output.ts";

/** How long the reader may take for the last lines when the command is asked to stop. */
const LAST_LINES_MS = 1000;

export interface ChangesOptions {
  readonly withData: boolean;
  readonly showsSecrets: boolean;
  /** Only transactions with a matching path are printed. Empty: all are. */
  readonly paths: readonly RegExp[];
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
  readonly #lines: LineQueue<Bookmark>;
  readonly #position: Position | null;
  readonly #after: Bookmark | null;
  readonly #savePosition = (): void => this.#position?.save();
  #feed: Feed | null = null;
  #hasReader = true;

  constructor(context: ViewContext, options: ChangesOptions) {
    this.#context = context;
    this.#options = options;
    const named = options.after === null ? null : markAt(options.after);
    this.#position = options.isKept ? new Position(context.config.dataDir, named) : null;
    this.#after = this.#position?.mark ?? named;
    process.on("exit", this.#savePosition); // when the reader has closed the output
    const outlet = processOutlet(() => {
      this.#hasReader = false;
      context.end(0);
    });
    this.#lines = new LineQueue(outlet, options.bytesMax, (mark) => {
      if (!this.#hasReader) return;
      this.#position?.reach(mark);
      this.#feed?.goOn();
    });
  }

  started(peer: Peer): void {
    const { ports } = this.#context;
    const consumer: Consumer = {
      begin: ({ lastZxid }) => this.#position?.reach(markAt(lastZxid)),
      txn: (txn, mark) => this.#print(txn, mark),
      hasRoom: () => this.#lines.hasRoom,
      level: (tree) => {
        if (tree !== null) this.#position?.confirm();
      },
      gap: ({ why, isForeign }) => {
        if (isForeign) this.#position?.end();
        this.#end(why);
        return "end";
      },
    };
    const options = { after: this.#after, bytesMax: this.#options.bytesMax, needsProof: false };
    this.#feed = new Feed(sourceOf(peer, ports.disk), consumer, options, ports);
  }

  joined(): void {
    this.#feed?.joined();
  }

  left(): void {
    this.#feed?.left();
  }

  committed(txn: Txn): void {
    this.#feed?.committed(txn);
  }

  treeReplaced(zxid: Zxid): void {
    this.#feed?.treeReplaced(zxid);
  }

  /** A slow reader still gets the buffered lines, unless the command is asked to stop. */
  async finish(asked: Promise<void>): Promise<void> {
    this.#feed?.close();
    const late = asked.then(() =>
      new Promise<void>((done) => void setTimeout(done, LAST_LINES_MS).unref())
    );
    await Promise.race([this.#lines.emptied(), late]);
    this.#savePosition();
    process.off("exit", this.#savePosition);
  }

  #print(txn: Txn, mark: Bookmark): void {
    const { withData, showsSecrets, bytesMax, paths } = this.#options;
    if (paths.length > 0 && !mayTouch(txn, paths)) return this.#lines.skipTo(mark);
    if (this.#lines.push(readableJson(txnJson(txn, withData, showsSecrets)), mark)) return;
    this.#feed?.close();
    this.#end(
      `the reader of standard output is too slow: ${bytesMax / 2 ** 20} MiB wait for it, ` +
        `and there is no room for transaction ${hex(mark.zxid)}`,
    );
  }

  #end(why: string): void {
    this.#context.log.note("error", "observe", `the changes end here: ${why}`);
    this.#context.end(1);
  }
}

/** Servers before 3.6 do not tell which znodes end with a session. */
const mayTouch = ({ body }: Txn, globs: readonly RegExp[]): boolean =>
  (body.kind === "closeSession" && body.paths === null) ||
  txnPaths(body).some((path) => globs.some((glob) => glob.test(path)));
