// A real client whose servers and clock the test plays. A script has one step in a line, or several
// with ";" between them:
//
//   getData /a watch            the next request must be this one, and it succeeds
//   getData /a → NONODE         it gets this error; "→ lost" breaks the link in place of a reply
//   getData /a → mzxid=2        its reply has these fields; names=a,b are children
//   ! changed /a                the server sends an event
//   ! lost, ! expired           the link breaks; the next server resumes or ends the session
//   + 10                        10 ms pass
//
// "*" stands for the latest prefix of a protected znode.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { setImmediate as settled } from "node:timers/promises";
import { Fault } from "../../lib/base/errors.ts";
import { ZkClient, ZkError } from "../../lib/client/client.ts";
import { Input } from "../../lib/codec/bytes/input.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { writeReplyHeader } from "../../lib/codec/records/client.ts";
import { ErrorCode, errorName, opName } from "../../lib/codec/txn/opcodes.ts";
import { responseCodec } from "../../lib/codec/wire/bodies.ts";
import * as wire from "../../lib/codec/wire/client.ts";
import { FrameSplitter } from "../../lib/codec/wire/frames.ts";
import { writeMultiResponse } from "../../lib/codec/wire/multi.ts";
import { statWith } from "../support/data/stats.ts";
import { ManualClock } from "../support/data/store_kit.ts";
import { FakeLink } from "../support/fakes/link.ts";

export function frame(write) {
  const out = new Output();
  const at = out.reserve();
  write(out);
  out.patchLength(at);
  return out.take();
}

export const stepsOf = (script) => script.split(/[;\n]/).map((step) => step.trim()).filter(Boolean);

const nameOf = (error) => error instanceof ZkError ? errorName(error.code) : error;

/** `now` is "waits", and then the result, the name of the error's code, or another error. */
export function outcomeOf(promise) {
  const outcome = { now: "waits", error: null };
  promise.then((now) => (outcome.now = now), (why) => (outcome.now = nameOf(outcome.error = why)));
  return outcome;
}

/** A request as a script spells it. Fields that are empty or have their default are left out. */
function spelled(op, { path, watch, acl, ...record } = {}) {
  const usual = ["version=-1", "curConfigId=-1", "flags=0", "type=0", "perms=31"];
  const fields = Object.entries({ ...record, perms: acl?.[0].perms })
    .map(([name, is]) => `${name}=${is instanceof Uint8Array ? Buffer.from(is) : is ?? ""}`)
    .filter((field) => !field.endsWith("=") && !usual.includes(field));
  return [opName(op), path, watch && "watch", ...fields].filter(Boolean).join(" ");
}

export class Dialogue {
  clock = new ManualClock();
  links = [];
  /** Each attempt to connect, as "host time". */
  dials = [];
  /** Requests without a reply. */
  asked = [];
  /** What the client has passed to `onError`. */
  errors = [];
  /** The watches that the client has set again on the latest link. */
  rearmed = "";
  /** Null: unreachable. Else fields of the connect response, `readOnly`, `isMute` or `hangsUp`. */
  greet = (_host) => ({});
  /** The answer to a request that no script names, or null. */
  answer = (_line, _host) => null;
  prefix = "";
  #sessions = 6n;

  constructor({ hosts = ["a"], Client = ZkClient, ...options } = {}) {
    this.zk = new Client({ dial: (to, _, done) => this.#dial(to.host, done) }, this.clock, {
      servers: hosts.map((host) => ({ host, port: 2181 })),
      onError: (error) => this.errors.push(nameOf(error)),
      ...options,
    });
  }

  /** Plays the script, after which the client must have sent nothing more. */
  async play(script = "") {
    await this.begin(script);
    assert.deepEqual(this.asked.map(({ line }) => line), [], `more requests after ${script}`);
  }

  /** Plays the script of a call, and gives its outcome. */
  async ends(promise, script) {
    const outcome = outcomeOf(promise);
    await this.play(script);
    return outcome.now;
  }

  /** Plays the script, and leaves later requests unanswered. */
  async begin(script = "") {
    await this.pass(0);
    for (const step of stepsOf(script)) {
      const [[sign, word, path], [line, answer = ""]] = [step.split(" "), step.split(" → ")];
      if (step === "! lost") await this.play(); // A break must hide no request.
      if (sign === "!") await this.#happen(word, path);
      else if (sign !== "+") {
        assert.equal(this.asked[0]?.line, line);
        if (answer === "lost") await this.#happen("lost");
        else this.#reply(answer);
      }
      await this.pass(sign === "+" ? Number(word) : 0);
    }
  }

  async pass(ms) {
    const { clock } = this;
    const end = clock.mono + ms;
    for (let turns = 0;; turns++) {
      assert.ok(turns < 2000, "the client does not come to rest");
      await settled();
      const { line, link } = this.asked[0] ?? {};
      const isRoutine = /^(ping|setWatches|closeSession)/.test(line);
      const answer = line === undefined ? null : isRoutine ? "" : this.answer(line, link.host);
      if (answer !== null) this.#reply(answer);
      else if (clock.tasks.length > 0 || clock.alarm?.mono <= end) clock.run();
      else break;
    }
    clock.mono = end;
  }

  hangUp(link = this.links.at(-1)) {
    this.asked = this.asked.filter((request) => request.link !== link);
    link.end();
    link.handler.closed(null);
  }

  async #happen(what, path) {
    const type = ["created", "deleted", "changed", "children"].indexOf(what) + 1;
    const event = (out) => wire.writeWatchEvent(out, -1n, type, path.replace("*", this.prefix));
    if (type > 0) return this.links.at(-1).handler.bytes(frame(event));
    const { greet } = this;
    if (what === "expired") this.greet = () => ({ timeOut: 0 });
    this.hangUp();
    await this.pass(50);
    this.greet = greet;
  }

  #dial(host, done) {
    this.dials.push(`${host} ${this.clock.mono}`);
    const [link, frames] = [Object.assign(new FakeLink(), { host }), new FrameSplitter(1 << 22)];
    link.write = (bytes) => {
      frames.push(bytes);
      for (let next; (next = frames.next()) !== null;) this.#heard(link, next);
    };
    this.clock.soon(() => {
      if (link.state !== "open") return;
      if (this.greet(host) === null) return done(new Fault("LINK", `${host} is down`));
      this.links.push(link);
      this.rearmed = "";
      done(link);
    });
    return { close: () => link.destroy() };
  }

  #heard(link, bytes) {
    if (link.hello === undefined) {
      link.hello = wire.readConnectRequest(new Input(bytes));
      return this.clock.soon(() => this.#welcome(link, link.hello.request));
    }
    const { header, body: { record, multi } } = wire.parseRequest(bytes);
    const parts = multi?.parts.map((part) => spelled(part.header.type, part.record)) ?? [];
    const text = [spelled(header.type, record), ...parts].join(" ");
    this.prefix = text.match(/_c_.{36}-/)?.[0] ?? this.prefix;
    if (text.startsWith("setWatches")) this.rearmed = text.split(" ").slice(2).join(" ");
    this.asked.push({ line: text.replace(/_c_.{36}-/, "*"), link, record, multi, ...header });
  }

  #welcome(link, request) {
    const { readOnly = false, isMute, hangsUp, ...fields } = this.greet(link.host, request);
    if (hangsUp) this.hangUp(link);
    if (hangsUp || isMute) return;
    link.sessionId = request.sessionId || ++this.#sessions;
    const response = { ...request, sessionId: link.sessionId, ...fields };
    link.handler.bytes(frame((out) => wire.writeConnectResponse(out, response, readOnly)));
  }

  /** By default, a znode is an ephemeral of the session that asks. */
  #reply(answer) {
    const { link, record, multi, xid, type } = this.asked.shift();
    const words = answer.replaceAll("*", this.prefix).split(" ");
    const given = Object.fromEntries(words.map((word) => word.split("=")));
    const { path = record?.path, data = "", names, zxid = 0 } = given;
    const stat = statWith({ ephemeralOwner: link.sessionId });
    for (const name in stat) stat[name] = stat[name].constructor(given[name] ?? stat[name]);
    const lists = { children: names?.split(",") ?? null, acl: null, ephemerals: null };
    const body = { ...lists, path, stat, data: Buffer.from(data), clientInfo: null };
    const results = multi?.parts.map(({ header }) => ({ header, record: body }));
    const err = ErrorCode[words[0]] ?? 0;
    link.handler.bytes(frame((out) => {
      writeReplyHeader(out, { xid, zxid: BigInt(zxid), err });
      if (err === 0) {
        multi ? writeMultiResponse(out, results) : responseCodec(type)?.write(out, body);
      }
    }));
  }
}

/** The body of a test with a connected client. After its end, no error, link or timer may be left. */
export const scripted = (story, options) => async () => {
  const talk = new Dialogue(options);
  await talk.play();
  await story(talk, talk.zk);
  talk.zk.abandon();
  await talk.pass(0);
  const open = talk.links.filter(({ state }) => state === "open");
  assert.deepEqual([talk.errors, open.length, talk.clock.alarm], [[], 0, null]);
};

/**
 * The body of a test: the call sends what the script says, and ends with `result`. While it waits,
 * its signal must end it at once, and so must an unexpected error in any reply.
 */
export const atEachStep = (call, script, result, options) => async () => {
  const steps = stepsOf(script);
  const after = (count, story) =>
    scripted(async (talk, zk) => {
      const stop = new AbortController();
      const outcome = outcomeOf(call(zk, { signal: stop.signal }));
      await talk.begin(steps.slice(0, count).join(";"));
      if (outcome.now === "waits" || count === steps.length) await story(talk, outcome, stop);
    }, options)();
  await after(steps.length, async (talk, { now, error }) => {
    await talk.play();
    if (result === undefined) assert.ok(now !== "waits" && error === null, error ?? "it waits");
    else assert.deepEqual(now, result);
  });
  for (const [count, step] of steps.entries()) {
    await after(count, async (talk, outcome, stop) => {
      stop.abort("stopped");
      await talk.pass(0);
      assert.equal(outcome.now, "stopped", `before step ${count}: ${step}`);
    });
    if (/^[!+]/.test(step)) continue;
    await after(count, async (talk, outcome) => {
      await talk.begin(talk.asked.map(({ line }) => `${line} → APIERROR`).join(";"));
      assert.equal(outcome.now, "APIERROR", `at step ${count}: ${step}`);
      talk.errors.length = 0;
    });
  }
};
