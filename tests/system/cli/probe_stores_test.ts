// Where `zkServer.sh status` finds the stores for a server that has only TLS.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { it } from "node:test";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";
import { eventually } from "../../support/until.ts";

it("the probe tries the stores of a client's flags, and then those of SERVER_JVMFLAGS", () =>
  inPlace({}, async ({ dir, port, cfgFile, start }) => {
    const authority = issue({ name: "authority", isCa: true });
    const store = (kind, path) => `-Dzookeeper.ssl.${kind}Store.location=${path} `;
    const key = (name, issuer) =>
      store("key", pemStore(`${dir}/${name}.pem`, issue({ name, issuer, hosts: ["127.0.0.1"] })));
    const trust = store("trust", pemTrust(`${dir}/trust.pem`, authority));
    const [server, client] = [key("server", authority) + trust, key("client", authority) + trust];
    const stranger = key("stranger", null) + trust;
    const missing = store("key", `${dir}/none.pem`) + trust;
    writeFileSync(cfgFile, readFileSync(cfgFile, "utf8").replace(/^client/gm, "secureClient"));
    const { log } = start({ before: `export SERVER_JVMFLAGS='${server}'` });
    await eventually(() => log().includes("listening for"), log);

    // SERVER_JVMFLAGS, CLIENT_JVMFLAGS, JVMFLAGS, and the exit code.
    const ROWS = [
      [server, "", "", 0],
      [`${server} -Dzookeeper.ssl.crl=true -Dzookeeper.ssl.protocol=TLSv1.2`, "", "", 0],
      [server, trust, "", 0],
      [server, stranger, "", 0],
      [server, missing, "", 0],
      [stranger, client, "", 0],
      [missing, client, "", 0],
      ["", client, "", 0],
      [stranger, "", client, 0],
      [server, "", stranger, 1],
      [stranger, "", "", 1],
      [missing, stranger, "", 1],
      [missing, "", "", 2],
      ["", "", "", 2],
    ];
    const found = `Client port found: ${port}. Client address: 127.0.0.1. Client SSL: true.\n`;
    const ENDS = ["Mode: standalone\n", "Error contacting service. It is probably not running.\n"];
    for (const [SERVER_JVMFLAGS, CLIENT_JVMFLAGS, JVMFLAGS, wanted] of ROWS) {
      const env = { SERVER_JVMFLAGS, CLIENT_JVMFLAGS, JVMFLAGS };
      const words = ["health", cfgFile, "--no-scripts", "--mode", "--timeout", "60"];
      const { code, out, err } = await runHere(words, fakeIo(env));
      assert.deepEqual(
        [code, out, err === ""],
        [wanted, wanted === 2 ? "" : found + ENDS[wanted], wanted !== 2],
        JSON.stringify(env) + err,
      );
    }
  }));
