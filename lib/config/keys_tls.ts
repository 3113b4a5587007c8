// The rows of the TLS keys (operations.md 1.8, quorum.md 10.1, client.md 9.1): the same settings
// for clients and for members.

import type { Table, TlsFields } from "./fields.ts";
import { bool, honoured, int, maybeOneOf, name, oneOf, text } from "./values.ts";

/** TLS settings exist twice, for clients (`ssl.`) and for members (`ssl.quorum.`). */
export function tlsKeys(prefix: "ssl" | "ssl.quorum"): Table<TlsFields> {
  const who = prefix === "ssl" ? "clients" : "members";
  const store = maybeOneOf("PEM", "JKS", "PKCS12");
  const storeMore = {
    shown: "by the file's suffix: .pem, .jks, .p12",
    remark: "BCFKS stores must be converted, for example to PKCS12",
  };
  return {
    keyStoreLocation: honoured(`${prefix}.keyStore.location`, name, null, "S", `keys for ${who}`),
    keyStorePassword: honoured(`${prefix}.keyStore.password`, text, "", "S", "its password", {
      secret: true,
    }),
    keyStorePasswordPath: honoured(
      `${prefix}.keyStore.passwordPath`,
      name,
      null,
      "S",
      "file with the password; wins over the literal one",
    ),
    keyStoreType: honoured(`${prefix}.keyStore.type`, store, null, "S", "its format", storeMore),
    trustStoreLocation: honoured(
      `${prefix}.trustStore.location`,
      name,
      null,
      "S",
      `trusted certificates, to check ${who}`,
    ),
    trustStorePassword: honoured(`${prefix}.trustStore.password`, text, "", "S", "its password", {
      secret: true,
    }),
    trustStorePasswordPath: honoured(
      `${prefix}.trustStore.passwordPath`,
      name,
      null,
      "S",
      "file with the password; wins over the literal one",
    ),
    trustStoreType: honoured(
      `${prefix}.trustStore.type`,
      store,
      null,
      "S",
      "its format",
      storeMore,
    ),
    protocol: honoured(
      `${prefix}.protocol`,
      maybeOneOf("TLS", "TLSv1.2", "TLSv1.3"),
      null,
      "S",
      "the only protocol; enabledProtocols allows several",
      {
        shown: "TLSv1.2 and TLSv1.3",
        remark:
          "Java 3.9.6 takes both from clients, 3.9.2 to 3.9.5 only TLSv1.3, earlier ones only TLSv1.2",
      },
    ),
    enabledProtocols: honoured(
      `${prefix}.enabledProtocols`,
      name,
      null,
      "S",
      "protocols, separated by commas",
      {
        shown: "from protocol",
      },
    ),
    cipherSuites: honoured(
      `${prefix}.ciphersuites`,
      name,
      null,
      "S",
      "cipher suites, separated by commas",
      {
        shown: "those with forward secrecy",
        remark: "JDK names and OpenSSL names are understood; on Deno it cannot be set",
      },
    ),
    hostnameVerification: honoured(
      `${prefix}.hostnameVerification`,
      bool,
      true,
      "S",
      "check the names in certificates",
      prefix === "ssl" ? {} : { shown: "true if fips-mode=false" },
    ),
    clientHostnameVerification: honoured(
      `${prefix}.clientHostnameVerification`,
      bool,
      prefix === "ssl.quorum",
      "S",
      "also check the names of the connecting side",
    ),
    allowReverseDnsLookup: honoured(
      `${prefix}.allowReverseDnsLookup`,
      bool,
      prefix === "ssl.quorum",
      "S",
      "ask the name server for the name of an address that is not in a certificate",
    ),
    crl: honoured(
      `${prefix}.crl`,
      bool,
      false,
      "S",
      "check certificates against the revocation lists that they name",
    ),
    ocsp: honoured(
      `${prefix}.ocsp`,
      bool,
      false,
      "S",
      "ask the responders that certificates name whether they are revoked, else use their lists",
    ),
    clientAuth: honoured(
      `${prefix}.clientAuth`,
      oneOf("none", "want", "need"),
      "need",
      "S",
      "whether the connecting side must show a certificate",
    ),
    handshakeDetectionTimeoutMs: honoured(
      `${prefix}.handshakeDetectionTimeoutMillis`,
      int(0, 2147483647, "ms"),
      5000,
      "S",
      "how long a link may take to show whether it is TLS",
      {
        // As in Java. With no time at all, every connection would be refused.
        adjust: (value) => value < 1 ? { value: 5000, why: "a link needs some time" } : null,
      },
    ),
  };
}
