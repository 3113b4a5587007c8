// `status` beside simulated members whose answers take time. Within the time limit they raise no
// alarm. Beyond it they are called slow, and a word is called refused only if it is.

import assert from "node:assert/strict";
import { it } from "node:test";
import { statusOf } from "../../../lib/tools/status/status.ts";
import { Monitor, TESTS_MS } from "../../../lib/tools/remote/monitor.ts";
import { Seeded } from "../../support/generate.ts";
import { Trial } from "../../sim/verdict_run.ts";

/** Holds the first bytes of each connection back for `delayOf(word)`. */
function delayed({ network, newClock }, delayOf) {
  const slowLink = (link) => {
    let held = [];
    const later = (call) => held === null ? call() : held.push(call);
    let isFirst = true;
    return {
      attach: (handler) => link.attach(handler),
      destroy: () => link.destroy(),
      end: () => later(() => link.end()),
      write(bytes) {
        later(() => link.write(bytes));
        if (!isFirst) return true;
        isFirst = false;
        const clock = newClock();
        clock.wakeAt(
          clock.now().mono + delayOf(new TextDecoder().decode(bytes.slice(0, 4))),
          () => {
            for (const call of held) call();
            held = null;
          },
        );
        return true;
      },
    };
  };
  const dial = (to, within, done) =>
    network.dial(to, within, (link) => done(link instanceof Error ? link : slowLink(link)));
  return { dial };
}

async function look(seed, words, delayOf) {
  const dice = new Seeded(seed);
  const kinds = [1, 2, 3].map(() => dice.pick(["zkpeer", "3.9"]));
  const trial = new Trial({
    seed,
    voters: 3,
    kinds,
    settings: { "4lw.commands.whitelist": words },
  });
  return await trial.run(async () => {
    await trial.writes();
    await trial.allServe();
    const network = delayed(trial.target, delayOf);
    // With one address, the others must be found from its answers.
    const members = trial.target.members.slice(0, dice.pick([1, 3]));
    const target = { ...trial.target, network, plainNetwork: network, members, membership: null };
    return statusOf(await new Monitor(target, { testsWithin: TESTS_MS }).look(), 0);
  }, 600_000);
}

const adviceIn = ({ unknown }) => unknown.map(({ advice }) => advice).join("\n");

it("members whose answers each come within the time limit are healthy", async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const dice = new Seeded(seed);
    const words = dice.pick(["srvr", "*"]);
    const status = await look(seed, words, () => 500 + dice.below(1400));
    assert.deepEqual(
      [status.verdict, status.members.length],
      ["healthy", 3],
      `seed ${seed}: ${status.reason}`,
    );
    assert.equal(/whitelist/.test(adviceIn(status)), words === "srvr", `seed ${seed}`);
    assert.doesNotMatch(adviceIn(status), /in time/);
  }
});

it("an allowed word that comes too late is called slow, and raises no alarm", async () => {
  for (const [seed, late] of ["mntr", "hash"].entries()) {
    const status = await look(seed, "*", (word) => word === late ? 60_000 : 0);
    assert.equal(status.verdict, "healthy");
    assert.match(
      adviceIn(status),
      new RegExp(`^${late}: it did not answer in time; raise --timeout`, "m"),
    );
    assert.doesNotMatch(adviceIn(status), /whitelist/);
  }
});

it("a membership that comes too late is not blamed on the whitelist", async () => {
  const status = await look(1, "*", (word) => ["srvr", "mntr", "hash"].includes(word) ? 0 : 60_000);
  assert.match(adviceIn(status), /^conf: .* in time; raise --timeout/m);
  assert.doesNotMatch(adviceIn(status), /whitelist/);
});

it("members that answer nothing in time are called slow", async () => {
  const { verdict, reason, members } = await look(1, "*", () => 2500);
  assert.equal(verdict, "down");
  assert.match(reason, /did not answer in time/);
  assert.deepEqual([...new Set(members.map(({ silence }) => silence))], ["slow"]);
});
