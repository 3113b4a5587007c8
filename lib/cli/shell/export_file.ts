// The file of `export` and `import`: JSON lines. A head comes first, then each znode after its
// parent. The last line has their number, so that a cut file is noticed.

import * as z from "zod/mini";
import { bytesOf } from "../../client/arguments.ts";
import { type Acl, parentPath, type Znode } from "../../client/values.ts";
import { readJson } from "../../base/text/json.ts";
import { readableJson } from "../../base/text/safe.ts";
import { validatePath } from "../../server/tree/paths.ts";
import { counterOf } from "../../tools/undo/live.ts";
import { Failure } from "./failure.ts";
import { aclJson, aclOfJson, dataJson, fromBase64 } from "./formats.ts";

const FORMAT = "zkpeer-export-1";

const PATH = z.string().check(z.refine((path) => validatePath(path) === null));
const HEAD = z.object({ format: z.literal(FORMAT), root: PATH });
const PERMS = z.string().check(z.regex(/^[cdrwa]*$/));
const ZNODE = {
  path: PATH,
  acl: z.array(z.object({ scheme: z.string(), id: z.string(), perms: PERMS })).check(
    z.minLength(1),
  ),
  ephemeral: z.optional(z.boolean()),
  counter: z.optional(z.int32().check(z.nonnegative())),
};
const BASE64 = z.string().check(z.refine((text) => fromBase64(text) !== null));
const LINE = z.union([
  z.strictObject({ ...ZNODE, data: z.nullable(z.string()) }),
  z.strictObject({ ...ZNODE, base64: BASE64 }),
  z.strictObject({ znodes: z.number() }),
]);

export interface Exported {
  /** `/` is the root of the export. */
  readonly path: string;
  readonly data: Uint8Array | null;
  readonly acl: readonly Acl[];
  readonly isEphemeral: boolean;
  /** The number of the next sequential child. Null in older files, and for 0. */
  readonly counter: number | null;
}

export const headLine = (root: string): string => readableJson({ format: FORMAT, root });
export const lastLine = (znodes: number): string => readableJson({ znodes });

export function znodeLine(path: string, { data, stat }: Znode, acl: readonly Acl[]): string {
  const ephemeral = stat.ephemeralOwner !== 0n || undefined;
  const counter = counterOf(stat) || undefined;
  return readableJson({ path, ...dataJson(data), acl: acl.map(aclJson), ephemeral, counter });
}

/** Reads and checks the whole file. */
export async function readExport(
  name: string,
  lines: AsyncIterable<{ readonly text: string; readonly isUtf8: boolean }>,
  step: (path: string) => Promise<void>,
): Promise<{ root: string; znodes: Exported[] }> {
  const znodes = new Map<string, Exported>();
  let root: string | undefined;
  let count: number | null = null;
  let number = 0;
  const wrong = (what: string): Failure =>
    new Failure(`${name}:${number}: ${what}; nothing was imported`);
  for await (const { text: line, isUtf8 } of lines) {
    if (++number === 1) root = readJson(HEAD, line)?.root;
    if (root === undefined) throw wrong("this is not a file of export");
    if (!isUtf8) throw wrong("this line is not UTF-8, so an editor may have changed its data");
    if (number === 1 || line === "") continue;
    const entry = readJson(LINE, line);
    if (entry === undefined) throw wrong("this is not a znode with a valid path, data and acl");
    if ("znodes" in entry) {
      count = entry.znodes;
      continue;
    }
    const { path, acl, ephemeral: isEphemeral = false, counter = null } = entry;
    if (acl.some(({ scheme }) => scheme === "auth")) {
      throw wrong(`${path} has the scheme auth, which no export has; name its users`);
    }
    if (znodes.has(path)) throw wrong(`${path} comes twice`);
    if (path !== "/" && znodes.get(parentPath(path))?.isEphemeral !== false) {
      throw wrong(`${path} has no persistent parent before it`);
    }
    const data = "data" in entry ? bytesOf("import", entry.data) : fromBase64(entry.base64);
    znodes.set(path, { path, data, acl: acl.map(aclOfJson), isEphemeral, counter });
    await step(path);
  }
  if (root === undefined || count === null) throw wrong("the file is cut short");
  if (count !== znodes.size) throw wrong(`the file has ${znodes.size} znodes, not ${count}`);
  return { root, znodes: [...znodes.values()] };
}
