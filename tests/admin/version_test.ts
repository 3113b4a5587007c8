import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { VERSION, ZOOKEEPER_VERSION } from "../../lib/base/version.ts";
import { readFacts } from "../../lib/tools/remote/facts.ts";
import { becomes, findableEnsemble, runStatus } from "../support/status.ts";

describe("the version of a member", () => {
  it("goes through mntr to status, beside the release that it follows", async () => {
    const { addresses: [address], close } = await findableEnsemble(["4lw.commands.whitelist=*"]);
    try {
      const [{ version, release }] = (await becomes(address, "healthy")).members;
      assert.deepEqual([version, release], [VERSION, ZOOKEEPER_VERSION]);
      assert.ok((await runStatus(address)).out.includes(` zkpeer ${VERSION} `));
    } finally {
      await close();
    }
  });

  it("is the release for Java, and unknown for a zkpeer that does not tell it", () => {
    const rest = "Latency min/avg/max: 0/0/0\nConnections: 1\nOutstanding: 0\nZxid: 0x1\n" +
      "Mode: leader\nNode count: 5\n";
    const versionOf = (line: string) => readFacts(`Zookeeper version: ${line}\n${rest}`).version;
    assert.equal(versionOf("3.8.4-9316c2a, built on 2024-02-12 22:16 UTC"), "3.8.4");
    assert.equal(versionOf("3.9.6-zkpeer, built on 11/21/2026 00:00 GMT"), null);
  });
});
