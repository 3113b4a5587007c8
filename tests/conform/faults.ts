// Faults that real servers have had, planted one at a time into a correct one. As a program, this
// file runs all cases on each and writes to tests/CONFORM_FAULTS.md which cases find it, each case
// once. system/conform/conform_test.ts runs those again.
//
//   npx tsx tests/conform/faults.ts             # all cases; takes half an hour
//   npx tsx tests/conform/faults.ts missing     # only the cases that stand beside no fault

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { digestIdOf } from "../../lib/server/auth/mod.ts";
import type { Case } from "../../lib/tools/conform/case.ts";
import { choose } from "../../lib/tools/conform/groups.ts";
import { type Means, type Outcome, runCases } from "../../lib/tools/conform/run.ts";
import { sentencesOf } from "../../lib/tools/conform/sentences.ts";
import { HostClock } from "../../lib/host/clock.ts";
import { HostNetwork } from "../../lib/host/net/network.ts";
import { HostRandom } from "../../lib/host/random.ts";
import type { ConnectRequest } from "../../lib/codec/records/client.ts";
import { ErrorCode, errorName, OpCode, Xid } from "../../lib/codec/txn/opcodes.ts";
import {
  type EmbeddedEnsemble,
  type EmbeddedServer,
  startEnsemble,
  startServer,
} from "../../mod.ts";
import { CLIENT_FAULTS } from "../support/planted_faults/client_faults.ts";
import { PLANTED } from "../support/planted_faults/member_faults.ts";
import { type Fault, type Planted, startFaulty } from "../support/planted_faults/faulty_server.ts";

export const PAGE = fileURLToPath(new URL("../CONFORM_FAULTS.md", import.meta.url));

type Reply = Parameters<NonNullable<Fault["reply"]>>[0];
type Request = Parameters<NonNullable<Fault["request"]>>[0];

const isOf = (op: number, request: Request | null): boolean => request?.header.type === op;

/** Changes the record of successful replies to an op. */
export const changes = (op: number, change: (record: never) => unknown): Fault => ({
  reply(reply, request) {
    if (!isOf(op, request) || reply.kind !== "reply" || reply.body.kind !== "record") {
      return [reply];
    }
    const record = change(reply.body.record as never);
    return [{ ...reply, body: { ...reply.body, record } }];
  },
});

export const changesHeader = (
  isMeant: (reply: Reply, op: number | undefined) => boolean,
  header: Partial<Reply["header"]>,
): Fault => ({
  reply: (reply, request) =>
    isMeant(reply, request?.header.type)
      ? [{ ...reply, header: { ...reply.header, ...header } } as Reply]
      : [reply],
});

/** Changes the Stat in every reply that has one. */
const changesStat = (change: (stat: Record<string, unknown>, reply: Reply) => object): Fault => ({
  reply(reply) {
    if (reply.kind !== "reply" || reply.body.kind !== "record") return [reply];
    const record = reply.body.record as { stat?: Record<string, unknown> };
    if (record.stat === undefined) return [reply];
    const stat = { ...record.stat, ...change(record.stat, reply) };
    return [{ ...reply, body: { ...reply.body, record: { ...record, stat } } }];
  },
});

/** Changes the record of requests of an op. */
const asks = (op: number, change: (record: never) => unknown): Fault => ({
  request(request) {
    if (!isOf(op, request) || request.body.kind !== "record") return request;
    const record = change(request.body.record as never);
    return { ...request, body: { ...request.body, record } };
  },
});

const confuses = (err: number): [what: string, fault: Fault] => [
  `reports SYSTEMERROR in place of ${errorName(err)}`,
  changesHeader((reply) => reply.header.err === err, { err: -1 }),
];

/** Holds watch events back until the next reply is out. */
function lateEvents(): Fault {
  let held: Reply[] = [];
  return {
    reply(reply) {
      if (reply.kind === "event") {
        held.push(reply);
        return [];
      }
      const late = held;
      held = [];
      return [reply, ...late];
    },
  };
}

/** Swaps two replies where both requests are there. */
function swapped(): Fault {
  let open = 0;
  let held: Reply[] = [];
  return {
    request(request) {
      open++;
      return request;
    },
    reply(reply) {
      if (reply.kind === "event") return [reply];
      open--;
      if (held.length === 0 && open > 0) {
        held = [reply];
        return [];
      }
      const late = held;
      held = [];
      return [reply, ...late];
    },
  };
}

/** Answers getData with what the path had first. */
function oldData(): Fault {
  const first = new Map<string, unknown>();
  return {
    reply(reply, request) {
      if (!isOf(OpCode.getData, request) || request?.body.kind !== "record") return [reply];
      if (reply.kind !== "reply" || reply.body.kind !== "record") return [reply];
      const { path } = request.body.record as { path: string };
      const record = reply.body.record as { data: unknown };
      const data = first.get(path) ?? record.data;
      first.set(path, data);
      return [{ ...reply, body: { ...reply.body, record: { ...record, data } } }];
    },
    request(request) {
      if (isOf(OpCode.create, request) && request.body.kind === "record") {
        const { path, data } = request.body.record as { path: string; data: unknown };
        first.set(path, data);
      }
      return request;
    },
  };
}

/** Closes a connection after some requests if none was a ping. */
function impatient(): Fault {
  let count = 0;
  return {
    closes(reply) {
      count = reply.header.xid === Xid.ping ? 0 : count + 1;
      return count > 6;
    },
  };
}

/** Forgets that a password belongs to one session. */
function anyPassword(): Fault {
  const passwords = new Map<bigint, Uint8Array>();
  return {
    connect: (request) => ({
      ...request,
      passwd: passwords.get(request.sessionId) ?? request.passwd,
    }),
    connected(response, readOnly) {
      passwords.set(response.sessionId, new Uint8Array(response.passwd ?? []));
      return { response, readOnly };
    },
  };
}

const spurious: Reply = {
  kind: "event",
  header: { xid: -1, zxid: -1n, err: 0 },
  event: { type: 3, state: 3, path: "/" },
  tail: new Uint8Array(0),
};
const asText = (data: Uint8Array | null): Uint8Array | null =>
  data === null ? null : new TextEncoder().encode(new TextDecoder().decode(data));
const dropsEvents = (type: number): [what: string, fault: Fault] => [
  `sends no events of type ${type}`,
  { reply: (reply) => reply.kind === "event" && reply.event.type === type ? [] : [reply] },
];

/** Shows the change of a second node later than that of the first. */
const late = (stat: { version: number }): object => ({ ...stat, version: stat.version - 1 });

/** Answers nobody any more once one client has left so many requests unanswered. */
function stoppedByOne(): () => Fault {
  let isStopped = false;
  return () => {
    let open = 0;
    return {
      request(request) {
        isStopped ||= ++open > 90;
        return request;
      },
      reply(reply) {
        open--;
        return isStopped ? [] : [reply];
      },
    };
  };
}

/** Loses requests of a client that has sent many at once. */
function forgetful(): Fault {
  let open = 0;
  return {
    request(request) {
      return ++open > 400
        ? { ...request, header: { ...request.header, type: OpCode.ping }, body: { kind: "none" } }
        : request;
    },
    reply(reply) {
      if (reply.kind !== "event") open--;
      return [reply];
    },
  };
}

/**
 * `only`: the cases that find it, where others take long or find it by chance. They run on no other
 * fault.
 */
export const FAULTS: readonly (readonly [what: string, fault: Planted, only?: string])[] = [
  ["sends the read-only flag to clients that do not know it", {
    connected: (response) => ({ response, readOnly: false }),
  }],
  ["sends no read-only flag", { connected: (response) => ({ response, readOnly: null }) }],
  ["calls every session read-only", {
    connected: (response, readOnly) => ({ response, readOnly: readOnly === null ? null : true }),
  }],
  ["grants every timeout", {
    connected: (response, readOnly, asked) => ({
      response: { ...response, timeOut: Math.max(1, asked.timeOut) },
      readOnly,
    }),
  }],
  ["wants a password for a new session", {
    connect: (request: ConnectRequest) =>
      request.passwd?.length === 0 ? { ...request, sessionId: 1n } : request,
  }],
  ["makes a new session in place of an unknown one", {
    connect: (request) => ({ ...request, sessionId: 0n }),
  }],
  ["accepts any password", anyPassword()],
  ["accepts clients that have seen more than it has", {
    connect: (request) => ({ ...request, lastZxidSeen: 0n }),
  }],
  ["gives two clients the same session id", {
    connected: (response, readOnly) => ({
      response: { ...response, sessionId: response.sessionId | 0xffn },
      readOnly,
    }),
  }],
  ["closes all other connections when there are too many", {
    accepts: (count) => count <= 50 || "others",
  }, "connect/21"],
  ["refuses other versions of the protocol", {
    connect: (request) => request.protocolVersion === 0 ? request : { ...request, sessionId: 1n },
  }],
  ["knows no addresses of IPv6", {
    ...asks(OpCode.create, (record: { acl: { id: { id: string } }[] }) => ({
      ...record,
      acl: record.acl.map((one) =>
        one.id.id === "::1" ? { ...one, id: { ...one.id, id: "" } } : one
      ),
    })),
  }],
  ["keeps connections that say nothing", { staysOpen: true }, "connect/22"],
  ["gives another id to a session that is resumed", {
    connected: (response, readOnly, asked) => ({
      response: asked.sessionId === 0n
        ? response
        : { ...response, sessionId: response.sessionId + 1n },
      readOnly,
    }),
  }],
  ["lists a thousand children at most", {
    ...changes(OpCode.getChildren, (record: { children: string[] }) => ({
      children: record.children.slice(0, 1000),
    })),
  }, "read/5 limits/4"],
  ["reports a thousand changes at most", () => {
    let events = 0;
    return { reply: (reply) => reply.kind === "event" && ++events > 1000 ? [] : [reply] };
  }, "watch/14"],
  ["makes ordinary nodes in place of containers", {
    request: (request) =>
      isOf(OpCode.createContainer, request) && request.body.kind === "record"
        ? {
          ...request,
          header: { ...request.header, type: OpCode.create2 },
          body: { ...request.body, record: { ...request.body.record as object, flags: 0 } },
        }
        : request,
  }, "create/17"],
  ["keeps nodes with a time to live for a year", {
    ...asks(OpCode.createTTL, (record: object) => ({ ...record, ttl: 31_536_000_000n })),
  }, "create/20"],
  ["does not answer createTTL with the flag of another kind", {
    reply: (reply, request) =>
      isOf(OpCode.createTTL, request) && request?.body.kind === "record" &&
        (request.body.record as { flags: number }).flags === 0
        ? []
        : [reply],
  }, "create/22"],
  ["shows half of a multi", {
    reply(reply, request) {
      if (reply.kind !== "reply") return [reply];
      const { body } = reply;
      if (isOf(OpCode.getData, request) && body.kind === "record") {
        const { path } = request?.body.kind === "record"
          ? request.body.record as { path: string }
          : { path: "" };
        const record = body.record as { stat: { version: number } };
        if (!path.endsWith("/b")) return [reply];
        return [{ ...reply, body: { ...body, record: { ...record, stat: late(record.stat) } } }];
      }
      if (!isOf(OpCode.multiRead, request) || body.kind !== "multi") return [reply];
      const parts = body.multi.parts.map((part, i) => {
        const { record } = part as { record?: { stat?: { version: number } } };
        return i === 1 && record?.stat !== undefined
          ? { ...part, record: { ...record, stat: late(record.stat) } }
          : part;
      });
      return [{ ...reply, body: { ...body, multi: { ...body.multi, parts } } } as Reply];
    },
  }, "multi/10 multi/13"],
  ["answers nobody while one client does not read", stoppedByOne(), "limits/2"],
  ["loses requests when many come at once", forgetful, "limits/1 limits/3 errors/11"],
  ["has no quotas", {
    ...asks(OpCode.create, (record: { path: string }) => ({
      ...record,
      path: record.path.replace(/^\/zookeeper/, "/missing"),
    })),
  }, "limits/6"],
  ["does not know sasl", {
    request: (request) =>
      isOf(OpCode.sasl, request)
        ? { ...request, header: { ...request.header, type: 999 }, body: { kind: "none" } }
        : request,
  }, "auth/7"],
  // Which other cases meet the limit depends on their order.
  ["counts connections that have ended", { accepts: (count) => count <= 60 }, "connect/20"],
  ["keeps connections open that it should close", { staysOpen: true }],
  ["wants a whole message in each segment", {
    takes: (bytes) =>
      bytes.length >= 4 &&
      new DataView(bytes.buffer, bytes.byteOffset).getInt32(0) <= bytes.length - 4,
  }],
  ["accepts less than the packet limit", {
    takes: (bytes) =>
      bytes.length < 4 || new DataView(bytes.buffer, bytes.byteOffset).getInt32(0) < 1_000_000,
  }],
  ["refuses bytes after a record", {
    request: (request) =>
      request.tail.length > 0 ? { ...request, header: { ...request.header, type: 999 } } : request,
  }],
  ["takes the sign off each xid", {
    reply: (reply) => [
      reply.kind === "event"
        ? reply
        : { ...reply, header: { ...reply.header, xid: Math.abs(reply.header.xid) } },
    ],
  }],
  ["answers the second request before the first", swapped],
  ["does not answer unknown operations", {
    reply: (reply) => reply.header.err === ErrorCode.UNIMPLEMENTED ? [] : [reply],
  }],
  ["closes the connection after an error", { closes: (reply) => reply.header.err < 0 }],
  ["counts only successful writes", {
    reply: (reply) => [
      reply.header.err < 0 ? { ...reply, header: { ...reply.header, zxid: 1n } } as Reply : reply,
    ],
  }],
  ["puts zxid 0 into each reply", {
    reply: (reply) => [{ ...reply, header: { ...reply.header, zxid: 0n } } as Reply],
  }],
  ["sends a body with an error", {
    reply: (reply) =>
      reply.kind === "reply" && reply.header.err < 0
        ? [{ ...reply, body: { kind: "raw", bytes: new Uint8Array(4) } }]
        : [reply],
  }],
  ["sends an empty body with a delete", {
    reply: (reply, request) =>
      isOf(OpCode.delete, request) && reply.kind === "reply" && reply.header.err === 0
        ? [{ ...reply, body: { kind: "raw", bytes: new Uint8Array(4) } }]
        : [reply],
  }],
  ...[
    ErrorCode.MARSHALLINGERROR,
    ErrorCode.UNIMPLEMENTED,
    ErrorCode.BADARGUMENTS,
    ErrorCode.NONODE,
    ErrorCode.NOAUTH,
    ErrorCode.BADVERSION,
    ErrorCode.NOCHILDRENFOREPHEMERALS,
    ErrorCode.NODEEXISTS,
    ErrorCode.NOTEMPTY,
    ErrorCode.INVALIDACL,
    ErrorCode.AUTHFAILED,
    ErrorCode.NOWATCHER,
    ErrorCode.RECONFIGDISABLED,
    ErrorCode.NOTREADONLY,
    ErrorCode.EPHEMERALONLOCALSESSION,
    ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH,
    ErrorCode.QUOTAEXCEEDED,
  ].map(confuses),
  ["gives back null data as empty data", {
    ...changes(OpCode.getData, (record: { data: Uint8Array | null }) => ({
      ...record,
      data: record.data ?? new Uint8Array(0),
    })),
  }],
  ["adds a zero byte to data", {
    ...changes(OpCode.getData, (record: { data: Uint8Array | null }) => ({
      ...record,
      data: Uint8Array.of(...(record.data ?? []).slice(0, 1000), 0),
    })),
  }],
  ["takes data for text", {
    ...changes(OpCode.getData, (record: { data: Uint8Array | null }) => ({
      ...record,
      data: asText(record.data),
    })),
  }],
  ["cuts long data", {
    ...changes(OpCode.getData, (record: { data: Uint8Array | null }) => ({
      ...record,
      data: record.data?.subarray(0, 1_000_000) ?? null,
    })),
  }],
  ["reads from an old copy", oldData()],
  ["takes paths for ASCII", {
    ...asks(OpCode.create, (record: { path: string }) => ({
      ...record,
      path: record.path.replace(/[^ -~]/gu, "?"),
    })),
  }],
  ["adds a slash to the path of a created node", {
    ...changes(OpCode.create, (record: { path: string }) => ({
      path: record.path.replace(/\/a$/, "/a/"),
    })),
  }],
  ["forgets the access list of a new node", {
    ...asks(OpCode.create, (record: object) => ({
      ...record,
      acl: [{ perms: 31, id: { scheme: "world", id: "anyone" } }],
    })),
  }],
  ["makes no ephemeral nodes", {
    ...asks(OpCode.create, (record: { flags: number }) => ({ ...record, flags: record.flags & 2 })),
  }],
  ["makes no sequential nodes", {
    ...asks(OpCode.create, (record: { flags: number }) => ({ ...record, flags: record.flags & 1 })),
  }],
  ["numbers sequential nodes with nine digits", {
    ...changes(OpCode.create, (record: { path: string }) => ({
      path: record.path.replace(/0(\d{9})$/, "$1"),
    })),
  }],
  ["lists children with their paths", {
    ...changes(OpCode.getChildren, (record: { children: string[] }) => ({
      children: record.children.map((name) => `/${name}`),
    })),
  }],
  ["answers getChildren2 without children", {
    ...changes(OpCode.getChildren2, (record: object) => ({ ...record, children: [] })),
  }],
  [
    "gives times in microseconds",
    changesStat(({ ctime, mtime }) => ({
      ctime: (ctime as bigint) * 1000n,
      mtime: (mtime as bigint) * 1000n,
    })),
  ],
  [
    "gives the zxid of the reply as pzxid",
    changesStat((_, reply) => ({
      pzxid: reply.header.zxid,
    })),
  ],
  [
    "gives the zxid of the reply as mzxid",
    changesStat((_, reply) => ({
      mzxid: reply.header.zxid,
    })),
  ],
  ...["version", "cversion", "aversion", "dataLength", "numChildren"].map((field) =>
    [
      `gives ${field} as one more than it is`,
      changesStat((stat) => ({ [field]: Number(stat[field]) + 1 })),
    ] as const
  ),
  ["gives every node an owner", changesStat(() => ({ ephemeralOwner: 1n }))],
  ["does not know the empty path", {
    ...asks(OpCode.exists, (record: { path: string }) => ({
      ...record,
      path: record.path === "" ? "/missing" : record.path,
    })),
  }],
  ["has no root", {
    ...asks(OpCode.exists, (record: { path: string }) => ({
      ...record,
      path: record.path === "/" ? "/missing" : record.path,
    })),
  }, "read/15"],
  ["has no /zookeeper/config", {
    ...asks(OpCode.getData, (record: { path: string }) => ({
      ...record,
      path: record.path === "/zookeeper/config" ? "/missing" : record.path,
    })),
  }],
  ["counts the node itself among the nodes below it", {
    ...changes(OpCode.getAllChildrenNumber, (record: { totalNumber: number }) => ({
      totalNumber: record.totalNumber + 1,
    })),
  }],
  ["lists no ephemeral nodes of a session", {
    ...changes(OpCode.getEphemerals, () => ({ ephemerals: [] })),
  }],
  ["does not know who a client is", { ...changes(OpCode.whoAmI, () => ({ clientInfo: [] })) }],
  ["answers sync without the path", { ...changes(OpCode.sync, () => ({ path: "" })) }],
  ["answers getACL without the list", {
    ...changes(OpCode.getACL, (record: object) => ({ ...record, acl: [] })),
  }],
  ["refuses null data", {
    request: (request) =>
      isOf(OpCode.setData, request) && request.body.kind === "record" &&
        (request.body.record as { data: unknown }).data === null
        ? { ...request, header: { ...request.header, type: OpCode.getChildren } }
        : request,
  }],
  ["makes the ephemeral nodes of a multi persistent", {
    request(request) {
      for (const { record } of request.body.multi?.parts ?? []) {
        if ("flags" in record) record.flags &= ~1;
      }
      return request;
    },
  }, "multi/14"],
  ["puts the error of a failed multi into the header", {
    reply: (reply, request) =>
      isOf(OpCode.multi, request) && reply.kind === "reply" && reply.body.kind === "multi" &&
        reply.body.multi.parts.some(({ kind }) => kind === "error")
        ? [{ ...reply, header: { ...reply.header, err: -103 } }]
        : [reply],
  }],
  ["answers a multi without its last result", {
    reply: (reply) =>
      reply.kind === "reply" && reply.body.kind === "multi"
        ? [{
          ...reply,
          body: {
            ...reply.body,
            multi: { ...reply.body.multi, parts: reply.body.multi.parts.slice(0, -1) },
          },
        }]
        : [reply],
  }],
  ["ends a multi with error 0", {
    reply: (reply) =>
      reply.kind === "reply" && reply.body.kind === "multi"
        ? [{
          ...reply,
          body: {
            ...reply.body,
            multi: { ...reply.body.multi, end: { ...reply.body.multi.end, err: 0 } },
          },
        }]
        : [reply],
  }],
  ["answers addWatch without a body", {
    reply: (reply, request) =>
      isOf(OpCode.addWatch, request) && reply.kind === "reply"
        ? [{ ...reply, body: { kind: "none" } }]
        : [reply],
  }],
  ["sends events after the reply", lateEvents],
  ["sends every event twice", {
    reply: (reply) => reply.kind === "event" ? [reply, reply] : [reply],
  }],
  ["reports a change with every ping", {
    reply: (reply, request) => isOf(OpCode.ping, request) ? [spurious, reply] : [reply],
  }],
  ...[1, 2, 3, 4].map(dropsEvents),
  ["keeps a session that was closed", {
    request: (request) =>
      isOf(OpCode.closeSession, request)
        ? { ...request, header: { ...request.header, type: OpCode.ping } }
        : request,
  }],
  ["takes a ping for the end of a session", { closes: (reply) => reply.header.xid === Xid.ping }],
  ["ends sessions that send no pings", impatient],
  ["reports another error for voters that are missing", {
    ...changesHeader((reply) => reply.header.err === ErrorCode.NEWCONFIGNOQUORUM, { err: -1 }),
  }],
  ["answers reconfig without the membership", {
    ...changes(OpCode.reconfig, (record: object) => ({ ...record, data: new Uint8Array(0) })),
  }],
  ["answers auth with xid 0", changesHeader((_, op) => op === OpCode.auth, { xid: 0 })],
  ["forgets the users of a connection", {
    request: (request) =>
      isOf(OpCode.auth, request)
        ? { ...request, header: { ...request.header, type: OpCode.ping }, body: { kind: "none" } }
        : request,
  }],
  ["adds a line end to four-letter words", { word: (answer) => `${answer}\n` }],
  ["loses the end of a long answer", { word: (answer) => answer.slice(0, 100) }],
  ["says in its own words that a word is not allowed", {
    word: (answer) => answer.replace(/^(\w+) is not executed because it/, "$1"),
  }],
];

// ---- which cases find which fault ----------------------------------------------------------------

/** How long to wait for an answer that may never come. */
const PATIENCE_MS = 700;
const SUPER = "super:secret";

/** A server that wants its clients to authenticate must know users. */
function usersFile(): string {
  const folder = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, "jaas.conf");
  const module = "org.apache.zookeeper.server.auth.DigestLoginModule";
  writeFileSync(file, `Server { ${module} required user_bob="secret"; };\n`);
  return file;
}

/** Settings that are off by default, and the cases about them. */
const SET: readonly (readonly [settings: readonly string[], ids: readonly string[]])[] = [
  [
    ["extendedTypesEnabled=true", "enforceQuota=true", "znode.container.checkIntervalMs=200"],
    ["create/17", "create/20", "create/21", "create/22", "limits/5"],
  ],
  [
    ["sessionRequireClientSASLAuth=true", `java.security.auth.login.config=${usersFile()}`],
    ["auth/8"],
  ],
];
const UPGRADED = ["localSessionsEnabled=true", "localSessionsUpgradingEnabled=true"];
/** Without a majority, a server is read-only or does not serve. */
const READ_ONLY = ["connect/19", "errors/10"];

/** Correct servers of all kinds that cases need. */
export interface Correct {
  readonly alone: EmbeddedServer;
  /** In the order of {@link SET}. */
  readonly set: readonly EmbeddedServer[];
  /** For cases that need more than a port. */
  readonly ensemble: EmbeddedEnsemble;
  readonly local: EmbeddedEnsemble;
  readonly upgrading: EmbeddedEnsemble;
  /** One of two members runs. */
  readonly minority: EmbeddedEnsemble;
  readonly readOnly: EmbeddedEnsemble;
}

export async function startCorrect(): Promise<Correct> {
  const digest = `DigestAuthenticationProvider.superDigest=${digestIdOf(SUPER)}`;
  const [alone, ensemble, local, upgrading, minority, readOnly, ...set] = await Promise.all([
    // One word is not allowed, so that the cases of both kinds fit the server.
    startServer({
      settings: ["4lw.commands.whitelist=ruok,srvr,mntr,isro,envi,conf,cons,dump,wchs,stat"],
    }),
    startEnsemble({ members: 2, settings: ["reconfigEnabled=true", digest] }),
    startEnsemble({ members: 1, settings: ["localSessionsEnabled=true"] }),
    startEnsemble({ members: 2, settings: UPGRADED }),
    startEnsemble({ members: 2, settings: ["4lw.commands.whitelist=*"] }),
    startEnsemble({ members: 2, settings: ["readonlymode.enabled=true", ...UPGRADED] }),
    ...SET.map(([settings]) => startServer({ settings })),
  ]);
  await Promise.all([minority.stopMember(2), readOnly.stopMember(2)]);
  return { alone, ensemble, local, upgrading, minority, readOnly, set };
}

export async function stopCorrect({ set, ...others }: Correct): Promise<void> {
  await Promise.all([...set, ...Object.values(others)].map((server) => server.stop()));
}

/** The cases that fail on correct servers with this fault. */
export async function failuresOf(
  fault: Planted,
  cases: readonly Case[],
  { alone, ensemble, local, upgrading, minority, readOnly, set }: Correct,
): Promise<Outcome[]> {
  const more: Means = {
    superUser: SUPER,
    mayHarm: true,
    slow: true,
    restart: async () => {
      await ensemble.restartMember(1);
      return null;
    },
  };
  const left = new Set(cases);
  const take = (isMeant: (one: Case) => boolean): Case[] => {
    const taken = Array.from(left).filter(isMeant);
    for (const one of taken) left.delete(one);
    return taken;
  };
  const portsOf = ({ members }: EmbeddedEnsemble): number[] => members.map(({ port }) => port);
  const rows: [cases: Case[], ports: readonly number[], means: Means, lonely?: number][] = [
    ...SET.map(([, ids], i): (typeof rows)[number] => [
      take(({ id }) => ids.includes(id)),
      [set[i].port],
      more,
    ]),
    [take(({ id }) => id === "session/13"), portsOf(local), {}],
    [take(({ id }) => id === "session/14"), portsOf(upgrading), {}],
    [take(({ id }) => READ_ONLY.includes(id)), [alone.port], {}, readOnly.members[0].port],
    [
      take(({ needs }) => needs?.includes("minority") === true),
      [alone.port],
      {},
      portsOf(minority)[0],
    ],
    [take(({ needs }) => needs === undefined), [alone.port], {}],
    [take(() => true), portsOf(ensemble), more],
  ];
  const failed = await Promise.all(
    rows.map(([own, ports, means, lonely]) =>
      own.length === 0 ? [] : failures(fault, own, ports, means, lonely)
    ),
  );
  // A case that has no node proves nothing.
  return failed.flat().filter(({ wrong }) => wrong[0].kind !== "no node");
}

async function failures(
  fault: Planted,
  cases: readonly Case[],
  ports: readonly number[],
  means: Means,
  lonely: number | null = null,
): Promise<Outcome[]> {
  const all = lonely === null ? ports : [...ports, lonely];
  const faulty = await Promise.all(all.map((port) => startFaulty(port, fault)));
  const addresses = faulty.map(({ port }) => ({ host: "127.0.0.1", port }));
  const minority = lonely === null ? undefined : addresses.pop();
  const [address, second] = addresses;
  try {
    const { outcomes } = await runCases(cases, {
      ports: {
        network: new HostNetwork(),
        newClock: () => new HostClock(),
        random: new HostRandom(),
      },
      address,
      release: "3.9.6",
      patienceMs: PATIENCE_MS,
      ...means,
      ...(second === undefined ? {} : { second }),
      ...(minority === undefined ? {} : { minority }),
    });
    return outcomes.filter(({ end }) => end === "failed");
  } finally {
    await Promise.all(faulty.map((one) => one.stop()));
  }
}

/** Every case must find a fault. */
export const ALL: readonly Case[] = choose([]);
const NAMED = new Set(FAULTS.flatMap(([, , only]) => only?.split(" ") ?? []));

type Row = readonly [ids: string, says: string];

/** The rows of the page, by fault. */
const written = (): Map<string, Row> =>
  new Map(
    Array.from(
      readFileSync(PAGE, "utf8").matchAll(/^\| a server (.+?) \| ([^|]*) \| (.*) \|$/gm),
      ([, what, ids, says]) => [what, [ids, says]],
    ),
  );

/**
 * Each case stands beside one fault. `isWhole`: all are tried again, else only the cases that stand
 * beside none.
 */
async function write(isWhole: boolean): Promise<void> {
  const rows = isWhole ? new Map<string, Row>() : written();
  const taken = new Set(Array.from(rows.values()).flatMap(([ids]) => ids.split(" ")));
  const open = new Set(ALL.map(({ id }) => id).filter((id) => !taken.has(id)));
  const correct = await startCorrect();
  const found: { readonly what: string; readonly by: readonly Outcome[] }[] = [];
  for (const [what, fault, only] of FAULTS) {
    const all = only === undefined
      ? ALL.filter(({ id }) => !NAMED.has(id))
      : choose(only.split(" "));
    const cases = all.filter(({ id }) => open.has(id));
    const by = cases.length === 0 ? [] : await failuresOf(fault, cases, correct);
    process.stdout.write(`${String(by.length).padStart(4)}  ${what}\n`);
    found.push({ what, by });
    if (!isWhole) { for (const outcome of by) open.delete(outcome.case.id); }
  }
  await stopCorrect(correct);
  // A fault that few cases find shows best what they are for, so it gets them first.
  for (const { what, by } of found.toSorted((left, right) => left.by.length - right.by.length)) {
    const own = by.filter((outcome) => !taken.has(outcome.case.id));
    for (const outcome of own) taken.add(outcome.case.id);
    const [ids = "", says = ""] = rows.get(what) ?? [];
    const first = own.flatMap(sentencesOf)[0]?.replace(OWN, "…").slice(0, 110).replaceAll(
      "|",
      "\\|",
    ).trim();
    const more = own.map((outcome) => outcome.case.id).join(" ");
    rows.set(what, [`${ids} ${more}`.trim(), says === "" ? first ?? "" : says]);
  }
  writeFileSync(PAGE, pageOf(rows));
  const lost = ALL.filter(({ id }) => !taken.has(id)).map(({ id }) => id);
  process.stdout.write(`not found by any fault: ${lost.join(" ") || "none"}\n`);
}

/** What differs between two runs. */
const OWN = /\/zkpeer-conform-\w+|0x[0-9a-f]{3,}|[0-9a-f]{13,}/g;

const pageOf = (
  rows: ReadonlyMap<string, Row>,
): string =>
  `${HEAD}${
    FAULTS.map(([what]) => `| a server ${what} | ${rows.get(what)?.join(" | ")} |\n`).join("")
  }
## Client libraries

| fault | case |
| --- | --- |
${CLIENT_FAULTS.map(([what, number]) => `| a client ${what} | client/${number} |\n`).join("")}
## Members of an ensemble

| fault | case |
| --- | --- |
${PLANTED.map(({ what, id }) => `| a member ${what} | ${id} |\n`).join("")}`;

const HEAD = `# Planted faults, and the conformance cases that find them

Every case of \`zkpeer conform\` fails on at least one of these faults. Tests plant them again and again.

## Servers

Written by \`npx tsx tests/conform/faults.ts\`. Each fault is planted into a correct server, and the cases run on it. Each case stands beside one fault that it finds; a fault without a case here is found by cases that stand beside another one.

| fault | cases | what the first says |
| --- | --- | --- |
`;

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await write(process.argv[2] !== "missing");
}
