// `zkpeer restore --into`: its options, its session, and the words for its plan and its result.
// lib/undo does the work.

import type { State } from "../../backup/state.ts";
import { isFault } from "../../base/errors.ts";
import { hex } from "../../base/ids.ts";
import { isZkError } from "../../client/errors.ts";
import { openSession, pause } from "../../remote/remote.ts";
import { findTarget, type Target } from "../../remote/target.ts";
import { countText, numberText, znodesText } from "../../text/amounts.ts";
import { readable } from "../../text/safe.ts";
import { needsHold, OWN_USER } from "../../undo/hold.ts";
import { type Plan, raisesOf, stepsOf } from "../../undo/plan.ts";
import { isReserved, type Saved, subtreeOf } from "../../undo/saved.ts";
import { undo } from "../../undo/undo.ts";
import { readLatin1 } from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";
import { type Options, Refusal, type Values } from "../frame/options.ts";
import { ACCESS_OPTIONS, remoteOf } from "../frame/target.ts";
import { ownPassword } from "./own_password.ts";
import type { Working } from "./progress.ts";
import { stateText, ZNODE_PATH } from "./states.ts";

export const INTO_OPTIONS = {
  into: {
    value: "SERVERS",
    needs: "path",
    excludes: ["data-dir", "check"],
    help: "write a subtree into this running ensemble: HOST:PORT,... or a zoo.cfg",
  },
  path: { kind: ZNODE_PATH, needs: "into", help: "the top of that subtree" },
  "dry-run": { needs: "into", help: "show the plan and check the rights, but change no znode" },
  overwrite: { needs: "into", help: "also replace the data and access lists of existing znodes" },
  "skip-counters": { needs: "into", help: "do not raise sequence counters to their saved values" },
  verbose: { short: "v", needs: "into", help: "name every znode in the plan" },
  "own-password": {
    value: "P",
    env: "ZK_RESTORE_PASSWORD",
    help: "the password that guards unfinished znodes, in place of a random one in a file",
  },
  ...ACCESS_OPTIONS,
} as const satisfies Options;

type IntoOptions = Values<typeof INTO_OPTIONS>;

export interface Destination {
  readonly name: string;
  readonly path: string;
  readonly target: Target;
}

const UNKNOWN_WARNING = "warning: znodes that this login cannot compare may differ, or may be " +
  "locked by an interrupted restore with another password; log in as their owner to check them";

const EXIT_UNCHECKED = 4;
const EXAMPLES_MAX = 5;
const ROUND_PAUSE_MS = 200;
const CONNECT_WITHIN_MS = 30_000;
/** A deletion within so many transactions before the state may belong to the accident. */
const RECENT_TXNS = 1000n;

/** Null without `--into`. Fault CONFIG. */
export function destinationOf(options: IntoOptions, io: CliIo): Destination | null {
  const { into: name, path } = options;
  if (name === null || path === null) return null;
  const target = findTarget(name, remoteOf(options, io), (file) => readLatin1(io, file));
  if (isReserved(path) || isReserved(target.root)) {
    throw new Refusal("/zookeeper belongs to the servers, and is never restored");
  }
  return { name, path, target };
}

export async function restoreInto(
  state: State,
  { name, path, target }: Destination,
  options: IntoOptions,
  { io, progress }: Working,
): Promise<number> {
  const { "dry-run": isDry, overwrite: overwrites, verbose } = options;
  const { znodes, ephemerals, lastDeletion } = subtreeOf(
    state.tree,
    path,
    !options["skip-counters"],
  );
  const password = overwrites || znodes.slice(1).some(needsHold)
    ? options["own-password"] || ownPassword(io, isDry)
    : null;
  const say = (line: string): void => io.stderr.write(`${readable(line)}\n`);
  let isPlanned = false;
  const planned = (plan: Plan): void => {
    if (!isPlanned) io.stdout.write(`from: ${stateText(state)}`);
    const title = readable(isPlanned ? "plan for the rest:" : `plan for ${path} in ${name}:`);
    io.stdout.write(`${title}\n${planText(plan, ephemerals, verbose ? Infinity : EXAMPLES_MAX)}`);
    if (!isPlanned && lastDeletion !== null && state.point.zxid - lastDeletion < RECENT_TXNS) {
      say(
        `note: ${hex(lastDeletion)} had already deleted znodes below ${path}; ` +
          "if it was part of the accident, choose an earlier moment",
      );
    }
    isPlanned = true;
  };
  const interrupted = (why: string): Promise<void> => {
    say(`comparing again after ${why}`);
    return pause(target, ROUND_PAUSE_MS);
  };
  progress(`connecting to ${readable(name)}`);
  try {
    const zk = await openSession(target, {
      servers: target.members.map(({ client }) => client),
      root: target.root,
      renewSession: true,
      connectWithinMs: CONNECT_WITHIN_MS,
    }, io.signal);
    const abandon = (): void => zk.abandon();
    io.signal.addEventListener("abort", abandon);
    try {
      if (password !== null) await zk.auth("digest", `${OWN_USER}:${password}`);
      const plan = await undo(zk, znodes, { overwrites, isDry, progress, planned, interrupted });
      io.stdout.write(isDry ? "dry run: no znode was changed\n" : resultText(path, plan));
      if (plan.existing.unknown.length === 0) return 0;
      say(UNKNOWN_WARNING);
      return EXIT_UNCHECKED;
    } finally {
      await zk.close();
      io.signal.removeEventListener("abort", abandon);
    }
  } catch (error) {
    if (!isZkError(error) && !isFault(error)) throw error;
    const hasBegun = isPlanned && !isDry;
    const why = isZkError(error) ? `${name}: ${error.message}` : error.message;
    say(`zkpeer restore: ${io.signal.aborted ? "interrupted" : why}`);
    say(hasBegun ? "the restore is incomplete; run it again to finish it" : "no znode was changed");
    if (io.signal.aborted) return 130;
    return isFault(error) && !hasBegun ? 2 : 1;
  }
}

function planText(plan: Plan, ephemerals: number, examplesMax: number): string {
  const { unfinished, overwritten, kept, unknown, same } = plan.existing;
  const lines: string[] = [];
  const add = (title: string, items: readonly string[]): void => {
    if (items.length === 0) return;
    lines.push(title);
    for (const item of items.slice(0, examplesMax)) lines.push(`  ${item}`);
    const rest = items.length - examplesMax;
    if (rest > 0) lines.push(`  and ${numberText(rest)} more (--verbose names them)`);
  };
  const addZnodes = (verb: string, znodes: readonly Saved[], rest = ""): void =>
    add(`${verb} ${znodesText(znodes.length)}${rest}`, znodes.map(({ path }) => path));
  addZnodes("create", plan.creates);
  addZnodes("finish", unfinished, " of an interrupted restore");
  addZnodes("overwrite", overwritten);
  const raises = raisesOf(plan).sort((a, b) => b.by - a.by);
  add(
    `raise ${countText(raises.length, "sequence counter")} by ${numberText(stepsOf(raises))}`,
    raises.map(({ saved, by }) => `${saved.path} by ${numberText(by)}`),
  );
  if (plan.lists.length > 0) lines.push(`set ${countText(plan.lists.length, "access list")}`);
  if (lines.length === 0) lines.push("write nothing");
  addZnodes("keep", kept, " with other content (see --overwrite)");
  addZnodes("keep", unknown, " that this login cannot compare");
  if (same.length > 0) lines.push(`keep ${znodesText(same.length)} with the saved content`);
  if (ephemerals > 0) lines.push(`leave out ${countText(ephemerals, "ephemeral")}`);
  return lines.map((line) => `  ${readable(line)}\n`).join("");
}

function resultText(path: string, { existing: { kept, unknown } }: Plan): string {
  const parts = [`${unknown.length > 0 ? "not confirmed" : "restored"}: ${readable(path)}`];
  if (kept.length > 0) parts.push(`kept ${znodesText(kept.length)} with other content`);
  if (unknown.length > 0) parts.push(`could not compare ${znodesText(unknown.length)}`);
  return `${parts.join("; ")}\n`;
}
