// What a member that may have forgotten writes tells about that: for what it waits, or whose writes
// may be missing (peer/empty_voter.ts). A zkpeer sends it with its self-test report, as a line of
// text that earlier releases ignore.

import type { Sid } from "../../base/ids.ts";

export interface EmptyStart {
  readonly state:
    /** It has nothing, and does not vote before these voters are there, or an operator allows it. */
    | "waits"
    /** The same, but it has data, and lacks logs. */
    | "lacks"
    /** These voters lack logs, and a write may be in those alone. */
    | "logs"
    /** An operator has allowed it to vote, but this voter has more data, and still waits. */
    | "yields"
    /** It has helped to elect a leader, although these voters were a quorum without their data. */
    | "voted";
  readonly sids: readonly Sid[];
}

/** `who` is the member's name. Its directory `dataDir` is known only on the member itself. */
export function emptyStartText(
  { state, sids }: EmptyStart,
  who: string,
  dataDir?: string,
): { readonly reason: string; readonly advice: string } {
  const file = dataDir === undefined
    ? "initialize in its dataDir"
    : `${dataDir.replace(/\/$/, "")}/initialize`;
  const members = `member${sids.length === 1 ? "" : "s"} ${sids.join(", ")}`;
  const goOn = (when: string, risk: string): string =>
    `If ${when}, ${who} can go on, and ${risk}: either set db.autocreate=true until the ensemble ` +
    `serves (while it is set, a lost disk can lose writes), or create the file ${file}`;
  if (state === "voted") {
    return {
      reason: `acknowledged writes may be missing: ${who} has voted without having all its data, ` +
        `and a write that only ${members} had is lost`,
      advice: "if these members are not new, check the data of your applications",
    };
  }
  if (state === "logs") {
    return {
      reason: `${who} does not vote: ${members} ${sids.length === 1 ? "lacks" : "lack"} ` +
        "transaction logs, which may have the only copies of acknowledged writes",
      advice: `stop ${members}, mount the volume of dataLogDir or put the logs back, and start ` +
        `again. ${goOn("the logs are gone for good", "the writes in them are lost")}`,
    };
  }
  if (state === "yields") {
    return {
      reason: `${who} does not vote, because ${members} has more data, and still waits`,
      advice: `create the file initialize in the dataDir of ${members} too`,
    };
  }
  if (sids.length === 0) {
    return {
      reason: `${who} waits: no member has data, and db.autocreate=false forbids an empty start`,
      advice: "mount the volumes. " + goOn("the ensemble is new", "serves an empty tree"),
    };
  }
  const [has, when] = state === "waits"
    ? ["has no data", "the ensemble is new or that data is gone for good"]
    : ["lacks transaction logs", "that data is gone for good"];
  return {
    reason: `${who} ${has}, and does not vote before it hears ${members}`,
    advice: `start ${members} with the same server.N lines, and open the ports between members. ` +
      goOn(when, `writes that only ${members} had are lost`),
  };
}

export const emptyStartLine = (start: EmptyStart | null): string =>
  start === null ? "" : `Empty: ${start.state} members=${start.sids.join(",")}\n`;

/** Null if the text has no such line. */
export function emptyStartIn(text: string): EmptyStart | null {
  const found = /^Empty: (waits|lacks|logs|yields|voted) members=((?:\d{1,19},)*\d{1,19})?$/m.exec(
    text,
  );
  if (found === null) return null;
  const state = found[1] as EmptyStart["state"];
  return { state, sids: found[2]?.split(",").map(BigInt) ?? [] };
}
