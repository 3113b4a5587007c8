// Generates the cases of the TLS differential test: each trait alone, then seeded mixtures. A case has
// authorities, store entries and URLs of its own. The seed chooses everything but the keys.

import { Purpose } from "../../../lib/server/tls/certificate.ts";
import type { Seeded } from "../generate.ts";
import { extension, issue, ocspAnswer, pointName, revoke, seq, text } from "../pki/certificates.ts";
import { PROTOCOLS } from "../pki/tls_probe.ts";
import { ANSWER_TRAITS, CHAIN_TRAITS, LIST_TRAITS, Row } from "./tls_traits.ts";

const TRAITS = { ...CHAIN_TRAITS, ...LIST_TRAITS, ...ANSWER_TRAITS };
/** The traits that each kind of revocation check is about. */
const SUBJECTS = {
  none: CHAIN_TRAITS,
  crl: LIST_TRAITS,
  ocsp: { ...LIST_TRAITS, ...ANSWER_TRAITS },
};

/** Java accepts the wrong key identifier if the root is sent. Node does not show such a root. */
const HIDDEN_ROOT = ["middle names another key of root", "root is sent before middle"];

/** The first case is the good client. The `files` of case N belong at `url`/N/. */
export function tlsCases(
  random: Seeded,
  check: keyof typeof SUBJECTS,
  mixtures: number,
  url: string,
) {
  const own = Object.keys(SUBJECTS[check]);
  const all = Object.keys({ ...CHAIN_TRAITS, ...SUBJECTS[check] });
  const mixed = Array.from(
    { length: mixtures },
    () => [
      random.pick(own),
      ...Array.from({ length: 1 + random.below(2) }, () => random.pick(all)),
    ],
  );
  const alone = [...new Set([...own, "root is a key entry"])].map((name) => [name]);
  return [[], ...alone, ...mixed, HIDDEN_ROOT].map((names, n) =>
    caseOf(names, n, `${url}/${n}`, random.pick(PROTOCOLS))
  );
}

/** A later trait overrides single fields of an earlier one. */
function planOf(traits) {
  const plan = { trusts: "root", send: (chain) => chain };
  for (const [key, value] of traits.flatMap(Object.entries)) {
    plan[key] = value?.constructor === Object ? { ...plan[key], ...value } : value;
  }
  return plan;
}

function caseOf(names, n, url, protocol) {
  const traits = names.map((name) => TRAITS[name]);
  const plan = planOf(traits);
  const root = issue({ name: `root ${n}`, isCa: true, ...plan.root });
  const middle = issue({
    name: `middle ${n}`,
    isCa: true,
    issuer: root,
    crlUrl: `${url}/authorities`,
    ...plan.middle,
  });
  const leaf = issue({
    name: `leaf ${n}`,
    issuer: middle,
    crlUrl: `${url}/list`,
    ocspUrl: `${url}/answer`,
    ...plan.leaf,
  });
  const parts = { root, middle, leaf };
  const entries = plan.trusts === null ? [] : [parts[plan.trusts]];
  const signer = plan.lacksKey ? issue({ keyType: leaf.keyType }) : leaf;
  const rows = traits.flatMap(({ row, rowIfTrusted }) =>
    row ?? (plan.trusts === "middle" ? rowIfTrusted : null) ?? []
  );
  if (plan.trusts === "leaf" && plan.leaf !== undefined) rows.push(Row.pinned);
  if (HIDDEN_ROOT.every((name) => names.includes(name))) rows.push(Row.keyId);
  return {
    title: [protocol, ...names].join(" + "),
    isMixed: names.length > 1 && names !== HIDDEN_ROOT,
    /** The rows that may explain a refusal by zkpeer alone. */
    rows,
    shown: { protocol, chain: plan.send([leaf.der, middle.der], root.der), signer },
    /** Java checks the dates of a root only for a chain out of order, and Node hides the order. */
    inOrder: plan.isUnordered && plan.root?.days ? [leaf.der, middle.der, root.der] : null,
    trusted: plan.isKeyEntry ? [] : entries,
    keyEntries: plan.isKeyEntry ? entries : [],
    files: filesOf(plan, parts, url),
  };
}

/** Bytes, or the target of a redirect. */
function filesOf(plan, { root, middle, leaf }, url) {
  const { list = {}, answer, responder } = plan;
  const signer = responder &&
    issue({ name: "responder", issuer: middle, purposes: [Purpose.ocspSigning], ...responder });
  const revoked = { leaf: [leaf], both: [leaf, signer] }[list.revokes] ?? [];
  const author = list.isForged ? { ...issue(), name: middle.name } : middle;
  const ownName = extension("2.5.29.28", seq(pointName(text(0x86, `${url}/list`))), true);
  const bytes = revoke(author, revoked, list.days, {
    extensions: list.namesItself ? [ownName] : [],
    ...list,
  });
  return {
    authorities: revoke(root, plan.isMiddleRevoked ? [middle] : []),
    list: list.isMissing ? undefined : list.movedTo ?? bytes,
    moved: bytes,
    answer: answer && ocspAnswer(middle, leaf, { signer, ...answer }),
  };
}
