// The keys `metricsProvider.*` of the Prometheus provider (operations.md 4.4).

import type { Entry, Report } from "./entries.ts";
import { bool, type Kind, maybeOneOf, name, oneOf, port, text } from "./values.ts";

/** The TLS settings of the metrics port. They have the same meaning as the keys `ssl.*`. */
export interface MetricsTls {
  readonly keyStoreLocation: string | null;
  readonly keyStorePassword: string;
  readonly keyStorePasswordPath: null;
  readonly keyStoreType: "PEM" | "JKS" | "PKCS12" | null;
  readonly trustStoreLocation: string | null;
  readonly trustStorePassword: string;
  readonly trustStorePasswordPath: null;
  readonly trustStoreType: "PEM" | "JKS" | "PKCS12" | null;
  readonly protocol: null;
  readonly enabledProtocols: string | null;
  readonly cipherSuites: string | null;
  readonly clientAuth: "none" | "want" | "need";
  /** Whether the port serves plain HTTP as well. */
  readonly isShared: boolean;
}

export interface PrometheusSettings {
  /** Empty for every address of the machine. */
  readonly host: string;
  readonly port: number;
  /** Also export the resources of the process: memory, processor time, open files. */
  readonly exportsProcess: boolean;
  /** Null: plain HTTP. */
  readonly tls: MetricsTls | null;
  /** Names of counters: as in 3.9, or with the suffix `_total` as in later releases. */
  readonly naming: "3.9" | "total";
}

/** Java's provider uses its own threads. */
const WITHOUT_EFFECT = ["numWorkerThreads", "maxQueueSize", "workerShutdownTimeoutMs"];
const ROTATION = "prometheusMetricsSummaryRotateIntervalSeconds";

export function prometheusSettings(
  entries: ReadonlyMap<string, Entry>,
  report: Report,
): PrometheusSettings {
  const known = new Set(["className"]);
  const read = <T>(key: string, kind: Kind<T>, fallback: T): T => {
    known.add(key);
    const entry = entries.get(`metricsProvider.${key}`);
    if (entry === undefined) return fallback;
    const value = kind.schema.safeParse(entry.value);
    if (value.success) return value.data;
    const message = `metricsProvider.${key}=${entry.value} is not allowed`;
    report.error(entry.key, entry.where, message, `allowed: ${kind.allowed}`);
    return fallback;
  };
  const host = read("httpHost", name, null) ?? "0.0.0.0";
  const securePort = read<number | null>("httpsPort", port, null);
  const plainPort = read<number | null>("httpPort", port, null);
  const isShared = securePort !== null && plainPort === securePort;
  const tls = metricsTls(read, isShared);
  if (securePort !== null && plainPort !== null && !isShared) {
    const message = "metricsProvider.httpPort is not opened, because httpsPort is another port";
    const hint = "set both to one port for HTTP and HTTPS, or remove httpPort";
    report.warn("metricsProvider.httpPort", null, message, hint);
  }
  const settings: PrometheusSettings = {
    host: ["0.0.0.0", "::", "*"].includes(host) ? "" : host,
    port: securePort ?? plainPort ?? 7000,
    tls: securePort === null ? null : tls,
    exportsProcess: read("exportJvmInfo", bool, true),
    naming: read("naming", oneOf("3.9", "total"), "3.9"),
  };
  for (const { key, where } of entries.values()) {
    if (!key.startsWith("metricsProvider.")) continue;
    const own = key.slice("metricsProvider.".length);
    if (known.has(own)) continue;
    if ([...WITHOUT_EFFECT, ROTATION].includes(own)) {
      report.warn(key, where, `${key} has no effect: metrics are kept without threads or queues`);
    } else {
      const message = `the Prometheus provider has no setting ${key}`;
      report.warn(key, where, message, null, { unknown: key });
    }
  }
  return settings;
}

type Read = <T>(key: string, kind: Kind<T>, fallback: T) => T;

function metricsTls(read: Read, isShared: boolean): MetricsTls {
  const type = maybeOneOf("PEM", "JKS", "PKCS12");
  const isNeeded = read("ssl.need.client.auth", bool, true);
  const isWanted = read("ssl.want.client.auth", bool, true);
  return {
    keyStoreLocation: read("ssl.keyStore.location", name, null),
    keyStorePassword: read("ssl.keyStore.password", text, ""),
    keyStorePasswordPath: null,
    keyStoreType: read("ssl.keyStore.type", type, null),
    trustStoreLocation: read("ssl.trustStore.location", name, null),
    trustStorePassword: read("ssl.trustStore.password", text, ""),
    trustStorePasswordPath: null,
    trustStoreType: read("ssl.trustStore.type", type, null),
    protocol: null,
    enabledProtocols: read("ssl.enabledProtocols", name, null),
    cipherSuites: read("ssl.ciphersuites", name, null),
    clientAuth: isNeeded ? "need" : isWanted ? "want" : "none",
    isShared,
  };
}
