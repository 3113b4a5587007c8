// What a member that began without data tells about that: for whom it waits, or whose writes may be
// missing (peer/empty_voter.ts). A zkpeer sends it with its outlook, as a line of text that earlier
// releases ignore.

import type { Sid } from "../base/ids.ts";

export type EmptyStart =
  /** It does not vote before these voters are there. Without any, it needs the file `initialize`. */
  | { readonly state: "waits"; readonly sids: readonly Sid[] }
  /** It has helped to elect a leader, although these voters were a quorum and none gave its data. */
  | { readonly state: "voted"; readonly sids: readonly Sid[] }
  /** It is no new member, and these voters were a quorum without logs. Nobody has accepted that. */
  | { readonly state: "lost"; readonly sids: readonly Sid[] };

/** `who` is the member's name. Its folder `dataDir` is known only on the member itself. */
export function emptyStartText(
  { state, sids }: EmptyStart,
  who: string,
  dataDir?: string,
): { readonly reason: string; readonly advice: string } {
  const inDataDir = (name: string): string =>
    dataDir === undefined ? `${name} in its dataDir` : `${dataDir.replace(/\/$/, "")}/${name}`;
  const file = inDataDir("initialize");
  const members = `member${sids.length === 1 ? "" : "s"} ${sids.join(", ")}`;
  if (state === "lost") {
    return {
      reason: `acknowledged writes may be missing: ${who} began without its transaction logs, ` +
        `and a write that only ${members} had is lost`,
      advice:
        "check the data of your applications, and restore what is missing, from a backup or " +
        "from the old logs (docs/recover/lost_disk.md). " +
        `Then accept the loss on ${who}: remove the file ${inDataDir("version-2/lost-logs")}`,
    };
  }
  if (state === "voted") {
    return {
      reason: `acknowledged writes may be missing: ${who} has voted without data, and a write ` +
        `that only ${members} had is lost`,
      advice: "if these members are not new, check the data of your applications",
    };
  }
  if (sids.length === 0) {
    return {
      reason: `${who} waits: no member has data, and db.autocreate=false forbids an empty start`,
      advice: `if this ensemble is new, create the file ${file}`,
    };
  }
  return {
    reason: `${who} has no data, and does not vote before it hears ${members}`,
    advice: `start ${members} with the same server.N lines, and open the ports between members. ` +
      `If that data is gone for good, or the ensemble is new, let ${who} go on without it: create the file ${file}`,
  };
}

export const emptyStartLine = (start: EmptyStart | null): string =>
  start === null ? "" : `Empty: ${start.state} members=${start.sids.join(",")}\n`;

/** Null if the text has no such line. */
export function emptyStartIn(text: string): EmptyStart | null {
  const found = /^Empty: (waits|voted|lost) members=((?:\d{1,19},)*\d{1,19})?$/m.exec(text);
  if (found === null) return null;
  const state = found[1] as EmptyStart["state"];
  return { state, sids: found[2]?.split(",").map(BigInt) ?? [] };
}
