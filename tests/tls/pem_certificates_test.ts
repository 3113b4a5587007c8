// Which blocks of a PEM store count. tests/interop/pem_test.ts compares many more files with Java.

import assert from "node:assert/strict";
import { it } from "node:test";
import { pemText } from "../../lib/server/tls/pem.ts";
import { pemCertificates, pemRemarks } from "../../lib/server/tls/pem_certificates.ts";
import { Purpose } from "../../lib/server/tls/certificate.ts";
import { issue, oid, seq } from "../support/pki/certificates.ts";

const { der, pem } = issue({ isCa: true });
const limited = Uint8Array.from([...der, ...seq(seq(oid(Purpose.server)))]);
const rows = [
  ["a plain certificate", pem, true, /^$/],
  ["a trusted certificate", pemText("TRUSTED CERTIFICATE", der), true, /^$/],
  ["one with trust settings", pemText("TRUSTED CERTIFICATE", limited), true, /limit nothing/],
  ["one with an old label", pemText("X509 CERTIFICATE", der), true, /^$/],
  ["an indented one", pem.replace(/^/gm, "  "), true, /Java would skip it/],
  ["one that is commented out", pem.replace(/^/gm, "#"), false, /commented out/],
  ["a damaged trusted one", pemText("TRUSTED CERTIFICATE", der.slice(9)), false, /is damaged/],
  ["a revocation list", pemText("X509 CRL", der), false, /X509 CRL\) is not a certificate/],
  ["one without its BEGIN line", pem.slice(9), false, /BEGIN or END line/],
];

for (const [what, text, counts, remark] of rows) {
  it(`a trust store ${counts ? "uses" : "warns of"} ${what}`, () => {
    const bytes = new TextEncoder().encode(text);
    assert.deepEqual(pemCertificates(bytes), counts ? [der] : []);
    const remarks = pemRemarks(bytes, { takesKey: false, takes: () => true });
    assert.match(remarks.map(({ why }) => why).join(), remark);
    assert.equal(remarks.some(({ isLeftOut }) => isLeftOut), !counts);
  });
}
