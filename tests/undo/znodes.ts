// Saved znodes, their live counterparts and plans, from short descriptions.

import { ZkError } from "../../lib/client/errors.ts";
import { OPEN_ACL, parentPath } from "../../lib/client/values.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { planOf } from "../../lib/tools/undo/plan.ts";
import { newSaved } from "../../lib/tools/undo/saved.ts";

export const ITEM = "/a/0000000000";
export const ABOVE = { isAbove: true };
export const CONTAINER = { kind: { container: true } };
export const TTL = { kind: { ttlMs: 60_000 } };

/** A live znode that is the saved one, and the ways to differ from it. */
export const SAME = {
  ...{ isHeld: false, isEphemeral: false, isAnew: false, isBare: false, hasSameData: true },
  ...{ acl: "same", version: 0, aversion: 0, counter: 0, children: 0, names: null },
  ...{ czxid: 1n, mzxid: 1n, pzxid: 1n },
};
const DIFFERENCES = {
  data: { hasSameData: false },
  acl: { acl: "other" },
  masked: { acl: "masked" },
  held: { isHeld: true },
  ephemeral: { isEphemeral: true },
  anew: { isAnew: true },
  replaced: { czxid: 2n },
  bare: { isBare: true },
  set: { version: 3, aversion: 4 },
  used: { counter: 1 },
};

/**
 * `paths` gives each path its `[words, saved fields]`. The words are keys of `DIFFERENCES`, "same",
 * "missing" or "unreadable". "settled", "doubtful" and "denied" are what the run knows.
 */
export function sceneOf(paths, overwrites = false) {
  const [at, tree, settled, doubtful, denied] = [{}, new Map(), new Map(), new Set(), new Set()];
  for (const [path, [text, own]] of Object.entries({ "/": ["same", ABOVE], ...paths })) {
    const parent = path === "/" ? null : at[parentPath(path)];
    const usual = { isAbove: false, data: null, acl: OPEN_ACL, kind: {}, counter: 0, czxid: 1n };
    const saved = at[path] = newSaved({ path, parent, ...usual, ...own });
    const words = text.split(" ");
    const live = Object.assign({}, SAME, ...words.map((word) => DIFFERENCES[word]));
    if (words[0] !== "missing") tree.set(saved, words[0] === "unreadable" ? "unreadable" : live);
    if (words.includes("settled")) settled.set(saved, 1n);
    if (words.includes("doubtful")) doubtful.add(saved);
    if (words.includes("denied")) denied.add(saved);
  }
  const znodes = Object.values(at);
  const plan = planOf(znodes, tree, { overwrites, settled, denied });
  return { at, znodes, tree, plan, past: { settled, doubtful, unknown: new Set() } };
}

export const refuse = (name) => Promise.reject(new ZkError(ErrorCode[name], null));
export const fault = (message) => ({ code: "CONFIG", message });
