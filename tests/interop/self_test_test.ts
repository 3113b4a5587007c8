// The self-test on real processes: certificates behind open links, a flush that hangs, and what a Java
// member notices. tests/soak/self_test_test.ts has the other releases.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Purpose } from "../../lib/server/tls/certificate.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { hangDisk, lasting, secure, slowDiskLibrary, using } from "../support/servers/secured.ts";
import { addressesOf, assertUndisturbed, runStatus, statusWith } from "../support/status.ts";
import { eventually } from "../support/until.ts";
import { Samples } from "../support/samples.ts";
import { runHere } from "../support/fakes/io.ts";

const mayStop = (mixed, sid) => runStatus(addressesOf(mixed), "--may-stop", `${sid}`);

it("status warns of certificates, and says no when they have expired behind open links", async () =>
  using(await MixedEnsemble.lay([OURS, OURS, OURS]), async (mixed) => {
    const { renew } = secure(mixed, { days: [-336, 29] });
    mixed.configure({ sslQuorumReloadCertFiles: "true" });
    await mixed.startAll();
    const leader = await mixed.leader();
    const early = await mayStop(mixed, leader);
    assert.match(early.out, /: member 1: its certificate for members expires on/);
    assert.equal(early.code, 0, early.out);
    const follower = mixed.server(mixed.sids.find((sid) => sid !== leader));
    const health = await runHere(["health", `${follower.dir}/zoo.cfg`]);
    new Samples("docs/operate/monitoring.md").sample("ready:")
      .assertShows(health.out + health.err, { varying: [/(?<=expires on ).*/g] });
    renew(lasting(-1));
    await mixed.persist([leader], "/still");
    const late = await mayStop(mixed, leader);
    assert.match(
      late.out,
      /no: .*unable to elect and commit: member \d: its certificate .* expired/,
    );
    assert.equal(late.code, 1);
    let counts = "";
    await eventually(async () => {
      const gauges = await mixed.gauges(leader);
      counts = ["failures", "unreachable_ports", "warnings"]
        .map((name) => gauges.get(`self_test_${name}`)).join();
      return counts === "1,2,0";
    }, () => `the gauges 1,2,0, but they are ${counts}`);
    renew({ purposes: [Purpose.server] });
    await statusWith(
      mixed,
      ({ findings }) => findings.some(({ code }) => code === "certificate-unfit"),
    );
    renew();
    await eventually(async () => (await mayStop(mixed, leader)).code === 0);
  }));

it("a leader whose flush hangs steps down, and nobody else may stop until it is back", async () => {
  const env = {};
  const settings = { syncLimit: "8" };
  await using(await MixedEnsemble.lay([OURS, OURS, OURS], { env, settings }), async (mixed) => {
    env.LD_PRELOAD = slowDiskLibrary(mixed.dir);
    await mixed.startAll();
    const old = await mixed.leader();
    const others = mixed.sids.filter((sid) => sid !== old);
    const release = hangDisk(mixed, old);
    await mixed.persist(others, "/first");
    const said = /stepping down as leader.*a flush of the log hangs, and the others are a quorum/;
    const { log } = mixed.server(old);
    await eventually(() => said.test(log()), log, { limitMs: 90_000 });
    await mixed.persist(others, "/second");
    assert.notEqual(await mixed.leader(), old);
    assert.equal((await mayStop(mixed, others[0])).code, 1);
    release();
    await statusWith(mixed, ({ members }) => members.every(({ zxid }) => zxid !== null));
    assert.equal((await mayStop(mixed, others[0])).code, 0);
  });
});

it(
  "tests do not disturb a Java member",
  { skip: javaUnavailable() ?? false },
  async () =>
    using(await MixedEnsemble.lay([OURS, "3.9.6", OURS]), async (mixed) => {
      secure(mixed);
      await assertUndisturbed(mixed, 2);
    }),
);
