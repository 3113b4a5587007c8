// Decides about a client's chain without a network. By default, only `root` is trusted.

import assert from "node:assert/strict";
import { parseCertificate } from "../../../lib/server/tls/certificate.ts";
import { decideChain } from "../../../lib/server/tls/chain.ts";
import { issue } from "./certificates.ts";

export const root = issue({ name: "Root", isCa: true });

export function decide(shown, options = {}) {
  const { anchors = [root], now = Date.now(), lists, ...rules } = options;
  return decideChain(
    shown.map(({ der }) => der),
    {
      anchors: anchors.map(({ der }) => parseCertificate(der)),
      side: "client",
      isOptional: false,
      revocation: "none",
      hosts: null,
      ...rules,
    },
    now,
    lists,
  );
}

export const accepts = (shown, options) => {
  const decision = decide(shown, options);
  assert.equal(decision.kind, "accepted", decision.why);
};
export const refuses = (shown, why, options) => {
  const decision = decide(shown, options);
  assert.equal(decision.kind, "refused");
  assert.match(decision.why, why);
};
