// security.md tells operators to renew one member at a time, because `status` then shows a
// certificate that the others refuse.

import assert from "node:assert/strict";
import { it } from "node:test";
import { issue } from "../support/pki/certificates.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { secure, using } from "../support/servers/secured.ts";
import { addressesOf, runStatus, WITHOUT_FLUSHES } from "../support/status.ts";
import { eventually } from "../support/until.ts";

const REFUSED = [{ issuer: issue({ name: "other", isCa: true }) }, { hosts: ["other.invalid"] }];

it("status shows one member's certificate of another authority, or for another host", async () =>
  using(await MixedEnsemble.lay([OURS, OURS, OURS]), async (mixed) => {
    const { renew } = secure(mixed);
    mixed.configure({
      ...WITHOUT_FLUSHES,
      sslQuorumReloadCertFiles: "true",
      "ssl.quorum.hostnameVerification": "true",
    });
    await mixed.start(2, 3);
    const own = renew({}, `${mixed.dir}/first.pem`);
    mixed.configure({ "ssl.quorum.keyStore.location": own });
    await mixed.start(1);
    const ask = () => runStatus(addressesOf(mixed), "--may-stop", "2");
    for (const spec of REFUSED) {
      await eventually(async () => /^healthy[^]*^yes/m.test((await ask()).out));
      renew(spec, own);
      const { code, out } = await ask();
      assert.match(out, /^degraded: [^]*certificate/m);
      assert.equal(code, 1, out);
      renew({}, own);
    }
  }));
