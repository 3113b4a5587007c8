// The writes as values. A transaction takes a list of them, and a lone create sends one.

import { OpCode } from "../codec/txn/opcodes.ts";
import { type MultiPart, partHeader } from "../codec/wire/multi.ts";
import { ACL_LIST, BOOLEAN, bytesOf, checkCall, INT, type Kind, listOf } from "./arguments.ts";
import { check } from "./arguments.ts";
import { type Acl, CreateMode, type Data, OPEN_ACL } from "./values.ts";

/** What kind of znode to create, and who may use it. */
export interface ZnodeOptions {
  /** The znode ends with the session. */
  readonly ephemeral?: boolean;
  /** The server appends a rising number of ten digits to the name. */
  readonly sequential?: boolean;
  /** The server deletes the znode some time after its last child. */
  readonly container?: boolean;
  /** The server deletes the znode when it has no child and was not changed for this long. */
  readonly ttlMs?: number;
  /** A `CreateMode`, in place of `ephemeral`, `sequential` and `container`. */
  readonly mode?: number;
  /** Default: `OPEN_ACL`. */
  readonly acl?: readonly Acl[];
}

export const ZNODE_OPTIONS: Readonly<Record<keyof ZnodeOptions, Kind>> = {
  ephemeral: BOOLEAN,
  sequential: BOOLEAN,
  container: BOOLEAN,
  ttlMs: ["a whole number of milliseconds", Number.isSafeInteger],
  mode: INT,
  acl: ACL_LIST,
};

export const PARTS: Kind = listOf([
  "made by part.create, part.set, part.delete or part.check",
  (value) => typeof (value as Partial<MultiPart> | null)?.header?.type === "number",
]);

export type CreatePart = Extract<MultiPart, { kind: "create" | "createTTL" }>;

/** The options that `create(path, data, flags, acl)` stands for. */
export function namedOptions<O extends ZnodeOptions>(
  options: O | number,
  acl: readonly Acl[] | undefined,
): O | ZnodeOptions {
  if (typeof options === "number") return { mode: options, acl };
  return acl === undefined ? options : { ...options, acl };
}

function modeOf({ mode, ephemeral, sequential, container, ttlMs }: ZnodeOptions): number {
  const refuse = (why: string): never => {
    throw new TypeError(`create: ${why}`);
  };
  const hasTtl = ttlMs !== undefined;
  if (mode !== undefined) {
    const hasOthers = ephemeral || sequential || container;
    return hasOthers ? refuse("mode excludes ephemeral, sequential and container") : mode;
  }
  if (container) {
    if (ephemeral || sequential || hasTtl) {
      refuse("container excludes ephemeral, sequential and ttlMs");
    }
    return CreateMode.container;
  }
  if (ephemeral) {
    if (hasTtl) refuse("ephemeral excludes ttlMs");
    return sequential ? CreateMode.ephemeralSequential : CreateMode.ephemeral;
  }
  if (!hasTtl) return sequential ? CreateMode.persistentSequential : CreateMode.persistent;
  return sequential ? CreateMode.persistentSequentialWithTtl : CreateMode.persistentWithTtl;
}

/** `plainOp` is for znodes that are no containers and have no TTL. Only create2 gives a stat. */
export function createPart(
  path: string,
  data: Data,
  options: ZnodeOptions,
  plainOp: number = OpCode.create,
): CreatePart {
  const flags = modeOf(options);
  const record = { path, data: bytesOf("create", data), acl: [...options.acl ?? OPEN_ACL], flags };
  if (options.ttlMs === undefined) {
    const op = flags === CreateMode.container ? OpCode.createContainer : plainOp;
    return { kind: "create", header: partHeader(op), record };
  }
  const ttl = BigInt(options.ttlMs);
  return { kind: "createTTL", header: partHeader(OpCode.createTTL), record: { ...record, ttl } };
}

/** The version that a znode must have, alone or as an option. */
export type Version = number | { readonly version?: number };

function versionOf(call: string, path: string, given: Version): number {
  const options = typeof given === "number" ? { version: given } : given;
  checkCall(call, path, options, { version: INT });
  return options.version ?? -1;
}

/** The functions of {@link part}. */
export interface PartMakers {
  /** Creates a znode. */
  create(
    path: string,
    data?: Data,
    options?: ZnodeOptions | number,
    acl?: readonly Acl[],
  ): MultiPart;
  /** Deletes a znode. */
  delete(path: string, version?: Version): MultiPart;
  /** Replaces the data of a znode. */
  set(path: string, data: Data, version?: Version): MultiPart;
  /** Fails unless the znode has this version. With −1 it only has to exist. */
  check(path: string, version: Version): MultiPart;
}

/** Makes the parts of a transaction. The arguments are those of the client's calls. */
export const part: PartMakers = {
  create(
    path: string,
    data: Data = null,
    options: ZnodeOptions | number = {},
    acl?: readonly Acl[],
  ): MultiPart {
    const named = namedOptions(options, acl);
    checkCall("create", path, named, ZNODE_OPTIONS);
    return createPart(path, data, named);
  },
  delete: (path: string, version: Version = -1): MultiPart => ({
    kind: "delete",
    header: partHeader(OpCode.delete),
    record: { path, version: versionOf("delete", path, version) },
  }),
  set: (path: string, data: Data, version: Version = -1): MultiPart => ({
    kind: "setData",
    header: partHeader(OpCode.setData),
    record: { path, data: bytesOf("set", data), version: versionOf("set", path, version) },
  }),
  check(path: string, version: Version): MultiPart {
    // A missing version must not become a check that always passes.
    check("check", "version", typeof version === "object" ? version?.version : version, INT);
    const record = { path, version: versionOf("check", path, version) };
    return { kind: "check", header: partHeader(OpCode.check), record };
  },
};
