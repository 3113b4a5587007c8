// A server works with the permissions that bin/zkpeer gives it, wherever its files are. Deno opens
// /dev/shm only for a program that has all permissions.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { it } from "node:test";
import { procText } from "../../../lib/host/system/proc.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore } from "../../support/pki/key_stores.ts";
import { freePorts } from "../../support/servers/java.ts";
import { ownRuntime } from "../../support/servers/zkpeer.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";

const skip = !fs.existsSync("/dev/shm") && "it needs /dev/shm";

const tls = (store) => `secureClientPort=0\nssl.clientAuth=none\nssl.keyStore.location=${store}`;

/** Each gives more lines for zoo.cfg. `dir` is an ordinary folder, and `shm` one in /dev/shm. */
const PLACES = {
  async "a member's data"(_dir, shm) {
    fs.writeFileSync(`${shm}/myid`, "1");
    const line = `server.1=127.0.0.1:${(await freePorts(2)).join(":")}`;
    return `dataDir=${shm}\ninitLimit=5\nsyncLimit=5\nstandaloneEnabled=false\n${line}`;
  },
  "the target of a link to its logs"(dir, shm) {
    fs.symlinkSync(shm, `${dir}/logs`);
    return `dataLogDir=${dir}/logs`;
  },
  "a key store": (_dir, shm) => tls(pemStore(`${shm}/keys.pem`, issue())),
  "the target of a link to a key store"(dir, shm) {
    fs.symlinkSync(pemStore(`${shm}/keys.pem`, issue()), `${dir}/keys.pem`);
    return tls(`${dir}/keys.pem`);
  },
  "a JAAS file"(dir, shm) {
    const module = "org.apache.zookeeper.server.auth.DigestLoginModule";
    fs.writeFileSync(`${shm}/jaas`, `Server { ${module} required user_a="b"; };`);
    fs.writeFileSync(`${dir}/java.env`, `JVMFLAGS=-Djava.security.auth.login.config=${shm}/jaas`);
    return "";
  },
};

for (const [what, linesOf] of Object.entries(PLACES)) {
  it(`a server starts with ${what} in /dev/shm`, { skip }, async () => {
    const shm = fs.mkdtempSync("/dev/shm/zkpeer-");
    try {
      await inPlace({}, async ({ dir, cfgFile, start }) => {
        fs.appendFileSync(cfgFile, await linesOf(dir, shm));
        assert.match(await start().waitServing(), /standalone|leader/);
      });
    } finally {
      fs.rmSync(shm, { recursive: true });
    }
  });
}

it(
  "the servers of the tests have only the permissions that users give them",
  { skip },
  () =>
    inPlace({}, async ({ start }) => {
      const server = start();
      await server.waitServing();
      const words = procText(`${server.pid}/cmdline`).split("\0");
      assert.deepEqual(words.filter((word) => /^(-A|--allow-all)$/.test(word)), []);
      assert.equal(words.some((word) => word.startsWith("--allow-write=")), ownRuntime === "deno");
    }),
);
