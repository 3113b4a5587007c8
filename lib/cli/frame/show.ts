// Prints a transaction or a znode as a line of text or as a JSON object. Data is printed as text if
// it is text, otherwise as base64. The hashes of passwords are hidden unless `showsSecrets`.

import { Buffer } from "node:buffer";
import { Perm } from "../../server/auth/acl.ts";
import { withoutSecret } from "../../server/auth/secret_ids.ts";
import { hex } from "../../base/ids.ts";
import { parentPath } from "../../client/values.ts";
import type { Json } from "../../codec/bytes/json.ts";
import type { ACL, StatPersisted } from "../../codec/records/data.ts";
import type { TreeView } from "../../server/tree/view.ts";
import { errorName, opName } from "../../codec/txn/opcodes.ts";
import { isMove, type Txn, type TxnBody, txnName } from "../../codec/txn/txn.ts";

type JsonObject = { readonly [key: string]: Json };

/** The option of each command that prints access lists. */
export const SHOW_SECRETS = { help: "show the hashes of passwords in access lists" } as const;

/** In text output, longer data is cut. */
const TEXT_MAX = 120;
/** A summary counts the parts of a longer multi. */
const PARTS_MAX = 10;

const time = (millis: bigint): string => {
  const date = new Date(Number(millis));
  return Number.isNaN(date.getTime()) ? `${millis} ms` : date.toISOString();
};

export const txnText = (txn: Txn, showsSecrets = false): string =>
  txnLine(txn, bodyText(txn.body, showsSecrets));

function txnLine(txn: Txn, what: string): string {
  const { header, digest } = txn;
  const sum = digest === null ? "" : ` digest ${hex(digest.treeDigest)}`;
  return `${time(header.time)} zxid ${hex(header.zxid)} session ${hex(header.clientId)} ` +
    `cxid ${header.cxid} ${txnName(txn)} ${isMove(txn) ? "" : what}${sum}`;
}

/**
 * As {@link txnText}, but a large multi is `of 1000 parts: 1000 delete in /app`. A write to a
 * protected znode of `tree` shows only its path, for output that may end up in logs and mails.
 */
export function txnSummary(txn: Txn, showsSecrets: boolean, tree?: TreeView): string {
  const { body } = txn;
  if (body.kind !== "multi" || body.parts.length <= PARTS_MAX) {
    if (tree && isSecret(body, tree)) return txnLine(txn, txnPaths(body).join(" "));
    return txnText(txn, showsSecrets);
  }
  const counts = new Map<number, number>();
  for (const { type } of body.parts) counts.set(type, (counts.get(type) ?? 0) + 1);
  const ops = [...counts].map(([type, count]) => `${count} ${opName(type)}`).join(", ");
  const paths = txnPaths(body);
  const where = paths.length === 0 ? "" : ` in ${paths.reduce(commonSubtree)}`;
  return txnLine(txn, `of ${body.parts.length} parts: ${ops}${where}`);
}

function isSecret(body: TxnBody, tree: TreeView): boolean {
  if (body.kind === "multi") return body.parts.some((part) => isSecret(part.body, tree));
  if ("record" in body && "acl" in body.record) return !isPublic(body.record.acl ?? []);
  if (body.kind !== "setData") return false;
  const node = tree.get(body.record.path ?? "");
  return node === undefined || !isPublic(tree.aclShown(node));
}

/** Everybody may read the data, and the list has no hash of a password. */
const isPublic = (acl: readonly ACL[]): boolean =>
  acl.every(({ perms, id }) => id.scheme === "world" && (perms & Perm.READ) !== 0);

function commonSubtree(one: string, other: string): string {
  let top = one;
  while (top !== "/" && !`${other}/`.startsWith(`${top}/`)) top = parentPath(top);
  return top;
}

/** Without data, its length takes its place. */
export function txnJson(txn: Txn, withData: boolean, showsSecrets: boolean): JsonObject {
  const { header, body, digest } = txn;
  return {
    zxid: hex(header.zxid),
    session: hex(header.clientId),
    cxid: header.cxid,
    time: time(header.time),
    type: txnName(txn),
    ...(isMove(txn) ? {} : bodyJson(body, withData, showsSecrets)),
    digest: digest === null ? null : hex(digest.treeDigest),
  };
}

/** The paths in a transaction. */
export function txnPaths(body: TxnBody): readonly string[] {
  switch (body.kind) {
    case "closeSession":
      return body.paths ?? [];
    case "multi":
      return body.parts.flatMap((part) => txnPaths(part.body));
    case "createSession":
    case "error":
      return [];
    default:
      return [body.record.path ?? ""];
  }
}

function bodyText(body: TxnBody, showsSecrets: boolean): string {
  switch (body.kind) {
    case "create":
    case "createContainer":
    case "createTTL": {
      const { path, data, acl } = body.record;
      const kind = body.kind === "create" && body.record.ephemeral ? " ephemeral" : "";
      const ttl = body.kind === "createTTL" ? ` ttl ${body.record.ttl}` : "";
      return `${path}${kind}${ttl} ${dataText(data)} acl ${aclText(acl, showsSecrets)}`;
    }
    case "setData":
      return `${body.record.path} version ${body.record.version} ${dataText(body.record.data)}`;
    case "setACL": {
      const { path, acl, version } = body.record;
      return `${path} version ${version} acl ${aclText(acl, showsSecrets)}`;
    }
    case "check":
      return `${body.record.path} version ${body.record.version}`;
    case "delete":
      return String(body.record.path);
    case "createSession":
      return `timeout ${body.record.timeOut}`;
    case "closeSession":
      return body.paths === null ? "" : `deletes ${body.paths.length}: ${body.paths.join(" ")}`;
    case "error":
      return errorName(body.record.err);
    case "multi":
      return body.parts.map(({ type, body }) => `[${opName(type)} ${bodyText(body, showsSecrets)}]`)
        .join(" ");
  }
}

function bodyJson(body: TxnBody, withData: boolean, showsSecrets: boolean): JsonObject {
  switch (body.kind) {
    case "create":
    case "createContainer":
    case "createTTL": {
      const { path, data, acl, parentCVersion } = body.record;
      return {
        path,
        ...(withData ? dataJson(data) : { dataLength: data?.length ?? 0 }),
        acl: aclJson(acl, showsSecrets),
        parentCVersion,
        ...(body.kind === "create" ? { ephemeral: body.record.ephemeral } : {}),
        ...(body.kind === "createTTL" ? { ttl: Number(body.record.ttl) } : {}),
      };
    }
    case "setData": {
      const { path, data, version } = body.record;
      return {
        path,
        ...(withData ? dataJson(data) : { dataLength: data?.length ?? 0 }),
        version,
      };
    }
    case "setACL": {
      const { path, acl, version } = body.record;
      return { path, acl: aclJson(acl, showsSecrets), version };
    }
    case "check":
      return { path: body.record.path, version: body.record.version };
    case "delete":
      return { path: body.record.path };
    case "createSession":
      return { timeout: body.record.timeOut };
    case "closeSession":
      return { paths: body.paths };
    case "error":
      return { error: errorName(body.record.err), code: body.record.err };
    case "multi":
      return {
        parts: body.parts.map((part) => ({
          type: opName(part.type),
          ...bodyJson(part.body, withData, showsSecrets),
        })),
      };
  }
}

export function nodeText(
  path: string,
  data: Uint8Array | null,
  acl: bigint,
  stat: StatPersisted,
): string {
  const owner = stat.ephemeralOwner === 0n ? "" : ` owner ${hex(stat.ephemeralOwner)}`;
  return `${path} ${dataText(data)} czxid ${hex(stat.czxid)} mzxid ${hex(stat.mzxid)} ` +
    `pzxid ${hex(stat.pzxid)} ctime ${time(stat.ctime)} mtime ${time(stat.mtime)} ` +
    `version ${stat.version} cversion ${stat.cversion} aversion ${stat.aversion} acl ${acl}${owner}`;
}

export function nodeJson(
  path: string,
  data: Uint8Array | null,
  acl: bigint,
  stat: StatPersisted,
): JsonObject {
  return {
    kind: "node",
    path,
    ...dataJson(data),
    dataLength: data?.length ?? 0,
    acl: Number(acl),
    czxid: hex(stat.czxid),
    mzxid: hex(stat.mzxid),
    pzxid: hex(stat.pzxid),
    ctime: time(stat.ctime),
    mtime: time(stat.mtime),
    version: stat.version,
    cversion: stat.cversion,
    aversion: stat.aversion,
    ephemeralOwner: hex(stat.ephemeralOwner),
  };
}

export function aclText(
  acl: readonly ACL[] | null,
  showsSecrets: boolean,
  separator = ",",
): string {
  const entries = aclJson(acl, showsSecrets);
  return entries?.map(({ perms, scheme, id }) => `${scheme}:${id}=${perms}`).join(separator) ??
    "none";
}

type AclJson = {
  readonly perms: number;
  readonly scheme: string | null;
  readonly id: string | null;
};

export function aclJson(acl: readonly ACL[] | null, showsSecrets: boolean): AclJson[] | null {
  return acl?.map(({ perms, id }) => ({ perms, ...showsSecrets ? id : withoutSecret(id) })) ?? null;
}

/** The data as text if all of it is printable, else null. */
function asText(data: Uint8Array): string | null {
  const buffer = Buffer.from(data.buffer, data.byteOffset, data.length);
  const text = buffer.toString("utf8");
  // deno-lint-ignore no-control-regex -- control characters are what it looks for
  if (/[\x00-\x08\x0b\x0c\x0e-\x1f\x7f\ufffd]/.test(text)) return null;
  return text;
}

const base64 = (data: Uint8Array): string =>
  Buffer.from(data.buffer, data.byteOffset, data.length).toString("base64");

export function dataText(data: Uint8Array | null): string {
  if (data === null) return "no data";
  let end = Math.min(data.length, TEXT_MAX);
  // Do not cut within a character: the rest would not be recognised as text.
  while (end < data.length && end > TEXT_MAX - 4 && (data[end] & 0xc0) === 0x80) end -= 1;
  const shown = data.subarray(0, end);
  const more = data.length > shown.length ? `… (${data.length} bytes)` : "";
  const text = asText(shown);
  return text === null ? `base64:${base64(shown)}${more}` : JSON.stringify(text) + more;
}

export function dataJson(data: Uint8Array | null): JsonObject {
  if (data === null) return { data: null };
  const text = asText(data);
  return text === null ? { dataBase64: base64(data) } : { data: text };
}
