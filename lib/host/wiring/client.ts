/// <reference lib="esnext.disposable" preserve="true" />
/**
 * The entry `zkpeer/client`: the client and its recipes, without the code of a server. Begin with
 * {@link connect}.
 *
 * @module
 */

export { type ClientTls, connect, type ConnectOptions } from "./connect.ts";
export type { Source as TlsSource } from "./client_tls.ts";
export { Perm } from "../../server/auth/acl.ts";
export { Fault, type FaultCode, type FaultDetail, isFault } from "../../base/errors.ts";
export type { SessionId, Zxid } from "../../base/ids.ts";
export type { Stream } from "../../client/async/queue.ts";
export {
  type ReconfigOptions,
  type WatchOptions,
  type WatchTypeOptions,
  type WriteOptions,
  ZkClient,
} from "../../client/client.ts";
export type { ClientOptions, ClientState } from "../../client/connection.ts";
export type { CreateOptions } from "../../client/create.ts";
export { isZkError, TransactionError, ZkError } from "../../client/errors.ts";
export {
  part,
  type PartMakers,
  type Version as PartVersion,
  type ZnodeOptions,
} from "../../client/parts.ts";
export type { ReadPart, ReadResult } from "../../client/read_many.ts";
export type { CacheChange, TreeCache } from "../../client/recipes/cache.ts";
export type { HoldOptions, Lock } from "../../client/recipes/hold.ts";
export type { LockOptions } from "../../client/recipes/line.ts";
export type { RegisterOptions, Registration } from "../../client/recipes/registration.ts";
export type { ReadOptions, Written } from "../../client/requests.ts";
export type { SessionState } from "../../client/session.ts";
export type { LinkLoss } from "../../client/session_link.ts";
export type { PartResult } from "../../client/transaction.ts";
export {
  type Acl,
  type CallOptions,
  CreateMode,
  CREATOR_ACL,
  type Data,
  digestAcl,
  OPEN_ACL,
  READ_ACL,
  textOf,
  WatchType,
  type Znode,
} from "../../client/values.ts";
export type { Watch, WatchEvent } from "../../client/watches.ts";
export type { Output } from "../../codec/bytes/output.ts";
export type { Address } from "../../base/address.ts";
export type { Millis } from "../../base/time.ts";
export type {
  CheckVersionRequest,
  Create2Response,
  CreateRequest,
  CreateResponse,
  CreateTTLRequest,
  DeleteRequest,
  ErrorResponse,
  GetChildrenRequest,
  GetChildrenResponse,
  GetDataRequest,
  GetDataResponse,
  MultiHeader,
  SetDataRequest,
  SetDataResponse,
  WatcherEvent,
} from "../../codec/records/client.ts";
export type { ACL, Id, Stat } from "../../codec/records/data.ts";
export type { StoreType } from "../../server/tls/stores.ts";
export { ErrorCode, errorName } from "../../codec/txn/opcodes.ts";
export type { MultiPart, MultiResult, Part as MultiEntry } from "../../codec/wire/multi.ts";
