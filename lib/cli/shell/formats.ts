// Stats, access lists and data as zkCli prints and reads them, and as JSON.

import { Buffer, isUtf8 } from "node:buffer";
import { Perm } from "../../server/auth/acl.ts";
import { toHex } from "../../base/hex_bytes.ts";
import { hex } from "../../base/ids.ts";
import { type Acl, textOf } from "../../client/values.ts";
import type { Stat } from "../../codec/records/data.ts";

export const statLines = (stat: Stat): string[] => [
  `cZxid = ${hex(stat.czxid)}`,
  `ctime = ${javaDate(stat.ctime)}`,
  `mZxid = ${hex(stat.mzxid)}`,
  `mtime = ${javaDate(stat.mtime)}`,
  `pZxid = ${hex(stat.pzxid)}`,
  `cversion = ${stat.cversion}`,
  `dataVersion = ${stat.version}`,
  `aclVersion = ${stat.aversion}`,
  `ephemeralOwner = ${hex(stat.ephemeralOwner)}`,
  `dataLength = ${stat.dataLength}`,
  `numChildren = ${stat.numChildren}`,
];

/** Ids are strings, because a JSON number loses their lower bits. */
export const statJson = (stat: Stat): object => ({
  ...stat,
  czxid: hex(stat.czxid),
  mzxid: hex(stat.mzxid),
  pzxid: hex(stat.pzxid),
  ctime: Number(stat.ctime),
  mtime: Number(stat.mtime),
  ephemeralOwner: hex(stat.ephemeralOwner),
});

/** `Sat Nov 21 09:06:15 UTC 2026`, in local time. */
function javaDate(millis: bigint): string {
  const date = new Date(Number(millis));
  const [weekday, month, day, year, time] = date.toString().split(" ");
  return `${weekday} ${month} ${day} ${time} ${zoneOf(date)} ${year}`;
}

/** A locale has abbreviations only for the zones of its region. The others are like `GMT+8`. */
function zoneOf(date: Date): string {
  let zone = "";
  for (const locale of ["en-US", "en-GB", "en-AU", "en-IN"]) {
    zone = date.toLocaleTimeString(locale, { timeZoneName: "short" }).replace(/.*\s/, "");
    if (!/\d/.test(zone)) break;
  }
  return zone;
}

const PERMS: ReadonlyMap<string, number> = new Map(
  Object.entries({ c: Perm.CREATE, d: Perm.DELETE, r: Perm.READ, w: Perm.WRITE, a: Perm.ADMIN }),
);

export interface AclJson {
  readonly scheme: string;
  readonly id: string;
  readonly perms: string;
}

export const aclJson = ({ perms, id }: Acl): AclJson => ({
  scheme: id.scheme ?? "",
  id: id.id ?? "",
  perms: [...PERMS].map(([letter, bit]) => perms & bit ? letter : "").join(""),
});

export const aclOfJson = ({ scheme, id, perms }: AclJson): Acl => ({
  perms: [...perms].reduce((all, letter) => all | (PERMS.get(letter) ?? 0), 0),
  id: { scheme, id },
});

export function aclLines({ scheme, id, perms }: AclJson): string[] {
  const field = (text: string): string => `'${text.replace(/[\0\n\r,}%]/g, encodeURIComponent)}`;
  return [`${field(scheme)},${field(id)}`, `: ${perms}`];
}

/** `scheme:id:perms,...`. zkCli warns of what it cannot read, and uses the rest. */
export function parseAcl(text: string, warn: (line: string) => void): Acl[] {
  return text.replace(/,+$/, "").split(",").flatMap((entry) => {
    const [, scheme, id, perms] = /^([^:]*):(.*):([^:]*)$/s.exec(entry) ?? [];
    if (scheme === undefined) {
      warn(`${entry} does not have the form scheme:id:perm`);
      return [];
    }
    for (const letter of perms) if (!PERMS.has(letter)) warn(`Unknown perm type: ${letter}`);
    return [aclOfJson({ scheme, id, perms })];
  });
}

export const toBase64 = (data: Uint8Array): string => Buffer.from(data).toString("base64");

/** Null for other text. Buffer alone would skip wrong characters. */
export function fromBase64(text: string): Uint8Array | null {
  const isWhole = text.endsWith("=") ? text.length % 4 === 0 : text.length % 4 !== 1;
  return isWhole && /^[A-Za-z\d+/]*={0,2}$/.test(text) ? Buffer.from(text, "base64") : null;
}

export const dataJson = (data: Uint8Array | null): { data: string | null } | { base64: string } =>
  data === null || isUtf8(data) ? { data: data && textOf(data) } : { base64: toBase64(data) };

/** The table of `get -x`. */
export function hexLines(data: Uint8Array): string[] {
  if (data.length === 0) return [""];
  const [margin, bar] = [" ".repeat(9), `+${"-".repeat(49)}+`];
  const rule = `+${"-".repeat(8)}${bar}${"-".repeat(16)}+`;
  const lines = [margin + bar, `${margin}|  ${[..."0123456789abcdef"].join("  ")} |`, rule];
  for (let at = 0; at < data.length; at += 16) {
    const row = data.subarray(at, at + 16);
    const digits = toHex(row).replace(/../g, " $&").padEnd(49);
    const letters = String.fromCharCode(...row).replace(/[^ -~]/g, ".").padEnd(16);
    lines.push(`|${at.toString(16).padStart(8, "0")}|${digits}|${letters}|`);
  }
  return [...lines, rule];
}
