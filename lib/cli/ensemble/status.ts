// The status table of `zkpeer ensemble`: the answers of each member to `srvr` and `mntr`, as a row.
// Our members and Java's are asked in the same way.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Serving } from "../../tools/status/facts.ts";
import { isSilent } from "../../server/admin/silence.ts";
import { factsOf } from "../../tools/remote/facts.ts";
import type { Paint, Palette } from "../../base/text/palette.ts";
import { HOST, type MemberProcess } from "../../host/launch/members.ts";
import { table } from "../../base/text/table.ts";
import { hostRemote } from "../../host/wiring/connect.ts";

export interface MemberStatus {
  /**
   * `leader`, `follower`, `looking`…; `starting` before the first answer, `ended` after its end.
   */
  readonly role: string;
  /** Null while the member does not serve clients. `epoch` is the one that it has joined. */
  readonly serving: Pick<Serving, "zxid" | "sessions" | "znodes"> & { epoch: bigint } | null;
}

const ANSWER_MS = 1000;

/** Asks a member for its status. Its role is `starting` until it has answered once. */
export async function statusOf(
  member: MemberProcess,
  before: MemberStatus | null,
): Promise<MemberStatus> {
  const exit = member.child.exit();
  if (exit !== null) return { role: `ended (${exit.signal ?? exit.code})`, serving: null };
  const silent = before === null || before.role === "starting" ? "starting" : "silent";
  const client = { host: HOST, port: member.clientPort };
  const facts = await factsOf(
    hostRemote(),
    { sid: BigInt(member.sid), client, admin: null },
    ANSWER_MS,
  );
  if (facts.state !== "serving") {
    return { role: isSilent(facts) ? silent : "looking", serving: null };
  }
  return {
    role: facts.role,
    serving: { ...facts, epoch: epochOf(member.dir) ?? facts.zxid >> 32n },
  };
}

/** The epoch in a member's files; null if there is none yet (and in releases before 3.4). */
function epochOf(dir: string): bigint | null {
  try {
    return BigInt(readFileSync(join(dir, "data", "version-2", "currentEpoch"), "latin1").trim());
  } catch {
    return null; // missing or being replaced; the next refresh reads it again
  }
}

const HEADS = ["", "address", "runs", "role", "epoch", "zxid", "lag", "sessions", "znodes"];

/**
 * The lines of the table: a head, then one per member. `lag` is the number of txns behind the
 * leader.
 */
export function statusTable(
  members: readonly MemberProcess[],
  statuses: readonly MemberStatus[],
  colours: Palette,
  columnsMax: number,
): string[] {
  const leader = statuses.find(({ role }) => role === "leader")?.serving ?? null;
  const rows = members.map((member, i) => {
    const { role, serving } = statuses[i];
    const head = [String(member.sid), `127.0.0.1:${member.clientPort}`, member.kind, role];
    if (serving === null) return [...head, "-", "-", "-", "-", "-"];
    const { epoch, zxid, sessions, znodes } = serving;
    return [
      ...head,
      String(epoch),
      `0x${zxid.toString(16)}`,
      leader === null ? "-" : lagText(leader.zxid, zxid),
      sessions === null ? "-" : String(sessions),
      String(znodes),
    ];
  });
  return table(
    [HEADS, ...rows],
    columnsMax,
    (row, column) => row === HEADS ? colours.dim : column === 3 ? paintOf(row[3], colours) : String,
  );
}

/** Members are asked one after another, so a follower may seem to be ahead of its leader. */
function lagText(leader: bigint, zxid: bigint): string {
  if (leader >> 32n !== zxid >> 32n) return leader > zxid ? "an epoch" : "0";
  return leader > zxid ? String(leader - zxid) : "0";
}

function paintOf(role: string, colours: Palette): Paint {
  if (role === "leader") return (text) => colours.bold(colours.green(text));
  if (role === "follower" || role === "observer") return colours.green;
  return role.startsWith("ended") ? colours.red : colours.yellow;
}

/** A line for a change of role, for output that is not a terminal; null when nothing changed. */
export function changeText(
  member: MemberProcess,
  before: MemberStatus | null,
  now: MemberStatus,
): string | null {
  if (before !== null && before.role === now.role) return null;
  const of = `member ${member.sid} (${member.kind}, 127.0.0.1:${member.clientPort})`;
  const { serving } = now;
  if (serving === null) return `${of}: ${now.role}`;
  const { epoch, zxid, sessions, znodes } = serving;
  return `${of}: ${now.role}, epoch ${epoch}, zxid 0x${zxid.toString(16)}, ` +
    `${sessions ?? "-"} sessions, ${znodes} znodes`;
}
