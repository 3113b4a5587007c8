// Creates a client from a connect string, with the sockets and timers of this process.

import { type Address, parseAddress } from "../../base/address.ts";
import { check, checkSecret, TEXT } from "../../client/arguments.ts";
import type { ClientOptions, ZkClient } from "../../client/client.ts";
import { OPTION_KINDS } from "../../client/connection.ts";
import { splitRoot } from "../../client/root.ts";
import { Fault } from "../../base/errors.ts";
import type { Trace } from "../../base/trace.ts";
import { HostClock } from "../clock.ts";
import { CredentialFiles, LEFT_OUT } from "../tls/credentials.ts";
import { HostNetwork } from "../net/network.ts";
import { HostRandom } from "../random.ts";
import { RevocationProofs } from "../tls/revocation_proofs.ts";
import { TlsSecurity } from "../tls/tls.ts";
import { clientOf, type Remote } from "../../tools/remote/remote.ts";
import { storesOf } from "./client_stores.ts";
import type { ClientTls } from "./client_tls.ts";
import { warnIgnored, warnOfUnknown, warnOnce } from "./ignored_options.ts";

const DEFAULT_PORT = 2181;

export type { ClientTls };

/** The options of {@link connect}. */
export interface ConnectOptions extends Omit<ClientOptions, "servers" | "sasl" | "drawAddress"> {
  /** Authenticates with SASL (DIGEST-MD5). Calls fail with AUTHFAILED when a server refuses it. */
  readonly sasl?: { readonly user: string; readonly password: string } | false | null;
  /** Speaks TLS with the servers. */
  readonly tls?: ClientTls | false | null;
}

const OPTION_NAMES = [...Object.keys(OPTION_KINDS), "root", "tls", "sasl"];

/**
 * A client for `servers`: `host:port,host:port`. IPv6 needs brackets; the default port is 2181. It
 * begins with any of them, so that clients with the same list spread over the servers. A path after
 * the last one is the client's root: with `host:port/app`, its `/a` is the server's `/app/a`. Throws
 * Fault "CONFIG" when an address, the root or a store cannot be used. An unknown option is ignored
 * with a warning.
 */
export function connect(servers: string, options: ConnectOptions = {}): ZkClient {
  check("connect", "servers", servers, TEXT);
  if (/^[^/]*@/.test(servers.replace(/^\w+:\/\//, ""))) {
    throw new Fault("CONFIG", "a connect string cannot have a login", {
      hint: "use the option sasl, or call auth",
    });
  }
  const [list, written] = splitRoot(servers.trim());
  const addresses = list.split(",").map((text) => serverAddress(text.trim()));
  warnOfUnknown("", options, OPTION_NAMES);
  const { tls, sasl, root, ...rest } = options;
  if (sasl) {
    check("connect", "sasl.user", sasl.user, TEXT);
    checkSecret("connect", "sasl.password", sasl.password, TEXT);
    warnOfUnknown("sasl.", sasl, ["user", "password"]);
  }
  const remote = { ...hostRemote(tls || undefined), sasl: sasl || undefined };
  return clientOf(remote, { ...rest, servers: addresses, root: rootOf(written, root || "") });
}

/** The root of the connect string wins over the option. The client refuses an invalid one. */
function rootOf(written: string, option: string): string {
  check("connect", "root", option, TEXT);
  const wanted = `/${option.replace(/^\/|\/$/g, "")}`;
  if (written === "" || written === "/") return wanted;
  if (wanted !== "/" && wanted !== written) {
    warnIgnored("root", "the connect string has another root");
  }
  return written;
}

/** The means of this machine to reach servers. Throws Fault "CONFIG" when a store cannot be used. */
export function hostRemote(tls?: ClientTls): Remote {
  const plainNetwork = new HostNetwork();
  const network = tls === undefined ? plainNetwork : new HostNetwork(securityOf(tls));
  return { network, plainNetwork, newClock: () => new HostClock(), random: new HostRandom() };
}

/** What is refused reaches the caller as the reason of a lost connection, so that is not logged. */
function securityOf(tls: ClientTls): TlsSecurity {
  const note: Trace["note"] = (_level, _area, text, detail) => {
    if (text === LEFT_OUT) warnOnce(`${detail?.file}: ${text}: ${detail?.why}`);
  };
  const files = new CredentialFiles({
    ...storesOf(tls),
    versions: ["TLSv1.2", "TLSv1.3"],
    ciphers: null,
    reloads: true,
  }, note);
  return new TlsSecurity(
    files,
    {
      accepts: "plain",
      dials: "tls",
      clientAuth: "none",
      revocation: "none",
      checksServerName: tls.checksHost ?? true,
      checksClientName: false,
      reverseLookup: false,
      detectionMs: 0,
      handshakesMax: -1,
    },
    new RevocationProofs(),
    note,
  );
}

/** `host:port`, or a host with the default port. Throws Fault "CONFIG" for anything else. */
function serverAddress(text: string): Address {
  const address = parseAddress(text, DEFAULT_PORT);
  if (address !== null) return address;
  throw new Fault("CONFIG", `'${text}' is not a server address`, {
    hint: "write host:port, and separate several by commas",
  });
}
