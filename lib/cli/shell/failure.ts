// Why a command of the shell failed, in the words and with the exit codes of zkCli (operations.md
// 5.2). Scripts search for these words.

import { isFault } from "../../base/errors.ts";
import { isZkError, type ZkError } from "../../client/errors.ts";
import { systemCode } from "../../host/system_errors.ts";
import { ErrorCode, errorName } from "../../codec/txn/opcodes.ts";
import { Refusal } from "../../base/text/options.ts";

export const Exit = { failed: 1, unknownCommand: 127, interrupted: 130, noReader: 141 } as const;

export interface FailureOptions {
  readonly exitCode?: number;
  readonly stream?: "stdout" | "stderr";
  /** zkCli dies of this error, so the rest of a script must not run. */
  readonly endsScript?: boolean;
  readonly cause?: ZkError;
}

export class Failure extends Error {
  readonly options: FailureOptions;

  constructor(message: string, options: FailureOptions = {}) {
    super(message);
    this.options = options;
  }
}

/** A failure after which zkCli exits with 0, and so does a lenient shell. */
export const mild = (message: string, stream?: "stdout"): Failure =>
  new Failure(message, { exitCode: 0, stream });

/** The path follows these. */
const PREFIXES: Readonly<Record<number, string>> = {
  [ErrorCode.NONODE]: "Node does not exist: ",
  [ErrorCode.NOCHILDRENFOREPHEMERALS]: "Ephemerals cannot have children: ",
  [ErrorCode.NODEEXISTS]: "Node already exists: ",
  [ErrorCode.NOTEMPTY]: "Node not empty: ",
  [ErrorCode.NOTREADONLY]: "Not a read-only call: ",
  [ErrorCode.INVALIDACL]: "Acl is not valid : ",
  [ErrorCode.NOAUTH]: "Insufficient permission : ",
  [ErrorCode.BADARGUMENTS]: "Arguments are not valid : ",
  [ErrorCode.BADVERSION]: "version No is not valid : ",
  [ErrorCode.QUOTAEXCEEDED]: "Quota has exceeded : ",
};

const SENTENCES: Readonly<Record<number, string>> = {
  [ErrorCode.RECONFIGINPROGRESS]:
    "Another reconfiguration is in progress -- concurrent reconfigs not supported (yet)",
  [ErrorCode.NEWCONFIGNOQUORUM]:
    "No quorum of new config is connected and up-to-date with the leader of last committed " +
    "config - try invoking reconfiguration after new servers are connected and synced",
};

const JAVA_NAMES: Readonly<Record<number, string>> = {
  [ErrorCode.SYSTEMERROR]: "SystemError",
  [ErrorCode.CONNECTIONLOSS]: "ConnectionLoss",
  [ErrorCode.MARSHALLINGERROR]: "MarshallingError",
  [ErrorCode.UNIMPLEMENTED]: "Unimplemented",
  [ErrorCode.OPERATIONTIMEOUT]: "OperationTimeout",
  [ErrorCode.NONODE]: "NoNode",
  [ErrorCode.NOAUTH]: "NoAuth",
  [ErrorCode.BADVERSION]: "BadVersion",
  [ErrorCode.INVALIDACL]: "InvalidACL",
  [ErrorCode.AUTHFAILED]: "AuthFailed",
  [ErrorCode.SESSIONEXPIRED]: "Session expired",
  [ErrorCode.SESSIONMOVED]: "Session moved",
  [ErrorCode.EPHEMERALONLOCALSESSION]: "Ephemeral node on local session",
  [ErrorCode.NOWATCHER]: "No such watcher",
  [ErrorCode.RECONFIGDISABLED]: "Reconfig is disabled",
  [ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH]: "Session closed because client failed to authenticate",
  [ErrorCode.THROTTLEDOP]: "Op throttled due to high load",
};

/** The message of Java's KeeperException. */
export const keeperText = ({ code, path }: ZkError): string =>
  `KeeperErrorCode = ${JAVA_NAMES[code] ?? errorName(code)}${path ? ` for ${path}` : ""}`;

/** Throws `error` again if it is our own mistake. */
export function failureOf(error: unknown): Failure {
  if (error instanceof Failure) return error;
  if (isZkError(error)) {
    const { code, path } = error;
    const text = code in PREFIXES ? PREFIXES[code] + path : SENTENCES[code] ?? keeperText(error);
    return new Failure(text, { cause: error });
  }
  const isExpected = isFault(error) || error instanceof Refusal || Boolean(systemCode(error));
  if (isExpected && error instanceof Error) return new Failure(error.message);
  throw error;
}
