// `zkpeer purge`: removes old snapshots and logs, by the rule of a server's own purge
// (store/retention.ts). It takes the arguments of Java's PurgeTxnLog, which zkCleanup.sh starts.

import { dirsOf } from "../../tools/backup/histories.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import { planPurgeBefore, readableSnapshots, SNAPSHOTS_MIN } from "../../server/store/retention.ts";
import { sizeText } from "../../base/text/amounts.ts";
import { readable } from "../../base/text/safe.ts";
import { command, Refusal } from "../frame/command.ts";
import { whole } from "../../base/text/kinds.ts";
import { SOURCE_OPTIONS, warningsTo } from "../frame/saved_state.ts";
import { requireLogs, serverFolders } from "./server_folders.ts";

export const purge = command({
  name: "purge",
  words: "zoo.cfg | [DATA_LOG_DIR] DATA_DIR",
  wordsMin: 1,
  wordsMax: 2,
  summary: "remove old snapshots, and the logs that only they need",
  options: {
    keep: {
      short: "n",
      kind: whole(SNAPSHOTS_MIN, 2 ** 31 - 1),
      required: true,
      help: `how many complete snapshots to keep, at least ${SNAPSHOTS_MIN}`,
    },
    "dry-run": { help: "only list the files" },
    ...SOURCE_OPTIONS,
  },
  more: `
  zkpeer purge /conf/zoo.cfg -n 3
  zkpeer purge /datalog /data -n 10 --dry-run

The server may be running.

Exit codes: 0 done; 2 wrong arguments; 10 disk.`,
  run({ keep, "dry-run": isDry, "data-log-dir": named }, io, words) {
    if (words.length === 2 && named !== null) {
      throw new Refusal(`give either ${words[0]} or --data-log-dir, not both`);
    }
    const [dataDir, dataLogDir = named] = words.toReversed();
    const disk = new HostDisk();
    const advice = "zkpeer observe --keep removes its old files";
    const history = serverFolders(disk, dataDir, { cwd: io.cwd, dataLogDir }, advice);
    const note = warningsTo(io);
    requireLogs(disk, history, note);
    const oldest = readableSnapshots(disk, history.files, keep, note).at(-1) ?? null;
    const { remove, bytes } = planPurgeBefore(disk, dirsOf(history), oldest);
    io.stdout.closed = () => {};
    for (const { path } of remove) {
      io.stdout.write(`${isDry ? "Would remove" : "Removing"} file: ${readable(path)}\n`);
      if (!isDry) disk.remove(path);
    }
    const kept = oldest === null
      ? `${readable(history.files)} has no complete snapshot`
      : `the oldest snapshot that stays is ${oldest.name}`;
    io.stdout.write(`${isDry ? "would free" : "freed"} ${sizeText(bytes)}; ${kept}\n`);
    return 0;
  },
});
