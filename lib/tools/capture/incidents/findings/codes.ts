// The codes of signs, `what: cause`, as types. A rule or a row of explanations.ts with a wrong code
// does not compile.

import type { ErrorCode } from "../../../../codec/txn/opcodes.ts";
import type { Finding } from "../../message.ts";
import type { FailureName } from "../failures/connection_failure.ts";
import type { Speech } from "../failures/opening.ts";

/** A kind of finding, or of the things from which a rule makes one. */
export type What = Finding["what"] | "failure" | "link end" | "silence" | "hint";

/** The detail of a failure, such as the name of a TLS alert. No row of the table can name one. */
export type Detail = string & { readonly isDetail: true };

type Size = "near the limit" | "over the limit";

export interface Causes {
  "failure": FailureName | "refused: by a reset" | "stranger";
  "link end": "syncing" | "old epoch" | "serving";
  "leader change": "ended" | "silent" | "cut off" | "lost its quorum" | "reconfig" | "unknown";
  "no answer": "requests" | "pings" | "commits" | "link";
  "not joined": "no votes" | "looking" | "counted by the leader";
  "different members": "addresses";
  "slow member":
    | "request to REQUEST"
    | "REQUEST to PROPOSAL"
    | "PROPOSAL to ACK"
    | "last ACK to COMMIT"
    | "COMMIT to reply"
    | "request to reply"
    | "read to reply"
    | "PING to PING";
  "packet loss": "late acknowledgements";
  "unreachable member": FailureName;
  "unreachable server": FailureName;
  "wrong protocol": Speech | "probe";
  "login failed": "member" | keyof typeof ErrorCode;
  "error reply": keyof typeof ErrorCode;
  "closed before a reply": "member" | "limit" | "zxid" | "unknown";
  "closed connection":
    | "by the server"
    | "by the client"
    | "foreign reset"
    | "auth"
    | "all at once"
    | "forgotten"
    | "silent client"
    | "open requests"
    | "idle"
    | "age";
  "expired session": "unknown" | "returned" | "refused" | "silent" | "active" | "dropped" | "gone";
  "reconnect loop": "reconnected" | "was refused" | "opened a short session";
  "busy session": "reads" | "writes";
  "deadlock": "orphan";
  "stuck lock": "growing queue";
  "session leak": "host" | "elsewhere";
  "watch leak": "missing" | "existing" | "following";
  "vanished registration": "taken for its own" | "not renewed";
  "large listing": Size;
  "large znode": Size | "growing";
}

export type Cause = Causes[keyof Causes] | Detail;

export type Code = What | { [Kind in keyof Causes]: `${Kind}: ${Causes[Kind]}` }[keyof Causes];
