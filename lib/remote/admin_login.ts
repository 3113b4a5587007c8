// The login for a guarded command of an AdminServer, and when a password must not be sent to it.

import type { Address, Network } from "../ports.ts";
import { type Remote, usesTls } from "./remote.ts";

/**
 * The value of the header `Authorization`: the password, else the certificate, else the caller's
 * address. `network` is the one on which this AdminServer answers.
 */
export function adminLogin(
  remote: Remote,
  admin: Address,
  network: Network,
  hasCertificate: boolean,
): string | { readonly why: string } {
  const { digest } = remote;
  const isClear = network === remote.plainNetwork;
  if (digest && isClear && usesTls(remote) && !/^(127\.[\d.]+|::1|localhost)$/.test(admin.host)) {
    return { why: "its AdminServer has no TLS, so the password would travel in the clear" };
  }
  const password = digest && `${digest.user}:${digest.password}`;
  if (/[^!-~]/.test(password ?? "")) {
    return { why: "an AdminServer takes only logins of printable ASCII without spaces" };
  }
  return password ? `digest ${password}` : hasCertificate && !isClear ? "x509" : "ip";
}
