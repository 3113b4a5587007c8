// Decides which image a container stands in for, and where its data is. A tree on a volume decides
// before any variable does, so that a change of the image's name never leads to an empty tree.

import { existsSync, readdirSync, statSync } from "node:fs";
import { resolve } from "node:path";
import type { Report } from "../../server/config/entries.ts";
import type { Asked, Image } from "../../server/config/images/asked.ts";
import { systemCode } from "../../host/system_errors.ts";

export interface Folders {
  readonly dataDir: string;
  readonly dataLogDir: string;
}

export interface Layout extends Folders {
  /** The image whose defaults count. */
  readonly image: Image;
  /** The image in whose folder the data is. */
  readonly home: Image;
}

/** `volume` exists only if something is mounted in it. `owner` is the user of that image. */
const OTHERS = {
  Confluent: { volume: "/var/lib/zookeeper", owner: "1000:1000" },
  Bitnami: { volume: "/bitnami", owner: "1001:0" },
};
const CONFLUENT = { dataDir: "/var/lib/zookeeper/data", dataLogDir: "/var/lib/zookeeper/log" };
const BITNAMI_DATA = "/bitnami/zookeeper/data";
const OFFICIAL = { dataDir: "/data", dataLogDir: "/datalog" };
const IMAGES = ["official", "Bitnami", "Confluent"] as const;

/** The files of a server in `dir`. A folder that cannot be read may hold any. */
function filesIn(dir: string): string[] {
  try {
    return readdirSync(`${dir}/version-2`);
  } catch (error) {
    return systemCode(error) === "ENOENT" ? [] : ["unknown"];
  }
}

export const hasTree = (dir: string): boolean => filesIn(dir).length > 0;

export const officialFolders = (asked: Asked): Folders => ({
  dataDir: asked.take("ZOO_DATA_DIR", null) ?? OFFICIAL.dataDir,
  dataLogDir: asked.take("ZOO_DATA_LOG_DIR", null) ?? OFFICIAL.dataLogDir,
});

export const usesOtherImage = ({ marks }: Asked): boolean =>
  [...marks.values()].some((image) => image !== "official");

/** Reports a layout in which the server would not serve the tree that is there. */
export function layoutOf(asked: Asked): Layout {
  const own = officialFolders(asked);
  const dirs = { official: own.dataDir, Bitnami: BITNAMI_DATA, Confluent: CONFLUENT.dataDir };
  const [data, log] = ["dataDir", "dataLogDir"].map((key) => asked.lines.get(key));
  if (!usesOtherImage(asked) && hasTree(data?.value ?? own.dataDir)) {
    const named = { dataDir: data?.value ?? own.dataDir, dataLogDir: log?.value ?? own.dataLogDir };
    return { ...named, image: "official", home: "official" };
  }
  const trees = IMAGES.filter((image) => hasTree(dirs[image]));
  const marked = IMAGES.filter((image) => [...asked.marks.values()].includes(image));
  // ZOO_DATA_DIR may name the folder of another image. Then the logs show who has used it.
  const found = existsSync(`${own.dataLogDir}/version-2`) ? trees.at(0) : trees.at(-1);
  const home = found ?? (own.dataDir === OFFICIAL.dataDir ? mounted(marked) : "official");
  const image = home === "official" ? marked[0] ?? home : home;
  const dataDir = data?.value ?? dirs[home];
  const dataLogDir = log?.value ?? logFolder(image, home, dataDir, own.dataLogDir);
  const layout = { dataDir, dataLogDir, image, home };

  const other = trees.map((one) => dirs[one]).find((dir) => resolve(dir) !== resolve(dataDir));
  if (other !== undefined) {
    const message = `${other} holds a tree, but the server would use ${dataDir}`;
    const hint = "mount only the volume with the right tree, and name no other folder";
    asked.report.error("dataDir", data?.variable ?? null, message, hint);
  } else if (hasTree(dataDir)) judgeTree(layout, asked);
  else if (image !== "official") {
    const message = `there is no tree in ${dirs[image]}, so the server starts empty in ${dataDir}`;
    const hint = "if the old container had its data in a volume without a name, mount that";
    asked.report.warn("dataDir", null, message, hint);
  }
  return layout;
}

/** Bitnami's image needs no variable. Confluent's folder is also a common one for other uses. */
function mounted(marked: readonly Image[]): Image {
  if (existsSync(OTHERS.Bitnami.volume)) return "Bitnami";
  const isConfluent = marked.includes("Confluent") && existsSync(OTHERS.Confluent.volume);
  return isConfluent ? "Confluent" : "official";
}

function logFolder(image: Image, home: Image, dataDir: string, named: string): string {
  if (home === "Confluent") return CONFLUENT.dataLogDir;
  if (image !== "Bitnami" || named !== OFFICIAL.dataLogDir) return named;
  // Bitnami's image keeps logs beside snapshots. `named` may be only the default of our image.
  const hasLogs = filesIn(dataDir).some((name) => name.startsWith("log."));
  return !hasLogs && hasTree(named) ? named : dataDir;
}

/** Reports a tree whose logs are missing. */
export function judgeLogs({ dataDir, dataLogDir }: Folders, report: Report): void {
  if (existsSync(`${dataLogDir}/version-2`)) return;
  const message = `${dataDir} holds snapshots, but ${dataLogDir} has no folder version-2`;
  const hint = "mount the volume with the transaction logs there: it has the latest writes; " +
    "after a restore, make that folder";
  report.error("dataLogDir", null, message, hint);
}

function judgeTree({ dataDir, dataLogDir, home }: Layout, asked: Asked): void {
  judgeLogs({ dataDir, dataLogDir }, asked.report);
  // The image that wrote this tree has ignored the variable, so each member has a tree of its own.
  const ignored = asked.memberVariables.find((variable) => asked.marks.get(variable) !== home);
  const members = [...asked.lines.keys()].filter((key) => /^server\.\d/.test(key));
  const wasAlone = !filesIn(dataDir).some((name) => /Epoch$|^unknown$/.test(name));
  if (ignored !== undefined && members.length > 1 && wasAlone) {
    const message = `${dataDir} holds the tree of a server that ran alone`;
    const hint = "keep one member's tree, and name the members there in the form of its own " +
      "image; empty the folders of the others";
    asked.report.error(null, ignored, message, hint);
  }
}

/** `user:group` for the server. Files keep their owner, so that the old image can use them again. */
export function ownerOf({ home, dataDir }: Layout): string {
  if (home === "official") return "zookeeper";
  const found = statSync(`${dataDir}/version-2`, { throwIfNoEntry: false });
  return found === undefined || found.uid === 0 ? OTHERS[home].owner : `${found.uid}:${found.gid}`;
}
