// Which part of an id in an access list would help its reader to log in. Outputs hide that part.

import type { Id } from "../../codec/records/data.ts";
import { digestIdOf } from "./schemes.ts";

/**
 * The ids of these schemes have a secret after the user's name. That of `digest` is a hash without
 * a salt. With `auth`, many people write the password itself.
 */
export const SECRET_SCHEMES: readonly string[] = ["digest", "auth"];

/** The hashes that `DigestAuthenticationProvider.digestAlg` usually names. */
const HASHES = ["SHA1", "SHA-256", "SHA3-256"];

/** Without a colon in a credential, a server takes all of it for the user's name. */
export const isNameSecret = (id: string, hashes: readonly string[] = HASHES): boolean =>
  hashes.some((name) => digestIdOf(id.split(":", 1)[0], name) === id);

/** The id with `*` for each character of its secret. Without a colon, all may be a password. */
export function withoutSecret({ scheme, id }: Id, hashes: readonly string[] = HASHES): Id {
  if (id === null || !SECRET_SCHEMES.includes(scheme ?? "")) return { scheme, id };
  const kept = isNameSecret(id, hashes) ? "" : id.slice(0, id.indexOf(":") + 1);
  return { scheme, id: kept.padEnd(id.length, "*") };
}
