// Creates a client from a connect string, with the sockets and timers of this process.

import { parseAddress } from "../base/address.ts";
import { check, TEXT } from "../client/arguments.ts";
import type { ClientOptions, ZkClient } from "../client/client.ts";
import { splitRoot } from "../client/root.ts";
import { Fault } from "../base/errors.ts";
import { HostClock } from "../host/clock.ts";
import { CredentialFiles, type StoreFile } from "../host/credentials.ts";
import { HostNetwork } from "../host/network.ts";
import { HostRandom } from "../host/random.ts";
import { RevocationProofs } from "../host/revocation_proofs.ts";
import { TlsSecurity } from "../host/tls.ts";
import type { Address } from "../ports.ts";
import { clientOf, type Remote } from "../remote/remote.ts";
import { type StoreType, typeBySuffix } from "../tls/stores.ts";

const DEFAULT_PORT = 2181;

/** Files are PEM, JKS or PKCS12 stores; their suffixes show which (`.pem`, `.jks`, `.p12`). */
export interface ClientTls {
  /** Certificates of which one must lead to that of the server. */
  readonly trustStore: string;
  readonly trustStorePassword?: string;
  /** This client's own key and certificate, where servers ask for one. */
  readonly keyStore?: string;
  readonly keyStorePassword?: string;
  /** For stores whose names do not show their format. */
  readonly trustStoreType?: StoreType;
  readonly keyStoreType?: StoreType;
  /** Whether the server's certificate must be for the host that is dialled; true by default. */
  readonly checksHost?: boolean;
}

export interface ConnectOptions extends Omit<ClientOptions, "servers" | "root" | "sasl"> {
  /** Authenticates with SASL (DIGEST-MD5). Calls fail with AUTHFAILED when a server refuses it. */
  readonly sasl?: { readonly user: string; readonly password: string };
  /** Speaks TLS with the servers. */
  readonly tls?: ClientTls;
}

/**
 * A client for `servers`: `host:port,host:port`. IPv6 needs brackets; the default port is 2181. It
 * begins with any of them, so that clients with the same list spread over the servers. A path after
 * the last one is the client's root: with `host:port/app`, its `/a` is the server's `/app/a`. Throws
 * Fault "CONFIG" when an address, the root or a store cannot be used.
 */
export function connect(servers: string, options: ConnectOptions = {}): ZkClient {
  check("connect", "servers", servers, TEXT);
  const [list, root] = splitRoot(servers.trim());
  const addresses = list.split(",").map((text) => serverAddress(text.trim()));
  const { tls, sasl, ...rest } = options;
  if (tls) check("connect", "tls.trustStore", tls.trustStore, TEXT);
  if (sasl) {
    check("connect", "sasl.user", sasl.user, TEXT);
    check("connect", "sasl.password", sasl.password, TEXT);
  }
  return clientOf({ ...hostRemote(tls), sasl }, { ...rest, servers: addresses, root });
}

/** The means of this machine to reach servers. Throws Fault "CONFIG" when a store cannot be used. */
export function hostRemote(tls?: ClientTls): Remote {
  const plainNetwork = new HostNetwork();
  const network = tls === undefined ? plainNetwork : new HostNetwork(securityOf(tls));
  return { network, plainNetwork, newClock: () => new HostClock(), random: new HostRandom() };
}

/** What is refused reaches the caller as the reason of a lost connection, so nothing is logged. */
function securityOf(tls: ClientTls): TlsSecurity {
  const note = (): void => {};
  const files = new CredentialFiles({
    keyStore: tls.keyStore === undefined
      ? null
      : storeFile(tls.keyStore, tls.keyStorePassword, tls.keyStoreType),
    trustStore: storeFile(tls.trustStore, tls.trustStorePassword, tls.trustStoreType),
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

function storeFile(path: string, password = "", type = typeBySuffix(path)): StoreFile {
  if (type !== null) return { path, type, password, passwordPath: null };
  throw new Fault("CONFIG", "the type of this store cannot be told by its name", {
    where: path,
    hint: "name it .pem, .jks or .p12",
  });
}

/** `host:port`, or a host with the default port. Throws Fault "CONFIG" for anything else. */
function serverAddress(text: string): Address {
  const address = parseAddress(text, DEFAULT_PORT);
  if (address !== null) return address;
  throw new Fault("CONFIG", `'${text}' is not a server address`, {
    hint: "write host:port, and separate several by commas",
  });
}
