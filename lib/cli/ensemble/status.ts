// The status table of `zkpeer ensemble`: the answers of each member to `srvr` and `mntr`, as a row.
// Our members and Java's are asked in the same way.

import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import type { Paint, Palette } from "../../text/palette.ts";
import type { EnsembleMember } from "../../launch/members.ts";

export interface MemberStatus {
  /**
   * `leader`, `follower`, `looking`…; `starting` before the first answer, `ended` after its end.
   */
  readonly role: string;
  /** Null while the member does not serve clients. */
  readonly serving: {
    /**
     * The epoch that the member has joined. Its zxid shows the new epoch only after the first
     * write.
     */
    readonly epoch: bigint;
    readonly zxid: bigint;
    readonly sessions: number | null;
    readonly connections: number;
    readonly znodes: number;
  } | null;
}

const ANSWER_MS = 1000;

/** Asks a member for its status. Its role is `starting` until it has answered once. */
export async function statusOf(
  member: EnsembleMember,
  before: MemberStatus | null,
): Promise<MemberStatus> {
  const exit = member.child.exit();
  if (exit !== null) return { role: `ended (${exit.signal ?? exit.code})`, serving: null };
  const silent = before === null || before.role === "starting" ? "starting" : "silent";
  const srvr = await ask(member.clientPort, "srvr");
  if (srvr === null) return { role: silent, serving: null };
  const role = /^Mode: (\S+)/m.exec(srvr)?.[1];
  const zxid = /^Zxid: (0x[0-9a-f]+)/m.exec(srvr)?.[1];
  if (role === undefined || zxid === undefined) return { role: "looking", serving: null };
  const mntr = await ask(member.clientPort, "mntr");
  const gauge = (name: string): number | null => {
    const text = new RegExp(`^zk_${name}\t(\\d+)`, "m").exec(mntr ?? "")?.[1];
    return text === undefined ? null : Number(text);
  };
  return {
    role,
    serving: {
      epoch: epochOf(member.dir) ?? BigInt(zxid) >> 32n,
      zxid: BigInt(zxid),
      sessions: gauge("global_sessions"),
      connections: gauge("num_alive_connections") ?? 0,
      znodes: Number(/^Node count: (\d+)/m.exec(srvr)?.[1] ?? 0),
    },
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

/** The answer to a four-letter word; null when it does not come in time. */
function ask(port: number, word: string): Promise<string | null> {
  return new Promise((done) => {
    const socket = connect(port, "127.0.0.1", () => socket.write(word));
    let text = "";
    socket.setEncoding("latin1");
    socket.setTimeout(ANSWER_MS, () => socket.destroy());
    socket.on("data", (part) => text += part);
    socket.on("error", () => socket.destroy());
    socket.on("close", () => done(text === "" ? null : text));
  });
}

const HEADS = ["", "address", "runs", "role", "epoch", "zxid", "lag", "sessions", "znodes"];

/**
 * The lines of the table: a head, then one per member. `lag` is the number of txns behind the
 * leader. Columns that exceed `columnsMax` are omitted from the right, because a wrapped line
 * cannot be overwritten.
 */
export function statusTable(
  members: readonly EnsembleMember[],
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
  const widths = HEADS.map((head, column) =>
    Math.max(head.length, ...rows.map((row) => row[column].length))
  );
  let width = 0;
  const shown = widths.filter((each) => (width += each + 2) < columnsMax).length;
  const line = (row: readonly string[], paintOf: (column: number) => Paint): string =>
    row.slice(0, shown).map((text, i) => "  " + paintOf(i)(text.padEnd(widths[i]))).join("");
  return [
    line(HEADS, () => colours.dim),
    ...rows.map((row) => line(row, (column) => column === 3 ? paintOf(row[3], colours) : String)),
  ];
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
  member: EnsembleMember,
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
