// The login for a guarded command of an AdminServer, and when a password must not be sent to it.

import type { Address } from "../../base/address.ts";
import type { Network } from "../../ports.ts";
import { type Login, type Remote, usesTls } from "./remote.ts";

/**
 * The value of the header `Authorization`: the digest password, else the certificate, else the SASL
 * password, else the caller's address. `network` is the one on which this AdminServer answers.
 */
export function adminLogin(
  remote: Remote,
  admin: Address,
  network: Network,
  hasCertificate: boolean,
): string | { readonly why: string } {
  const { digest, sasl } = remote;
  const isClear = network === remote.plainNetwork;
  const isExposed = isClear && !/^(127\.[\d.]+|::1|localhost)$/.test(admin.host);
  if (digest) {
    if (isExposed && usesTls(remote)) {
      return { why: "its AdminServer has no TLS, so the password would travel in the clear" };
    }
    return headerOf(digest) ??
      { why: "an AdminServer takes only logins of printable ASCII without spaces" };
  }
  if (hasCertificate && !isClear) return "x509";
  // SASL never shows the password to the network, so its user does not expect that.
  return (sasl && !isExposed ? headerOf(sasl) : null) ?? "ip";
}

function headerOf({ user, password }: Login): string | null {
  return /[^!-~]/.test(user + password) ? null : `digest ${user}:${password}`;
}
