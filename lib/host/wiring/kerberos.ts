// Opens the Kerberos logins of a configuration with the system's library. Throws Fault "CONFIG" if
// a login cannot work, so that no server starts to which nobody can authenticate.

import { Fault } from "../../base/errors.ts";
import type { Config } from "../../server/config/config.ts";
import type { KerberosLogin } from "../../server/config/jaas.ts";
import { GssLibrary, type KeyStore } from "../gssapi.ts";
import type { GssAcceptor, Kerberos } from "../../ports.ts";

const memberLoginsOf = ({ mode, memberLogins }: Config) =>
  mode === "quorum" && memberLogins !== null && "accepting" in memberLogins ? memberLogins : null;

export const usesKerberos = (config: Config): boolean =>
  config.saslService !== null || memberLoginsOf(config) !== null;

/** Undefined: no login uses Kerberos. */
export function kerberosOf(config: Config): Kerberos | undefined {
  if (!usesKerberos(config)) return undefined;
  const { saslService, kerberosConfigPath } = config;
  const members = memberLoginsOf(config);
  const library = new GssLibrary(kerberosConfigPath);
  const defaultRealm = library.defaultRealm();
  const acceptorOf = (login: KerberosLogin | undefined): () => GssAcceptor => {
    if (login === undefined) return unasked;
    const own = library.acceptingLogin(login.principal, keysOf(login, "keytab"));
    return () => library.acceptor(own);
  };
  const realmOf = ({ principal }: KerberosLogin): string =>
    config.kerberosServerRealm ?? principal.split("@").at(1) ?? defaultRealm;
  return {
    defaultRealm,
    acceptClient: acceptorOf(saslService ?? undefined),
    acceptMember: acceptorOf(members?.accepting),
    dialMember: (host) => {
      const login = members?.dialling;
      if (login === undefined) return unasked();
      const service = serviceOf(config.quorumServicePrincipal, host);
      const target = service.includes("@") ? service : `${service}@${realmOf(login)}`;
      return library.initiator(login.principal, keysOf(login, "client_keytab"), target);
    },
  };
}

/** Only `SERVICE/_HOST` is a pattern, as in Java. */
const serviceOf = (configured: string, host: string): string => {
  const parts = configured.split("/");
  return parts.length === 2 && parts[1] === "_HOST"
    ? `${parts[0]}/${host.toLowerCase()}`
    : configured;
};

const unasked = (): never => {
  throw new Fault("CONFIG", "no Kerberos login is configured for this");
};

/** Tickets that are made from keys are kept in memory, not in a file. */
function keysOf({ principal, keyTab, ticketCache }: KerberosLogin, which: string): KeyStore {
  if (ticketCache !== null) return ticketCache === "" ? {} : { ccache: ticketCache };
  const keys = keyTab === null ? {} : { [which]: `FILE:${keyTab}` };
  return which === "keytab" ? keys : { ...keys, ccache: `MEMORY:zkpeer-${principal}` };
}
