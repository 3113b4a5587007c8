// Keeps an observer from admitting clients that the members refuse. No member checks the logins of
// an observer's clients, and a copy of a member's zoo.cfg may lack its flags. So an observer whose
// port admits anonymous clients asks a member first (observer.md, "Whom it admits").
//
// An address proves nothing: another ensemble may answer there, even with the same server lines.
// So the observer joins without serving, and waits for its leader to send a txn of that session.

import { isEnough } from "../../server/auth/mod.ts";
import { type Address, addressText, isAnyHost, isLoopback } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import { makerOf, type SessionId, type Sid } from "../../base/ids.ts";
import { Rarely } from "../../base/rarely.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Config } from "../../server/config/config.ts";
import type {
  Clearance,
  UnlistedObserver,
} from "../../server/peer/unlisted_observer/unlisted_observer.ts";
import type { ConnectionTestResult } from "../../server/peer/self_test/test_connection.ts";
import { authOptions } from "../../server/peer/settings.ts";
import { type AnonymousPorts, type Answerer, readAnonymously } from "../remote/anonymous_read.ts";
import { pause } from "../remote/remote.ts";
import { USUAL_PORTS } from "../remote/target.ts";
import type { Txn } from "../../codec/txn/txn.ts";

const REPEAT_WARNING_MS: Millis = 60_000;
/** The pause after no voter has answered. */
const ASK_AGAIN_MS: Millis = 2000;
/** How much later than its client the observer may hear of a txn. */
const PROOF_MS: Millis = 3000;

/** Whether a client without a login and without a certificate can use a port of this server. */
export function admitsAnonymous(config: Config): boolean {
  const hasPort = config.client !== null ||
    (config.secureClient !== null && config.tls.clientAuth !== "need");
  return hasPort && isEnough([{ scheme: "ip", id: "" }], authOptions(config));
}

export interface AdmissionOptions {
  /** The client ports of `--ask`. They replace all others. */
  readonly named: readonly Address[] | null;
  /** The client ports by which the user has named the ensemble. */
  readonly servers: readonly Address[];
  /** The user has said that the members demand no login. That counts only if none answers. */
  readonly isDeclaredOpen: boolean;
}

export class Admission {
  readonly #config: Config;
  readonly #ports: AnonymousPorts;
  readonly #options: AdmissionOptions;
  readonly #warnings = new Rarely(REPEAT_WARNING_MS);
  /** The members that do not answer a connection test. Java logs each one. */
  readonly #mute = new Set<Sid>();
  /** The session of the latest read. */
  #awaited: { readonly session: SessionId; seen(): void } | null = null;

  constructor(config: Config, ports: AnonymousPorts, options: AdmissionOptions) {
    this.#config = config;
    this.#ports = ports;
    this.#options = options;
  }

  /** Asks until a voter has answered. Fault CONFIG: it refuses. */
  async decide(observer: UnlistedObserver, note: Trace["note"]): Promise<Clearance | Fault> {
    for (;;) {
      const answer = observer.leader === null
        ? null
        : await this.#check(observer, observer.leader, note);
      if (answer !== null) return answer;
      await pause(this.#ports, ASK_AGAIN_MS);
    }
  }

  /** Gets each txn that the observer's leader sends. */
  committed({ header }: Txn): void {
    if (header.clientId === this.#awaited?.session) this.#awaited.seen();
  }

  /** The first voter that answers decides. Null: none has answered. */
  async #check(
    observer: UnlistedObserver,
    leader: Sid,
    note: Trace["note"],
  ): Promise<Clearance | Fault | null> {
    const silences: string[] = [];
    let tlsPort: string | null = null;
    let isUndecided = false;
    const tried = new Set<string>();
    for await (const port of this.#options.named ?? this.#clientPorts(observer, leader)) {
      const where = addressText(port);
      if (tried.has(where) || isOwnPort(this.#config, port)) continue;
      tried.add(where);
      let seen = (): void => {};
      const proof = new Promise<boolean>((done) => void (seen = () => done(true)));
      const reception = await readAnonymously(this.#ports, port, (session) => {
        this.#awaited = { session, seen };
      });
      const passOver = (why: string): void => void silences.push(`${where}: ${why}`);
      if (reception.state === "needs-certificate") {
        tlsPort ??= where;
        passOver("it demands a certificate");
      } else if ("why" in reception) {
        passOver(reception.why);
        isUndecided ||= reception.state === "closed" || reception.state === "slow";
      } else if (!isVoter(observer, reception)) {
        passOver("the server there is not a voter of this ensemble");
      } else if (reception.state === "needs-login") {
        // A refused local session makes no txn, so a refusal counts without one.
        return lacksLogin(where);
      } else if (await Promise.race([proof, pause(this.#ports, PROOF_MS)]) === true) {
        return { address: reception.address };
      } else {
        passOver("the server there seems to be of another ensemble");
        isUndecided = true;
      }
    }
    // Beside the port for TLS, a plain one may admit everybody once its member serves.
    if (tlsPort !== null && !isUndecided) return lacksCertificates(tlsPort);
    if (tlsPort === null && this.#options.isDeclaredOpen) return { address: null };
    if (this.#warnings.happened("", this.#ports.newClock().now().mono) > 0) {
      const text =
        "the observer serves no clients yet: no voter has shown whether it demands a login";
      note("warn", "observe", text, {
        tried: silences.join("; "),
        hint: "let it reach a voter's client port, and name that with --ask HOST:PORT. If the " +
          "members demand no login and no certificate, --set enforce.auth.enabled=false ends the wait",
      });
    }
    return null;
  }

  /** Where members may serve clients, the likeliest first. */
  async *#clientPorts(observer: UnlistedObserver, leader: Sid): AsyncGenerator<Address> {
    const { clientPort, clientPortAddress, secureClientPort, secureClientPortAddress } =
      this.#config;
    // The leader is known to run.
    const members = [observer.membership, this.#config.membership]
      .flatMap(({ members }) => [...members.values()])
      .sort((a, b) => Number(b.sid === leader) - Number(a.sid === leader));
    const hosts = members.map(({ addresses }) => addresses[0].host);
    yield* this.#options.servers;
    for (const [at, member] of members.entries()) {
      yield* portAt(member.clientHost, hosts[at], member.clientPort);
      yield* portAt(member.secureClientHost, hosts[at], member.secureClientPort);
    }
    // The file is that of one member, which may serve clients in another network.
    for (const host of hosts) {
      yield* [...portAt(null, host, clientPort), ...portAt(null, host, secureClientPort)];
    }
    yield* portAt(clientPortAddress, hosts[0], clientPort);
    yield* portAt(secureClientPortAddress, hosts[0], secureClientPort);
    for (const sid of new Set(members.map(({ sid }) => sid))) {
      if (!observer.membership.members.has(sid) || this.#mute.has(sid)) continue;
      const result = await new Promise<ConnectionTestResult>((done) =>
        observer.testConnection(sid, done)
      );
      if (result.isSeen && result.report === null) this.#mute.add(sid);
      yield* result.clientPorts;
    }
    if (clientPort !== null || secureClientPort !== null) return;
    const port = this.#options.servers.at(0)?.port ?? USUAL_PORTS.client;
    for (const [at, member] of members.entries()) {
      if ((member.clientPort ?? member.secureClientPort) === null) yield { host: hosts[at], port };
    }
  }
}

/**
 * A session id begins with the id of its server, and a standalone server calls itself 1. Leaders of
 * 3.4 do not tell which ids vote.
 */
function isVoter(
  { knowsMembers, membership }: UnlistedObserver,
  { session, mode }: Answerer,
): boolean {
  if (!knowsMembers) return mode === "leader" || mode === "follower";
  return mode !== "standalone" &&
    [...membership.members.values()].some(({ sid, role }) =>
      role === "participant" && BigInt.asUintN(8, sid) === makerOf(session)
    );
}

/** A listener that is `bound` to all addresses is at `host`. Empty if there is no port. */
const portAt = (bound: string | null, host: string, port: number | null): Address[] =>
  port === null ? [] : [{ host: bound === null || isAnyHost(bound) ? host : bound, port }];

/** On a member's machine, a guess may be the port of the observer itself. */
const isOwnPort = ({ client, secureClient }: Config, { host, port }: Address): boolean =>
  [client, secureClient].some((own) =>
    own?.port === port && (own.host === host || (isLoopback(host) && own.host === null))
  );

const lacksLogin = (member: string): Fault =>
  new Fault(
    "CONFIG",
    `the member at ${member} refuses clients without a login, but this observer would admit them`,
    {
      hint: "give the observer the members' values of enforce.auth.enabled and " +
        "enforce.auth.schemes, or of sessionRequireClientSASLAuth, in its zoo.cfg or with --set. " +
        "A Java member may have them as -D flags",
    },
  );

const lacksCertificates = (member: string): Fault =>
  new Fault(
    "CONFIG",
    `the member at ${member} refuses clients without a certificate, but this observer would ` +
      "admit them",
    {
      hint: "give the observer secureClientPort in place of clientPort, ssl.keyStore.*, " +
        "ssl.trustStore.* and ssl.clientAuth=need in its zoo.cfg. If the members also have a " +
        "plain port, name it with --ask HOST:PORT",
    },
  );
