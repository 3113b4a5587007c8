// Turns the TLS settings of zoo.cfg into what lib/host needs: which port uses TLS, with which
// stores, and which certificates it accepts. Throws Fault "CONFIG" for a setting that is not
// supported, so that none is ignored.
//
// Must agree with Java's X509Util, ClientX509Util and QuorumX509Util.

import { Fault } from "../../base/errors.ts";
import type { Trace } from "../../base/trace.ts";
import type { Config, TlsSettings } from "../../server/config/config.ts";
import { CONNECTIONS_MAX } from "../net/http.ts";
import { currentAddresses } from "../net/names.ts";
import {
  CredentialFiles,
  type CredentialOptions,
  type StoreFile,
  type TlsVersion,
} from "../tls/credentials.ts";
import { RevocationProofs } from "../tls/revocation_proofs.ts";
import { type TlsPolicy, TlsSecurity } from "../tls/tls.ts";
import type { CertificateEnd, Certificates } from "../../ports.ts";
import type { Side } from "../../server/tls/certificate.ts";
import type { RevocationCheck } from "../../server/tls/chain.ts";
import { MemberNames } from "../../server/tls/member_names.ts";
import { typeBySuffix } from "../../server/tls/stores.ts";

/** Null: plain TCP. */
export interface ServerSecurity {
  readonly members: TlsSecurity | null;
  readonly clients: TlsSecurity | null;
  readonly secureClients: TlsSecurity | null;
  /** For a TLS port that a reconfig adds. It loads the stores now, so it may throw. */
  readonly addSecureClients: () => TlsSecurity;
  readonly admin: TlsSecurity | null;
  readonly metrics: TlsSecurity | null;
  readonly certificates: Certificates;
  /** Null: the members' ports also admit callers without a certificate. */
  readonly memberNames: MemberNames | null;
}

type Prefix = "ssl" | "ssl.quorum" | "metricsProvider.ssl";

/** The stores, by the beginning of their fields, with their names in keys. */
const STORES = {
  keyStore: "keyStore",
  trustStore: "trustStore",
  clientKeyStore: "client.keyStore",
  serverTrustStore: "server.trustStore",
} as const;

type Store = keyof typeof STORES;

/** The port for metrics has only the first two stores. */
type StoreSettings =
  & Pick<TlsSettings, "protocol" | "enabledProtocols" | "cipherSuites">
  & Partial<Pick<TlsSettings, `${Store}${"Location" | "Password" | "PasswordPath" | "Type"}`>>;

/** Loads every store that the configuration needs. */
export function serverSecurity(config: Config, note: Trace["note"]): ServerSecurity {
  const proofs = new RevocationProofs();
  const { sslQuorum, portUnification, tls, quorumTls, adminForceHttps } = config;
  const hasMemberTls = membersUseTls(config);
  const hasAdminTls = adminUsesTls(config);
  const hasClientTls = clientsUseTls(config);
  if (hasClientTls) refuseClientNames(config);

  const forMembers = hasMemberTls
    ? filesOf(quorumTls, "ssl.quorum", {
      ...memberStores(config),
      reloads: config.sslQuorumReloadCertFiles,
      isMember: true,
      checkedAs: checkedSides(config),
    }, note)
    : null;
  // Java's AdminServer reads its stores once, and 3.10 does not give it `server.trustStore`.
  const forAdmin = hasAdminTls
    ? filesOf(quorumTls, "ssl.quorum", {
      ...portStores(quorumTls, "ssl.quorum", "trustStore", config.adminNeedClientAuth),
      reloads: false,
    }, note)
    : null;
  const clientFiles = (): CredentialFiles =>
    filesOf(tls, "ssl", {
      ...portStores(tls, "ssl", trustOfServer(tls), tls.clientAuth !== "none"),
      reloads: true,
    }, note);
  let forClients = hasClientTls ? clientFiles() : null;

  const metricsTls = config.prometheus?.tls ?? null;
  const forMetrics = metricsTls === null ? null : filesOf(metricsTls, "metricsProvider.ssl", {
    ...portStores(
      metricsTls,
      "metricsProvider.ssl",
      "trustStore",
      metricsTls.clientAuth !== "none",
    ),
    reloads: true,
  }, note);

  const secure = (files: CredentialFiles | null, policy: TlsPolicy): TlsSecurity | null =>
    files === null ? null : new TlsSecurity(files, policy, proofs, note);
  const clientPolicy = (accepts: "tls" | "any"): TlsPolicy => ({
    ...policyOf(tls),
    accepts,
    dials: "plain",
    checksServerName: false,
    checksClientName: tls.hostnameVerification && tls.clientHostnameVerification,
    handshakesMax: config.outstandingHandshakeLimit,
  });
  const sides = namedSides(config);
  const memberNames = forMembers && memberNamesOf(config, forMembers);
  // Java's x509 provider checks a caller of the AdminServer against the clients' trust store too.
  const forCallers = hasAdminTls && config.adminNeedClientAuth
    ? forClients ?? providerFiles(config, note)
    : null;
  return {
    certificates: certificatesOf(
      () => [
        [sslQuorum ? "members" : "port unification", forMembers],
        ["clients", forClients],
        ["the AdminServer", forAdmin],
        ["metrics", forMetrics],
      ],
      sslQuorum && quorumTls.clientAuth === "need" ? forMembers : null,
    ),
    memberNames,
    members: secure(forMembers, {
      ...policyOf(quorumTls),
      accepts: portUnification ? "any" : "tls",
      dials: sslQuorum ? "tls" : "plain",
      checksServerName: sides.includes("server"),
      checksClientName: sides.includes("client"),
      memberNames,
    }),
    clients: config.clientPortUnification ? secure(forClients, clientPolicy("any")) : null,
    secureClients: config.secureClient === null ? null : secure(forClients, clientPolicy("tls")),
    addSecureClients: () => {
      refuseClientNames(config);
      forClients ??= clientFiles();
      return new TlsSecurity(forClients, clientPolicy("tls"), proofs, note);
    },
    admin: secure(forAdmin, {
      ...policyOf(quorumTls),
      accepts: adminForceHttps ? "tls" : "any",
      dials: "plain",
      clientAuth: config.adminNeedClientAuth ? "need" : "none",
      namedBy: secure(forCallers, clientPolicy("tls")),
      checksServerName: false,
      checksClientName: false,
      handshakesMax: CONNECTIONS_MAX,
    }),
    metrics: secure(forMetrics, {
      accepts: metricsTls?.isShared === true ? "any" : "tls",
      dials: "plain",
      clientAuth: metricsTls?.clientAuth ?? "none",
      revocation: "none",
      checksServerName: false,
      checksClientName: false,
      reverseLookup: false,
      detectionMs: quorumTls.handshakeDetectionTimeoutMs,
      handshakesMax: CONNECTIONS_MAX,
    }),
  };
}

/** `dialling` has the certificate that other members demand of us. */
function certificatesOf(
  uses: () => readonly (readonly [CertificateEnd["use"], CredentialFiles | null])[],
  dialling: CredentialFiles | null,
): Certificates {
  return {
    ends: () => uses().flatMap(([use, files]) => files === null ? [] : { use, lives: files.lives }),
    whyUnfit: () => {
      const why = dialling?.whyUnfitToDial ?? null;
      return why && `other members refuse the certificate with which it dials them: ${why}`;
    },
    lookAtFiles: async (done) => {
      let first: string | null = null;
      for (const [use, files] of uses()) {
        const why = await files?.whyNotLoadedLater() ?? null;
        if (why !== null) first ??= `its stores for ${use} ${why}`;
      }
      done(first);
    },
  };
}

/** The sides on which a key asks for Java's check of the other members' names. */
export function namedSides(config: Config): Side[] {
  const { hostnameVerification, clientHostnameVerification, clientAuth } = config.quorumTls;
  if (!hostnameVerification || hasNoKeyForNames(config)) return [];
  const hasCallers = clientHostnameVerification && clientAuth !== "none";
  return [...config.sslQuorum ? ["server" as const] : [], ...hasCallers ? ["client" as const] : []];
}

/** Where a caller may leave its certificate out, it would protect nothing to refuse one. */
function memberNamesOf(config: Config, files: CredentialFiles): MemberNames | null {
  if (config.portUnification || config.quorumTls.clientAuth !== "need") return null;
  const roster = { memberships: [config.membership], allowedNames: config.quorumAllowedNames };
  return new MemberNames(roster, {
    shownAs: (side) => files.shownAs(side),
    addressesOf: currentAddresses,
  });
}

/**
 * Whether no key asks for the check of members' names, or turns it off. Java 3.9.0 to 3.9.5 then
 * check none, and 3.9.6 checks all.
 */
export const hasNoKeyForNames = ({ quorumTls, fipsMode, effective }: Config): boolean =>
  quorumTls.hostnameVerification && fipsMode &&
  !effective.some(({ key, isSet, value }) =>
    isSet && value === "true" && NAME_CHECKS.includes(key.name)
  );

export const NAMES_KEY = "ssl.quorum.hostnameVerification";
const NAME_CHECKS = [NAMES_KEY, "ssl.quorum.clientHostnameVerification"];

/** The trust store of an x509 provider on a server that has no TLS port for clients. */
function providerFiles(config: Config, note: Trace["note"]): CredentialFiles | null {
  const trustStore = config.authSchemes.has("x509")
    ? storeOf(config.tls, "ssl", trustOfServer(config.tls))
    : null;
  if (trustStore === null) return null;
  const options = { keyStore: null, trustStore, versions: VERSIONS, ciphers: null, reloads: true };
  return new CredentialFiles(options, note);
}

/** With FIPS mode on, Java servers accept this setting and then refuse every client. */
function refuseClientNames({ tls, fipsMode }: Config): void {
  if (!fipsMode || !tls.hostnameVerification || !tls.clientHostnameVerification) return;
  throw new Fault("CONFIG", "names of clients cannot be checked while fips-mode is on", {
    where: "ssl.clientHostnameVerification",
    hint: "set fips-mode=false, or remove ssl.clientHostnameVerification",
  });
}

const revocationOf = ({ ocsp, crl }: TlsSettings): RevocationCheck =>
  ocsp ? "responder" : crl ? "lists" : "none";

const policyOf = (settings: TlsSettings) => ({
  clientAuth: settings.clientAuth,
  revocation: revocationOf(settings),
  reverseLookup: settings.allowReverseDnsLookup,
  detectionMs: settings.handshakeDetectionTimeoutMs,
  handshakesMax: -1,
});

type Stores = Pick<CredentialOptions, Store>;

/** The store that decides who may connect (tls-sasl.md 3). */
const trustOfServer = (settings: TlsSettings): Store =>
  settings.serverTrustStoreLocation === null ? "trustStore" : "serverTrustStore";

/** The stores of a port on which we only accept connections. */
function portStores(
  settings: StoreSettings,
  prefix: Prefix,
  trust: Store,
  needsTrust: boolean,
): Stores {
  const keyStore = storeOf(settings, prefix, "keyStore");
  const trustStore = storeOf(settings, prefix, trust);
  if (keyStore === null) {
    throw new Fault("CONFIG", `${prefix}.keyStore.location is not set, and TLS needs it`);
  }
  if (needsTrust && trustStore === null) throw noTrustStore(prefix);
  return { keyStore, trustStore };
}

const noTrustStore = (prefix: Prefix): Fault =>
  new Fault("CONFIG", `${prefix}.trustStore.location is not set`, {
    hint: "certificates of the other side are checked against it",
  });

/** A member needs only the stores of the directions in which it speaks TLS. */
function memberStores({ quorumTls, sslQuorum, isUnlisted }: Config): Stores {
  const store = (which: Store): StoreFile | null => storeOf(quorumTls, "ssl.quorum", which);
  const accepting = (trust: Store): Stores => portStores(quorumTls, "ssl.quorum", trust, true);
  if (!sslQuorum) return accepting(trustOfServer(quorumTls));
  const clientKeyStore = store("clientKeyStore");
  if (!isUnlisted) {
    return {
      ...accepting("trustStore"),
      clientKeyStore,
      serverTrustStore: store("serverTrustStore"),
    };
  }
  // Nobody dials an unlisted observer.
  if (clientKeyStore === null) return accepting("trustStore");
  const trustStore = store("trustStore");
  if (trustStore === null) throw noTrustStore("ssl.quorum");
  return { keyStore: null, clientKeyStore, trustStore };
}

function filesOf(
  settings: StoreSettings,
  prefix: Prefix,
  use: Omit<CredentialOptions, "versions" | "ciphers">,
  note: Trace["note"],
): CredentialFiles {
  const ciphers = settings.cipherSuites?.split(",").map((name) => name.trim()).filter((n) => n);
  const versions = versionsOf(settings, prefix, note);
  return new CredentialFiles({ versions, ciphers: ciphers ?? null, ...use }, note);
}

function storeOf(settings: StoreSettings, prefix: Prefix, which: Store): StoreFile | null {
  const path = settings[`${which}Location`] ?? null;
  if (path === null) return null;
  const type = settings[`${which}Type`] ?? typeBySuffix(path);
  if (type === null) {
    throw new Fault("CONFIG", "the type of this store cannot be told by its name", {
      where: path,
      hint: `set ${prefix}.${STORES[which]}.type to PEM, JKS or PKCS12`,
    });
  }
  const password = settings[`${which}Password`] ?? "";
  return { path, type, password, passwordPath: settings[`${which}PasswordPath`] ?? null };
}

const VERSIONS: readonly TlsVersion[] = ["TLSv1.2", "TLSv1.3"];

/** Older versions in a list have no effect in Java either: its own rules disable them. */
function versionsOf(settings: StoreSettings, prefix: Prefix, note: Trace["note"]): TlsVersion[] {
  const { protocol, enabledProtocols } = settings;
  if (enabledProtocols === null) {
    // On links between members, Java takes this as the newest version.
    const isNewest = prefix === "ssl.quorum" && protocol === "TLSv1.3";
    return VERSIONS.filter((version) =>
      protocol === null || protocol === "TLS" || isNewest || version === protocol
    );
  }
  const names = enabledProtocols.split(",").map((name) => name.trim()).filter((name) => name);
  const known = VERSIONS.filter((version) => names.includes(version));
  const key = `${prefix}.enabledProtocols`;
  if (known.length === 0) {
    throw new Fault("CONFIG", `${key}=${enabledProtocols} has no protocol that is offered`, {
      hint: "allowed: TLSv1.2, TLSv1.3",
    });
  }
  const others = names.filter((name) => !known.includes(name as TlsVersion));
  if (others.length > 0) {
    note("warn", "tls", `${key}: these protocols are not offered`, { names: others.join(",") });
  }
  return known;
}

export const membersUseTls = (config: Config): boolean =>
  config.mode === "quorum" && (config.sslQuorum || config.portUnification);

export const clientsUseTls = (config: Config): boolean =>
  config.secureClient !== null || config.clientPortUnification;

export const adminUsesTls = (config: Config): boolean =>
  config.adminEnabled && (config.adminForceHttps || config.adminPortUnification);

/**
 * Nobody dials an unlisted observer, and it does not know by which trust store the members check
 * it.
 */
function checkedSides({ isUnlisted, sslQuorum, quorumTls }: Config): Side[] {
  if (isUnlisted) return [];
  return sslQuorum && quorumTls.clientAuth !== "none" ? ["server", "client"] : ["server"];
}
