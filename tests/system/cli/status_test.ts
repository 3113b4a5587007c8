// `zkpeer status`: finding members, the forms of its output, and its refusals.
// tests/interop/status_test.ts has the faults of Java servers.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { connect } from "../../../lib/host/wiring/connect.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { Door } from "../../support/servers/doors.ts";
import { becomes, findableEnsemble, PATIENT, runStatus } from "../../support/status.ts";
import { until } from "../../support/until.ts";

describe("zkpeer status", () => {
  let ensemble;
  let addresses: string[];

  before(async () => {
    ensemble = await findableEnsemble(["4lw.commands.whitelist=srvr"]);
    addresses = ensemble.addresses;
  });
  after(() => ensemble.close());

  const doorTo = (address: string, isOpen: boolean) =>
    Door.open("127.0.0.1", {
      target: () => ({ host: "127.0.0.1", port: Number(address.split(":")[1]) }),
      passesIn: () => isOpen,
      passesOut: () => isOpen,
    });

  it("finds all members and their ids from one address", async () => {
    const { members } = await becomes(addresses[2], "healthy");
    assert.deepEqual(
      members.map(({ id, address, server }) => [id, address, server]),
      addresses.map((address, i) => [`${i + 1}`, address, "zkpeer"]),
    );
  });

  it("counts a server once that is given under two addresses", async () => {
    const doors = await Promise.all(addresses.map((address) => doorTo(address, true)));
    try {
      const twice = [...doors.map(({ port }) => `127.0.0.1:${port}`), ...addresses].join();
      assert.equal((await becomes(twice, "healthy")).members.length, 3);
    } finally {
      await Promise.all(doors.map((door) => door.close()));
    }
  });

  it("does not count a follower of another ensemble as a voter", async () => {
    const other = await findableEnsemble(["4lw.commands.whitelist=srvr"]);
    try {
      const [ours, theirs] = await Promise.all(
        [addresses, other.addresses].map(async (all) =>
          (await becomes(all.join(), "healthy")).members
        ),
      );
      const at = ours.findIndex(({ role }, i) => role === "follower" && theirs[i].role === role);
      // A stranger that is behind would only lag, so it comes from the ensemble that is ahead.
      const isAhead = BigInt(ours[at].zxid) > BigInt(theirs[at].zxid);
      const [home, stranger] = isAhead ? [theirs, ours[at]] : [ours, theirs[at]];
      await using zk = connect(stranger.address);
      await Promise.all(Array.from({ length: 100 }, (_, i) => zk.create(`/n${i}`)));
      const list = home.with(at, stranger).map(({ address }) => address).join();
      const { code, out } = await runStatus(list, "--may-stop", home[(at + 1) % 3].id);
      assert.match(
        out,
        new RegExp(`^degraded: member ${stranger.id} has transactions that the leader`, "m"),
      );
      assert.equal(code, 1);
    } finally {
      await other.close();
    }
  });

  it("gives up on a silent member", async () => {
    const door = await doorTo(addresses[0], false);
    const { code, out } = await runStatus(`127.0.0.1:${door.port}`, "--timeout", "0.2");
    await door.close();
    assert.equal(code, 2);
    assert.match(out, /^down: no quorum can be seen: member \S+ did not answer in time$/m);
  });

  it("prints all columns into a pipe, and fits a terminal", async () => {
    const { out } = await runStatus(addresses[0]);
    assert.match(out, /^member +address +server +role +zxid +lag +sessions +latency +size\n1 /);
    assert.match(out, /^healthy: all 3 members serve, and any one may fail$/m);
    for (const columns of [80, 50]) {
      const io = { ...fakeIo({ NO_COLOR: "1" }, "/", true), columns };
      const { out } = await runHere(["status", addresses[0], ...PATIENT], io);
      assert.deepEqual(out.split("\n").filter((line) => line.length > columns), []);
      assert.match(out, /^member +server +role +zxid +lag/);
    }
  });

  it("ends with 4 if a check for a stop could not run, until that is accepted", async () => {
    await becomes(addresses[0], "healthy");
    const unsure = await runStatus(addresses[0], "--may-stop", "1", "--json");
    const { isSafe, unchecked } = JSON.parse(unsure.out).mayStop;
    assert.deepEqual([unsure.code, isSafe], [4, false]);
    assert.match(unchecked[0].advice, /^add mntr/);
    const { code, out } = await runStatus(addresses[0], "--may-stop", "1", "--accept-unchecked");
    assert.match(out, /^yes: member 1 may stop now/m);
    assert.equal(code, 0);
  });

  it("refuses a member that does not exist", async () => {
    const { code, out, err } = await runStatus(addresses[0], "--may-stop", "7");
    assert.deepEqual([code, out], [2, ""]);
    assert.match(err, /there is no member 7; the members are 1, 2, 3/);
  });

  it("refuses to answer for two members at once", async () => {
    const { code, out, err } = await runStatus(addresses[0], "--may-stop", "1", "--may-stop", "2");
    assert.deepEqual([code, out], [2, ""]);
    assert.match(err, /one member at a time/);
    assert.doesNotMatch((await runHere(["help", "status"])).out, /else with 1\s+\(repeatable/);
  });

  it("keeps watching the others when the given member stops", async () => {
    const stop = new AbortController();
    const io = fakeIo({}, "/", false, stop.signal);
    const ended = runHere(["status", addresses[0], ...PATIENT, "--watch", "--every", "0.1"], io);
    try {
      await until(() => io.out().includes("healthy:"));
      await ensemble.stop(1);
      await until(() => io.out().includes("do not stop members 2, 3"));
    } finally {
      stop.abort();
    }
    assert.equal((await ended).code, 1);
  });
});
