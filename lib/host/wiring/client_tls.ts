// The TLS options of a client: stores as Java's users have them, or `ca`, `cert` and `key` as Node's
// users give them. Programs load these types, so this file must not import those of Node.

import type { StoreType } from "../../server/tls/stores.ts";

/** The path of a file, PEM text, or the bytes of a file. */
export type Source = string | Uint8Array;

/**
 * Needs `ca` or `trustStore`. Stores are PEM, JKS or PKCS12; the suffix of a file shows which
 * (`.pem`, `.jks`, `.p12`). New connections use files that have changed.
 */
export interface ClientTls {
  /** Certificates in PEM, of which one must lead to that of the server. */
  readonly ca?: Source | readonly Source[];
  /** This client's own certificate and its issuers in PEM, where servers ask for one. */
  readonly cert?: Source | readonly Source[];
  /** The private key of `cert` in PEM. */
  readonly key?: Source | readonly Source[];
  /** Opens an encrypted `key`. */
  readonly passphrase?: string;
  /** A store in place of `ca`. */
  readonly trustStore?: Source;
  /** Opens `trustStore`. */
  readonly trustStorePassword?: string;
  /** A store in place of `cert` and `key`. */
  readonly keyStore?: Source;
  /** Opens `keyStore`. */
  readonly keyStorePassword?: string;
  /** For stores whose names do not show their format. */
  readonly trustStoreType?: StoreType;
  /** The same for `keyStore`. */
  readonly keyStoreType?: StoreType;
  /** Whether the server's certificate must be for the host that is dialled; true by default. */
  readonly checksHost?: boolean;
}
