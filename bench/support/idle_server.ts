// A server that does no work of its own, for `--limit`. It makes the reads, writes and flushes that
// any ZooKeeper server must make, but decodes nothing and has no tree. So it shows how much of a
// figure belongs to the machine, the runtime and the load generator.
//
// It starts as `serve zoo.cfg`, alone or as one of three members, of which the first leads. Like
// zkpeer, it waits for its flushes when it is alone, and leaves them to a thread as a member.

import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import process from "node:process";
import { setImmediate, setTimeout } from "node:timers";
import { Deque } from "../../lib/base/deque.ts";
import { OpCode, PacketType } from "../../lib/codec/txn/opcodes.ts";

const cfg = fs.readFileSync(process.argv[3], "utf8");
const setting = (key: string): string => new RegExp(`^${key}=(.*)$`, "m").exec(cfg)?.[1] ?? "";
const [leaderHost, leaderPort] = setting("server.1").split(":");
const isAlone = leaderHost === "";
const sid = isAlone ? 1 : Number(fs.readFileSync(`${setting("dataDir")}/myid`, "utf8"));
const mode = isAlone ? "standalone" : sid === 1 ? "leader" : "follower";

/** A frame of `size` bytes in all, with zeros after its first two ints. */
function frame(size: number, first: number, second = 0): Buffer {
  const bytes = Buffer.alloc(size);
  bytes.writeInt32BE(size - 4, 0);
  bytes.writeInt32BE(first, 4);
  bytes.writeInt32BE(second, 8);
  return bytes;
}

const packets = new Map<number, Buffer>();

/** A request or a proposal. Each is made once. */
function packet(size: number, type: number, origin: number): Buffer {
  const key = size << 4 | type << 2 | origin;
  let bytes = packets.get(key);
  if (bytes === undefined) packets.set(key, bytes = frame(size, type, origin));
  return bytes;
}

/** A packet or a record of the log is about this much longer than the client's request. */
const TXN_EXTRA = 44;
/** The path of the znode with 100 kB ends with this letter. */
const LARGE_MARK = "L".charCodeAt(0);
const LARGE_REPLY = frame(100_092, 1);
const CONNECTED = frame(24, 0);
const REPLY = frame(88, 1);
const EVENT = frame(41, -1);
const ACK = frame(20, PacketType.ACK);
const COMMIT = frame(20, PacketType.COMMIT);

/** Sends the short frames of a turn with one write. */
class Link {
  readonly #socket: Socket;
  #unsent: Buffer[] = [];
  acked = 0;

  constructor(
    socket: Socket,
    got: (link: Link, bytes: Buffer, start: number, end: number) => void,
  ) {
    this.#socket = socket.setNoDelay(true).on("error", () => socket.destroy());
    let rest: Buffer | null = null;
    socket.on("data", (chunk: Buffer) => {
      // Every frame is short, so it begins with a zero. A four-letter word does not.
      if (rest === null && chunk[0] !== 0) return void socket.end(`Mode: ${mode}\n`);
      const bytes = rest === null ? chunk : Buffer.concat([rest, chunk]);
      let at = 0;
      while (at + 4 <= bytes.length) {
        const end = at + 4 + bytes.readInt32BE(at);
        if (end > bytes.length) break;
        got(this, bytes, at, end);
        at = end;
      }
      rest = at === bytes.length ? null : bytes.subarray(at);
      if (!isTurnDue) setImmediate(endTurn);
      isTurnDue = true;
    });
  }

  send(bytes: Buffer): void {
    if (this.#unsent.push(bytes) === 1) dirty.push(this);
  }

  write(): void {
    const isJoined = this.#unsent.length > 1 && this.#unsent[0] !== LARGE_REPLY;
    if (isJoined) this.#socket.write(Buffer.concat(this.#unsent));
    else for (const bytes of this.#unsent) this.#socket.write(bytes);
    this.#unsent = [];
  }
}

const dirty: Link[] = [];
const watchers: Link[] = [];
const followers: Link[] = [];
/** Our clients, once for each write; and the member whose client asked for each proposal. */
const writers = new Deque<Link>();
const origins = new Deque<number>();
let leader: Link | null = null;
let [logged, durable, committed] = [0, 0, 0];
let [isTurnDue, isFlushing] = [false, false];
let [loggedBytes, writtenBytes] = [0, 0];
let records = Buffer.alloc(0);
const log = fs.openSync(`${setting("dataDir")}/log`, "w");
fs.ftruncateSync(log, 2 ** 34);

function fromClient(link: Link, bytes: Buffer, start: number, end: number): void {
  const xid = bytes.readInt32BE(start + 4);
  const op = bytes.readInt32BE(start + 8);
  if (xid === 0) return link.send(CONNECTED);
  if (op === OpCode.getData && bytes[end - 1] === 1) watchers.push(link);
  if (op === OpCode.getData && bytes[end - 2] === LARGE_MARK) return link.send(LARGE_REPLY);
  if (op === OpCode.getData || op === OpCode.ping || op === OpCode.closeSession) {
    return link.send(REPLY);
  }
  writers.push(link);
  const size = end - start + TXN_EXTRA;
  if (leader === null) propose(sid, size);
  else leader.send(packet(size, PacketType.REQUEST, sid));
}

function fromMember(link: Link, bytes: Buffer, start: number, end: number): void {
  const type = bytes.readInt32BE(start + 4);
  if (type === PacketType.COMMIT) return commit();
  if (type !== PacketType.ACK) return propose(bytes.readInt32BE(start + 8), end - start);
  link.acked += 1;
  commitReady();
}

function propose(origin: number, size: number): void {
  loggedBytes += size;
  logged += 1;
  origins.push(origin);
  for (const follower of followers) follower.send(packet(size, PacketType.PROPOSAL, origin));
}

function commitReady(): void {
  for (;;) {
    let votes = durable > committed ? 1 : 0;
    for (const { acked } of followers) if (acked > committed) votes += 1;
    if (votes < (isAlone ? 1 : 2)) return;
    commit();
  }
}

function commit(): void {
  committed += 1;
  for (const follower of followers) follower.send(COMMIT);
  while (watchers.length > 0) watchers.pop()?.send(EVENT);
  if (origins.shift() === sid) writers.shift()?.send(REPLY);
}

function endTurn(): void {
  isTurnDue = false;
  sendAndFlush();
}

function sendAndFlush(): void {
  for (const link of dirty) link.write();
  dirty.length = 0;
  if (isFlushing || logged === durable) return;
  const upTo = logged;
  const size = loggedBytes - writtenBytes;
  if (records.length < size) records = Buffer.alloc(2 * size, 1);
  fs.writeSync(log, records, 0, size, writtenBytes);
  writtenBytes = loggedBytes;
  isFlushing = true;
  if (!isAlone) return fs.fdatasync(log, (error) => flushed(upTo, error));
  fs.fdatasyncSync(log);
  flushed(upTo, null);
}

function flushed(upTo: number, error: Error | null): void {
  if (error !== null) throw error;
  isFlushing = false;
  for (; durable < upTo; durable++) leader?.send(ACK);
  if (leader === null) commitReady();
  sendAndFlush();
}

function serveClients(): void {
  createServer((socket) => void new Link(socket, fromClient))
    .listen(Number(setting("clientPort")), setting("clientPortAddress") || leaderHost, 4096);
}

function follow(): void {
  const again = (): void => void setTimeout(follow, 20);
  const socket = connect(Number(leaderPort), leaderHost, () => {
    leader = new Link(socket.off("error", again), fromMember);
    serveClients();
  }).on("error", again);
}

function lead(): void {
  createServer((socket) => {
    if (followers.push(new Link(socket, fromMember)) === 2) serveClients();
  }).listen(Number(leaderPort), leaderHost);
}

({ standalone: serveClients, leader: lead, follower: follow })[mode]();
