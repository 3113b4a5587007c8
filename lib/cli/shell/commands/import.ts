// `import`: creates the znodes of an export.
//
// The access list of a parent may forbid us to create its children. Such a parent gets one more
// entry until they exist, for a random login of a second session. So it is never open to others.

import { randomUUID } from "node:crypto";
import { Perm } from "../../../auth/acl.ts";
import { pipelined } from "../../../client/async/pipeline.ts";
import type { ZkClient } from "../../../client/client.ts";
import { isZkError, nullOn, PASSING_ERRORS } from "../../../client/errors.ts";
import { type Acl, digestAcl, OPEN_ACL, parentPath } from "../../../client/values.ts";
import { ErrorCode } from "../../../txn/opcodes.ts";
import { znodesText } from "../../../text/amounts.ts";
import type { Call, ShellCommand } from "../call.ts";
import { type Exported, readExport } from "../export_file.ts";
import { Failure } from "../failure.ts";
import { linesOf, openInput } from "../files.ts";
import { aclJson } from "../formats.ts";

const USER = "zkpeer-import";

export const importTree: ShellCommand = {
  usage: "[--overwrite | --keep] [--no-acl] file [path]",
  summary: "create the znodes of an export",
  flags: {
    overwrite: "replace the data and access lists of existing znodes",
    keep: "leave existing znodes as they are",
    "no-acl": "create znodes open to anyone, and change no access list",
  },
  wordsMin: 1,
  wordsMax: 2,
  async run(call) {
    const { flags, words, out, signal, shell: { live } } = call;
    if (flags.has("overwrite") && flags.has("keep")) throw call.misuse();
    const lines = linesOf(openInput(call, words[0]), signal);
    const file = await readExport(words[0], lines, (path) => call.step("checked", path));
    const top = words.length > 1 ? call.path(1) : file.root;
    const znodes = file.znodes.filter(({ isEphemeral }) => !isEphemeral).map((znode) => ({
      ...znode,
      path: znode.path === "/" ? top : (top === "/" ? "" : top) + znode.path,
      acl: flags.has("no-acl") ? OPEN_ACL : znode.acl,
    }));
    if (!flags.has("overwrite") && !flags.has("keep")) await refuseExisting(call, top, znodes);
    const importer = new Importer(call, live.newClient());
    await importer.run(znodes);
    const { created, replaced, kept } = importer.counts;
    const ephemerals = file.znodes.length - znodes.length;
    const rest = Object.entries({ replaced, kept, "ephemeral left out": ephemerals })
      .map(([what, count]) => count === 0 ? "" : `, ${count} ${what}`).join("");
    out.result({ path: top, ...importer.counts, ephemerals }, [
      `Imported to ${top}: ${znodesText(created)} created${rest}`,
    ]);
  },
};

/** The root of a tree always exists, so its children decide. */
function refuseExisting({ tree }: Call, top: string, znodes: readonly Exported[]): Promise<void> {
  const highest = znodes.filter(({ path }) => path === top || parentPath(path) === "/");
  return pipelined(highest, async ({ path }) => {
    if (path === "/" || await tree.exists(path) === null) return;
    throw new Failure(`Node already exists: ${path}; use --overwrite, --keep or another path`);
  });
}

const letsAnyoneCreate = (acl: readonly Acl[]): boolean =>
  acl.some(({ perms, id }) => id.scheme === "world" && (perms & Perm.CREATE) !== 0);

const aclKey = (acl: readonly Acl[]): string => JSON.stringify(acl.map(aclJson));

class Importer {
  readonly counts = { created: 0, replaced: 0, kept: 0 };
  readonly #call: Call;
  readonly #zk: ZkClient;
  readonly #password = randomUUID();
  /** Znodes that may have the additional entry. */
  readonly #widened: Exported[] = [];
  #login: Promise<void> | null = null;

  constructor(call: Call, zk: ZkClient) {
    this.#call = call;
    this.#zk = zk;
  }

  async run(znodes: readonly Exported[]): Promise<void> {
    const [call, zk] = [this.#call, this.#zk];
    const levels: Exported[][] = [];
    for (const znode of znodes) (levels[znode.path.split(/\/./).length] ??= []).push(znode);
    try {
      for (const level of Object.values(levels)) {
        await pipelined(level, async (znode) => {
          await zk.connected({ signal: call.signal });
          const outcome = await this.#write(znode, znode === znodes[0]);
          this.counts[outcome] += 1;
          await call.step("imported", znode.path);
        });
      }
    } catch (error) {
      const { created, replaced } = this.counts;
      call.out.note(`the import stopped after writing ${znodesText(created + replaced)}`);
      throw error;
    } finally {
      await this.#setListsBack().finally(() => zk.close());
    }
  }

  async #setListsBack(): Promise<void> {
    try {
      await pipelined(
        this.#widened,
        ({ path, acl }) => nullOn(this.#zk.setAcl(path, acl), ErrorCode.NONODE),
      );
    } catch (error) {
      this.#call.out.note(`access lists may still name the user ${USER}; --overwrite removes it`);
      throw error;
    }
  }

  /** Ctrl-C does not abort these requests, because we must know which lists to set back. */
  async #write(znode: Exported, isTop: boolean): Promise<keyof Importer["counts"]> {
    const [{ flags }, zk] = [this.#call, this.#zk];
    const { path, data } = znode;
    const mayExist = path === "/" || flags.has("overwrite") || flags.has("keep");
    // Newer servers refuse to give the stat of a znode that we may not read.
    if (mayExist && await nullOn(zk.exists(path).then(Boolean), ErrorCode.NOAUTH) !== false) {
      if (!flags.has("overwrite")) return "kept";
      // The list comes first, so that secret data does not appear under the old one.
      if (!flags.has("no-acl") && aclKey((await zk.getAcl(path)).acl) !== aclKey(znode.acl)) {
        await this.#widen(znode, (acl) => zk.setAcl(path, acl));
      }
      await zk.set(path, data);
      return "replaced";
    }
    const create = (acl: readonly Acl[]) => zk.create(path, data, { acl, parents: isTop });
    if (znode.isParent && !letsAnyoneCreate(znode.acl)) await this.#widen(znode, create);
    else await create(znode.acl);
    return "created";
  }

  async #widen(znode: Exported, write: (acl: readonly Acl[]) => Promise<unknown>): Promise<void> {
    await (this.#login ??= this.#zk.auth("digest", `${USER}:${this.#password}`));
    await write([...znode.acl, digestAcl(USER, this.#password)]).catch((error) => {
      // The server may have executed a write whose reply was lost.
      if (isZkError(error, ...PASSING_ERRORS)) this.#widened.push(znode);
      throw error;
    });
    this.#widened.push(znode);
  }
}
