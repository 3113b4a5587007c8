// The options of `zkpeer observe` and `zkpeer backup`.

import { type Address, parseAddress } from "../../base/address.ts";
import { parseId } from "../../base/ids.ts";
import { CATCH_UP_MAX } from "../../server/peer/unlisted_observer/gap.ts";
import { parsePlaces, USUAL_PORTS } from "../../tools/remote/target.ts";
import { parseDuration, parseSize } from "../../base/text/amounts.ts";
import { type Kind, kind, matching, SIZE, whole, withLoopback } from "../../base/text/kinds.ts";
import type { Option, Options, Values } from "../../base/text/options.ts";
import { LOG_LEVELS } from "../frame/log.ts";
import { SHOW_SECRETS } from "../frame/show.ts";
import { ACCESS_OPTIONS, withoutLastComma } from "../frame/target.ts";

const LISTENER: Kind<Address> = {
  value: "[ADDR:]PORT",
  rule: "must be 1 to 65535, or ADDR:PORT",
  read: (text) => {
    const at = parseAddress(withLoopback(text));
    return at !== null && at.port >= 1 ? at : null;
  },
};

const ZXID: Kind<bigint> = {
  value: "ZXID",
  rule: "must be a zxid such as 0x100000103",
  read: (text) => (parseId(text) ?? -1n) < 0n ? null : parseId(text),
};

const CLIENT_PORTS: Kind<string> = {
  value: "HOST:PORT,...",
  rule: "must be HOST:PORT, or several separated by commas",
  read: (text) => {
    const list = withoutLastComma(text);
    return /:\d+$/.test(list) && parsePlaces(list, USUAL_PORTS) !== null ? list : null;
  },
};

const LONG_TIME = kind(
  "TIME",
  "a time such as 90m, 12h or 30d, at least 1m",
  (text) => (parseDuration(text) ?? 0) < 60_000 ? null : parseDuration(text),
);

/** In seconds, as a number without a unit is. The views count by whole seconds. */
const PERIOD = kind("TIME", "a time such as 10s or 5m, in whole seconds from 1s to 1d", (text) => {
  const millis = parseDuration(text);
  return whole(1, 86_400).read(millis === null ? text : String(Math.round(millis) / 1000));
});

/** In bytes. A number without a unit counts MiB. */
const BUFFER: Kind<number> = {
  value: "SIZE",
  rule: "must be 1 to 4096 MiB, such as 64M or 1G",
  read: (text) => {
    const bytes = parseSize(/^\d+$/.test(text) ? `${text}M` : text) ?? 0;
    return bytes >= 2 ** 20 && bytes <= 2 ** 32 ? bytes : null;
  },
};

const KEEPING = {
  keep: { kind: LONG_TIME, fallback: "7d", help: "how far back you can restore: 12h, 30d" },
  "keep-size": {
    kind: SIZE,
    help: "also keep older states, up to this size of all files: 500M, 20G",
  },
  "give-up": {
    kind: LONG_TIME,
    fallback: "1h",
    help: "end with an error when nothing can be saved for this long",
  },
} as const satisfies Options;

const withBackup = <O extends Option>(option: O): O => ({
  ...option,
  needs: "backup",
  help: `with --backup: ${option.help}`,
});

export const OPTIONS = {
  server: {
    short: "s",
    value: "SERVERS",
    excludes: "client",
    help: "the ensemble, in place of the argument: HOST:PORT,... or a zoo.cfg",
  },
  client: {
    value: "HOST:PORT",
    help: "read the members from this client port; the same as HOST:PORT alone",
  },
  top: { excludes: ["compare", "changes"], help: "show who writes what, in an interactive table" },
  compare: {
    excludes: "changes",
    help: "check that all members have the same data, and show where one differs",
  },
  changes: { help: "print every committed transaction as a line of JSON" },
  after: {
    kind: ZXID,
    needs: "changes",
    help: "with --changes: begin after this transaction, the last one that you have",
  },
  path: {
    kind: matching("GLOB", "a pattern such as '/app/**'", /^(\/|\*\*)/),
    many: true,
    needs: "changes",
    help: "with --changes: only matching paths: * within a segment, ** across segments",
  },
  data: { needs: "changes", help: "with --changes: print the data of znodes, not only its length" },
  "show-secrets": { needs: "changes", help: `with --changes: ${SHOW_SECRETS.help}` },
  buffer: {
    kind: BUFFER,
    fallback: "64M",
    needs: "changes",
    help: "with --changes: buffer for a slow reader",
  },
  every: {
    kind: PERIOD,
    fallback: "10s",
    excludes: "changes",
    help: "without --changes: time between status lines",
  },
  ask: {
    kind: CLIENT_PORTS,
    needs: ["top", "compare", "metrics-port", "client-port"],
    help: "client ports of the members, if the configuration lacks them",
  },
  "read-max": {
    kind: whole(1, 999_999, "ZNODES"),
    needs: "compare",
    help: "with --compare: read at most this many znodes of a member, not all",
  },
  backup: {
    value: "DIR",
    help: "write a continuous backup into this folder; zkpeer restore reads it",
  },
  keep: withBackup(KEEPING.keep),
  "keep-size": withBackup(KEEPING["keep-size"]),
  "give-up": withBackup(KEEPING["give-up"]),
  "client-port": { kind: LISTENER, help: "also serve clients there; default ADDR: 127.0.0.1" },
  "metrics-port": {
    kind: LISTENER,
    help: "serve metrics of the whole ensemble to Prometheus; default ADDR: 127.0.0.1",
  },
  "data-dir": {
    value: "DIR",
    help: "keep the data in this folder; default: a temporary folder that is removed at the end",
  },
  "catch-up": {
    kind: SIZE,
    fallback: `${CATCH_UP_MAX / 2 ** 20}M`,
    help: "ask for missed transactions up to about this size; a Java leader needs that much memory",
  },
  set: {
    value: "KEY=VALUE",
    many: true,
    help: "set a zoo.cfg key, such as those for TLS between members; also -DKEY=VALUE",
  },
  ...ACCESS_OPTIONS,
  "log-level": {
    kind: {
      ...LOG_LEVELS,
      read: (text: string) => LOG_LEVELS.read(`observe=info,audit=info,${text}`),
    },
    env: "ZKPEER_LOG_LEVEL",
    fallback: "warn,store=error",
    help: "error, warn, info or debug; per area: warn,zab=debug",
  },
} as const satisfies Options;

/** The options of `zkpeer backup`. */
export const BACKUP_OPTIONS = {
  server: OPTIONS.server,
  ...KEEPING,
  every: { ...OPTIONS.every, help: "time between status lines" },
  "metrics-port": OPTIONS["metrics-port"],
  ask: { ...OPTIONS.ask, needs: "metrics-port" },
  "catch-up": OPTIONS["catch-up"],
  set: OPTIONS.set,
  ...ACCESS_OPTIONS,
  "log-level": OPTIONS["log-level"],
} as const satisfies Options;

export type ObserveOptions = Values<typeof OPTIONS>;
