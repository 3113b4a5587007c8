// The options of a command that keeps a session, as zkCli does. TLS and SASL may also come from the
// settings of a Java client (java_client.ts).

import { Fault, isFault } from "../../base/errors.ts";
import { flagWords } from "../../server/config/jvm_flags.ts";
import type { Remote } from "../../tools/remote/remote.ts";
import type { Target } from "../../tools/remote/target.ts";
import { parseDuration } from "../../base/text/amounts.ts";
import { readable } from "../../base/text/safe.ts";
import { hostRemote } from "../../host/wiring/connect.ts";
import type { CliIo } from "./io.ts";
import { propertiesOf, type Property, tlsOf } from "./java_client.ts";
import { type Kind, kind } from "../../base/text/kinds.ts";
import type { Options, Values } from "../../base/text/options.ts";
import { ACCESS_OPTIONS, loginsOf, TARGET_OPTIONS, targetNamed, transportOf } from "./target.ts";

/** zkCli takes a plain number of milliseconds. A small one was probably meant as seconds. */
const TIMEOUT: Kind<number> = {
  ...kind("TIME", "milliseconds, or a duration such as 30s", (text) => {
    const millis = /^\d+$/.test(text) ? Number(text) : parseDuration(text) ?? 0;
    return millis >= 1 && millis < 2 ** 31 ? Math.floor(millis) : null;
  }),
  doubt: (text) => Number(text) < 100 ? `means ${text} ms; for seconds, write ${text}s` : null,
};

const PROPERTY = {
  ...kind("KEY=VALUE", "KEY=VALUE", (text) => /^[^=]+=/.test(text) ? text : null),
  isSecret: true,
} as const;

export const SESSION_OPTIONS = {
  server: TARGET_OPTIONS.server,
  timeout: { kind: TIMEOUT, fallback: "30s", help: "the session timeout" },
  ...ACCESS_OPTIONS,
  "client-configuration": { value: "FILE", help: "TLS and SASL settings in zkCli's form" },
  set: { kind: PROPERTY, many: true, help: "one such setting; also -DKEY=VALUE" },
} as const satisfies Options;

/** Options override the file, and the file overrides flags. Throws Fault "CONFIG". */
export function sessionTarget(options: Values<typeof SESSION_OPTIONS>, io: CliIo): Target {
  const given = propertiesOf(
    options["client-configuration"],
    io,
    options.set.map((pair) => `-D${pair}`),
  );
  const unread = new Set(options.set.map((pair) => pair.split("=")[0]));
  const property: Property = (name) => {
    unread.delete(name);
    return given(name);
  };
  const remote = { ...transportOf(options, property, io), ...loginsOf(options, property, io) };
  for (const name of unread) io.stderr.write(`warning: -D${readable(name)} has no effect\n`);
  return targetNamed(options.server, remote, io);
}

/** The flags of a server that also tell a client how to connect. */
const STORE_FLAG = /^-Dzookeeper\.ssl\.((client\.)?(key|trust)Store\.|hostnameVerification=)/;

/**
 * The ways to a port on this machine that speaks only TLS, in the order in which to try them: the
 * stores of the options, or else those of a client's flags, and then those of SERVER_JVMFLAGS, as in
 * Apache's zkServer.sh. Throws Fault "CONFIG" if there is no usable way.
 */
export function* tlsRemotes(options: Values<typeof ACCESS_OPTIONS>, io: CliIo): Iterable<Remote> {
  const ofClient = propertiesOf(null, io);
  if (options["trust-store"] !== null) return yield transportOf(options, ofClient, io);
  const storesIn = (text = ""): string[] => flagWords(text).filter((word) => STORE_FLAG.test(word));
  const added = storesIn(io.env.SERVER_JVMFLAGS);
  const ofServer = propertiesOf(null, io, [...added, ...storesIn(io.env.JVMFLAGS)]);
  let fault: Fault | undefined;
  let isUsable = false;
  for (const property of added.length === 0 ? [ofClient] : [ofClient, ofServer]) {
    if (property("zookeeper.ssl.trustStore.location") === null) continue;
    try {
      yield hostRemote(tlsOf(property, io));
      isUsable = true;
    } catch (error) {
      if (!isFault(error, "CONFIG")) throw error;
      fault ??= error;
    }
  }
  if (isUsable) return;
  throw fault ?? new Fault("CONFIG", "the client port needs TLS", {
    hint: "give --trust-store, or -Dzookeeper.ssl.trustStore.location in CLIENT_JVMFLAGS",
  });
}
