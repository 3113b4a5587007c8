// Carries out the steps of a case: opens its connections, sends, and compares what comes back. It
// keeps all messages, so that a report can show them. Afterwards it closes the sessions that the
// case has left open.

import { concat } from "@std/bytes";
import type { Address } from "../../base/address.ts";
import { isFault } from "../../base/errors.ts";
import { parseId } from "../../base/ids.ts";
import { fromHex } from "../../base/hex_bytes.ts";
import type { Millis } from "../../base/time.ts";
import { isJsonObject, type Json } from "../../codec/bytes/json.ts";
import { pause } from "../remote/remote.ts";
import { ErrorCode, OpCode, opName, Xid } from "../../codec/txn/opcodes.ts";
import {
  above,
  type Answer,
  type Ask,
  ask,
  authSuper,
  closeSession,
  type Connect,
  connect,
  exists,
  ping,
  served,
  text,
} from "./case.ts";
import type { Place, Request, Step, Value, WatchEvent, Word } from "./case.ts";
import { askWord, type ConnectionPorts, type Nothing, RawConnection } from "./connection.ts";
import {
  connectBytes,
  framed,
  isEvent,
  read,
  requestBytes,
  type Shown,
  shownOf,
} from "./message.ts";
import { operationsOf } from "./operations.ts";
import type { Said } from "./said.ts";
import { listed, mark } from "./transcript.ts";
import { choose, differences, lookUp, type Scope } from "./value.ts";
import { type Awaited, reason, type Wrong } from "./wrong.ts";

export type { Said };

/** The step at which a conversation went wrong. */
export interface Stop {
  /** The step only prepares the case. */
  readonly isSetUp: boolean;
  /** Null: the step was no request of a session. */
  readonly request: Request | null;
  /** The error that the request got, or a part of it; `unanswered`: no reply came. */
  readonly refusal: number | "unanswered" | null;
}

export interface ConversationOptions {
  readonly ports: ConnectionPorts;
  readonly address: Address;
  /** How long to wait for one answer. */
  readonly patienceMs: Millis;
  readonly node: string;
  readonly owner: string;
  readonly release: string;
  /** What only some cases need; see Means in run.ts. */
  readonly second?: Address;
  readonly minority?: Address;
  readonly superUser?: string;
  readonly restart?: () => Promise<Wrong | null>;
  /** Called when the tested server has answered a connect request. */
  readonly connected?: () => void;
}

interface Party {
  readonly name: string;
  readonly link: number;
  readonly connection: RawConnection;
  readonly place: Place;
  session: string | null;
  xid: number;
  /** Events that no step has looked at. */
  events: Shown[];
  /** The requests that have set watches. */
  readonly watching: Shown[];
  /** The zxid in the last reply. */
  zxid: bigint;
  /** Nobody reads the answers on this connection any more. */
  isLost: boolean;
}

type StepOnSession = Exclude<
  Step,
  {
    readonly kind:
      | "connect"
      | "refused"
      | "wait"
      | "dial"
      | "surplus"
      | "probes"
      | "word"
      | "atOnce"
      | "restart";
  }
>;

/** Pause between the two halves of a request. */
const HALF_MS = 50;
/** Pause before a request or a connection is tried again. */
const AGAIN_MS = 250;
/** How many connections are opened before a look whether the server has closed one. */
const SURPLUS_STEP = 50;
/** How long a member of an ensemble may take to apply a write that another one has answered. */
const LAG_MS = 2_000;
const READS: ReadonlySet<number> = new Set([
  ...[OpCode.exists, OpCode.getData, OpCode.getACL, OpCode.getChildren, OpCode.getChildren2],
]);
const NO_SESSION = "0x0";
const RULE_BROKEN: Stop = { isSetUp: false, request: null, refusal: null };

export class Conversation {
  readonly said: Said[] = [];
  /** Why the case does not fit this server; null: it does. */
  unfit: string | null = null;
  /** False: the case got no first session, or the server could not be restarted for it. */
  isSetUp = true;
  /** The name of the request whose answer was awaited last. */
  lastAsked: string | undefined;
  /** After {@link run}: where it went wrong, or where the case turned out not to fit. */
  stop: Stop = RULE_BROKEN;
  /** The highest zxid in a reply on any connection. */
  #zxid = 0n;
  #links = 0;
  /** The messages that the present step judges. */
  #judged: readonly Shown[] = [];
  readonly #options: ConversationOptions;
  readonly #answers = new Map<string, Json>();
  readonly #parties = new Map<string, Party>();
  /** Sessions that were granted and not closed, with their passwords. */
  readonly #sessions = new Map<string, string>();

  constructor(options: ConversationOptions) {
    this.#options = options;
  }

  /** The answer that a step stored under this name; undefined when no step did. */
  answer(name: string): Json | undefined {
    return this.#answers.get(name);
  }

  /** Carries out the steps up to the first that goes wrong. Returns what was wrong with it. */
  async run(steps: readonly Step[]): Promise<Wrong[]> {
    for (const step of steps) {
      try {
        this.stop = RULE_BROKEN;
        this.#judged = [];
        const wrong = await this.#step(step);
        if (wrong.length > 0) this.#markJudged();
        if (wrong.length > 0 || this.unfit !== null) return wrong;
      } catch (error) {
        if (!isFault(error)) throw error;
        if (this.#links === 0) this.isSetUp = false;
        return [reason(error.message)]; // no connection
      }
    }
    return [];
  }

  /** The last entry is what came in place of the right message, unless events are judged. */
  #markJudged(): void {
    const judged = new Set(this.#judged);
    mark(this.said.filter(({ message }) => message !== null && judged.has(message)));
    if (this.said.at(-1)?.message === null) mark([this.said.at(-1)]);
  }

  /** Closes all sessions of this conversation, also those whose connection is gone. */
  async end(): Promise<void> {
    for (const party of this.#parties.values()) {
      if (party.session !== null && this.#sessions.has(party.session)) await this.#leave(party);
      party.connection.cut();
    }
    // A faulty server may give a new session each time.
    for (const [sessionId, passwd] of [...this.#sessions]) {
      const wrong = await this.run([connect("end", { sessionId, passwd }, {})]);
      const party = this.#parties.get("end");
      if (party === undefined) continue;
      if (wrong.length === 0) await this.#leave(party); // otherwise it will expire
      party.connection.cut();
    }
  }

  async #leave(party: Party): Promise<void> {
    if (party.connection.isClosed || party.isLost) return;
    await this.#ask(party, [ask(closeSession, null, { on: party.name })]);
  }

  get #scope(): Scope {
    const { node, owner, release, superUser = "" } = this.#options;
    const now = this.#options.ports.newClock().now().wall;
    return { node, owner, release, superUser: text(superUser), now, answers: this.#answers };
  }

  async #step(step: Step): Promise<Wrong[]> {
    switch (step.kind) {
      case "connect":
        return await this.#connect(step);
      case "refused": {
        const party = await this.#open(step.on);
        this.#send(party, shownOf({ of: "raw" }, fromHex(step.hex)));
        return await this.#closed(party);
      }
      case "wait":
        await this.#pause(
          step.share *
            (typeof step.timeout === "number"
              ? step.timeout
              : Number(lookUp(step.timeout, this.#scope, 0) ?? 0)),
        );
        return [];
      case "dial":
        await this.#open(step.on);
        return [];
      case "surplus":
        return await this.#surplus(step.most);
      case "probes": {
        const { ports, address, patienceMs } = this.#options;
        for (let i = 0; i < step.count; i++) {
          (await RawConnection.open(ports, address, patienceMs)).cut();
        }
        return [];
      }
      case "atOnce":
        return (await Promise.all(step.connects.map((one) => this.#connect(one)))).flat();
      case "word":
        return await this.#word(step);
      case "restart": {
        const trouble = await this.#options.restart?.() ?? null;
        this.isSetUp = trouble === null;
        return trouble === null ? [] : [trouble];
      }
      default:
        return await this.#stepOf(step);
    }
  }

  /** A step on a connection. One that is not open yet gets a new session first. */
  async #stepOf(step: StepOnSession): Promise<Wrong[]> {
    const name = nameIn(step);
    if (!this.#parties.has(name)) {
      const isFirst = this.#links === 0;
      const isServed = step.kind === "ask" && step.role === "served";
      const role = isServed ? "served" : "setUp";
      const wrong = await this.#connect(connect(name, {}, { timeOut: above(0) }, { role }));
      this.isSetUp = wrong.length === 0 || !isFirst;
      if (!this.isSetUp) return wrong.map((inner) => ({ kind: "no session", inner }));
      if (wrong.length > 0) return wrong;
      this.stop = RULE_BROKEN;
    }
    const party = await this.#open(name);
    switch (step.kind) {
      case "ask":
        return await this.#askCaughtUp(party, step);
      case "together":
        return await this.#ask(party, step.asks);
      case "until":
        return await this.#until(party, step.ask, step.seconds * 1000);
      case "post": {
        const written = step.asks.map((one) => this.#written(party, one));
        for (const { message } of written) this.#say(party, "sent", message);
        party.connection.send(concat(written.map(({ bytes }) => bytes)));
        party.isLost = true;
        return [];
      }
      case "hold":
        party.connection.hold(step.isHeld);
        return [];
      case "events":
        return await this.#events(party, step.events, step.isUnordered === true);
      case "closed":
        return await this.#closed(party);
      case "cut":
        party.connection.cut();
        this.#say(party, "cut", null);
        return [];
    }
  }

  #addressOf(place: Place): Address {
    const { address, second = address, minority = address } = this.#options;
    return { tested: address, second, minority }[place];
  }

  async #open(name: string, place: Place = "tested"): Promise<Party> {
    const known = this.#parties.get(name);
    if (known !== undefined) return known;
    const { ports, patienceMs } = this.#options;
    const to = this.#addressOf(place);
    const connection = await RawConnection.open(ports, to, patienceMs);
    const party: Party = {
      name,
      link: this.#links++,
      connection,
      session: null,
      xid: 0,
      events: [],
      watching: [],
      zxid: 0n,
      place,
      isLost: false,
    };
    this.#parties.set(name, party);
    return party;
  }

  #say(
    { name: on, link }: Pick<Party, "name" | "link">,
    what: Said["what"],
    message: Shown | null,
  ) {
    const at = this.#options.ports.newClock().now().wall;
    this.said.push({ on, what, message, at, link });
  }

  async #word({ word, after, isShut, says, unfit, at }: Word): Promise<Wrong[]> {
    const { ports, patienceMs } = this.#options;
    const party = { name: "word", link: this.#links++ };
    this.#say(party, "sent", letters(word + after));
    const answer = await askWord(ports, this.#addressOf(at), word + after, patienceMs, isShut);
    if (answer === "") this.#say(party, "silent", null);
    else this.#say(party, "came", letters(answer));
    if (new RegExp(unfit[0], "m").test(answer)) this.unfit = unfit[1];
    if (this.unfit !== null || new RegExp(says, "m").test(answer)) return [];
    return answer === ""
      ? [{ kind: "word unanswered", word }]
      : [{ kind: "word differs", word, pattern: says }];
  }

  async #connect(step: Connect): Promise<Wrong[]> {
    const clock = this.#options.ports.newClock();
    const deadline = clock.now().mono + this.#options.patienceMs;
    for (;;) {
      const wrong = await this.#connectOnce(step);
      const isOver = this.#parties.get(step.on)?.connection.isClosed !== true ||
        clock.now().mono > deadline;
      if (wrong.length === 0 || !step.isPatient || isOver) {
        if (wrong.length === 0 || step.elseUnfit === null) return wrong;
        this.unfit = step.elseUnfit;
        return [];
      }
      await this.#pause(AGAIN_MS);
    }
  }

  async #connectOnce(step: Connect): Promise<Wrong[]> {
    if (!step.isDialled) {
      this.#parties.get(step.on)?.connection.cut();
      this.#parties.delete(step.on);
    }
    this.stop = { ...RULE_BROKEN, isSetUp: step.role === "setUp" };
    const party = await this.#open(step.on, step.at);
    const scope = this.#scope;
    this.lastAsked = "a connect request";
    const shown = shownOf({ of: "connectRequest" }, connectBytes(step, scope));
    this.#say(party, "sent", shown);
    this.#judged = [shown];
    const asks = step.asks.map((one) => this.#written(party, one));
    const segment = concat([shown, ...asks].map(({ bytes }) => bytes));
    for (const { message } of asks) {
      this.#say(party, "sent", message);
    }
    if (step.bytewise) await this.#sendBytewise(party, segment);
    else party.connection.send(segment);
    const wanted = choose(step.answer, scope);
    if (wanted === "closed") return await this.#closed(party);
    const frame = await party.connection.next(this.#options.patienceMs);
    if (typeof frame === "string") {
      const wrong = this.#nothing(party, frame, { what: "connect response" });
      return frame === "closed" && step.mayClose ? [] : [wrong];
    }
    const answer = shownOf({ of: "connectResponse" }, framed(frame));
    this.#say(party, "came", answer);
    if (party.place === "tested") this.#options.connected?.();
    this.#judged = [shown, answer];
    const { fields, rest } = read(answer);
    this.#answers.set(step.as ?? step.on, fields);
    this.#answers.set("this", fields);
    const { sessionId, passwd } = fields;
    if (typeof sessionId === "string" && sessionId !== NO_SESSION && typeof passwd === "string") {
      party.session = sessionId;
      this.#sessions.set(sessionId, passwd);
    }
    const wrong = differences(fields, wanted, this.#scope, "");
    if (rest !== undefined) wrong.unshift({ kind: "extra bytes", after: "connect response" });
    if (wrong.length > 0 || asks.length === 0) return wrong;
    return await this.#replies(party, asks);
  }

  async #ask(party: Party, asks: readonly Ask[]): Promise<Wrong[]> {
    const written = asks.map((one) => this.#written(party, one));
    for (const { message } of written) {
      this.#say(party, "sent", message);
    }
    const segment = concat(written.map(({ bytes }) => bytes));
    if (asks[0].halves === true) {
      const half = segment.length >> 1;
      party.connection.send(segment.slice(0, half));
      await this.#pause(HALF_MS);
      party.connection.send(segment.slice(half));
    } else party.connection.send(segment);
    return await this.#replies(party, written);
  }

  /**
   * A balancer may bring two connections to different members, and ZooKeeper does not promise that
   * one sees the writes of the other at once. So a wrong read is repeated while its zxid is behind.
   * Cases that choose the member themselves are about this lag, and get no second read.
   */
  async #askCaughtUp(party: Party, step: Ask): Promise<Wrong[]> {
    const clock = this.#options.ports.newClock();
    const deadline = clock.now().mono + Math.min(LAG_MS, this.#options.patienceMs);
    const [{ xid, zxid: own }, before] = [party, this.said.length];
    const mayLag = READS.has(step.request.op) && party.place === "tested";
    for (;;) {
      const wrong = await this.#ask(party, [step]);
      const isBehind = party.zxid > 0n && party.zxid >= own && party.zxid < this.#zxid;
      const isOver = party.connection.isClosed || clock.now().mono > deadline;
      if (wrong.length === 0 || !mayLag || !isBehind || isOver) return wrong;
      party.xid = xid; // two runs must show the same messages
      this.said.length = before;
      await this.#pause(HALF_MS);
    }
  }

  #written(party: Party, step: Ask): Written {
    const xid = step.xid ?? ++party.xid;
    const bytes = requestBytes(step.request, xid, this.#scope);
    const isSecret = step.request === authSuper; // reports must not show the password
    const shown = isSecret
      ? requestBytes(step.request, xid, { ...this.#scope, superUser: text("(hidden)") })
      : bytes;
    const message = shownOf({ of: "request" }, shown);
    if (operationsOf(step.request).some((name) => /watch/i.test(name))) {
      party.watching.push(message);
    }
    return { step, xid, bytes, message };
  }

  async #replies(party: Party, written: readonly Written[]): Promise<Wrong[]> {
    const left = [...written];
    const isMixed = written.some(({ step }) => step.isEarly === true);
    while (left.length > 0) {
      const [first] = left;
      this.#stopsAt(first.step, null);
      this.#judged = [first.message];
      if (choose(first.step.answer, this.#scope) === "closed") return await this.#closed(party);
      const frame = await this.#reply(party, left, isMixed);
      if (typeof frame === "string") {
        this.#stopsAt(first.step, "unanswered");
        const wrong = this.#nothing(party, frame, replyOf(choose(first.step.answer, this.#scope)));
        return frame === "closed" && first.step.also?.includes(frame) === true ? [] : [wrong];
      }
      const at = isMixed ? indexOf(frame, left) : 0;
      const [{ step, xid, message }] = left.splice(at, 1);
      this.#judged = [message, frame];
      const wanted = choose(step.answer, this.#scope);
      const wrong = this.#compare(party, step, xid, wanted, frame);
      if (wrong.length > 0) return wrong;
      if (step.request === closeSession && party.session !== null) {
        this.#sessions.delete(party.session);
      }
    }
    return [];
  }

  #stopsAt({ request, role }: Ask, refusal: Stop["refusal"]): void {
    this.lastAsked = opName(request.op);
    this.stop = { isSetUp: role === "setUp", request, refusal };
  }

  #compare(party: Party, step: Ask, xid: number, wanted: Answer, reply: Shown): Wrong[] {
    const { fields, header, rest } = read(reply);
    const answer = { header, ...fields };
    this.#answers.set("this", answer);
    if (step.as !== undefined) this.#answers.set(step.as, answer);
    const scope = this.#scope;
    party.zxid = isJsonObject(header) ? parseId(String(header.zxid)) ?? 0n : 0n;
    if (party.zxid > this.#zxid) this.#zxid = party.zxid;
    const got = errorOf(header);
    const ofPart = step.request.op === OpCode.multi ? errorOfParts(fields.parts) : 0;
    this.#stopsAt(step, got || ofPart || null);
    if (step.also?.includes(got) === true) wanted = got;
    const err = typeof wanted === "number" ? wanted : 0;
    const unfit = step.unfit?.[got];
    if (unfit !== undefined) {
      this.unfit = unfit;
      return [];
    }
    const expected = { xid, err, ...(step.header as { [field: string]: Value } | undefined) };
    const wrong = differences(header, expected, scope, "header");
    if (wrong.length > 0) return wrong;
    if (ofPart !== 0 && JSON.stringify(wanted) === "{}") {
      return [{ kind: "failed part", error: ofPart }];
    }
    if (wanted === null || typeof wanted === "number") {
      const names = Object.keys(fields);
      if (names.length > 0 || rest !== undefined) {
        return [{ kind: "extra bytes", after: "header" }];
      }
    } else {
      if (rest !== undefined) wrong.push({ kind: "extra bytes", after: "body" });
      wrong.push(...differences(fields, wanted, scope, ""));
    }
    if (step.events !== undefined) {
      wrong.push(...this.#compareEvents(party, step.events, "reply"));
    }
    return wrong;
  }

  /** The next reply. Events that come before it are kept. */
  async #reply(
    party: Party,
    asked: readonly Written[],
    isMixed: boolean,
  ): Promise<Shown | Nothing> {
    for (;;) {
      const frame = await party.connection.next(this.#options.patienceMs);
      if (typeof frame === "string") return frame;
      const bytes = framed(frame);
      const at = isMixed ? indexOf(shownOf({ of: "raw" }, bytes), asked) : 0;
      const op = isEvent(bytes) ? null : asked[at].step.request.op;
      const shown = shownOf({ of: "reply", op }, bytes);
      this.#say(party, "came", shown);
      if (!isEvent(bytes)) return shown;
      party.events.push(shown);
    }
  }

  /**
   * ZooKeeper promises only that an event comes before the data that it is about, so the events may
   * take their time. The ping and the reads bring out events that are held back, or one too many.
   */
  async #events(
    party: Party,
    wanted: readonly WatchEvent[],
    isUnordered: boolean,
  ): Promise<Wrong[]> {
    const { patienceMs, node } = this.#options;
    for (const step of [served(ping, { xid: Xid.ping }), served(exists("/"))]) {
      const wrong = await this.#bringOut(party, step);
      if (wrong.length > 0) return wrong;
    }
    while (party.events.length < wanted.length) {
      const frame = await party.connection.next(patienceMs);
      if (frame === "silent") {
        return this.#compareEvents(party, wanted, patienceMs);
      }
      if (typeof frame === "string") return [this.#nothing(party, frame, { what: "watch event" })];
      const shown = shownOf({ of: "reply", op: null }, framed(frame));
      this.#say(party, "came", shown);
      if (!isEvent(shown.bytes)) {
        this.#judged = [shown];
        return [{ kind: "unasked reply" }];
      }
      party.events.push(shown);
    }
    const last = await this.#bringOut(party, served(exists("/")));
    if (last.length > 0) return last;
    const placeOf = (event: Shown): number =>
      wanted.findIndex(([, path]) => path.replace("$", node) === read(event).fields.path);
    if (isUnordered) party.events.sort((left, right) => placeOf(left) - placeOf(right));
    return this.#compareEvents(party, wanted, "end");
  }

  /** A wrong reply says nothing about events. A connection that is lost has lost them too. */
  async #bringOut(party: Party, step: Ask): Promise<Wrong[]> {
    const wrong = await this.#ask(party, [step]);
    if (wrong.length === 0) this.#judged = [];
    const isSetUp = this.stop.refusal !== "unanswered";
    this.stop = wrong.length === 0 ? RULE_BROKEN : { ...this.stop, isSetUp };
    return wrong;
  }

  #compareEvents(
    party: Party,
    wanted: readonly WatchEvent[],
    until: Millis | "reply" | "end",
  ): Wrong[] {
    const came = party.events.map((event) => read(event));
    this.#judged = [...party.watching, ...party.events, ...this.#judged];
    party.events = [];
    const wrong = wanted.flatMap(([type, path, zxid], i) => {
      const event = came[i];
      if (event === undefined) return [];
      const header: Value = zxid === undefined ? { err: 0 } : { err: 0, zxid };
      return [
        ...differences(event.fields, { type, state: 3, path }, this.#scope, ""),
        ...differences(event.header, header, this.#scope, "header"),
      ].map((inner): Wrong => ({ kind: "event", number: i + 1, inner }));
    });
    if (came.length === wanted.length) return wrong;
    const { node } = this.#options;
    const events = wanted.map(([type, path]) => [type, path.replace("$", node)] as const);
    return [{ kind: "event count", count: came.length, wanted: events, until }, ...wrong];
  }

  async #closed(party: Party): Promise<Wrong[]> {
    const frame = await party.connection.next(this.#options.patienceMs);
    if (frame === "closed") {
      this.#say(party, "closed", null);
      return [];
    }
    if (typeof frame === "string") return [this.#nothing(party, frame, { what: "close" })];
    const message = shownOf({ of: "reply", op: null }, framed(frame));
    this.#say(party, "came", message);
    this.#judged = [...this.#judged, message];
    return [{ kind: "frame before close" }];
  }

  #nothing(party: Party, what: Nothing, awaited: Awaited): Wrong {
    this.#say(party, what, null);
    if (what !== "silent") return { kind: what, awaited };
    const others = listed([
      [party.events.length, "watch event"],
      [party.connection.partial, "byte of a frame", "bytes of a frame"],
    ]);
    return { kind: "timeout", ms: this.#options.patienceMs, others, awaited };
  }

  async #until(party: Party, step: Ask, within: Millis): Promise<Wrong[]> {
    const clock = this.#options.ports.newClock();
    const deadline = clock.now().mono + within;
    const before = this.said.length;
    for (;;) {
      const wrong = await this.#ask(party, [step]);
      if (wrong.length === 0 || party.connection.isClosed) return wrong;
      if (clock.now().mono > deadline) return [{ kind: "lasting", inner: wrong[0], ms: within }];
      this.said.length = before; // the last answer is enough for a report
      await this.#pause(AGAIN_MS);
    }
  }

  async #surplus(most: number): Promise<Wrong[]> {
    const connections: RawConnection[] = [];
    try {
      while (connections.length < most) {
        const isOver = await this.#openInto(connections);
        await this.#pause(AGAIN_MS);
        const last = connections.findIndex(({ isClosed }) => isClosed);
        if (last < 0 && isOver) return [];
        if (last < 0) continue;
        const isFirst = connections.slice(last).every(({ isClosed }) => isClosed);
        return isFirst ? [] : [{ kind: "closed within limit" }];
      }
      this.unfit = `the server accepts ${most} connections from one address`;
      return [];
    } finally {
      for (const connection of connections) connection.cut();
    }
  }

  /** True: the server closed one before it was known to be open. */
  async #openInto(connections: RawConnection[]): Promise<boolean> {
    const { ports, address, patienceMs } = this.#options;
    for (let i = 0; i < SURPLUS_STEP; i++) {
      try {
        connections.push(await RawConnection.open(ports, address, patienceMs));
      } catch (error) {
        if (!isFault(error)) throw error;
        return true;
      }
    }
    return false;
  }

  #send(party: Party, message: Shown): void {
    this.#say(party, "sent", message);
    party.connection.send(message.bytes.slice());
  }

  /** One byte a turn, so that each is a segment of its own. */
  async #sendBytewise(party: Party, bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; at++) {
      party.connection.send(bytes.slice(at, at + 1));
      await this.#pause(0);
    }
  }

  #pause(ms: Millis): Promise<void> {
    return pause(this.#options.ports, ms);
  }
}

const letters = (characters: string): Shown =>
  shownOf({ of: "raw" }, Uint8Array.from(characters, (letter) => letter.charCodeAt(0)));

/** The error in the header of a reply; 0 when there is none. */
const errorOf = (header: Json): number => isJsonObject(header) ? Number(header.err) : 0;

/** The error of the part that made a multi fail; 0 when none did. */
const errorOfParts = (parts: Json | undefined): number =>
  (Array.isArray(parts) ? parts : [])
    .map((part) => isJsonObject(part) ? Number(part.err ?? 0) : 0)
    .find((err) => err !== 0 && err !== ErrorCode.RUNTIMEINCONSISTENCY) ?? 0;

/** The connection of a step; all requests of one step go to the same. */
const nameIn = (step: StepOnSession): string => {
  switch (step.kind) {
    case "together":
    case "post":
      return step.asks[0].on;
    case "until":
      return step.ask.on;
    default:
      return step.on;
  }
};

/** Which request a reply is for: the first one, unless the xid is that of one that may be early. */
function indexOf({ bytes }: Shown, asked: readonly Written[]): number {
  if (bytes.length < 8) return 0;
  const xid = new DataView(bytes.buffer, bytes.byteOffset).getInt32(4);
  return Math.max(0, asked.findIndex((one) => one.step.isEarly === true && one.xid === xid));
}

interface Written {
  readonly step: Ask;
  readonly xid: number;
  /** What is sent; the message is what reports show. */
  readonly bytes: Uint8Array;
  readonly message: Shown;
}

const replyOf = (answer: Answer): Awaited => ({
  what: "reply",
  error: typeof answer === "number" ? answer : ErrorCode.OK,
});
