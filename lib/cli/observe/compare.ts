// `zkpeer observe --compare`: compares the digests of all members. If a member differs or has no
// digest, reads its znodes to find the place. Prints the result and ends.

import { addressText } from "../../base/address.ts";
import { hex, type Zxid } from "../../base/ids.ts";
import { type ZkClient, ZkError } from "../../client/client.ts";
import { Input } from "../../codec/input.ts";
import { Output } from "../../codec/output.ts";
import { commonTop, type Digests, digestsAgree, judge, type Seen } from "../../observe/compare.ts";
import { readable } from "../../text/safe.ts";
import type { Peer } from "../../peer/peer.ts";
import { readStat } from "../../records/data.ts";
import type { Tree } from "../../tree/tree.ts";
import { ErrorCode } from "../../txn/opcodes.ts";
import { askMember, type Place } from "./ask_members.ts";
import { connect } from "../../wiring/connect.ts";
import type { View, ViewContext } from "./observation.ts";

/** Znodes that are read between two syncs. */
const BATCH = 100;
const TRIES = 5;
const AGAIN_MS = 200;
const CONNECT_MS = 15_000;
/** The search stops after this many differences. */
const DIFFERENCES_MAX = 1000;
/** How many differences are printed for a member. */
const SHOWN = 5;
/** Each member writes these znodes for itself. */
const OWN = /^\/zookeeper\/config$|\/zookeeper_stats$/;

export interface CompareOptions {
  readonly places: (peer: Peer) => readonly Place[];
  /** The most znodes that are read from one member. */
  readonly znodesMax: number;
}

interface Reading {
  readonly different: Map<string, string>;
  read: number;
  /** Znodes that we may not read. */
  hidden: number;
  /** Znodes that changed at every attempt. */
  changing: number;
}

export class CompareView implements View {
  readonly ownsOutput = true;
  readonly #context: ViewContext;
  readonly #options: CompareOptions;
  #hasBegun = false;
  #client: ZkClient | null = null;
  #isOver = false;

  constructor(context: ViewContext, options: CompareOptions) {
    this.#context = context;
    this.#options = options;
  }

  joined(peer: Peer): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    this.#compareAll(peer).then((areEqual) => this.#context.end(areEqual ? 0 : 1));
  }

  left(): void {}

  committed(): void {}

  finish(): Promise<void> {
    this.#isOver = true;
    this.#client?.abandon();
    return Promise.resolve();
  }

  #say(text: string): void {
    this.#context.io.stdout.write(`${text}\n`);
  }

  async #compareAll(peer: Peer): Promise<boolean> {
    const places = this.#options.places(peer);
    const answers = await Promise.all(places.map((place) => askMember(place, "hash")));
    const digests = answers.map((answer) => digestsOf(answer ?? ""));
    const leader = places.findIndex(({ sid }) => sid === peer.guest?.leader);
    // Our tree is the leader's: it came from the leader, and each transaction contains the digest
    // after it.
    const ours = peer.tree?.check.history.list().map(({ zxid, digest }) =>
      [zxid, BigInt.asUintN(64, digest)] as const
    );
    const reference: Digests = new Map([...(digests[leader] ?? []), ...(ours ?? [])]);
    let areEqual = true;
    for (const [i, place] of places.entries()) {
      if (this.#isOver) return false;
      const name = `server ${place.sid} (${addressText(place.client)})`;
      const agreement = digestsAgree(digests[i], reference);
      if (i === leader) {
        this.#say(`${name}: leads, the others are compared with it`);
      } else if (agreement?.isEqual === true) {
        this.#say(`${name}: equal at zxid ${hex(agreement.zxid)}, by its digest`);
      } else {
        const why = agreement === null
          ? "no digest to compare"
          : `DIFFERS: its digest at zxid ${hex(agreement.zxid)} is another`;
        this.#say(`${name}: ${why}; reading its znodes`);
        const isEqual = await this.#read(place, name, peer);
        areEqual &&= isEqual && agreement === null;
      }
    }
    return areEqual;
  }

  /** Reads a member and prints what differs. Also false if the member cannot be read. */
  async #read(place: Place, name: string, peer: Peer): Promise<boolean> {
    const client = connect(addressText(place.client), { connectWithinMs: CONNECT_MS });
    this.#client = client;
    const reading: Reading = { different: new Map(), read: 0, hidden: 0, changing: 0 };
    let isWhole = false;
    try {
      isWhole = await this.#walk(client, peer, reading);
      await client.close();
    } catch (error) {
      client.abandon();
      if (!(error instanceof ZkError)) throw error;
      this.#say(`${name}: cannot be read: ${error.message}`);
      return false;
    } finally {
      this.#client = null;
    }
    this.#tell(name, reading, isWhole);
    return reading.different.size === 0;
  }

  #tell(name: string, { different, read, hidden, changing }: Reading, isWhole: boolean): void {
    const limits = [
      ...(isWhole ? [] : ["the others were not read"]),
      ...(hidden > 0 ? [`${hidden} may not be read by everybody`] : []),
      ...(changing > 0 ? [`${changing} changed all the time`] : []),
    ];
    const of = `${read} znodes read${limits.length > 0 ? ` (${limits.join("; ")})` : ""}`;
    if (different.size === 0) return this.#say(`${name}: no difference in ${of}`);
    const top = readable(commonTop([...different.keys()]));
    this.#say(`${name}: DIFFERS in ${different.size} of ${of}, all at or below ${top}`);
    for (const [path, how] of [...different].slice(0, SHOWN)) {
      this.#say(`  ${readable(path)} ${how}`);
    }
    if (different.size > SHOWN) this.#say(`  and ${different.size - SHOWN} more`);
  }

  /** Reads from the root down. False if the limit was reached before the end. */
  async #walk(client: ZkClient, peer: Peer, reading: Reading): Promise<boolean> {
    const queue = ["/"];
    let isWhole = true;
    for (let next = 0; next < queue.length;) {
      if (this.#isOver || reading.different.size >= DIFFERENCES_MAX) return false;
      const batch = queue.slice(next, next + BATCH);
      next += batch.length;
      await this.#batch(client, peer, batch, reading);
      for (const path of batch) {
        const node = peer.tree?.get(path);
        if (node === undefined) continue;
        peer.tree?.forEachChild(node, (name) => {
          const child = path === "/" ? `/${name}` : `${path}/${name}`;
          if (OWN.test(child)) return;
          if (queue.length < this.#options.znodesMax) queue.push(child);
          else isWhole = false;
        });
      }
    }
    return isWhole;
  }

  async #batch(
    client: ZkClient,
    peer: Peer,
    batch: readonly string[],
    reading: Reading,
  ): Promise<void> {
    let left = batch;
    reading.read += batch.length;
    for (let tries = 0; left.length > 0; tries++) {
      if (tries === TRIES) {
        reading.changing += left.length;
        return;
      }
      if (tries > 0) await new Promise((done) => setTimeout(done, AGAIN_MS));
      const before = left.map((path) => seenIn(peer.tree, path));
      await client.sync();
      const changing = await Promise.all(
        left.map((path, i) => this.#isChanging(client, peer, path, before[i], reading)),
      );
      left = left.filter((_, i) => changing[i]);
    }
  }

  async #isChanging(
    client: ZkClient,
    peer: Peer,
    path: string,
    before: Seen,
    reading: Reading,
  ): Promise<boolean> {
    const theirs = await seenBy(client, path);
    if (theirs === "hidden") {
      reading.hidden += 1;
      return false;
    }
    const verdict = judge(before, theirs, seenIn(peer.tree, path));
    if (verdict.kind === "different") reading.different.set(path, verdict.how);
    // A 3.4 server has no /zookeeper/config.
    if (verdict.kind === "children" && path !== "/zookeeper") {
      const names = await client.children(path).catch(() => []);
      const extra = names.filter((name) =>
        peer.tree?.get(path === "/" ? `/${name}` : `${path}/${name}`) === undefined
      );
      const with_ = extra.length === 0 ? "" : `; only there: ${extra.slice(0, SHOWN).join(", ")}`;
      reading.different.set(path, readable(verdict.how + with_));
    }
    return verdict.kind === "changing";
  }
}

function seenIn(tree: Tree | null, path: string): Seen {
  const node = tree?.get(path);
  if (!tree || node === undefined) return null;
  const out = new Output(128);
  tree.writeStat(node, out);
  return { data: tree.dataOf(node)?.slice() ?? null, stat: readStat(new Input(out.take())) };
}

async function seenBy(client: ZkClient, path: string): Promise<Seen | "hidden"> {
  try {
    return await client.get(path);
  } catch (error) {
    if (error instanceof ZkError && error.code === ErrorCode.NONODE) return null;
    if (error instanceof ZkError && error.code === ErrorCode.NOAUTH) return "hidden";
    throw error;
  }
}

/** The digests in an answer to `hash`, of the four-letter word or of the AdminServer. */
export function digestsOf(answer: string): Map<Zxid, bigint> {
  const digests = new Map<Zxid, bigint>();
  for (const [, zxid, digest] of answer.matchAll(/^([0-9a-f]+): (-?\d+)$/gm)) {
    digests.set(BigInt(`0x${zxid}`), BigInt.asUintN(64, BigInt(digest)));
  }
  for (
    const [, zxid, digest] of answer.matchAll(/"zxid"\s*:\s*(\d+)[^}]*?"digest"\s*:\s*(-?\d+)/g)
  ) {
    digests.set(BigInt(zxid), BigInt.asUintN(64, BigInt(digest)));
  }
  return digests;
}
