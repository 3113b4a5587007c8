// Finds hosts whose sessions only grow. A deploy also opens sessions, but it closes as many.

import { makerOf, type SessionId } from "../../../../base/ids.ts";
import { opName } from "../../../../codec/txn/opcodes.ts";
import { hostOf } from "../../members.ts";
import { NO_PATH, type PathTable } from "../../paths.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import type { Tally } from "../../protocols/tally.ts";
import { added, type Draft, listed, ROWS_MAX, span } from "../findings/finding.ts";
import { Growth, type Rise } from "./growth.ts";
import { mostFrequent, usualPattern } from "./patterns.ts";

/** Sessions that nobody uses make a leak sooner than those that work. */
const LEAK_MIN = { unused: 12, used: 30 };
/** A session is unused if it only pings after this time, and has no ephemeral znode. */
const USE_NS = 2e9;
/** A fast leak soon reaches maxClientCnxns, and then shows as refusals. */
const AT_LIMIT = { unused: 20, refusals: 3 };
const SAMPLES_MAX = 32;

const ADVICE = {
  guess: "the application makes a new client for each task or each retry, and never closes it; " +
    "or it is still starting its workers, one after another",
  check: "where it creates its ZooKeeper client, and cons for the number that the host has by now",
};

interface Host {
  readonly growth: Growth;
  /** Sessions that it opened in the capture, and those of them that are open at the end. */
  opened: number;
  kept: number;
  unused: number;
  refusals: number;
  /** The first of the kept sessions, and its last try to open one. */
  from: number;
  until: number;
  readonly samples: Tally[];
}

export class SessionLeaks {
  readonly #hosts = new Map<string, Host>();
  /** Sessions that only txns show, because their clients use other servers. */
  readonly #elsewhere = new Growth();
  readonly #unseen = new Map<SessionId, number>();

  left({ conn, session, tally }: ClientConnection): void {
    const { firstTime, closeTime, closer } = conn.flow;
    const name = hostOf(conn.client);
    const host = this.#hosts.get(name) ?? added(this.#hosts, name, newHost(), ({ kept }) => kept);
    if (tally.asked === 0n) host.until = Math.max(host.until, firstTime);
    if (tally.asked !== null && session === null) {
      if (closer === conn.serverSide) host.refusals += 1;
      return;
    }
    const isOver = closer !== null || tally.isEnding;
    if (isOver) host.growth.add(Math.min(closeTime, conn.flow.lastTime), -1);
    if (tally.asked !== 0n) return;
    host.growth.add(firstTime, 1);
    host.opened += 1;
    if (isOver) return;
    host.kept += 1;
    host.from = Math.min(host.from, firstTime);
    if (!tally.hasEphemeral && !(tally.lastAnswered - firstTime > USE_NS)) host.unused += 1;
    if (host.samples.length < SAMPLES_MAX) host.samples.push(tally);
  }

  /** The leader has proposed to open this session. */
  proposed(session: SessionId, time: number): void {
    this.#elsewhere.add(time, 1);
    if (this.#unseen.size < ROWS_MAX) this.#unseen.set(session, time);
  }

  /** The leader has proposed to end it. */
  ended(session: SessionId, time: number): void {
    this.#elsewhere.add(time, -1);
    this.#unseen.delete(session);
  }

  /** `isSeen`: whether the capture has a connection of that session. */
  findings(end: number, paths: PathTable, isSeen: (session: SessionId) => boolean): Draft[] {
    const ofHosts = [...this.#hosts].flatMap(([name, host]) => {
      const rise = riseOf(host, end);
      return rise === null ? [] : [draftOf(name, host, rise, paths)];
    });
    return [...ofHosts, ...this.#ofOtherServers(end, isSeen)];
  }

  #ofOtherServers(end: number, isSeen: (session: SessionId) => boolean): Draft[] {
    const unseen = [...this.#unseen.keys()].filter((session) => !isSeen(session));
    const rise = this.#elsewhere.rise(LEAK_MIN.used, end, false);
    if (rise === null || unseen.length * 2 < Math.min(rise.gain, ROWS_MAX)) return [];
    const { from, until, gain } = rise;
    const servers = listed([...new Set(unseen.map((one) => `server.${makerOf(one)}`))].sort());
    return [{
      ...{ what: "session leak", cause: "elsewhere", severity: "warning", from, until },
      text: `the ensemble's sessions only grow: by ${gain} in ${span(until - from)}; ` +
        `their clients connect to ${servers}, outside the capture`,
      guess: ADVICE.guess,
      check: `cons at ${servers}, or a capture there, for the host that has most connections`,
    }];
  }
}

const newHost = (): Host => ({
  ...{ growth: new Growth(), opened: 0, kept: 0, unused: 0, refusals: 0 },
  ...{ from: Infinity, until: -Infinity, samples: [] },
});

function riseOf({ growth, kept, unused, refusals, from, until }: Host, end: number): Rise | null {
  const isUnused = unused * 3 >= kept * 2;
  if (isUnused && unused >= AT_LIMIT.unused && refusals >= AT_LIMIT.refusals) {
    return { from, until, gain: kept };
  }
  const mayStop = isUnused && unused >= LEAK_MIN.used;
  return growth.rise(isUnused ? LEAK_MIN.unused : LEAK_MIN.used, end, mayStop);
}

function draftOf(address: string, host: Host, { from, until }: Rise, paths: PathTable): Draft {
  const { opened, kept, unused, refusals, samples } = host;
  const used = samples.filter(({ lastPath }) => lastPath !== NO_PATH);
  const [op] = mostFrequent(used.map(({ lastOp }) => lastOp));
  const request = used.length * 2 <= samples.length
    ? ""
    : `; their last request is usually ${opName(op)} ${
      usualPattern(used.map(({ lastPath }) => paths.text(lastPath)))
    }`;
  return {
    ...{ what: "session leak", cause: "host", severity: "warning", from, until, address },
    hosts: [address],
    text:
      `the sessions of ${address} only grow: it opened ${opened} and closed ${
        opened - kept || "none"
      } of them` + (unused > 0 ? `; ${unused} do nothing but ping by now` : "") + request +
      (refusals > 0 ? `; the server refused ${refusals} more` : ""),
    ...ADVICE,
  };
}
