// Turns the arguments of `zkpeer observe` into the observer's configuration, and into the means to
// ask the members on their client ports.

import type { Address } from "../../base/address.ts";
import { isFault } from "../../base/errors.ts";
import { splitRoot } from "../../client/root.ts";
import type { Config } from "../../server/config/config.ts";
import { HostNetwork } from "../../host/net/network.ts";
import { ANONYMOUS_TLS } from "../../host/tls/anonymous.ts";
import { Admission, admitsAnonymous } from "../../tools/observe/admission.ts";
import { memberLinesFrom } from "../../tools/observe/member_lines.ts";
import { Members } from "../../tools/observe/members.ts";
import {
  refused,
  servesOnlyTls,
  unlistedObserverConfig,
} from "../../server/peer/unlisted_observer/config.ts";
import { type Remote, usesTls } from "../../tools/remote/remote.ts";
import { memberLines, parsePlaces, USUAL_PORTS } from "../../tools/remote/target.ts";
import { hostRemote } from "../../host/wiring/connect.ts";
import { startComplaints } from "../../host/wiring/start_check.ts";
import { Refusal } from "../frame/command.ts";
import { readLatin1 } from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";
import { remoteOf, withoutLastComma } from "../frame/target.ts";
import type { ObserveOptions } from "./options.ts";

/** Where the ensemble is named: in a file, in `server.N` lines, or by client ports. */
export interface Source {
  readonly path?: string;
  readonly members?: readonly string[];
  readonly servers?: readonly Address[];
}

/** Throws {@link Refusal}. */
export function sourceOf(
  word: string | undefined,
  { client, server }: Pick<ObserveOptions, "client" | "server">,
  io: CliIo,
): Source {
  const text = client ?? server ?? word;
  if (text === undefined) {
    throw new Refusal("name the ensemble: HOST:2181, a zoo.cfg, or HOST:2888:3888,...");
  }
  if (server !== null && word !== undefined) {
    throw new Refusal(`give either ${word} or --server, not both`);
  }
  const list = withoutLastComma(text);
  if (client === null) {
    const members = memberLines(list);
    if (members !== null) return { members };
    // A name without a port is a file as the argument, and a host behind -s, as in other commands.
    const isFile = server === null ? !/,|:\d+(\/|$)/.test(text) : /^[./]|^[^:]*\.cfg$/.test(text);
    if (isFile || readLatin1(io, text) !== null) return { path: text };
  } else if (word !== undefined) {
    throw new Refusal(`--client reads the members from ${client}: leave out ${word}`);
  }
  // The connect string of an application may have a root path; the members are above it.
  const places = parsePlaces(splitRoot(list)[0], USUAL_PORTS);
  if (places !== null) return { servers: places.map((place) => place.client) };
  throw new Refusal(
    `${text} is not a list of members: write HOST:CLIENTPORT for each, or ` +
      "HOST:QUORUMPORT:ELECTIONPORT for each, separated by commas",
  );
}

/** Faults: CONFIG. */
export async function planOf(
  { path, members, servers = [] }: Source,
  options: ObserveOptions,
  dataDir: string,
  io: CliIo,
): Promise<{ config: Config; members: Members; admission: Admission | null }> {
  const warn = (text: string): void => void io.stderr.write(`warning: ${text}\n`);
  const given = remoteOf(options, io);
  const config = unlistedObserverConfig({
    path,
    members: servers.length > 0 ? await memberLinesFrom(given, servers, io.signal, warn) : members,
    dataDir,
    isKept: options["data-dir"] !== null,
    client: options["client-port"],
    metrics: options["metrics-port"],
    demandsTls: usesTls(given),
    catchUpMax: options["catch-up"],
    settings: options.set,
    env: io.env,
    readFile: (file) => readLatin1(io, file),
    random: given.random,
    warn,
  });
  const errors = startComplaints(config).filter(({ severity }) => severity === "error");
  if (errors.length > 0) throw refused(errors);
  const asks = options.top || options.compare || options["metrics-port"] !== null;
  const needsStores = asks && servers.length === 0 && !usesTls(given) && servesOnlyTls(config);
  const remote = needsStores ? withStoresOf(config, given, io, warn) : given;
  const port = servers.at(0)?.port;
  const usual = {
    client: port ?? config.clientPort ?? USUAL_PORTS.client,
    admin: config.adminPort,
  };
  const named = options.ask === null ? null : parsePlaces(options.ask, usual);
  const admission = admitsAnonymous(config)
    ? new Admission(
      config,
      { ...given, tlsNetwork: new HostNetwork(ANONYMOUS_TLS) },
      {
        named: named?.map(({ client }) => client) ?? null,
        servers,
        isDeclaredOpen: config.effective.some(({ key, value, source }) =>
          key.name === "enforce.auth.enabled" && value === "false" && source === "--set"
        ),
      },
    )
    : null;
  return {
    config,
    admission,
    members: new Members(remote, {
      named,
      listed: config.membership,
      servers,
      usual,
      securePort: usesTls(remote) ? port ?? config.secureClientPort : null,
    }),
  };
}

/** Speaks TLS to client ports with the stores `ssl.*` of the configuration. */
function withStoresOf(
  { tls }: Config,
  remote: Remote,
  io: CliIo,
  warn: (text: string) => void,
): Remote {
  const password = (path: string | null, written: string): string =>
    (path === null ? null : readLatin1(io, path)?.replace(/\r?\n$/, "")) ?? written;
  const without = (why: string): Remote => {
    warn(`the members serve clients only with TLS, but ${why}; add --trust-store and --key-store`);
    return remote;
  };
  if (tls.trustStoreLocation === null) return without("ssl.trustStore.location is not set");
  const own = tls.clientKeyStoreLocation === null ? "keyStore" : "clientKeyStore";
  try {
    const secured = hostRemote({
      trustStore: tls.trustStoreLocation,
      trustStorePassword: password(tls.trustStorePasswordPath, tls.trustStorePassword),
      trustStoreType: tls.trustStoreType ?? undefined,
      keyStore: tls[`${own}Location`] ?? undefined,
      keyStorePassword: password(tls[`${own}PasswordPath`], tls[`${own}Password`]),
      keyStoreType: tls[`${own}Type`] ?? undefined,
      checksHost: tls.hostnameVerification,
    });
    return { ...remote, ...secured };
  } catch (error) {
    if (!isFault(error, "CONFIG")) throw error;
    return without(error.message);
  }
}
