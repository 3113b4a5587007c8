// Seeded traffic of well-behaved clients and one culprit, and a plain model of what it adds up to.
// `play` sends it to a server without sockets, and shows each byte to a tap that can make a capture.

import { Buffer } from "node:buffer";
import type { Output } from "../../lib/codec/bytes/output.ts";
import * as records from "../../lib/codec/records/client.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { MULTI_END, partHeader } from "../../lib/codec/wire/multi.ts";
import { FakeClient, type FakeServer, OPEN } from "./fakes/server.ts";
import { Seeded } from "./generate.ts";

export const TROUBLES = [
  "large listing",
  "polling",
  "large writes",
  "crawling",
  "multis",
  "session leak",
  "watch leak",
] as const;
export type Trouble = (typeof TROUBLES)[number];

export interface Call {
  readonly op: "getData" | "exists" | "getChildren" | "create" | "setData" | "delete";
  readonly path: string;
  readonly dataBytes?: number;
  readonly watch?: boolean;
  /** The znode does not exist, and the answer is NONODE. */
  readonly fails?: boolean;
}

export interface Step {
  readonly atMs: number;
  readonly host: string;
  /** Numbered within its host. A session begins with its first step, and never ends. */
  readonly session: number;
  /** Several calls are a multi. None: the session only begins. */
  readonly calls: readonly Call[];
}

export interface Mix {
  readonly seconds: number;
  /** Parents first. They exist before the traffic begins. */
  readonly znodes: readonly string[];
  /** Sorted by time. */
  readonly steps: readonly Step[];
  /** `path`: the znode that it uses, or their parent if it uses many; null for a session leak. */
  readonly culprit: { readonly host: string; readonly path: string | null } | null;
}

/** `rate`: requests per second of all well-behaved clients together. The culprit keeps up with it. */
export function usageMix(seed: number, trouble: Trouble | null, seconds = 30, rate = 100): Mix {
  const random = new Seeded(seed);
  const hosts = Array.from({ length: 6 + random.below(10) }, (_, i) => `10.9.0.${10 + i}`);
  const services = Array.from({ length: 20 }, (_, i) => `/services/s${i}`);
  const znodes = ["/services", ...services, "/config", "/state"];
  znodes.push(...hosts.map((host) => `/state/${host}`));
  const steps: Step[] = hosts.map((host) => ({ atMs: 0, host, session: 0, calls: [] }));
  /** Spreads this many steps over the time, each at a random moment of its share. */
  const spread = (count: number, step: (i: number) => Omit<Step, "atMs">): void => {
    for (let i = 0; i < count; i++) {
      const atMs = (i + random.below(1000) / 1000) * seconds * 1000 / count;
      steps.push({ atMs, ...step(i) });
    }
  };
  spread(seconds * rate, () => {
    const host = random.pick(hosts);
    const dice = random.below(100);
    const call: Call = dice < 75
      ? { op: "getData", path: random.pick(services) }
      : dice < 85
      ? { op: "getChildren", path: "/services" }
      : dice < 93
      ? { op: "getData", path: "/config", watch: true }
      : dice < 96
      ? { op: "exists", path: "/maintenance", fails: true }
      : { op: "setData", path: `/state/${host}`, dataBytes: 20 + random.below(100) };
    return { host, session: 0, calls: [call] };
  });

  // The culprit also does ordinary work.
  const host = random.pick(hosts);
  const path = `/${random.pick(["jobs", "tables", "queue", "topics"])}-${random.below(100)}`;
  const all = seconds * rate;
  const calls = (count: number, make: (i: number) => Call[]): void =>
    spread(Math.ceil(count), (i) => ({ host, session: 0, calls: make(i) }));
  znodes.push(path);
  if (trouble === "large listing") {
    // Each list has 860 KB.
    for (let i = 0; i < 8000; i++) znodes.push(`${path}/${`${i}`.padStart(104, "x")}`);
    calls(Math.max(3, all / 6000), () => [{ op: "getChildren", path }]);
  } else if (trouble === "polling") {
    calls(all, () => [{ op: "getData", path }]);
  } else if (trouble === "large writes") {
    calls(Math.max(3, all / 1000), () => [{ op: "setData", path, dataBytes: 300_000 }]);
  } else if (trouble === "crawling") {
    calls(all, (i) => [{ op: "exists", path: `${path}/k${i.toString(36)}`, fails: true }]);
  } else if (trouble === "multis") {
    const names = Array.from({ length: 10 }, (_, i) => `${path}/part-${`${i}`.padStart(10, "0")}`);
    calls(all / 200, () => [
      ...names.map((path): Call => ({ op: "create", path })),
      ...names.map((path): Call => ({ op: "delete", path })),
    ]);
  } else if (trouble === "session leak") {
    spread(Math.min(2 * seconds, 55), (i) => ({ host, session: 1 + i, calls: [] }));
  } else if (trouble === "watch leak") {
    const reply = (i: number): string => `${path}/reply-${`${i}`.padStart(10, "0")}`;
    calls(10 * seconds, (i) => [{ op: "exists", path: reply(i), watch: true, fails: true }]);
  }
  steps.sort((a, b) => a.atMs - b.atMs);
  const culprit = trouble && { host, path: trouble === "session leak" ? null : path };
  return { seconds, znodes, steps, culprit };
}

export interface ModelRow {
  reads: number;
  writes: number;
  errors: number;
}

/** The calls of a mix by host and by path. A session that begins is a write of its host. */
export function modelOf(mix: Mix): Record<"hosts" | "paths", Map<string, ModelRow>> {
  const [hosts, paths] = [new Map<string, ModelRow>(), new Map<string, ModelRow>()];
  const count = (rows: Map<string, ModelRow>, name: string, call: Call | null): void => {
    const row = rows.get(name) ?? { reads: 0, writes: 0, errors: 0 };
    rows.set(name, row);
    row[call !== null && /^(get|exists)/.test(call.op) ? "reads" : "writes"] += 1;
    if (call?.fails) row.errors += 1;
  };
  for (const { host, calls } of mix.steps) {
    if (calls.length === 0) count(hosts, host, null);
    for (const call of calls) {
      count(hosts, host, call);
      count(paths, call.path.replace(/\d{10}$/, "*"), call);
    }
  }
  return { hosts, paths };
}

/** Creates the znodes of a mix, in a session of 127.0.0.1 that ends again. */
export function prepare(server: FakeServer, { znodes }: Mix): void {
  const client = server.connect();
  for (const path of znodes) client.create(path, "some data");
  client.ask(OpCode.closeSession, () => {});
}

/** Sees the bytes of each connection. Those of the culprit's sessions differ in `session`. */
export type Tap = (step: Step, from: "client" | "server", bytes: Uint8Array) => void;

/** Moves the server's clock through the mix. Sessions ping, so that none expires. */
export function play(server: FakeServer, mix: Mix, tap: Tap = () => {}): void {
  const sessions = new Map<string, { client: FakeClient; first: Step; xid: number }>();
  const began = server.mono;
  let current = mix.steps[0];
  let nextPing = PING_EVERY;
  const passTo = (atMs: number): void => {
    server.wall += began + atMs - server.mono;
    server.mono = began + atMs;
  };
  const pingUntil = (atMs: number): void => {
    for (; nextPing <= atMs; nextPing += PING_EVERY) {
      passTo(nextPing);
      for (const { client, first } of sessions.values()) {
        current = { ...first, atMs: nextPing };
        client.raw(FakeClient.frame(-2, OpCode.ping, () => {}));
      }
      server.server.tick();
    }
    passTo(atMs);
  };
  const begin = (first: Step) => {
    const client = server.dial(first.host);
    const [raw, send] = [client.raw.bind(client), client.send.bind(client)];
    client.raw = (bytes) => (tap(current, "client", bytes), raw(bytes));
    client.send = (
      bytes,
    ) => (tap(current, "server", bytes), client.sessionId !== 0n || send(bytes));
    client.connect(20_000);
    return { client, first, xid: 0 };
  };
  for (const step of mix.steps) {
    pingUntil(step.atMs);
    current = step;
    const key = `${step.host} ${step.session}`;
    const session = sessions.get(key) ?? begin(step);
    sessions.set(key, session);
    if (step.calls.length > 0) session.client.raw(frameOf(++session.xid, step.calls));
  }
  pingUntil(mix.seconds * 1000);
}

const PING_EVERY = 5000;

function frameOf(xid: number, calls: readonly Call[]): Uint8Array {
  const [first] = calls;
  if (calls.length === 1) {
    return FakeClient.frame(xid, OpCode[first.op], (out) => write(out, first));
  }
  return FakeClient.frame(xid, OpCode.multi, (out) => {
    for (const call of calls) {
      records.writeMultiHeader(out, partHeader(OpCode[call.op]));
      write(out, call);
    }
    records.writeMultiHeader(out, MULTI_END);
  });
}

function write(out: Output, { op, path, dataBytes = 0, watch = false }: Call): void {
  if (op === "delete") return records.writeDeleteRequest(out, { path, version: -1 });
  if (op !== "create" && op !== "setData") return records.writeGetDataRequest(out, { path, watch });
  const data = Buffer.alloc(dataBytes, "secret");
  if (op === "create") records.writeCreateRequest(out, { path, data, acl: OPEN, flags: 0 });
  else records.writeSetDataRequest(out, { path, data, version: -1 });
}
