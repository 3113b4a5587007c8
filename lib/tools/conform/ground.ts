// The nodes that cases work below: creates one for each case, and removes everything at the end.

import { isJsonObject, type Json } from "../../codec/bytes/json.ts";
import { ErrorCode, Xid } from "../../codec/txn/opcodes.ts";
import { ask, auth, create, getChildren, multi, ok, remove } from "./case.ts";
import type { Conversation, Said, Stop } from "./conversation.ts";
import type { Wrong } from "./wrong.ts";

/** What went wrong with a node. */
export interface Trouble {
  readonly wrong: readonly Wrong[];
  readonly said: readonly Said[];
  readonly stop: Stop;
}

/** A server that lists the same children everywhere must not keep us removing nodes for ever. */
const REMOVALS_MAX = 2_000;
const DEPTH_MAX = 8;
/** More children than this are removed by multis of so many. */
const MANY = 1_000;

/** The nodes that cases work below. A user that only this run knows keeps all rights on them. */
export class Ground {
  readonly root: string;
  readonly #talk: (node: string) => Conversation;
  readonly #user: string;
  /** Creating the root, once for all cases; null before the first one needs it. */
  #created: Promise<Trouble | null> | null = null;
  #removals = 0;
  /** The server has answered the removal of the root, so it was there at the end. */
  isRemoved = false;
  /** The server has created some node in this run. */
  hasCreated = false;

  constructor(talk: (node: string) => Conversation, user: string, root: string) {
    this.#talk = talk;
    this.#user = user;
    this.root = root;
  }

  /** Creates the root again if it is missing, since a server may start again without its data. */
  renew(): void {
    if (this.#created !== null) this.#created = this.#create(this.root);
  }

  /** Creates a case's node. Returns what went wrong, or null. */
  async prepare(node: string): Promise<Trouble | null> {
    const isFirst = this.#created === null;
    this.#created ??= this.#create(this.root);
    const trouble = await this.#created;
    if (trouble !== null) return isFirst ? trouble : { ...trouble, said: [] };
    const first = await this.#create(node);
    if (first?.stop.refusal !== ErrorCode.NONODE) return first;
    // The server has lost the root, as in a restart without its data.
    return await this.#create(this.root) ?? await this.#create(node);
  }

  /** {@link prepare}, but a root that was refused before is asked for again. */
  async prepareAnew(node: string): Promise<Trouble | null> {
    if (await this.#created !== null) this.renew();
    return await this.prepare(node);
  }

  async #create(node: string): Promise<Trouble | null> {
    const conversation = this.#talk(node);
    const wrong = await conversation.run([ask(create("$"), { path: "$" }, { as: "created" })]);
    const said = [...conversation.said];
    const { stop } = conversation;
    await conversation.end();
    this.hasCreated ||= wrong.length === 0;
    return wrong.length === 0 || errorOf(conversation, "created") === ErrorCode.NODEEXISTS
      ? null
      : {
        wrong: wrong.map((inner) => ({ kind: "no node", inner })),
        said,
        stop,
      };
  }

  /** Removes the root. Returns its path if it is still there. */
  async end(): Promise<string | null> {
    if (this.#created === null) return null;
    const trouble = await this.#created;
    this.isRemoved = await this.clear(this.root);
    return this.isRemoved || trouble !== null ? null : this.root;
  }

  /** Removes a node with everything below it. False: it is still there. */
  async clear(node: string): Promise<boolean> {
    let conversation = this.#talk(node);
    const refused = await conversation.run([ok(auth("digest", this.#user), { xid: Xid.auth })]);
    if (refused.length > 0) { // a server without users has no rights to check either
      await conversation.end();
      conversation = this.#talk(node);
    }
    this.#removals = 0;
    const isGone = await this.#remove(conversation, node, 0);
    await conversation.end();
    return isGone;
  }

  /** `isRest`: multis have removed what they could. */
  async #remove(
    conversation: Conversation,
    path: string,
    depth: number,
    isRest = false,
  ): Promise<boolean> {
    if (depth > DEPTH_MAX || ++this.#removals > REMOVALS_MAX) return false;
    const unread = await conversation.run([ask(getChildren(path), {}, { as: "list" })]);
    const list: Json = unread.length === 0 ? conversation.answer("list") ?? null : null;
    const children = isJsonObject(list) ? list.children : null;
    // A faulty server could list such names and resolve them: we would then remove nodes of other
    // people.
    const names = (Array.isArray(children) ? children : [])
      .filter((name) => typeof name === "string" && !/^\.{0,2}$|\//.test(name));
    if (names.length > MANY && !isRest) {
      for (let at = 0; at < names.length; at += MANY) {
        const parts = names.slice(at, at + MANY).map((name) => remove(`${path}/${name}`));
        await conversation.run([ok(multi(...parts))]);
      }
      return await this.#remove(conversation, path, depth, true);
    }
    for (const name of names) await this.#remove(conversation, `${path}/${name}`, depth + 1);
    const wrong = await conversation.run([ask(remove(path), {}, { as: "removed" })]);
    if (wrong.length === 0) return true;
    return errorOf(conversation, "removed") === ErrorCode.NONODE; // an ephemeral one may be gone
  }
}

/** The error in the header of an answer; null when there is no such answer. */
function errorOf(conversation: Conversation, answer: string): Json {
  const json = conversation.answer(answer);
  const header = isJsonObject(json) ? json.header : null;
  return isJsonObject(header) ? header.err : null;
}
