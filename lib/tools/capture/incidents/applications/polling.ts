// Finds polling loops: a session reads the same znode again and again, and gets the same answer.
// Health checks and heartbeats do that too, but only about once a second.

import { grouped } from "../../../../base/grouped.ts";
import { opName } from "../../../../codec/txn/opcodes.ts";
import { hostOf } from "../../members.ts";
import type { PathTable } from "../../paths.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import type { Repeat } from "../../protocols/repeats.ts";
import { added, counted, type Draft, listed, span } from "../findings/finding.ts";
import { parentPath, usualPattern } from "./patterns.ts";

/** A second's reads of one session that count at all, that are a loop, and those of all together. */
const RATE = { least: 1.5, alone: 8, together: 50, heavy: 200 };
/** Fewer reads are a loop too if they are this large. */
const HEAVY_BYTES_PER_SECOND = 500_000;
const LOOP_MIN_NS = 5e9;

interface Loop extends Readonly<Repeat> {
  readonly host: string;
  readonly connection: number;
}

export class Polling {
  readonly #loops = new Map<number, Loop>();
  #count = 0;

  /** A row of equal requests is over. */
  repeated({ conn, tally }: ClientConnection, repeat: Readonly<Repeat>): void {
    const { from, until, count, changes, bytes } = repeat;
    const seconds = (until - from) / 1e9;
    const isFast = count >= RATE.least * seconds || bytes >= HEAVY_BYTES_PER_SECOND * seconds;
    // A client that gets news, or that writes as often as it reads, does work.
    const isIdle = changes * 4 <= count && (tally.writes - repeat.writesBefore) * 4 <= count;
    if (until - from < LOOP_MIN_NS || !isFast || !isIdle) return;
    const loop = { ...repeat, host: hostOf(conn.client), connection: conn.id };
    added(this.#loops, this.#count++, loop, (one) => one.count);
  }

  /** One finding for each znode, or for the children of one. */
  findings(paths: PathTable): Draft[] {
    const byParent = grouped(this.#loops.values(), ({ path }) => {
      const text = paths.text(path);
      return parentPath(text) === "/" ? text : `${parentPath(text)}/`;
    });
    return [...byParent.values()].flatMap((loops) => draftOf(loops, paths));
  }
}

function draftOf(loops: Loop[], paths: PathTable): Draft[] {
  const sum = (some: readonly Loop[], key: "count" | "changes" | "bytes"): number =>
    some.reduce((total, loop) => total + loop[key], 0);
  const from = Math.min(...loops.map((loop) => loop.from));
  const until = Math.max(...loops.map((loop) => loop.until));
  const seconds = (until - from) / 1e9;
  const [count, changes] = [sum(loops, "count"), sum(loops, "changes")];
  const isLarge = sum(loops, "bytes") >= HEAVY_BYTES_PER_SECOND * seconds;
  const isFast = loops.some((one) => one.count >= RATE.alone * (one.until - one.from) / 1e9);
  if (!isFast && !isLarge && count < RATE.together * seconds) return [];
  const hosts = [...grouped(loops, ({ host }) => host)]
    .sort(([, a], [, b]) => sum(b, "count") - sum(a, "count")).map(([host]) => host);
  const sessions = new Set(loops.map(({ connection }) => connection)).size;
  const most = loops.reduce((a, b) => b.count > a.count ? b : a);
  const isOnePath = sum(loops.filter(({ path }) => path === most.path), "count") * 2 > count;
  const path = isOnePath
    ? paths.text(most.path)
    : usualPattern(loops.map((one) => paths.text(one.path)));
  const size = isLarge ? `, of ${Math.round(sum(loops, "bytes") / count)} bytes each` : "";
  return [{
    ...{ what: "polling loop", from, until, hosts, path },
    severity: isLarge || count >= RATE.heavy * seconds ? "warning" : "notice",
    address: hosts.length === 1 ? hosts[0] : null,
    text:
      `${listed(hosts)} poll${hosts.length === 1 ? "s" : ""} ${path}: at least ${count} times ` +
      `${opName(most.op)} in ${span(until - from)}, ${
        Math.round(count / seconds)
      } a second${size}, ` +
      `from ${counted(sessions, "session")}; the answer ${
        changes === 0 ? "never changed" : `changed ${counted(changes, "time")}`
      }`,
    guess: "the application asks in a loop, or for each of its own requests, and has no cache",
    check: "whether it can set a watch and read again only after the event",
  }];
}
