// Asks a leader to step down, through its AdminServer, and finds out who leads afterwards.

import type { Silence } from "../../server/admin/silence.ts";
import { type Address, addressText } from "../../base/address.ts";
import type { Sid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Network } from "../../ports.ts";
import { adminLogin } from "./admin_login.ts";
import { readFacts } from "./facts.ts";
import { pageOf } from "./page.ts";
import { pause, type Remote } from "./remote.ts";
import type { Place } from "./target.ts";
import { adminOf, askAdmin, askMember, countdown, getPage } from "./words.ts";

/** The leader may need eight seconds for its checks, and two for the hand-over. */
const ANSWER_WITHIN: Millis = 15_000;
const LOOK_EVERY: Millis = 50;

/** `unknown`: the request was sent, and no answer came. */
export type StepDownAnswer =
  | { readonly kind: "done" }
  | { readonly kind: "refused" | "unknown"; readonly why: string };

export interface StepDownAsked {
  readonly leader: Place;
  /** Where its AdminServer may be. The members of an ensemble may have different ports. */
  readonly adminPorts: readonly number[];
  /** Where the leader serves its followers, as HOST:PORT. */
  readonly quorumPorts: readonly string[];
  readonly successor: Sid | null;
  /** The caller's certificate is its login, if it has no password. */
  readonly hasCertificate: boolean;
  /** How long the AdminServer may take to say whose it is. */
  readonly within: Millis;
}

export async function askToStepDown(remote: Remote, asked: StepDownAsked): Promise<StepDownAnswer> {
  const refused = (why: string): StepDownAnswer => ({ kind: "refused", why });
  const { successor, hasCertificate } = asked;
  const found = await findAdmin(remote, asked);
  if (typeof found === "string") return refused(found);
  const { admin, network } = found;
  const login = adminLogin(remote, admin, network, hasCertificate);
  if (typeof login !== "string") return refused(login.why);
  const page = `step_down${successor === null ? "" : `?to=${successor}`}`;
  const request = { method: "POST", page, login, within: ANSWER_WITHIN } as const;
  const { status, body, trouble } = await askAdmin({ ...remote, network }, admin, request);
  const error = pageOf(body)?.error;
  if (error === null) return { kind: "done" };
  if (typeof error !== "string") {
    return { kind: "unknown", why: trouble?.why ?? "its answer has no result" };
  }
  const advice = status === 401 || status === 403 ? " (log in with --auth or --key-store)" : "";
  return refused(error + advice);
}

/** The leader's AdminServer, or why it was not found and what to do. */
async function findAdmin(
  remote: Remote,
  { leader, adminPorts, quorumPorts, within }: StepDownAsked,
): Promise<{ admin: Address; network: Network } | string> {
  const reasons = [];
  for (const port of adminPorts) {
    const place = { ...leader, admin: { host: leader.client.host, port } };
    const network = await adminOf(remote, place, countdown(remote, within));
    if ("state" in network) {
      reasons.push(whyNoAdmin(place.admin, network));
      continue;
    }
    const voters = await getPage({ ...remote, network }, place, "voting_view", within);
    // Members of two ensembles have the same ids, and may have the same client ports.
    if (
      typeof voters === "string" && quorumPorts.every((at) => voters.includes(JSON.stringify(at)))
    ) {
      return { admin: place.admin, network };
    }
    reasons.push(whyNoAdmin(place.admin, typeof voters === "string" ? OTHER_ENSEMBLE : voters));
  }
  return reasons.at(0) ?? `its AdminServer is off, by the zoo.cfg or by --admin-port 0. ${TURN_ON}`;
}

const OTHER_ENSEMBLE: Silence = { state: "foreign", why: "that of another ensemble answers there" };
const NAME_PORT = "name its admin.serverPort with --admin-port";
const TURN_ON = "A step-down needs it, and ZooKeeper 3.10 has it off by default: set " +
  "admin.enableServer=true and restart the member. Or just restart it, which also moves the " +
  `leadership. If it is on, ${NAME_PORT}`;

function whyNoAdmin(admin: Address, { state, why }: Silence): string {
  const at = addressText(admin);
  if (state === "unreachable") return `its AdminServer is off or out of reach: ${why}. ${TURN_ON}`;
  if (state === "slow") return `its AdminServer at ${at} did not answer in time; raise --timeout`;
  const tls = ". One that takes only TLS needs --trust-store, and TLS on the client ports";
  return `its AdminServer is not at ${at}: ${why}; ${NAME_PORT}${state === "closed" ? tls : ""}`;
}

/** The first of these members that says that it leads; null if none does in time. */
export async function nextLeader(
  remote: Remote,
  members: readonly Place[],
  within: Millis,
  signal: AbortSignal,
): Promise<Sid | null> {
  const left = countdown(remote, within);
  let found: Sid | null = null;
  // Each member is asked by itself, so that a silent one does not delay the others.
  await Promise.any(members.map(async (place) => {
    while (found === null && left() > 0 && !signal.aborted) {
      const srvr = await askMember(remote, place, "srvr");
      const facts = typeof srvr === "string" ? readFacts(srvr) : srvr;
      if (facts.state === "serving" && facts.role === "leader") found ??= place.sid;
      else await pause(remote, LOOK_EVERY);
    }
  }));
  return found;
}
