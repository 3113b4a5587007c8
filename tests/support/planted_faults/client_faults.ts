// Planted faults for `zkpeer conform client`, with what a case must say about each. Every harm of every
// case has one, so a test fails when a step that finds it is removed.

import { Input } from "../../../lib/codec/bytes/input.ts";
import { CREATES, SET_WATCHES } from "../../../lib/tools/conform/client/case.ts";
import type { StartProgram } from "../../../lib/tools/conform/client/program.ts";
import { ownClient } from "../../../lib/tools/conform/client/programs/zkpeer.ts";
import { HostClock } from "../../../lib/host/clock.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import type { RequestFrame } from "../../../lib/codec/wire/client.ts";
import { type ClientFault, faultyNetwork } from "./faulty_client.ts";

export const ports = { network: new HostNetwork(), newClock: () => new HostClock() };
export const own = ownClient(ports);

/** Our client, with a new fault for each start. */
export const having = (fault: () => ClientFault): StartProgram => (...args) =>
  ownClient({ ...ports, network: faultyNetwork(ports.network, fault()) })(...args);

/** A client whose program says what `change` makes of each line. Null drops a line. */
export const saying = (change, start = own): StartProgram => (servers, timeoutMs, handler) =>
  start(servers, timeoutMs, {
    ...handler,
    line(text) {
      const line = change(JSON.parse(text));
      if (line !== null) handler.line(JSON.stringify(line));
    },
  });

export const withErrors = (errorOf) =>
  saying((line) => line.error === undefined ? line : { ...line, error: errorOf(line) });

/** Replaces fields in the requests with these ops. */
export const changes = (ops: readonly number[], fields): ClientFault => ({
  request: (one) => [
    ops.includes(one.header.type) && one.body.kind === "record"
      ? { ...one, body: { ...one.body, record: { ...one.body.record as object, ...fields } } }
      : one,
  ],
});

export const DROPS_SESSION: ClientFault = {
  connect: (request) => ({ ...request, sessionId: 0n, lastZxidSeen: 0n }),
};

/** Reports only its first connection. */
export const hidesReturn = (start = own): StartProgram => (...args) => {
  let count = 0;
  const hide = (line) =>
    line.state === "expired" || line.state === "connected" && count++ > 0 ? null : line;
  return saying(hide, start)(...args);
};

/** Takes the zxid of its last event for the last that it has seen. */
const takesEventZxid = having(() => {
  let zxid: bigint | null = null;
  return {
    reply(frame) {
      const input = new Input(frame);
      if (input.int() === -1) zxid = input.long();
      return frame;
    },
    connect: (request) => ({ ...request, lastZxidSeen: zxid ?? request.lastZxidSeen }),
  };
});

/** Matches no reply to its request after the first connection. */
const deafLater = having(() => {
  let count = 0;
  return {
    connect: (request) => (count++, request),
    ...ignores((xid) => xid > 0 && count > 1),
  };
});

/** Its callers get an error instead of the first data. */
const failsOnce: StartProgram = (...args) => {
  let count = 0;
  return saying(({ data, ...rest }) =>
    data !== undefined && count++ === 0 ? { ...rest, error: -4 } : { ...rest, data }
  )(...args);
};

/** Each of seven parts of the program opens a session of its own after an expiry. */
const stormsAfterExpiry: StartProgram = (servers, timeoutMs, handler) => {
  const programs = [
    saying((line) => {
      for (let count = 0; line.state === "expired" && count < 7; count++) {
        programs.push(own(servers, timeoutMs, { line() {}, ended() {} }));
      }
      return line;
    })(servers, timeoutMs, handler),
  ];
  return { tell: programs[0].tell, stop: () => programs.forEach((one) => one.stop()) };
};

const drops = (isMeant: (op: number) => boolean): ClientFault => ({
  request: (request) => isMeant(request.header.type) ? [] : [request],
});
/** Drops replies by what follows their xid and zxid. */
const ignores = (
  isMeant: (xid: number, err: number, frame: Uint8Array) => boolean,
): ClientFault => ({
  reply(frame) {
    const view = new DataView(frame.buffer, frame.byteOffset, frame.length);
    return isMeant(view.getInt32(0), view.getInt32(12), frame) ? null : frame;
  },
});
/** Sends its last request of this kind again on every new connection. */
function repeats(op: number): ClientFault {
  let last: RequestFrame[] = [];
  return {
    request(request) {
      if (request.header.type === op) last = [request];
      return [request];
    },
    first: () => last,
  };
}

/** Adds the root of the connect string to paths, but does not take it off again. */
const halfRooted: StartProgram = (text, timeoutMs, handler) => {
  const [servers, name] = text.split("/");
  const program = own(servers, timeoutMs, handler);
  return { ...program, tell: (command) => program.tell(command.replace("/", `/${name}/`)) };
};

/** What each client does wrong, the number of the case that finds it, and what that case says. */
export const CLIENT_FAULTS: readonly (readonly [
  what: string,
  id: number,
  says: RegExp,
  fault: ClientFault | StartProgram,
])[] = [
  [
    "has seen a zxid before its first session",
    1,
    /lastZxidSeen is 0x5; Java sends 0x0/,
    { connect: (request) => ({ ...request, lastZxidSeen: 5n }) },
  ],
  ["cannot read on its first connection", 1, /does not answer "get/, ignores((xid) => xid > 0)],
  [
    "does not understand a connect response without the read-only flag",
    2,
    /does not report {"state":"connected"}/,
    { connected: (response, readOnly) => readOnly === null ? null : response },
  ],
  [
    "does not learn that its session has expired",
    3,
    /does not report {"state":"expired"}/,
    { connected: (response) => response.timeOut === 0 ? null : response },
  ],
  [
    "takes a new session after a cut, and so never learns of an expiry",
    3,
    /sessionId is 0x0; Java sends 0x/,
    DROPS_SESSION,
  ],
  [
    "opens many sessions after an expiry",
    3,
    /connect request: \d+ came in 1\.5 s; at most 5/,
    stormsAfterExpiry,
  ],
  ["gives up after the first connection", 4, /no second connect request came/, { isOnce: true }],
  ["storms a server that closes its connections", 5, /connection: \d{3,} came/, { dials: 60 }],
  ["gives up when a connection is closed at once", 5, /no connect request came/, { isOnce: true }],
  [
    "takes each segment for a whole reply",
    6,
    /does not answer "create \/a x"/,
    { chunk: (chunk) => chunk.length < 16 ? null : chunk },
  ],
  ["loses events", 7, /does not report {"event":3/, ignores((xid) => xid === -1)],
  ["loses the reply that follows an event", 7, /does not answer "set/, ignores((xid) => xid === 2)],
  ["is dead after an empty frame", 8, /does not answer "get/, { isOnce: true }],
  ["does not know the error -999", 9, /not answer "get \/a"/, ignores((_, err) => err === -999)],
  ["has one code for all errors", 9, /is {"error":-1}, not {"error":-101}/, withErrors(() => -1)],
  [
    "cannot read an error with a body",
    10,
    /not answer "get \/a"/,
    ignores((_, err, frame) => err !== 0 && frame.length > 16),
  ],
  ["fails the request after an error", 10, /"get \/works" is {"error":-4}/, failsOnce],
  [
    "takes the zxid of events for the last that it has seen",
    11,
    /lastZxidSeen is 0xffffffffffffffff; Java sends 0x/,
    {
      connect: (request) => ({
        ...request,
        lastZxidSeen: request.lastZxidSeen === 0n ? 0n : -1n,
      }),
    },
  ],
  ["repeats writes", 12, /setData request: \d+ came in 1\.5 s; none may/, repeats(OpCode.setData)],
  [
    "reports a cut write as refused",
    12,
    /is {"error":-103}, not {"error":-4}/,
    withErrors(() => -103),
  ],
  ["matches no reply after a cut with a request in flight", 12, /"get \/works"/, deafLater],
  [
    "forgets a kind of watches",
    13,
    /childWatches lacks "\/c"; Java sends it/,
    changes(SET_WATCHES, { childWatches: [] }),
  ],
  ["takes a new session after a login", 13, /sessionId is 0x0; Java sends 0x/, DROPS_SESSION],
  [
    "forgets its login",
    13,
    /no second auth request came/,
    having(() => {
      let count = 0;
      return drops((op) => op === OpCode.auth && count++ > 0);
    }),
  ],
  [
    "forgets persistent watches",
    14,
    /no setWatches2 request came/,
    drops((op) => op === OpCode.setWatches2),
  ],
  [
    "sets only some watches again",
    15,
    /no second setWatches request came/,
    onlyFirst(OpCode.setWatches),
  ],
  [
    "sets none of many watches again",
    15,
    /no setWatches request came/,
    drops((op) => SET_WATCHES.includes(op)),
  ],
  ["does not ping", 16, /no ping request came within 6 s/, drops((op) => op === OpCode.ping)],
  ["stays with a silent server", 17, /did not close the connection/, { isSticky: true }],
  [
    "pings for the session timeout that it has asked for",
    18,
    /no ping request came within 6 s/,
    { connected: (response) => ({ ...response, timeOut: 60_000 }) },
  ],
  [
    "leaves without ending its session",
    19,
    /no closeSession request came/,
    drops((op) => op === OpCode.closeSession),
  ],
  ["repeats a refused login for ever", 20, /auth request: \d+ came in 2 s/, repeats(OpCode.auth)],
  [
    "hides that its login was refused",
    20,
    /does not report {"state":"authFailed"}/,
    saying((line) => line.state === "connected" ? line : null),
  ],
  [
    "repeats an operation that the server does not know",
    21,
    /getData request: \d+ came in 1\.5 s; none may/,
    repeats(OpCode.getData),
  ],
  [
    "reports an unknown operation as a missing znode",
    21,
    /is {"error":-101}, not {"error":-6}/,
    withErrors(() => -101),
  ],
  ["never returns after an unknown operation", 21, /"get \/works"/, { isOnce: true }],
  [
    "hides which part of a multi has failed",
    22,
    /the answer to "multi .* is {"errors":\[0,-2,-2\]}, not/,
    {
      reply(frame) {
        const hex = Array.from(frame, (byte) => byte.toString(16).padStart(2, "0")).join("");
        const changed = hex.replaceAll("ffffff92", "fffffffe"); // -110, -2
        return Uint8Array.from(changed.match(/../g) ?? [], (pair) => parseInt(pair, 16));
      },
    },
  ],
  ["leaves the root in the paths of answers", 23, /"path":"\/root\/a"}, not/, halfRooted],
  ["loses data below a root path", 23, /data is ""/, changes(CREATES, { data: new Uint8Array() })],
  [
    "sets no watch below a root path",
    23,
    /watch is false/,
    changes([OpCode.getData], { watch: false }),
  ],
  [
    "always begins with the first server",
    24,
    /all 12 clients dialled server 1 of 3 first/,
    (servers, ...rest) => own(servers.split(",")[0], ...rest),
  ],
  [
    "sends more bytes than its record has",
    25,
    /there are bytes after the record of the request/,
    { request: (request) => [{ ...request, tail: new Uint8Array(3) }] },
  ],
  [
    "counts its requests from 0",
    26,
    /header\.xid is 0; Java sends more than 0/,
    {
      request: ({ header, ...rest }) => [{ header: { ...header, xid: header.xid - 1 }, ...rest }],
      reply(frame) {
        const changed = frame.slice();
        const xid = new Input(frame).int();
        if (xid >= 0) new DataView(changed.buffer).setInt32(0, xid + 1);
        return changed;
      },
    },
  ],
  ["forgets its zxid to get its session back", 27, /lastZxidSeen is 0x0/, {
    connect: (request) => ({ ...request, lastZxidSeen: 0n }),
  }],
  ["forgets its password when it is turned away", 27, /passwd is 0+ /, {
    connect: (request) => ({ ...request, passwd: new Uint8Array(16) }),
  }],
  [
    "forgets its zxid at the second attempt",
    27,
    /lastZxidSeen is 0x0/,
    having(() => {
      let count = 0;
      return { connect: (request) => ++count > 2 ? { ...request, lastZxidSeen: 0n } : request };
    }),
  ],
  [
    "gives up when it is turned away",
    27,
    /"get \/works"/,
    having(() => {
      let count = 0;
      return { connected: (response) => count++ === 0 ? response : null };
    }),
  ],
  ["keeps its zxid for ever", 28, /does not report {"state":"expired"}/, keepsZxid()],
  [
    "hides that it has taken a new session",
    28,
    /does not report {"state":"expired"}/,
    hidesReturn(having(() => DROPS_SESSION)),
  ],
  [
    "stays with the first address",
    29,
    /no connect request came/,
    (servers, ...rest) => own(servers.split(",")[0], ...rest),
  ],
  [
    "does not tell the server of a removed watch",
    30,
    /does not answer "unwatch/,
    drops((op) => op === OpCode.removeWatches),
  ],
  [
    "loses its other watches with a removed one",
    30,
    /no setWatches request came/,
    drops((op) => SET_WATCHES.includes(op)),
  ],
  [
    "does not ask for its watches",
    31,
    /watch is false/,
    changes([OpCode.getData], { watch: false }),
  ],
  ["takes a new session after a cut", 31, /sessionId is 0x0; Java sends 0x/, DROPS_SESSION],
  [
    "forgets its watches of missing znodes",
    31,
    /existWatches lacks "\/b"/,
    changes(SET_WATCHES, { existWatches: [] }),
  ],
  [
    "loses events with the zxid -1",
    32,
    /does not report {"event":3/,
    ignores((xid, _, frame) => xid === -1 && frame[4] === 0xff),
  ],
  [
    "takes the zxid -1 of an event for its own",
    32,
    /lastZxidSeen is 0xffffffffffffffff/,
    takesEventZxid,
  ],
  [
    "loses events that have a zxid",
    33,
    /does not report {"event":3/,
    ignores((xid, _, frame) => xid === -1 && frame[4] !== 0xff),
  ],
  ["takes the zxid of an event for its own", 33, /lastZxidSeen is 0x100001000/, takesEventZxid],
  [
    "sets its watches again from the zxid of an event",
    33,
    /relativeZxid is 0x100001000/,
    changes(SET_WATCHES, { relativeZxid: 0x1_0000_1000n }),
  ],
  [
    "hides that it is connected again",
    34,
    /does not report {"state":"connected"} again/,
    hidesReturn(),
  ],
  ["reports a connection before it can use it", 34, /"get \/works" is {"error":-4}/, failsOnce],
  [
    "drops its live session after a silent server",
    35,
    /sessionId is 0x0; Java sends 0x/,
    DROPS_SESSION,
  ],
  ["never returns after a silent server", 35, /no second connect request came/, { isOnce: true }],
  ["matches no reply after a silent server", 35, /"get \/works"/, deafLater],
];

/** Sends the highest zxid that it has seen also when it asks for a new session. */
function keepsZxid(): ClientFault {
  let seen = 0n;
  return {
    connect(request) {
      if (request.lastZxidSeen > seen) seen = request.lastZxidSeen;
      return { ...request, lastZxidSeen: seen };
    },
  };
}

function onlyFirst(op: number): ClientFault {
  let last: number | null = null;
  // A second try sends other requests first, so its first one comes through again.
  return drops((sent) => {
    const isRepeated = sent === op && last === op;
    if (sent !== OpCode.ping) last = sent;
    return isRepeated;
  });
}
