// Prepares a container for its server: writes zoo.cfg, myid and the JAAS file from the variables.
// It returns lines for the shell of the entry point, which changes the user and runs the command.

import {
  closeSync,
  existsSync,
  lstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dataFoldersIn } from "../../server/config/data_folders.ts";
import { Report } from "../../server/config/entries.ts";
import type { Asked, Env } from "../../server/config/images/asked.ts";
import { DEFAULTS, judgeUnknown, readVariables } from "../../server/config/images/variables.ts";
import { isSecret } from "../../server/config/secrets.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import { textOrNull } from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";
import {
  hasTree,
  judgeLogs,
  type Layout,
  layoutOf,
  officialFolders,
  ownerOf,
  usesOtherImage,
} from "./folders.ts";

const BITNAMI_CONF = "/opt/bitnami/zookeeper/conf";
/** Other images write the file again at each start. The official image keeps it. */
const REWRITTEN = "# The entry point writes this file from the variables at each start.\n";
/** This file is in the data folder until root_acl.ts has set the access lists. */
export const ROOT_IS_OPEN = "root-is-open";
/** Modes, by who may read the file. */
const [FOR_OWNER, FOR_GROUP, FOR_ALL] = [0o600, 0o640, 0o644];

export interface Plan {
  readonly asked: Asked;
  readonly layout: Layout;
  readonly confDir: string;
  /** Whether the user has supplied zoo.cfg. Then the variables give only the id. */
  readonly hasFile: boolean;
  readonly report: Report;
}

export function planOf(env: Env): Plan {
  const asked = readVariables(env, textOrNull, new Report());
  const ownConf = ownConfDir(asked);
  const isOwn = lstatSync(`${ownConf}/zoo.cfg`, { throwIfNoEntry: false })?.isFile() === true;
  const confDir = !isOwn && existsSync(BITNAMI_CONF) ? BITNAMI_CONF : ownConf;
  const file = existsSync(`${confDir}/zoo.cfg`) ? textOrNull(`${confDir}/zoo.cfg`) ?? "" : null;
  if (file === null || file.startsWith(REWRITTEN)) {
    return { asked, layout: layoutOf(asked), confDir, hasFile: false, report: asked.report };
  }
  // `serve` compares this file with the variables.
  const named = dataFoldersIn(file);
  const isBitnami = confDir === BITNAMI_CONF && named !== null;
  const image = isBitnami ? "Bitnami" : "official";
  const isOther = isBitnami || usesOtherImage(asked);
  const folders = named !== null && isOther
    ? { dataDir: named.dataDir, dataLogDir: named.dataLogDir ?? named.dataDir }
    : officialFolders(asked);
  const layout = { ...folders, image, home: image } as const;
  const report = new Report();
  if (isOther) judgeUnknown(asked, report);
  if (isOther && named !== null && hasTree(layout.dataDir)) judgeLogs(layout, report);
  return { asked, layout, confDir, hasFile: true, report };
}

/** For a command that has not passed the entry point: the file that the server has got, if any. */
export function configFileOf(env: Env): string | undefined {
  const { confDir, layout } = planOf(env);
  return [confDir, layout.dataDir].map((dir) => `${dir}/zoo.cfg`).find((file) => existsSync(file));
}

const ownConfDir = (asked: Asked): string => asked.take("ZOO_CONF_DIR", null) ?? "/conf";
const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

/** The step of root: makes the folders, and names their owner. */
export function makeFolders({ layout, confDir }: Plan): string[] {
  const folders = [layout.dataDir, layout.dataLogDir];
  for (const folder of folders) mkdirSync(folder, { recursive: true });
  return [
    `owner=${ownerOf(layout)}`,
    `folders=(${folders.map(quoted).join(" ")})`,
    `conf=${quoted(confDir)}`,
  ];
}

/** The step of the server's user. */
export function writeFiles(plan: Plan, io: CliIo): string[] {
  const { asked, layout: { dataDir, home }, confDir, hasFile } = plan;
  const exports = new Map(asked.exports);
  mkdirSync(dataDir, { recursive: true });
  // With a read-only root, the files go to the data volume. zkEnv.sh looks there.
  const dir = hasFile || isWritable(confDir) ? confDir : dataDir;
  if (dir !== confDir) exports.set("ZOO_DATA_DIR", dataDir);
  if (confDir === BITNAMI_CONF) exports.set("ZOOCFGDIR", confDir).set("ZOO_CONF_DIR", confDir);
  if (!hasFile) writeConfig(plan, `${dir}/zoo.cfg`);
  if (!hasFile && asked.jaas.length > 0) {
    replace(`${dir}/zoo_jaas.conf`, asked.jaas.map(({ value }) => value).join(""), FOR_OWNER);
    // Members read this setting only from a flag. Probes find the flag in java.env.
    const flag = `-Djava.security.auth.login.config=${dir}/zoo_jaas.conf`;
    exports.set("JVMFLAGS", `${asked.take("JVMFLAGS", null) ?? ""} ${flag}`);
    const script = `JVMFLAGS="$JVMFLAGS "${quoted(flag)}\n`;
    if (!existsSync(`${dir}/java.env`)) writeFileSync(`${dir}/java.env`, script);
  }
  const forProbes = `${ownConfDir(asked)}/zoo.cfg`;
  if (!existsSync(forProbes) && isWritable(ownConfDir(asked))) {
    symlinkSync(`${dir}/zoo.cfg`, forProbes);
  }

  // The mark comes first, so that an interrupted start never leaves the id without it.
  const marker = markOpenRoot(plan, io);
  const id = asked.ids.at(0)?.value;
  // Confluent's image alone writes the id at each start.
  if (!existsSync(`${dataDir}/myid`) || (home === "Confluent" && id !== undefined)) {
    writeFileSync(`${dataDir}/myid`, `${id ?? 1}\n`);
  }
  return [
    ...[...exports].map(([name, value]) => `export ${name}=${quoted(value)}`),
    `open_root=${marker === null ? "" : quoted(marker)}`,
  ];
}

/** Returns the marker if root_acl.ts has work to do. Only the first start of member 1 makes one. */
function markOpenRoot({ asked, layout: { dataDir }, hasFile }: Plan, io: CliIo): string | null {
  const marker = `${dataDir}/${ROOT_IS_OPEN}`;
  if (hasFile || !asked.jaas.some(({ variable }) => variable === "ZOO_ENABLE_AUTH")) {
    rmSync(marker, { force: true }); // After this start, the tree is no longer new.
    return null;
  }
  if (existsSync(marker)) return marker;
  if ((asked.ids.at(0)?.value ?? "1") !== "1" || hasTree(dataDir)) return null;
  if (existsSync(`${dataDir}/myid`)) {
    io.stderr.write(rootLeftAlone(`${dataDir}/myid shows that this is not the first start`));
    return null;
  }
  writeFileSync(marker, "");
  return marker;
}

export const rootLeftAlone = (why: string): string =>
  `warning: ZOO_ENABLE_AUTH: the root keeps its access list, because ${why}\n`;

function writeConfig({ asked, layout }: Plan, path: string): void {
  // After a reconfig, the file names the members that count.
  if (existsSync(path) && /^dynamicConfigFile=/m.test(readFileSync(path, "latin1"))) return;
  const { dataDir, dataLogDir, image } = layout;
  const lines = new Map(Object.entries({ dataDir, dataLogDir, ...DEFAULTS[image](asked) }));
  for (const [key, { value }] of asked.lines) lines.set(key, value);
  const isOther = image !== "official" || usesOtherImage(asked);
  const text = [...lines].map(([key, value]) => `${key}=${value}\n`).join("");
  // The official image keeps the file, and a restart may have another user of the same group.
  const ofSecrets = isOther ? FOR_OWNER : FOR_GROUP;
  const mode = [...lines.keys()].some(isSecret) ? ofSecrets : FOR_ALL;
  replace(path, isOther ? REWRITTEN + text : text, mode);
}

function replace(path: string, text: string, mode: number): void {
  rmSync(path, { force: true }); // Only a new file gets the mode.
  closeSync(openSync(path, "wx", mode)); // Deno's writeFileSync would ignore the umask.
  writeFileSync(path, text);
}

const isWritable = (dir: string): boolean => new HostDisk().isWritable(dir);
