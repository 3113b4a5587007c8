// The rows of the TLS keys (operations.md 1.8, quorum.md 10.1, client.md 9.1): the same settings
// for clients and for members.

import type { Table, TlsFields } from "./fields.ts";
import { bool, honoured, int, maybeOneOf, type More, name, oneOf, text } from "./values.ts";

const FROM_3_10 = "Java reads it from 3.10 on";

/** The four keys of one store. None of them falls back to the key of another store. */
function storeKeys(store: string, meaning: string, more: More<string | null> = {}) {
  return {
    location: honoured(`${store}.location`, name, null, "S", meaning, more),
    password: honoured(`${store}.password`, text, "", "S", "its password", { secret: true }),
    passwordPath: honoured(
      `${store}.passwordPath`,
      name,
      null,
      "S",
      "file with the password; wins over the literal one",
    ),
    type: honoured(`${store}.type`, maybeOneOf("PEM", "JKS", "PKCS12"), null, "S", "its format", {
      shown: "by the file's suffix: .pem, .jks, .p12",
      remark: "BCFKS stores must be converted, for example to PKCS12",
    }),
  };
}

/** TLS settings exist twice, for clients (`ssl.`) and for members (`ssl.quorum.`). */
export function tlsKeys(prefix: "ssl" | "ssl.quorum"): Table<TlsFields> {
  const who = prefix === "ssl" ? "clients" : "members";
  const keys = storeKeys(`${prefix}.keyStore`, `keys for ${who}`);
  const trust = storeKeys(`${prefix}.trustStore`, `trusted certificates, to check ${who}`);
  const clientKeys = storeKeys(
    `${prefix}.client.keyStore`,
    `keys for dialling ${prefix === "ssl" ? "a client port, as observe does" : "other members"}`,
    { shown: `= ${prefix}.keyStore`, remark: FROM_3_10 },
  );
  const serverTrust = storeKeys(
    `${prefix}.server.trustStore`,
    `trusted certificates, to check ${who} that connect`,
    { shown: `= ${prefix}.trustStore`, remark: FROM_3_10 },
  );
  return {
    keyStoreLocation: keys.location,
    keyStorePassword: keys.password,
    keyStorePasswordPath: keys.passwordPath,
    keyStoreType: keys.type,
    trustStoreLocation: trust.location,
    trustStorePassword: trust.password,
    trustStorePasswordPath: trust.passwordPath,
    trustStoreType: trust.type,
    clientKeyStoreLocation: clientKeys.location,
    clientKeyStorePassword: clientKeys.password,
    clientKeyStorePasswordPath: clientKeys.passwordPath,
    clientKeyStoreType: clientKeys.type,
    serverTrustStoreLocation: serverTrust.location,
    serverTrustStorePassword: serverTrust.password,
    serverTrustStorePasswordPath: serverTrust.passwordPath,
    serverTrustStoreType: serverTrust.type,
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
      prefix === "ssl" ? {} : { shown: "false; true if fips-mode=false" },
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
