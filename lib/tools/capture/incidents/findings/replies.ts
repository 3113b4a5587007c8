// Finds what servers say themselves: errors that a working application does not get, answers to
// four-letter words, and sessions that are only for reading.

import { hex, longOf, type Zxid } from "../../../../base/ids.ts";
import { parentOf } from "../../../../server/tree/paths.ts";
import { ErrorCode, errorName, isWrite, OpCode, opName } from "../../../../codec/txn/opcodes.ts";
import type { Connection } from "../../connection.ts";
import { hostOf } from "../../members.ts";
import type { PathTable } from "../../paths.ts";
import { isFatal } from "../../protocols/client_messages.ts";
import type { ClientConnection, SeenTxn } from "../../protocols/handler.ts";
import type { Tally } from "../../protocols/tally.ts";
import { added, type Advice, counted, type Draft, listed, ROWS_MAX } from "./finding.ts";

const HOSTS_MAX = 16;
/** An error that closes connections explains the loops of its hosts, so it needs them all. */
const CLOSED_HOSTS_MAX = ROWS_MAX;
/**
 * An ordinary error counts if writes get it this often, and the client has no success. One that is
 * only frequent shows in the table of hosts.
 */
const STUCK_MIN = 3;
/** A writer that reads the version again does not lose this often in a row. */
const CONFLICTS_MIN = 15;
/** A recursive delete that fails this often at one znode races with a creator. */
const NOT_EMPTY_MIN = 10;

/** Lines of mntr. Only a leader has the second one. */
const VOTERS = /^zk_quorum_size\t(\d+)\n/m;
const FOLLOWERS = /^zk_synced_followers\t(\d+)\n/m;

const MODE = /^(?:Mode: |zk_server_state\t)(standalone|leader|follower|observer)$/m;
/** The key of the row for servers that say that they are standalone. */
const ALONE = "standalone";

type Advices = Readonly<Partial<Record<keyof typeof ErrorCode, readonly [string, string]>>>;

/** The likely cause of each error, and what to check. */
const ERRORS: Advices = {
  NOAUTH: [
    "the znode's ACL does not give this right to the client's login or address",
    "getAcl of that znode or its parent, and the client's credentials",
  ],
  AUTHFAILED: [
    "the password or Kerberos ticket is wrong, or the server does not have that scheme",
    "the client's JAAS section or credentials, the server's JAAS file, and authProvider.N",
  ],
  SESSIONCLOSEDREQUIRESASLAUTH: [
    "the server requires a login, and the client has none or a wrong one",
    "the client's JAAS file, sessionRequireClientSASLAuth and enforce.auth.schemes",
  ],
  INVALIDACL: [
    "the ACL is empty, has an unknown scheme, or names the creator of a client without a login",
    "the client's ACL and login, and authProvider.N",
  ],
  UNIMPLEMENTED: [
    "the server is too old for this request, or TTL znodes are switched off",
    "the versions of server and client, and extendedTypesEnabled",
  ],
  QUOTAEXCEEDED: ["a hard quota is used up", "listquota of that subtree, and enforceQuota"],
  THROTTLEDOP: [
    "the server is overloaded, so requests wait too long",
    "its disk, throttled_op_wait_time and request_throttle_max_requests",
  ],
  NOTREADONLY: ["the server has no quorum and is read-only", "the other members"],
  SESSIONMOVED: [
    "the session is in use on another server",
    "whether two clients share it, or a balancer delays an old connection",
  ],
  SESSIONEXPIRED: ["the session had ended", "the client's pauses, and its session timeout"],
  EPHEMERALONLOCALSESSION: [
    "the session is local, and may not be upgraded",
    "localSessionsUpgradingEnabled",
  ],
  NOCHILDRENFOREPHEMERALS: ["the parent is an ephemeral znode", "who has created the parent"],
  BADARGUMENTS: ["the path, the flags or the new members are invalid", "the request's fields"],
  MARSHALLINGERROR: [
    "the server cannot read the request, or does not know its form",
    "the versions of server and client, and the server's log",
  ],
  RECONFIGDISABLED: ["reconfig is switched off", "reconfigEnabled on all members"],
  RECONFIGINPROGRESS: ["another reconfig is not committed yet", "who else changes the members"],
  NEWCONFIGNOQUORUM: [
    "too few of the new voters follow the leader",
    "that the new members run and are synced",
  ],
};
/** Working applications get these. */
const ORDINARY: Advices = {
  NONODE: ["the znode, its parent or the client's chroot is missing", "the path and the chroot"],
  NODEEXISTS: [
    "another session owns this ephemeral znode: a rival, or an old session of the same client",
    "its ephemeralOwner, and the session timeout",
  ],
  BADVERSION: ["several writers compete, or this one has an old version", "who else writes there"],
  NOTEMPTY: ["the znode still has children", "who creates them"],
};
/** For NODEEXISTS, where the capture shows the owner on another host. */
const RIVAL: Advice = {
  guess: "the client is a standby that waits for its turn, or two hosts were given the same name",
  check: "whether both should want that znode; a standby can watch it in place of trying again",
};
const UNKNOWN = ["the server has a fault, or has reached a limit", "the server's log"] as const;

/** Names the owner of an ephemeral znode, if that is known to be on none of these hosts. */
type RivalOf = (path: string, hosts: ReadonlySet<string>) => string | null;

/** Equal events. `draft` is null while they are too few. */
interface Row {
  readonly from: number;
  until: number;
  count: number;
  readonly hosts: Set<string>;
  readonly servers: Set<string>;
  readonly draft: (row: Row, rivalOf?: RivalOf) => Omit<Draft, "from" | "until"> | null;
}

export class Replies {
  readonly #paths: PathTable;
  readonly #rows = new Map<string | number, Row>();
  /** The first servers that said that they belong to an ensemble. */
  readonly #members = new Set<string>();
  #lastRefused: Zxid = 0n;

  constructor(paths: PathTable) {
    this.#paths = paths;
  }

  failed(
    { conn, tally }: ClientConnection,
    op: number,
    error: number,
    path: number,
    time: number,
  ): void {
    const isMissing = error === ErrorCode.NONODE;
    if (isMissing && (!isWrite(op) || op === OpCode.delete)) return;
    if (error === ErrorCode.NOWATCHER || (error === ErrorCode.NODEEXISTS && !tally.isEphemeral)) {
      return;
    }
    const isOrdinary = errorName(error) in ORDINARY;
    const key = isOrdinary ? `${error} ${op} ${path}` : error;
    const row = this.#rows.get(key) ?? this.#errorRow(key, { op, error, path, tally }, time);
    count(row, conn, time, isFatal(error) ? CLOSED_HOSTS_MAX : HOSTS_MAX);
  }

  #errorRow(key: string | number, first: FirstError, time: number): Row {
    const { op, error, path, tally } = first;
    const name = errorName(error) as keyof Advices;
    const request = `${opName(op)} ${this.#paths.text(path)}`.trimEnd();
    const isLogin = op === OpCode.sasl || op === OpCode.auth ||
      error === ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH;
    const [guess, check] = ERRORS[name] ?? ORDINARY[name] ?? UNKNOWN;
    return this.#add(key, time, ({ count, hosts, servers }, rivalOf) => {
      const isOrdinary = name in ORDINARY;
      const isStuck = !tally.hasWritten ||
        (name === "BADVERSION" && tally.conflictsMax >= CONFLICTS_MIN) ||
        (name === "NOTEMPTY" && count >= NOT_EMPTY_MIN && hosts.size === 1);
      if (isOrdinary && (!isStuck || count < STUCK_MIN)) return null;
      const which = count === 1
        ? request
        : `${count} requests (${isOrdinary ? "each" : "the first was"} ${request})`;
      const rival = name === "NODEEXISTS" ? rivalOf?.(this.#paths.text(path), hosts) : null;
      return {
        ...rival ? RIVAL : { guess, check },
        ...{ cause: name, address: hosts.size === 1 ? [...hosts][0] : null },
        hosts: [...hosts],
        what: isLogin ? "login failed" : "error reply",
        severity: isOrdinary ? "notice" : "warning",
        text: `${listed([...servers])} answered ${which} of ${
          listed([...hosts])
        } with ${name} (${error})${rival ? `; ${rival} owned it` : ""}`,
      };
    });
  }

  /** The leader has proposed an error. Its client may be outside the capture. */
  refused(conn: Connection, { high, low, error, session }: SeenTxn, time: number): void {
    const name = errorName(error) as keyof Advices;
    const advice = ERRORS[name];
    // Each member gets the same proposal. Any election makes errors of sessions.
    const zxid = longOf(high, low);
    if (advice === undefined || name.startsWith("SESSION") || zxid <= this.#lastRefused) return;
    this.#lastRefused = zxid;
    const key = `refused ${error}`;
    const row = this.#rows.get(key) ??
      this.#add(key, time, ({ count }) =>
        this.#rows.has(error) ? null : {
          ...{ what: "error reply", cause: name, severity: "warning", session },
          ...{ guess: advice[0], check: advice[1] },
          text: `the leader refused ${counted(count, "write")} with ${name} (${error}); ` +
            `${count === 1 ? "it" : "the first"} was of session ${hex(session)}`,
        });
    count(row, conn, time);
  }

  told(conn: Connection, word: string, answer: string, time: number): void {
    const refused = /^(\w{4}) is not executed because/.exec(answer)?.[1];
    if (refused !== undefined) {
      this.#said(`word ${refused}`, conn, time, "disabled word", {
        guess: "the word is not enabled",
        check: "4lw.commands.whitelist; by default only srvr is allowed",
      }, (count) => `answered ${count} that ${refused} is not in the whitelist`);
    } else if (answer.includes("not currently serving")) {
      this.#said(`idle ${conn.server}`, conn, time, "not serving", {
        guess: "it has no quorum, is being synced, or is still starting",
        check: "its log, and whether it reaches the other members",
      }, (count) => `answered ${count} that it is not currently serving requests`);
    } else if (word === "isro" && answer === "ro") this.readOnly(conn, time);
    else if (word === "mntr") this.#monitored(conn, answer, time);
    const mode = MODE.exec(answer)?.[1];
    if (mode === "standalone") {
      this.#said(ALONE, conn, time, "separate servers", {
        guess: "it lacks its server.N lines and has data of its own, or is no part of the ensemble",
        check: "its configuration, and the clients' connect string",
      }, (count) => `said ${count} that it is standalone, unlike other servers`);
    } else if (mode !== undefined && this.#members.size < HOSTS_MAX) this.#members.add(conn.server);
  }

  /** A member that is down sends nothing, but its leader counts it. */
  #monitored(conn: Connection, answer: string, time: number): void {
    const [voters, followers] = [VOTERS, FOLLOWERS].map((line) => Number(line.exec(answer)?.[1]));
    if (!(followers + 1 < voters)) return;
    this.#said(`followers ${conn.server} ${voters} ${followers}`, conn, time, "not joined", {
      cause: "counted by the leader",
      guess: "the missing members are down, cut off, or still joining",
      check: "srvr at each member, and the logs of those that do not serve",
    }, (count) => `said ${count} in mntr that it leads with ${followers + 1} of ${voters} voters`);
  }

  overflowed(conn: Connection, path: string, time: number): void {
    const parent = parentOf(path) ?? "/";
    this.#said(`counter ${parent}`, conn, time, "full counter", {
      guess: "the sequence counter has overflowed, so numbers repeat or are negative, and a lock " +
        "can have several holders",
      check: "zkpeer observe --top; deleting that parent and creating it again resets the counter",
    }, (count) => `gave the last sequence number of ${parent} ${count}`);
  }

  readOnly(conn: Connection, time: number): void {
    this.#said(`read-only ${conn.server}`, conn, time, "not serving", {
      guess: "it has no quorum, and readonlymode.enabled lets it serve old data",
      check: "the other members, and whether it reaches them",
    }, (count) => `said ${count} that it is read-only`);
  }

  #said(
    key: string,
    conn: Connection,
    time: number,
    what: Draft["what"],
    advice: Advice & Pick<Draft, "cause">,
    words: (count: string) => string,
  ): void {
    const row = this.#rows.get(key) ?? this.#add(key, time, ({ count, hosts, servers }) => ({
      ...{ ...advice, what, severity: "warning", address: hosts.size === 1 ? [...hosts][0] : null },
      text: `${listed([...servers])} ${words(counted(count, "time"))}, to ${listed([...hosts])}`,
    }));
    count(row, conn, time);
  }

  #add(key: string | number, time: number, draft: Row["draft"]): Row {
    const [hosts, servers] = [new Set<string>(), new Set<string>()];
    const row = { from: time, until: time, count: 0, hosts, servers, draft };
    return added(this.#rows, key, row, (one) => one.draft(one) === null ? 0 : one.count);
  }

  findings(rivalOf: RivalOf): Draft[] {
    const alone = this.#rows.get(ALONE)?.servers;
    const isMixed = [...this.#members].some((server) => !alone?.has(server));
    return [...this.#rows].flatMap(([key, row]) => {
      const draft = key === ALONE && !isMixed ? null : row.draft(row, rivalOf);
      return draft === null ? [] : [{ ...draft, from: row.from, until: row.until }];
    });
  }
}

interface FirstError {
  readonly op: number;
  readonly error: number;
  readonly path: number;
  readonly tally: Tally;
}

function count(
  row: Row,
  { client, server }: Connection,
  time: number,
  hostsMax: number = HOSTS_MAX,
): void {
  row.count += 1;
  row.until = Math.max(row.until, time);
  if (row.hosts.size < hostsMax) row.hosts.add(hostOf(client));
  if (row.servers.size < HOSTS_MAX) row.servers.add(server);
}
