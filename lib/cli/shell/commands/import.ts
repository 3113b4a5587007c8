// `import`: creates the znodes of an export. lib/tools/undo writes them, in a session of its own, so that
// the shell's session does not get the login that guards unfinished znodes.

import { randomUUID } from "node:crypto";
import { setTimeout as wait } from "node:timers/promises";
import { isFault } from "../../../base/errors.ts";
import { onAbort } from "../../../client/async/abort.ts";
import { pipelined } from "../../../client/async/pipeline.ts";
import { numberText, znodesText } from "../../../base/text/amounts.ts";
import { type Difference, WEIGHTS } from "../../../tools/undo/outcome.ts";
import { type Plan, raisesOf, stepsOf } from "../../../tools/undo/plan.ts";
import { isProtected, type Saved } from "../../../tools/undo/saved.ts";
import { undo } from "../../../tools/undo/undo.ts";
import { differenceLines } from "../../../tools/undo/words.ts";
import { ownPassword } from "../../frame/own_password.ts";
import type { Call, ShellCommand } from "../call.ts";
import { readExport } from "../export_file.ts";
import { savedOf } from "../export_tree.ts";
import { Failure } from "../failure.ts";
import { linesOf, openInput } from "../files.ts";
import type { Session } from "../session.ts";

const ROUND_PAUSE_MS = 200;
const PROGRESS_EVERY_MS = 200;
/** So many numbers take some seconds. */
const STEPS_MANY = 100_000;

export const importTree: ShellCommand = {
  usage: "[--overwrite | --keep] [--no-acl] [--skip-counters] file [path]",
  summary: "create the znodes of an export",
  flags: {
    overwrite: "replace the data and access lists of existing znodes",
    keep: "leave existing znodes as they are",
    "no-acl": "create znodes open to anyone, and change no access list",
    "skip-counters": "do not raise sequence counters to their saved values",
  },
  wordsMin: 1,
  wordsMax: 2,
  async run(call) {
    const { flags, words, out, signal, shell: { live } } = call;
    if (flags.has("overwrite") && flags.has("keep")) throw call.misuse();
    const lines = linesOf(openInput(call, words[0]), signal);
    const file = await readExport(words[0], lines, (path) => call.step("checked", path));
    const top = words.length > 1 ? call.path(1) : file.root;
    const all = savedOf(file.znodes, {
      top,
      hasLists: !flags.has("no-acl"),
      hasCounters: !flags.has("skip-counters"),
      unknown: (path) =>
        out.note(
          `warning: this file lacks the sequence counter of ${path}; new sequential children may ` +
            "sort before the imported ones",
        ),
    });
    const znodes = all.filter(({ isAbove }) => !isAbove);
    if (!flags.has("overwrite") && !flags.has("keep")) await refuseExisting(call, znodes);
    const fresh = new Set<Saved>();
    const planned = ({ creates, existing }: Plan): void => {
      for (const saved of [...creates, ...existing.unfinished]) {
        if (!saved.isAbove) fresh.add(saved);
      }
    };
    const differences = znodes.length === 0 ? [] : await write(call, live, all, planned);
    const guarded = new Set(znodes.filter(isProtected).map(({ path }) => path));
    const told = differences.filter(({ why }) => WEIGHTS[why] !== "restored");
    const text = ["not all znodes are as the file has them:", ...differenceLines(told, true)];
    if (!told.every((one) => isAccepted(one, call, guarded))) throw new Failure(text.join("\n  "));
    if (told.length > 0) out.note(`warning: ${text.join("\n  ")}`);
    const existing = znodes.length - fresh.size;
    const [replaced, kept] = flags.has("overwrite") ? [existing, 0] : [0, existing];
    const ephemerals = file.znodes.length - znodes.length;
    const rest = Object.entries({ replaced, kept, "ephemeral left out": ephemerals })
      .map(([what, count]) => count === 0 ? "" : `, ${count} ${what}`).join("");
    out.result({ path: top, created: fresh.size, replaced, kept, ephemerals }, [
      `Imported to ${top}: ${znodesText(fresh.size)} created${rest}`,
    ]);
  },
};

/** The root of a tree always exists, so its children decide. */
function refuseExisting({ tree }: Call, znodes: readonly Saved[]): Promise<void> {
  const highest = znodes.filter((saved) => saved === znodes[0] || saved.depth === 1);
  return pipelined(highest, async ({ path }) => {
    if (path === "/" || await tree.exists(path) === null) return;
    throw new Failure(`Node already exists: ${path}; use --overwrite, --keep or another path`);
  });
}

/** A `guarded` znode that cannot be read may still be locked by an import with another password. */
function isAccepted({ why, path }: Difference, { flags }: Call, guarded: Set<string>): boolean {
  const mayDiffer = flags.has("keep") || (path === "/" && !flags.has("overwrite"));
  if (why === "unreadable") return mayDiffer && !guarded.has(path);
  return why === "container" ||
    (mayDiffer && ["data", "acl", "ephemeral", "unknown"].includes(why));
}

async function write(
  call: Call,
  session: Session,
  znodes: readonly Saved[],
  planned: (plan: Plan) => void,
): Promise<readonly Difference[]> {
  const { flags, out, signal } = call;
  const zk = session.newClient({ renewSession: true });
  const forget = onAbort(signal, () => zk.abandon());
  let [hasBegun, shownAt] = [false, performance.now()];
  try {
    await zk.connected({ signal });
    const { differences } = await undo(zk, znodes, {
      overwrites: flags.has("overwrite"),
      keepsLists: flags.has("no-acl"),
      isDry: () => false,
      password: () => passwordOf(call),
      planned(plan) {
        const steps = stepsOf(raisesOf(plan));
        if (!hasBegun && steps > STEPS_MANY) {
          out.note(`raising sequence counters by ${numberText(steps)}; --skip-counters is faster`);
        }
        hasBegun = true;
        planned(plan);
      },
      progress(what, done, total) {
        if (performance.now() - shownAt < PROGRESS_EVERY_MS) return;
        shownAt = performance.now();
        out.progress(`${what}: ${done} of ${total}`);
      },
      interrupted: () => wait(ROUND_PAUSE_MS),
    });
    return differences;
  } catch (error) {
    const again = flags.has("overwrite") ? "--overwrite" : "--keep";
    out.note(
      hasBegun
        ? `the import is incomplete, and some znodes may be locked; repeat it with ${again}`
        : "no znode was changed",
    );
    throw signal.aborted ? signal.reason : error;
  } finally {
    forget();
    await zk.close();
  }
}

/** An import also works for a user without a home folder. */
function passwordOf({ shell: { io }, out }: Call): string {
  try {
    return io.env.ZK_RESTORE_PASSWORD || ownPassword(io, false);
  } catch (error) {
    if (!isFault(error)) throw error;
    out.note(`warning: ${error.message}`);
    return randomUUID();
  }
}
