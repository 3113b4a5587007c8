// Decides whether a step that went wrong breaks the rule of its case. It does not if the step only
// prepares the case, or if the server lacks an operation that the case only uses.
//
// One refused request does not show that an operation is missing: the case may have sent it in an
// unusual way. So the plainest request of that operation follows, on a session and a node of its own.
// If that node cannot be made or is lost, or the server is in no state to serve, nothing is shown.

import { ErrorCode, Xid } from "../../codec/txn/opcodes.ts";
import * as make from "./case.ts";
import { type Ask, ok } from "./case.ts";
import type { Conversation, Stop } from "./conversation.ts";
import type { Ground } from "./ground.ts";
import { type Operation, operationsOf } from "./operations.ts";
import type { Outcome } from "./outcome.ts";
import type { Wrong } from "./wrong.ts";

const { NODEEXISTS, NONODE, NOWATCHER } = ErrorCode;
/** These tell of the state of a server or a session, whatever the request was. */
const OF_STATE: readonly Stop["refusal"][] = [
  ErrorCode.CONNECTIONLOSS,
  ErrorCode.OPERATIONTIMEOUT,
  ErrorCode.REQUESTTIMEOUT,
  ErrorCode.THROTTLEDOP,
  ErrorCode.QUOTAEXCEEDED,
  ErrorCode.NOTREADONLY,
  ErrorCode.UNKNOWNSESSION,
  ErrorCode.SESSIONEXPIRED,
  ErrorCode.SESSIONMOVED,
  ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH,
];
/** With these, a server that has create refuses the kit's own nodes. */
const OF_PLACE: readonly Stop["refusal"][] = [
  NONODE,
  ErrorCode.NOAUTH,
  ErrorCode.AUTHFAILED,
  ErrorCode.INVALIDACL,
];
const [DATA_WATCH, PERSISTENT, RECURSIVE] = [2, 0, 1];
const PING = ok(make.ping, { xid: Xid.ping });
const EXISTS = ok(make.exists("/"));
const EPHEMERAL_CHILD = make.create("$/a", { flags: make.EPHEMERAL });
const CHILD = ok(make.create("$/a"));

/** The last request is that of the operation. Java carries out each, where TTL nodes are on. */
export const PLAINEST: { readonly [operation in Operation]?: readonly Ask[] } = {
  ping: [PING],
  closeSession: [ok(make.closeSession)],
  auth: [ok(make.auth("digest", "ann:secret"), { xid: Xid.auth })],
  whoAmI: [ok(make.whoAmI)],
  sync: [ok(make.sync("$"))],
  create: [CHILD],
  create2: [ok(make.create2("$/a"))],
  createContainer: [ok(make.createContainer("$/a"))],
  createTTL: [ok(make.createTTL("$/a", 60_000))],
  "ephemeral nodes": [ok(EPHEMERAL_CHILD)],
  "sequential nodes": [ok(make.create("$/a", { flags: make.SEQUENTIAL }))],
  "access lists": [ok(make.create("$/a", { acl: [make.OWNER] }))],
  delete: [CHILD, ok(make.remove("$/a"))],
  setData: [ok(make.setData("$", make.text("x")))],
  getACL: [ok(make.getACL("$"))],
  setACL: [ok(make.setACL("$", make.OPEN))],
  exists: [ok(make.exists("$"))],
  getData: [ok(make.getData("$"))],
  getChildren: [ok(make.getChildren("$"))],
  getChildren2: [ok(make.getChildren2("$"))],
  getEphemerals: [ok(make.getEphemerals("$"))],
  getAllChildrenNumber: [ok(make.countChildren("$"))],
  "watches of exists": [ok(make.exists("$", true))],
  "watches of getData": [ok(make.getData("$", true))],
  "watches of getChildren": [ok(make.getChildren("$", true))],
  addWatch: [ok(make.addWatch("$", PERSISTENT))],
  "recursive watches": [ok(make.addWatch("$", RECURSIVE))],
  checkWatches: [ok(make.checkWatches("$", DATA_WATCH), { also: [NOWATCHER] })],
  removeWatches: [ok(make.removeWatches("$", DATA_WATCH), { also: [NOWATCHER] })],
  setWatches: [ok(make.setWatches("0x0", {}), { xid: Xid.setWatches })],
  setWatches2: [ok(make.setWatches2("0x0", {}), { xid: Xid.setWatches })],
  multi: [ok(make.multi())],
  "create in a multi": [ok(make.multi(make.create("$/a")))],
  "create2 in a multi": [ok(make.multi(make.create2("$/a")))],
  "delete in a multi": [CHILD, ok(make.multi(make.remove("$/a")))],
  "setData in a multi": [ok(make.multi(make.setData("$", make.text("x"))))],
  "check in a multi": [ok(make.multi(make.check("$", 0)))],
  "ephemeral nodes in a multi": [ok(make.multi(EPHEMERAL_CHILD))],
  "setData of a new ephemeral node in a multi": [
    ok(make.multi(EPHEMERAL_CHILD, make.setData("$/a", make.text("x"), 0))),
  ],
  multiRead: [ok(make.multiRead(make.getData("$")))],
};

/** For a comparison of two runs, in which the answers to the set-up count like all others. */
export const asFailure = (outcome: Outcome): Outcome =>
  outcome.end === "not judged" ? { ...outcome, end: "failed" } : outcome;

export class Blame {
  readonly #talk: (node: string) => Conversation;
  readonly #ground: Ground;
  /**
   * Asking again would cost a whole wait for each case, if the server does not answer. The value
   * says whether it had created a node by then: what it refused before that is asked once more.
   */
  readonly #lacking = new Map<Operation, boolean>();
  #nodes = 0;

  constructor(talk: (node: string) => Conversation, ground: Ground) {
    this.#talk = talk;
    this.#ground = ground;
  }

  /** The outcome of a case that did not pass, with what `stop` and the server show about it. */
  async of(found: Outcome, stop: Stop): Promise<Outcome> {
    const lacks = await this.#lackedIn(stop);
    const outcome = lacks === null ? found : { ...found, lacks };
    if (outcome.end !== "failed") return outcome;
    if (lacks === null ? !stop.isSetUp : outcome.case.about?.includes(lacks)) return outcome;
    const [inner, ...others] = outcome.wrong;
    const wrong: Wrong[] = lacks === null
      ? [{ kind: "set-up", op: outcome.lastAsked, inner }, ...others]
      : [{ kind: "lacks", operation: lacks }, ...outcome.wrong];
    return { ...outcome, end: "not judged", wrong };
  }

  /** A case that got no node does not show a missing create, once the server has made another. */
  inHindsight(outcome: Outcome): Outcome {
    const isDisproved = outcome.end === "set-up failed" && this.#ground.hasCreated;
    return isDisproved ? { ...outcome, lacks: undefined } : outcome;
  }

  async #lackedIn({ request, refusal }: Stop): Promise<Operation | null> {
    if (request === null || refusal === null || OF_STATE.includes(refusal)) return null;
    for (const operation of operationsOf(request)) {
      const isKnown = this.#lacking.get(operation) === this.#ground.hasCreated;
      if (!isKnown && !await this.#isRefused(operation)) continue;
      this.#lacking.set(operation, this.#ground.hasCreated);
      return operation;
    }
    return null;
  }

  async #isRefused(operation: Operation): Promise<boolean> {
    const steps = PLAINEST[operation];
    if (steps === undefined) return false;
    const node = `${this.#ground.root}/plain-${++this.#nodes}`;
    const trouble = await this.#ground.prepareAnew(node);
    const stop = trouble === null
      ? await this.#stopBelow(node, steps)
      : await this.#stopWithoutNode(operation, trouble.stop);
    if (stop === null || stop.request === null || stop.refusal === null) return false;
    if (OF_STATE.includes(stop.refusal)) return false;
    if (!operationsOf(stop.request).includes(operation)) return false;
    // A server that answers nothing any more has another fault.
    return await this.#stopIn(node, [operation === "ping" ? EXISTS : PING]) === null;
  }

  /** Null also if the steps have failed because `node` was lost meanwhile. Removes it. */
  async #stopBelow(node: string, steps: readonly Ask[]): Promise<Stop | null> {
    const stop = await this.#stopIn(node, steps);
    const isLost = stop?.refusal === NONODE &&
      await this.#stopIn(node, [make.ask(make.create("$"), NODEEXISTS)]) !== null;
    await this.#ground.clear(node);
    return isLost ? null : stop;
  }

  /** Only two operations can be tried without a node. `refused` is the create of that node. */
  async #stopWithoutNode(operation: Operation, refused: Stop): Promise<Stop | null> {
    if (OF_PLACE.includes(refused.refusal)) return null;
    if (operation === "exists") return await this.#stopIn("/", [EXISTS]);
    return operation === "create" && !this.#ground.hasCreated ? refused : null;
  }

  /** Null: all steps went well. */
  async #stopIn(node: string, steps: readonly Ask[]): Promise<Stop | null> {
    const conversation = this.#talk(node);
    const wrong = await conversation.run(steps);
    const { stop } = conversation;
    await conversation.end();
    return wrong.length === 0 ? null : stop;
  }
}
