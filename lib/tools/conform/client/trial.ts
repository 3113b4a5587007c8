// Carries out one case: starts the server and the client's program, follows the steps, and says what
// the client did wrong. It also keeps everything that was said, so that a report can show it.

import { type Address, addressText } from "../../../base/address.ts";
import { isFault } from "../../../base/errors.ts";
import { fromHex } from "../../../base/hex_bytes.ts";
import type { Millis } from "../../../base/time.ts";
import { isJsonObject, type Json } from "../../../codec/bytes/json.ts";
import type { Clock } from "../../../ports.ts";
import type { Value } from "../case.ts";
import type { ConnectionPorts } from "../connection.ts";
import type { Said } from "../conversation.ts";
import type { Outcome } from "../run.ts";
import { LINE_MAX } from "../sentences.ts";
import { mark } from "../transcript.ts";
import { differences, type Scope } from "../value.ts";
import { brokenRule, reason, type Wrong } from "../wrong.ts";
import {
  type Act,
  type ClientCase,
  type ClientStep,
  DATA,
  session,
  START,
  type StepOf,
} from "./case.ts";
import { missing, nameOf } from "./missing.ts";
import {
  isLike,
  isSameError,
  type Line,
  type Program,
  readLine,
  type StartProgram,
  UNABLE,
} from "./program.ts";
import { type Deed, ScriptedServer } from "./server.ts";

export interface TrialOptions {
  readonly ports: ConnectionPorts;
  readonly start: StartProgram;
  /** The release of Java whose client is compared. */
  readonly release: string;
  /** How long to wait for what a client must do soon. */
  readonly patienceMs: Millis;
}

export type Verdict = Omit<Outcome, "case" | "ms">;

/** A program may take this much longer to start and to connect than to do something else. */
const START_FACTOR = 3;
/** The command that shows whether a client can read data. */
const PROBE = "get /works";
/** How long a client that is connected may take for it. */
const PROBE_MS = 3_000;
/** The pause between requests of a client that must recover. */
const RETRY_MS = 200;
/** How long to wait for the next part of a divided request, and for a line that need not come. */
const MOMENT_MS = 1_000;
/** Lines that no step has looked at. */
const LINES_MAX = 10_000;

/** Thrown when the program cannot do what the case needs. */
class Unable extends Error {}

/** The fields of the first request, with the items of the second one added to its lists. */
function joined(first: Json, second: Json): Json {
  if (!isJsonObject(first) || !isJsonObject(second)) return first;
  const lists = Object.entries(second).flatMap(([name, items]) => {
    const earlier = first[name];
    return Array.isArray(items)
      ? [[name, [...Array.isArray(earlier) ? earlier : [], ...items]]]
      : [];
  });
  return { ...first, ...Object.fromEntries(lists) };
}

export class Trial {
  readonly #case: ClientCase;
  readonly #options: TrialOptions;
  readonly #server: ScriptedServer;
  readonly #clock: Clock;
  readonly #answers = new Map<string, Json>();
  #servers: readonly Address[] = [];
  #program: Program | null = null;
  /** Lines of the program that no step has looked at. */
  #lines: Line[] = [];
  /** How the program ended, if it has. */
  #end: { readonly code: number | null; readonly why: string } | null = null;
  /** How many deeds of the client steps have looked at. */
  #seen = 0;
  /** The deeds and lines that steps have taken, in that order. */
  readonly #takenDeeds: Deed[] = [];
  readonly #takenLines: Line[] = [];
  /** Where the transcript has a line of the program, or the command with a number. */
  readonly #entries = new Map<Line | number, Said>();
  /** The number of each command's latest use. */
  readonly #commands = new Map<string, number>();
  #commandsGiven = 0;
  /** The latest answer to each command that a step has accepted, and what that step wanted. */
  readonly #accepted = new Map<string, readonly [answer: Line, wanted: readonly Json[]]>();
  /** The first command that the program does not have. */
  #unknown: string | null = null;
  /** The harm of the present step; none while a case is being prepared. */
  #harm: readonly Wrong[] = [];
  #wake: () => void = () => {};

  constructor(one: ClientCase, options: TrialOptions) {
    this.#case = one;
    this.#options = options;
    this.#clock = options.ports.newClock();
    this.#server = new ScriptedServer(options.ports, options.release, () => this.#wake());
  }

  async run(): Promise<Verdict> {
    const { said } = this.#server;
    try {
      const count = this.#case.start?.servers ?? START.servers;
      this.#servers = await Promise.all(Array.from({ length: count }, () => this.#server.listen()));
      const { steps } = this.#case;
      for (const [at, step] of steps.entries()) {
        // What the server does from the beginning is decided before the client can connect.
        if (this.#program === null && step.kind !== "serve" && step.kind !== "harm") this.#start();
        const wrong = await this.#step(step);
        if (wrong.length === 0) continue;
        // Without a connection, nothing was said that explains it.
        const found = this.#server.deeds.length === 0
          ? { wrong, said: [], ...this.#crash }
          : { wrong: [...this.#harm, ...wrong], said, ...this.#crash };
        // An ordinary first session is only the set-up of a case.
        return step === session[at] && steps[0] === session[0]
          ? { ...found, end: "set-up failed" }
          : { ...found, end: "failed" };
      }
      const crash: Wrong[] = this.#end === null || this.#end.code === 0
        ? []
        : [{ kind: "program ended", missing: null, why: this.#end.why }];
      return {
        end: crash.length === 0 ? "passed" : "failed",
        wrong: crash,
        said,
        ...this.#crash,
      };
    } catch (error) {
      if (error instanceof Unable) {
        return { end: "does not apply", wrong: [reason(error.message)], said: [] };
      }
      if (isFault(error)) return { end: "set-up failed", wrong: [reason(error.message)], said };
      throw error;
    } finally {
      this.#program?.stop();
      this.#server.stop();
    }
  }

  get #crash(): Pick<Verdict, "hasCrashed"> {
    return this.#end === null || this.#end.code === 0 ? {} : { hasCrashed: true };
  }

  #start(): void {
    const { timeoutMs, root } = { ...START, ...this.#case.start };
    const servers = this.#servers.map(addressText).join(",") + root;
    this.#end = null;
    this.#lines = [];
    let isCurrent = true;
    const started = this.#options.start(servers, timeoutMs, {
      line: (text) => {
        const line = readLine(text);
        if (line === null || !isCurrent) return;
        const entry = this.#say(`says ${text}`);
        if (line.unknown === true) {
          const [command = ""] = Array.from(this.#commands).find(([, to]) => to === line.to) ?? [];
          this.#unknown ??= command.split(" ")[0];
        }
        if (this.#lines.length < LINES_MAX) {
          this.#lines.push(line);
          this.#entries.set(line, entry);
        }
        this.#wake();
      },
      ended: (code, why) => {
        if (!isCurrent) return;
        this.#end = { code, why };
        this.#say(`ended: ${why}`);
        this.#wake();
      },
    });
    this.#program = {
      tell: (line) => started.tell(line),
      stop: () => {
        isCurrent = false;
        started.stop();
      },
    };
  }

  #say(text: string): Said {
    const cut = text.length > LINE_MAX ? `${text.slice(0, LINE_MAX)}…` : text;
    const entry: Said = { on: "program", what: "came", message: null, text: cut };
    this.#server.say(entry);
    return entry;
  }

  async #step(step: ClientStep): Promise<Wrong[]> {
    const server = this.#server;
    switch (step.kind) {
      case "harm":
        this.#harm = [step];
        return [];
      case "serve":
        server.manner = { ...server.manner, ...step.manner };
        return [];
      case "tell":
        this.#tell(step.command);
        return [];
      case "answered":
        return await this.#answered(step.command, step.wanted, step.tolerated);
      case "sameError":
        return this.#sameError(step.commands);
      case "reported":
        return await this.#reported(step);
      case "recovers":
        return await this.#recovers();
      case "does":
        return await this.#does(step);
      case "atMost":
        return await this.#atMost(step);
      case "leaves":
        return await this.#leaves(step.withinMs);
      case "stays":
        await this.#until(() => server.isConnected ? null : true, step.ms);
        return server.isConnected ? [] : [brokenRule("the client closed the connection at once")];
      case "pause":
        await this.#until(() => null, step.ms);
        return [];
      case "differ":
        return await this.#differ(step.starts);
      case "event":
        server.event(step.type, step.path, step.zxid);
        return [];
      case "bytes":
        server.bytes(fromHex(step.hex), null);
        mark([server.said.at(-1)]);
        return [];
      case "release":
        server.release();
        return [];
      case "mute":
      case "cut":
        server[step.kind]();
        mark([server.said.at(-1)]); // whatever the client does wrong later, it does after this
        return [];
    }
  }

  #tell(command: string): void {
    this.#commandsGiven += 1;
    this.#commands.set(command, this.#commandsGiven);
    this.#entries.set(this.#commandsGiven, this.#say(`is told ${command}`));
    this.#program?.tell(`${this.#commandsGiven} ${command}`);
  }

  /** The first line of the program that `isMeant`. */
  #line(isMeant: (line: Line) => boolean, ms: Millis) {
    return this.#until(() => {
      const at = this.#lines.findIndex(isMeant);
      if (at < 0) return null;
      this.#takenLines.push(this.#lines[at]);
      return this.#lines.splice(at, 1)[0];
    }, ms);
  }

  async #answered(
    command: string,
    wanted: readonly Json[],
    tolerated: readonly Json[] = [],
  ): Promise<Wrong[]> {
    const to = this.#commands.get(command) ?? 0;
    const ms = this.#patienceMs;
    const answer = await this.#line((line) => line.to === to, ms);
    const right = [...wanted, ...tolerated];
    if (answer === null || right.length > 0 && !right.some((one) => isLike(answer, one))) {
      return this.#wrongAnswer(command, answer, wanted, ms);
    }
    this.#accepted.set(command, [answer, wanted]);
    return [];
  }

  /** The kit cannot read a text, but one that differs from the other answer is another error. */
  #sameError(commands: readonly string[]): Wrong[] {
    const [first, second] = commands.map((command) => {
      const accepted = this.#accepted.get(command);
      const answer: Line = accepted?.[0] ?? {};
      const wanted = accepted?.[1] ?? [];
      return { command, answer, wanted };
    });
    if (isSameError(first.answer.error, second.answer.error)) return [];
    const { command, answer, wanted } = typeof first.answer.error === "string" ? first : second;
    return this.#wrongAnswer(command, answer, wanted);
  }

  #wrongAnswer(command: string, answer: Line | null, wanted: readonly Json[], ms = 0): Wrong[] {
    const short = command.slice(0, LINE_MAX);
    mark([this.#entries.get(this.#commands.get(command) ?? 0)]);
    if (answer === null) return [this.#nothing(`the program does not answer "${short}"`, ms)];
    mark([this.#entries.get(answer)]);
    const { to: _, ...rest } = answer;
    return [{ kind: "program's answer", command: short, answer: rest, right: wanted }];
  }

  async #reported({ wanted, silence }: StepOf<"reported">): Promise<Wrong[]> {
    const isMeant = (line: Line): boolean => wanted.some((one) => isLike(line, one));
    const ms = silence === "allowed" ? MOMENT_MS : this.#patienceMs;
    if (await this.#line(isMeant, ms) !== null || silence === "allowed") return [];
    if (silence === "if it works" && this.#end === null && await this.#works()) return [];
    const earlier = this.#takenLines.filter(isMeant);
    const others = this.#lines.filter(({ to }) => to === undefined);
    mark([...earlier, ...others].map((line) => this.#entries.get(line)));
    const again = earlier.length === 0 ? "" : " again";
    const right = wanted.map((one) => JSON.stringify(one)).join(" or ");
    return [this.#nothing(`the program does not report ${right}${again}`, ms)];
  }

  /** Asks once, since the client has had its time to connect. */
  async #works(): Promise<boolean> {
    this.#tell(PROBE);
    const to = this.#commandsGiven;
    const answer = await this.#line((line) => line.to === to, Math.min(this.#patienceMs, PROBE_MS));
    return answer !== null && isLike(answer, { data: DATA });
  }

  /** Requests may fail until the client has connected again. */
  async #recovers(): Promise<Wrong[]> {
    const deadline = this.#clock.now().mono + this.#patienceMs;
    let wrong: Wrong[];
    do {
      this.#tell(PROBE);
      wrong = await this.#answered(PROBE, [{ data: DATA }]);
      if (wrong.length === 0) return [];
      await this.#until(() => null, RETRY_MS);
    } while (this.#end === null && this.#clock.now().mono < deadline);
    return wrong;
  }

  /** The next deed of this kind. Those before it are not looked at again. */
  #deed(acts: readonly (Act | "leave")[], ms: Millis): Promise<Deed | null> {
    return this.#until(() => {
      const { deeds } = this.#server;
      for (let at = this.#seen; at < deeds.length; at++) {
        if (!acts.includes(deeds[at].act)) continue;
        this.#seen = at + 1;
        this.#takenDeeds.push(deeds[at]);
        return deeds[at];
      }
      return null;
    }, ms);
  }

  async #does(step: StepOf<"does">): Promise<Wrong[]> {
    const isConnecting = step.acts.includes("connect") || step.acts.includes("dial");
    const ms = step.withinMs ?? (isConnecting ? this.#startMs : this.#patienceMs);
    const deed = await this.#deed(step.acts, ms);
    if (deed === null) return this.#missing(step.acts, ms);
    if (step.as !== undefined) this.#answers.set(step.as, deed.fields);
    const wrong = deed.wrong !== null ? [brokenRule(deed.wrong)] : await this.#judge(deed, step);
    if (wrong.length > 0) mark([deed.entry]);
    return wrong;
  }

  /** A request that may be divided is wrong only when no further part mends it. */
  async #judge(first: Deed, { acts, wanted, isDivisible }: StepOf<"does">): Promise<Wrong[]> {
    const deadline = this.#clock.now().mono + MOMENT_MS;
    for (let { fields } = first;;) {
      const wrong = this.#compare(fields, wanted);
      if (wrong.length === 0 || isDivisible !== true) return wrong;
      const next = await this.#deed(acts, Math.max(0, deadline - this.#clock.now().mono));
      if (next?.on !== first.on) return wrong;
      fields = joined(fields, next.fields);
    }
  }

  #missing(acts: readonly Act[], ms: Millis): Wrong[] {
    const { sentence, instead, about } = missing(acts, this.#server.deeds, this.#takenDeeds);
    mark(about.map(({ entry }) => entry));
    return [this.#nothing(sentence, ms), ...instead.map((seen) => brokenRule(seen))];
  }

  #compare(fields: Json, wanted: readonly Value[]): Wrong[] {
    this.#answers.set("server", this.#server.facts);
    const { release } = this.#options;
    const scope: Scope = { node: "$", owner: "$owner", release, answers: this.#answers };
    const wrong = wanted.map((one) => differences(fields, one, scope, ""));
    return wrong.some((list) => list.length === 0) ? [] : wrong[0] ?? [];
  }

  async #atMost(step: StepOf<"atMost">): Promise<Wrong[]> {
    const { acts, times, ms, wanted } = step;
    const until = this.#clock.now().mono + ms;
    const came: Deed[] = [];
    for (;;) {
      const deed = await this.#deed(acts, Math.max(0, until - this.#clock.now().mono));
      if (deed === null) break;
      came.push(deed);
      const wrong = this.#compare(deed.fields, wanted);
      if (wrong.length === 0) continue;
      mark([deed.entry]);
      return wrong;
    }
    if (came.length <= times) return [];
    mark(came.map(({ entry }) => entry));
    const most = times === 0 ? "none" : `at most ${times}`;
    const after = ms === 0 ? "" : ` in ${ms / 1000} s`;
    return [brokenRule(`${nameOf(acts[0])}: ${came.length} came${after}; ${most} may come`)];
  }

  /** The next connection may be noticed first, so what came before is looked at again. */
  async #leaves(ms: Millis): Promise<Wrong[]> {
    const seen = this.#seen;
    const deed = await this.#deed(["leave"], ms);
    this.#seen = seen;
    return deed === null ? [this.#nothing("the client did not close the connection", ms)] : [];
  }

  /** Starts one client after another, and looks at the server that each dials first. */
  async #differ(starts: number): Promise<Wrong[]> {
    const first = new Set<number>();
    for (let count = 0; count < starts; count++) {
      if (count > 0) {
        this.#program?.stop();
        this.#start();
      }
      const deed = await this.#deed(["connect"], this.#startMs);
      if (deed === null) return this.#missing(["connect"], this.#startMs);
      first.add(deed.server);
      if (first.size > 1) return [];
      this.#seen = this.#server.deeds.length;
    }
    return [
      brokenRule(
        `all ${starts} clients dialled server ${
          [...first][0] + 1
        } of ${this.#servers.length} first`,
      ),
    ];
  }

  /** Some clients notice a lost connection only when a ping stays unanswered. */
  get #patienceMs(): Millis {
    const hasLostConnection = this.#takenLines.length > 0 && !this.#server.isConnected;
    const timeoutMs = this.#case.start?.timeoutMs ?? START.timeoutMs;
    return this.#options.patienceMs + (hasLostConnection ? timeoutMs : 0);
  }

  get #startMs(): Millis {
    return Math.max(this.#options.patienceMs * START_FACTOR, this.#patienceMs);
  }

  /** Why something is missing: the program has ended, or the time is over. */
  #nothing(missing: string, ms: Millis): Wrong {
    return this.#end === null
      ? { kind: "program late", missing, ms }
      : { kind: "program ended", missing, why: this.#end.why };
  }

  /** Asks `look` after every event until it finds something. Null: the time is over. */
  async #until<T>(look: () => T | null, ms: Millis): Promise<T | null> {
    const deadline = this.#clock.now().mono + ms;
    for (;;) {
      if (this.#unknown !== null) throw new Unable(`the program has no command ${this.#unknown}`);
      const found = look();
      if (found !== null) return found;
      if (this.#end?.code === UNABLE) throw new Unable("the program cannot do this");
      if (this.#end !== null || this.#clock.now().mono >= deadline) return null;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        this.#clock.wakeAt(deadline, resolve);
      });
      this.#clock.wakeAt(null, () => {});
    }
  }
}
