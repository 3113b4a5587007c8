// The three tables of numbers on the wire: op codes (client.md 3.3), error codes (client.md 3.4)
// and packet types (quorum.md 4). Must agree with ZooDefs.OpCode, KeeperException.Code and Leader.

/** The numbers of the ops, in requests and in txns. */
export const OpCode = {
  notification: 0,
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getACL: 6,
  setACL: 7,
  getChildren: 8,
  sync: 9,
  ping: 11,
  getChildren2: 12,
  check: 13,
  multi: 14,
  create2: 15,
  reconfig: 16,
  checkWatches: 17,
  removeWatches: 18,
  createContainer: 19,
  deleteContainer: 20,
  createTTL: 21,
  multiRead: 22,
  auth: 100,
  setWatches: 101,
  sasl: 102,
  getEphemerals: 103,
  getAllChildrenNumber: 104,
  setWatches2: 105,
  addWatch: 106,
  whoAmI: 107,
  createSession: -10,
  closeSession: -11,
  error: -1,
} as const;
/** A value of {@link OpCode}. */
export type OpCode = (typeof OpCode)[keyof typeof OpCode];

/** The error codes of replies. */
export const ErrorCode = {
  OK: 0,
  SYSTEMERROR: -1,
  RUNTIMEINCONSISTENCY: -2,
  DATAINCONSISTENCY: -3,
  CONNECTIONLOSS: -4,
  MARSHALLINGERROR: -5,
  UNIMPLEMENTED: -6,
  OPERATIONTIMEOUT: -7,
  BADARGUMENTS: -8,
  UNKNOWNSESSION: -12,
  NEWCONFIGNOQUORUM: -13,
  RECONFIGINPROGRESS: -14,
  APIERROR: -100,
  NONODE: -101,
  NOAUTH: -102,
  BADVERSION: -103,
  NOCHILDRENFOREPHEMERALS: -108,
  NODEEXISTS: -110,
  NOTEMPTY: -111,
  SESSIONEXPIRED: -112,
  INVALIDCALLBACK: -113,
  INVALIDACL: -114,
  AUTHFAILED: -115,
  SESSIONMOVED: -118,
  NOTREADONLY: -119,
  EPHEMERALONLOCALSESSION: -120,
  NOWATCHER: -121,
  REQUESTTIMEOUT: -122,
  RECONFIGDISABLED: -123,
  SESSIONCLOSEDREQUIRESASLAUTH: -124,
  QUOTAEXCEEDED: -125,
  THROTTLEDOP: -127,
} as const;
/** A value of {@link ErrorCode}. */
export type ErrorCode = (typeof ErrorCode)[keyof typeof ErrorCode];

/** The types of quorum packets. */
export const PacketType = {
  REQUEST: 1,
  PROPOSAL: 2,
  ACK: 3,
  COMMIT: 4,
  PING: 5,
  REVALIDATE: 6,
  SYNC: 7,
  INFORM: 8,
  COMMITANDACTIVATE: 9,
  NEWLEADER: 10,
  FOLLOWERINFO: 11,
  UPTODATE: 12,
  DIFF: 13,
  TRUNC: 14,
  SNAP: 15,
  OBSERVERINFO: 16,
  LEADERINFO: 17,
  ACKEPOCH: 18,
  INFORMANDACTIVATE: 19,
} as const;
/** A value of {@link PacketType}. */
export type PacketType = (typeof PacketType)[keyof typeof PacketType];

/** Special xids (client.md 3.2). */
export const Xid = { watchEvent: -1, ping: -2, auth: -4, setWatches: -8 } as const;

/** A bit for each of these ops, which is faster than a set. */
const WRITES = [
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
  OpCode.delete,
  OpCode.deleteContainer,
  OpCode.setData,
  OpCode.setACL,
  OpCode.check,
  OpCode.multi,
  OpCode.reconfig,
].reduce((bits: number, op) => bits | 1 << op, 0);

/** Whether the operation becomes a txn, or a part of one. */
export const isWrite = (op: number): boolean =>
  op >>> 5 === 0
    ? (WRITES >>> op & 1) === 1
    : op === OpCode.createSession || op === OpCode.closeSession || op === OpCode.error;

/** The cxid of a move. No client library gives this xid to a request. */
export const MOVE_XID = -1000;

/** Whether a txn says that its session has moved to a new connection (quorum.md 7.17). */
export const isMoveOf = (type: number, cxid: number, err: number): boolean =>
  cxid === MOVE_XID && type === OpCode.error && err === ErrorCode.OK;

/** The name of a txn's type. A move has the type of a failed request, and a name of its own. */
export const txnNameOf = (type: number, cxid: number, err: number): string =>
  isMoveOf(type, cxid, err) ? "moveSession" : opName(type);

const reversed = (table: Readonly<Record<string, number>>): ReadonlyMap<number, string> =>
  new Map(Object.entries(table).map(([name, code]) => [code, name]));

const OP_NAMES = reversed(OpCode);
const ERROR_NAMES = reversed(ErrorCode);
const PACKET_NAMES = reversed(PacketType);

/** The name of an op, such as `getData`; `op99` for an unknown one. */
export const opName = (op: number): string => OP_NAMES.get(op) ?? `op${op}`;
/** The name of an error code, such as `NONODE`; `error-99` for an unknown one. */
export const errorName = (code: number): string => ERROR_NAMES.get(code) ?? `error${code}`;
/** The name of a packet type, such as `PROPOSAL`; `packet99` for an unknown one. */
export const packetName = (type: number): string => PACKET_NAMES.get(type) ?? `packet${type}`;
