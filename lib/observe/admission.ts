// Keeps an observer from admitting clients that the members refuse. No member checks the logins of
// an observer's clients, and a copy of a member's zoo.cfg may lack its flags. So an observer whose
// port admits anonymous clients asks a member first (observer.md, "Whom it admits").

import { isEnough } from "../auth/mod.ts";
import { addressText, isAnyHost, isLoopback } from "../base/address.ts";
import { Fault } from "../base/errors.ts";
import type { Sid } from "../base/ids.ts";
import { Rarely } from "../base/rarely.ts";
import type { Config } from "../config/config.ts";
import type { Clearance, Guest } from "../peer/guest/guest.ts";
import type { Knocked } from "../peer/self_test/knock.ts";
import { authOptions } from "../peer/settings.ts";
import type { Address, Millis, Trace } from "../ports.ts";
import { type AnonymousPorts, readAnonymously } from "../remote/anonymous_read.ts";
import { USUAL_PORTS } from "../remote/target.ts";

const REPEAT_WARNING_MS: Millis = 60_000;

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
  /** The members that do not answer a knock. Java logs each one. */
  readonly #mute = new Set<Sid>();

  constructor(config: Config, ports: AnonymousPorts, options: AdmissionOptions) {
    this.#config = config;
    this.#ports = ports;
    this.#options = options;
  }

  /** The first member that answers decides. Null: none has answered. Fault CONFIG: it refuses. */
  async check(guest: Guest, leader: Sid, note: Trace["note"]): Promise<Clearance | Fault | null> {
    const silences: string[] = [];
    let tlsPort: string | null = null;
    let isUndecided = false;
    const tried = new Set<string>();
    for await (const port of this.#options.named ?? this.#clientPorts(guest, leader)) {
      const where = addressText(port);
      if (tried.has(where) || isOwnPort(this.#config, port)) continue;
      tried.add(where);
      const reception = await readAnonymously(this.#ports, port);
      if (reception.state === "admitted") return { address: reception.address };
      if (reception.state === "needs-login") return lacksLogin(where);
      if (reception.state === "needs-certificate") tlsPort ??= where;
      else {
        silences.push(`${where}: ${reception.why}`);
        isUndecided ||= reception.state === "closed" || reception.state === "slow";
      }
    }
    // Beside the port for TLS, a plain one may admit everybody once its member serves.
    if (tlsPort !== null && !isUndecided) return lacksCertificates(tlsPort);
    if (tlsPort === null && this.#options.isDeclaredOpen) return { address: null };
    if (this.#warnings.happened("", this.#ports.newClock().now().mono) > 0) {
      const text = "the observer does not join yet: no member has shown whether it demands a login";
      note("warn", "observe", text, {
        tried: silences.join("; "),
        hint: "let it reach a member's client port, and name that with --ask HOST:PORT. If the " +
          "members demand no login and no certificate, --set enforce.auth.enabled=false ends the wait",
      });
    }
    return null;
  }

  /** Where members may serve clients, the likeliest first. */
  async *#clientPorts(guest: Guest, leader: Sid): AsyncGenerator<Address> {
    const { clientPort, clientPortAddress, secureClientPort, secureClientPortAddress } =
      this.#config;
    // The leader is known to run.
    const members = [guest.membership, this.#config.membership]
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
      if (!guest.membership.members.has(sid) || this.#mute.has(sid)) continue;
      const knocked = await new Promise<Knocked>((done) => guest.knock(sid, done));
      if (knocked.isSeen && knocked.outlook === null) this.#mute.add(sid);
      yield* knocked.clientPorts;
    }
    if (clientPort !== null || secureClientPort !== null) return;
    const port = this.#options.servers.at(0)?.port ?? USUAL_PORTS.client;
    for (const [at, member] of members.entries()) {
      if ((member.clientPort ?? member.secureClientPort) === null) yield { host: hosts[at], port };
    }
  }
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
