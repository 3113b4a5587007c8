// Makes a finding of each row that the model of state names. The model decides and has the first
// words. This file adds the name of the finding, its advice and its filter.

import { CLIENT_LIMIT } from "../../../../server/usage/state/definitions.ts";
import { type StateFinding, stateFindings } from "../../../../server/usage/state/findings.ts";
import type { StateReport, StateTable } from "../../../../server/usage/state/report.ts";
import { REPLY_HEADER } from "../../protocols/client_messages.ts";
import { STAT_BYTES } from "../../protocols/parts.ts";
import type { Actors } from "../applications/actors.ts";
import { type Advice, type Draft, listed } from "../findings/finding.ts";
import type { Picture } from "./picture.ts";

const KINDS: Readonly<Record<StateTable, Pick<Draft, "what" | "cause" | "severity"> & Advice>> = {
  queues: {
    what: "stuck lock",
    cause: "growing queue",
    severity: "warning",
    guess: "the holder hangs or has forgotten its znode, and its session lives on",
    check: "the holder's threads; the word dump names the session of that znode, and cons its host",
  },
  owners: {
    what: "ephemeral leak",
    severity: "warning",
    guess: "the application creates a znode for each task, and leaves it to the end of its session",
    check: "who should delete them; the word dump lists them",
  },
  subtrees: {
    what: "growing znode",
    severity: "notice",
    guess: "the application leaves them behind, as a lock with a new name leaves its parent; " +
      "or a queue's consumer has stopped, or a load is still running",
    check: "numChildren of that znode, and who should delete them; a lock's parent can be a " +
      "container",
  },
  data: {
    what: "large znode",
    severity: "warning",
    guess: "the application keeps its whole state in one znode; each write goes through every " +
      "member's log, and over the limit it costs the client its connection",
    check: "whether that data can be split or stored elsewhere, and jute.maxbuffer",
  },
  lists: {
    what: "large listing",
    severity: "warning",
    guess: "something adds children and nothing removes them; over the limit, a client loses " +
      'its connection with "Packet len … is out of range"',
    check: "who creates and who should delete those children, and jute.maxbuffer on the clients",
  },
};

/** The capture is over. */
export function stateDrafts(report: StateReport, picture: Picture, actors: Actors): Draft[] {
  return stateFindings(report).map((finding): Draft => {
    const { table, row, text } = finding;
    const host = row.client?.slice(row.client.lastIndexOf("@") + 1) ?? null;
    const from = row.rise === null ? 0 : Math.max(0, actors.end - row.rise.seconds * 1e9);
    const draft = { ...KINDS[table], text, from, until: actors.end, hosts: host ? [host] : [] };
    if (table === "data" || table === "lists") {
      return { ...draft, cause: sizeCauseOf(finding), path: row.path, address: host };
    }
    const guess = draft.guess + (table === "queues" ? doubtOf(finding, picture, actors) : "");
    const isDeep = table === "subtrees" &&
      (picture.get(row.path)?.childCount ?? 0) < (row.rise?.gain ?? 0) / 2;
    return { ...draft, guess, path: `${row.path === "/" ? "" : row.path}/${isDeep ? "**" : "*"}` };
  });
}

function sizeCauseOf({ why, row }: StateFinding): Draft["cause"] {
  if (why === "grows") return "growing";
  const isOver = "bytes" in row && Number(row.bytes) + REPLY_HEADER + STAT_BYTES > CLIENT_LIMIT;
  return isOver ? "over the limit" : "near the limit";
}

/** What the capture leaves open about the first in line. */
function doubtOf({ row }: StateFinding, picture: Picture, actors: Actors): string {
  const parent = picture.get(row.path);
  if (parent?.createdAt === null && (parent.toldZxid < 0 || parent.below?.unnamed !== 0)) {
    return "; the capture has no list of that queue, so an older znode may be the first";
  }
  const hosts = row.client === null ? actors.unnamedHosts : [];
  return hosts.length === 0
    ? ""
    : `; unless it uses another server, it is on ${listed(hosts, ", ", " or ")}`;
}
