// `zkpeer observe`: joins a running ensemble as an observer that its configuration does not name,
// and prints what the ensemble commits: every transaction, or how many there are. It never votes,
// and it leaves nothing behind. `zkpeer backup` is another spelling of `observe --backup`.

import { existsSync, statSync } from "node:fs";
import process from "node:process";
import { assert } from "../../base/assert.ts";
import { globToRegExp } from "../../tools/capture/output/criteria.ts";
import { wholePath } from "../../host/system/whole_path.ts";
import type { Members } from "../../tools/observe/members.ts";
import { MetricsKeeper } from "../../tools/observe/metrics_keeper.ts";
import { command, Refusal } from "../frame/command.ts";
import type { CliIo } from "../frame/io.ts";
import { parse } from "../../base/text/options.ts";
import { BackupView } from "./backup.ts";
import { ChangesView } from "./changes.ts";
import { CompareView } from "./compare.ts";
import { observerFolder } from "./folder.ts";
import { Observation, type View, type ViewContext } from "./observation.ts";
import { BACKUP_OPTIONS, type ObserveOptions, OPTIONS } from "./options.ts";
import { planOf, sourceOf } from "./plan.ts";
import { StatusView } from "./status_lines.ts";
import { QuietIo, TopView } from "./top.ts";

export const observe = command({
  name: "observe",
  words: "[HOST:2181 | zoo.cfg | HOST:2888:3888,...]",
  wordsMax: 1,
  summary: "join a running ensemble as an observer and show what happens in it",
  options: OPTIONS,
  more: `
  zkpeer observe zk1:2181
  zkpeer observe /etc/zookeeper/zoo.cfg --top
  zkpeer observe zk1:2888:3888 --changes | jq 'select(.type == "delete")'

You change no configuration and restart no server. The observer does not vote, and it leaves when it
falls behind. Name one member or several: it learns the others from them. Members of 3.4 do not tell
of each other, so name all their voters. In a list of quorum and election ports, the first is
server.1; write 5=HOST:2888:3888 for server.5.

--changes begins with the first transaction after joining, or after the one that --after names. With
--data-dir, the next start continues where the output ended. Each transaction is printed once, in
zxid order, even when the leader changes. The fields are those of zkpeer inspect log --json. If
transactions would be missing, the command says why and ends: the reader was too slow, or the leader
no longer has them.

The log goes to standard error.

Exit codes: 0 asked to stop, or the output was closed; 1 the changes cannot continue, or an
unexpected error, or --compare was stopped or found a member that differs or cannot be read; 2 wrong
arguments or configuration, or --client-port would admit clients that the members refuse; 3 data
folder; 5 --compare could not compare all; 10 disk.`,
  run,
});

export const backup = command({
  name: "backup",
  words: "SERVERS DIR",
  wordsMin: 1,
  wordsMax: 2,
  summary: "write a continuous backup of a running ensemble into a folder",
  options: BACKUP_OPTIONS,
  more: `
  zkpeer backup zk1:2181 /backup
  zkpeer backup /etc/zookeeper/zoo.cfg /backup --keep 30d

This is zkpeer observe SERVERS --backup DIR. It joins the ensemble as an observer, and saves every
transaction until you stop it. The next start continues the backup. zkpeer restore DIR lists the
states that it can bring back.

SERVERS is HOST:2181,..., a zoo.cfg, or HOST:2888:3888,...

Exit codes: 0 asked to stop; 1 the backup cannot continue, or was stopped before it had saved the
ensemble's data; 2 wrong arguments or configuration; 3 the folder is in use or has other files;
10 disk.`,
  run(options, io, words) {
    if (options.server === null && words.length < 2) {
      throw new Refusal("name the ensemble and a folder: zkpeer backup HOST:2181 DIR");
    }
    const usual = parse(observe.syntax, []);
    assert(usual !== "help", "no argument asks for help");
    const folder = words[words.length - 1];
    if (folder === "") throw new Refusal("the name of the folder is empty");
    if (options.server === null) refuseSwapped(words[0], folder, io);
    return run({ ...usual.options, ...options, backup: folder }, io, words.slice(0, -1));
  },
});

/** Refuses only a first word that cannot name an ensemble. A folder may have any name. */
function refuseSwapped(first: string, second: string, { cwd }: CliIo): void {
  const isFolder = (word: string): boolean =>
    existsSync(wholePath(cwd, word)) && statSync(wholePath(cwd, word)).isDirectory();
  const isEnsemble = (word: string): boolean =>
    /:\d|\.cfg$/.test(word) || (existsSync(wholePath(cwd, word)) && !isFolder(word));
  if (isEnsemble(first) || first.includes(",")) return;
  if (!isEnsemble(second) && !isFolder(first)) return;
  const servers = isEnsemble(second) ? second : "HOST:2181";
  throw new Refusal(`the ensemble comes first: zkpeer backup ${servers} ${first}`);
}

async function run(options: ObserveOptions, io: CliIo, words: readonly string[]): Promise<number> {
  const source = sourceOf(words.at(0), options, io);
  const { backup, "data-dir": dataDir } = options;
  if (backup !== null && dataDir !== null) {
    throw new Refusal("--backup keeps its own data: leave out --data-dir");
  }
  const folder = observerFolder(dataDir === null ? null : wholePath(io.cwd, dataDir));
  process.on("exit", folder.release); // the process may end early, when its output is closed
  // A comparison that is stopped has not shown that the members are equal.
  const stoppedCode = options.compare ? 1 : 0;
  try {
    const plan = await planOf(source, options, folder.path, io).catch((error) => {
      if (io.signal.aborted) return null;
      throw error;
    });
    if (plan === null) return backup === null ? stoppedCode : 1;
    const { config, members, admission } = plan;
    const quiet = options.top && io.isTerminal.stdout ? new QuietIo(io) : null;
    const view = (context: ViewContext): View => {
      const shown = viewOf(options, context, members, quiet);
      if (backup === null) return shown;
      const kept = {
        keepMs: options.keep,
        keepBytes: options["keep-size"] ?? 0,
        giveUpMs: options["give-up"],
      };
      return new BackupView(context, { path: wholePath(io.cwd, backup), ...kept }, shown);
    };
    const metrics = options["metrics-port"] === null ? null : new MetricsKeeper(members);
    const observation = new Observation(
      config,
      options["log-level"],
      quiet?.io ?? io,
      view,
      metrics,
      admission,
    );
    return await observation.run(stoppedCode, dataDir !== null);
  } finally {
    process.off("exit", folder.release);
    folder.release();
  }
}

function viewOf(
  options: ObserveOptions,
  context: ViewContext,
  members: Members,
  quiet: QuietIo | null,
): View {
  if (options.compare) return new CompareView(context, members, options["read-max"] ?? Infinity);
  if (options.top) return new TopView(context, { members, everySeconds: options.every }, quiet);
  if (!options.changes) return new StatusView(context, options.every);
  return new ChangesView(context, {
    withData: options.data,
    showsSecrets: options["show-secrets"],
    paths: options.path.map(globToRegExp),
    bytesMax: options.buffer,
    after: options.after,
    isKept: options["data-dir"] !== null,
  });
}
