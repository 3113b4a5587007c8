// What applications do to a simulated ensemble: troubles, and ordinary work that looks like them.
// A story gets real clients. Its trouble lasts until the capture ends.

import { SimNetwork } from "../../../lib/sim/network.ts";
import { Process, SimClock } from "../../../lib/sim/world.ts";
import { CLIENT_PORT } from "../../../lib/sim/cluster.ts";
import { ZkClient } from "../../../lib/client/client.ts";
import { part } from "../../../lib/client/parts.ts";
import { SimClients } from "../../client/sim_clients.ts";
import { Recorder } from "./sim_recorder.ts";

export const CULPRIT = "10.0.2.1";
const OTHER = "10.0.2.2";
const THIRD = "10.0.2.3";
const LENGTH_MS = 20_000;
const TIMEOUT_MS = 4000;

const EPHEMERAL = { ephemeral: true };
const QUEUED = { ephemeral: true, sequential: true };
const ignore = () => {};
const createAll = (zk, paths) => Promise.all(paths.map((path) => zk.create(path)));
const numbered = (count, make) => Array.from({ length: count }, (_, i) => make(i));
const TABLES = ["/tables", "/tables/t", ...numbered(4, (i) => `/tables/t/p${i}`)];

/** Queues for a lock as Curator and kazoo do, and leaves the queue again after `ms`. */
async function waitFor(zk, { sleep }, prefix, ms) {
  const own = await zk.create(prefix, "", QUEUED);
  const parent = prefix.slice(0, prefix.lastIndexOf("/"));
  const names = (await zk.children(parent)).sort();
  const before = names[names.indexOf(own.slice(parent.length + 1)) - 1];
  if (before !== undefined) await zk.get(`${parent}/${before}`, true).catch(ignore);
  await sleep(ms);
  await zk.delete(own);
}

/** Consumers on three hosts list the children of a znode again after each change. */
function follow({ open }, path) {
  return Promise.all(numbered(3, (i) => {
    const list = () => zk.children(path, true).catch(ignore);
    const zk = open(`10.0.3.${i + 1}`, list);
    return list();
  }));
}

/** While consumers follow `/services`, a child of it comes and goes twice a second. */
async function comeAndGo(stage, create, remove = (path) => stage.culprit.delete(path)) {
  await follow(stage, "/services");
  await stage.every(500, async (i) => {
    const path = await create(i);
    await stage.sleep(250);
    await remove(path, i);
  });
}

/** A registration expires. `use` gets the host's next session, which has not forgotten to register. */
const afterExpiry = (use) => ({
  first: /^expired session: .* it had the ephemeral znode \/services\/a$/,
  setUp: ({ culprit }) => culprit.create("/services/a", "", EPHEMERAL),
  async run({ sleep, open, pause, culprit }) {
    await sleep(2000);
    await pause(culprit, 2 * TIMEOUT_MS);
    await use(open(CULPRIT));
  },
});

/**
 * `setUp` runs before the capture. `first` matches the first finding at the server of the clients,
 * `guess` its guess, and `elsewhere` the first finding at the leader, where txns suffice.
 */
export const TROUBLES = {
  "sessions that nobody closes": {
    first:
      /^session leak: the sessions of 10.0.2.1 only grow: it opened 4[01] .* getData \/config$/,
    elsewhere: /^session leak: the ensemble's sessions only grow/,
    run: ({ every, open }) => every(500, () => open(CULPRIT).get("/config")),
  },
  "a session that leaks on every third task": {
    first: /^session leak: the sessions of 10.0.2.1 only grow/,
    run: ({ every, open }) =>
      every(480, async (i) => {
        const zk = open(CULPRIT);
        await zk.get("/config", true);
        if (i % 3 !== 0) await zk.close();
      }),
  },
  "watches on replies that never come": {
    first: /^watch leak: the watches of 10.0.2.1 only grow.* on \/replies\/\*\/done, which do not/,
    run: ({ every, culprit }) => every(200, (i) => culprit.exists(`/replies/${i}/done`, true)),
  },
  "watches that leak beside a busy and sound program of the same host": {
    first: /^watch leak: the watches of 10.0.2.1 only grow.* on \/replies\/\*, which do not/,
    run({ every, open, culprit, other }) {
      const sound = open(CULPRIT);
      every(100, () => sound.get("/config", true).then(() => other.set("/config", "x")));
      return every(300, (i) => culprit.exists(`/replies/${i}`, true));
    },
  },
  "a persistent watch for each task": {
    first: /^watch leak: the watches of 10.0.2.1 only grow.* on \/tasks\/\*$/,
    run: ({ every, culprit }) => every(80, (i) => culprit.addWatch(`/tasks/${i}`)),
  },
  "a loop that waits for a flag": {
    first: /^polling loop: 10.0.2.1 polls \/flag: .* exists .* never changed$/,
    run: ({ every, culprit }) => every(100, () => culprit.exists("/flag")),
  },
  "a fleet without a cache": {
    first: /^polling loop: 10.0.3.\d+, .* poll \/config: .* from 12 sessions/,
    run({ every, open }) {
      const fleet = numbered(12, (i) => open(`10.0.3.${i + 1}`));
      return every(200, () => Promise.all(fleet.map((zk) => zk.get("/config"))));
    },
  },
  "a subtree that one multi deletes under its readers": {
    first: /^deleted in use: 10.0.2.1 .* deleted \/tables with 5 .* \(10.0.2.2\) then got NONODE/,
    setUp: ({ other }) => createAll(other, TABLES),
    async run({ every, sleep, culprit, other }) {
      every(1000, () => other.children("/tables/t").catch(ignore));
      await sleep(5000);
      await culprit.multi(TABLES.toReversed().map((path) => part.delete(path)));
    },
  },
  "a subtree that is deleted one by one under its writers": {
    first: /^deleted in use: 10.0.2.1 .* deleted \/tables with 5 /,
    elsewhere: /^deleted in use: session 0x\w+ .* deleted \/tables with 5 .* got NONODE/,
    setUp: ({ other }) => createAll(other, TABLES),
    async run({ every, sleep, culprit, other }) {
      every(1000, () => other.set("/tables/t/p1", "x").catch(ignore));
      await sleep(5000);
      for (const path of TABLES.toReversed()) await culprit.delete(path);
    },
  },
  "children that are deleted under their readers": {
    first: /^deleted in use: 10.0.2.1 .* deleted 4 znodes below \/tables\/t; /,
    setUp: ({ other }) => createAll(other, TABLES),
    async run({ every, sleep, culprit, other }) {
      every(500, (i) => other.get(`/tables/t/p${i % 4}`).catch(ignore));
      await sleep(5000);
      for (const path of TABLES.slice(2)) await culprit.delete(path);
    },
  },
  "a registry that is deleted with its registrations": {
    first: /^deleted in use: 10.0.2.1 .* 2 other sessions .* lost ephemeral znodes with it$/,
    elsewhere: /^deleted in use: .* deleted \/services with 2 /,
    async run({ sleep, open, culprit, other }) {
      await other.create("/services/a", "", EPHEMERAL);
      await open(THIRD).create("/services/b", "", EPHEMERAL);
      await sleep(5000);
      await culprit.deleteTree("/services");
    },
  },
  "a restart that takes the old registration for its own": {
    first: /^vanished registration: \/services\/a vanished .* 10.0.2.1 .* had got NODEEXISTS/,
    elsewhere: /^vanished registration: \/services\/a vanished .* had got NODEEXISTS/,
    setUp: ({ culprit }) => culprit.create("/services/a", "", EPHEMERAL),
    async run({ sleep, open, culprit }) {
      await sleep(3000);
      culprit.abandon();
      await open(CULPRIT).create("/services/a", "", EPHEMERAL).catch(ignore);
    },
  },
  "a restart that registers only if the znode is missing": {
    first: /^vanished registration: \/services\/a vanished .* 10.0.2.1 .* had found it/,
    setUp: ({ culprit }) => culprit.create("/services/a", "", EPHEMERAL),
    async run({ sleep, open, culprit }) {
      await sleep(3000);
      culprit.abandon();
      await open(CULPRIT).exists("/services/a");
    },
  },
  "a new session after an expiry that registers nothing": {
    first: /^vanished registration: \/services\/a vanished .* 10.0.2.1 .* has registered nothing/,
    setUp: ({ culprit }) => culprit.create("/services/a", "", EPHEMERAL),
    async run({ sleep, open, pause, culprit }) {
      await sleep(2000);
      await pause(culprit, 2 * TIMEOUT_MS);
      await open(CULPRIT).get("/config");
    },
  },
  "a lock that is never released": {
    first: /^stuck lock: 10.0.2.1 .* held the lock \/locks .* 10.0.2.2 gave up waiting/,
    elsewhere: /^stuck lock: session 0x\w+ .* held the lock \/locks /,
    async run(stage) {
      await stage.culprit.create("/locks/lock-", "", QUEUED);
      await stage.every(3000, () => waitFor(stage.other, stage, "/locks/lock-", 2000));
    },
  },
  "a lock from before the capture, for which jobs time out": {
    first: /^stuck lock: session 0x\w+.* held the lock \/locks .* names the host 10.0.2.1; /,
    setUp: ({ culprit }) => culprit.create("/locks/a__lock__", CULPRIT, QUEUED),
    run: (stage) =>
      stage.every(3000, async () => {
        const job = stage.open(OTHER);
        await waitFor(job, stage, "/locks/b__lock__", 2000);
        await job.close();
      }),
  },
  "a registration that flaps, with the time in its name": {
    first: /^flapping registration: 10.0.2.1 registered 40 times .*10.0.3.3.* \/services\/a-\*$/,
    run: (stage) =>
      comeAndGo(stage, (i) => stage.culprit.create(`/services/a-${1.7e12 + i}`, "", EPHEMERAL)),
  },
  "a service that restarts in a loop": {
    first: /^flapping registration: 10.0.2.1 registered .* is \/services\/a$/,
    run(stage) {
      let zk;
      const start = () => (zk = stage.open(CULPRIT)).create("/services/a", "", EPHEMERAL);
      return comeAndGo(stage, start, () => zk.close());
    },
  },
  "locks that leave their parents behind": {
    first: /^growing znode: \/locks has 81 znodes \(\+80 in .* created by 10.0.2.1$/,
    elsewhere: /^growing znode: \/locks has 81 znodes .* created by session 0x/,
    run: ({ every, culprit }) =>
      every(250, async (i) => {
        await culprit.create(`/locks/job${i}`);
        await culprit.delete(await culprit.create(`/locks/job${i}/lock-`, "", QUEUED));
      }),
  },
  "a leader that pauses until its session expires": {
    first: /^expired session: .* of 10.0.2.1 .* it had the ephemeral znode \/locks\/latch-0+$/,
    elsewhere: /^expired session: .* it had the ephemeral znode \/locks\/latch-0+$/,
    async run({ pause, culprit }) {
      await culprit.create("/locks/latch-", "", QUEUED);
      await pause(culprit, 2 * TIMEOUT_MS);
    },
  },
  "a standby that tries the master's znode again and again": {
    first: /^error reply: .* of 10.0.2.1 with NODEEXISTS .*; 10.0.2.2 \(session \w+\) owned it$/,
    guess: /^the client is a standby/,
    async run({ every, culprit, other }) {
      await other.create("/master", "", EPHEMERAL);
      await every(1000, () => culprit.create("/master", "", EPHEMERAL).catch(ignore));
    },
  },
  "a client whose own host has the znode that it tries": {
    first: /^error reply: .* of 10.0.2.1 with NODEEXISTS \(-110\)$/,
    guess: /an old session of the same client/,
    async run({ every, open, culprit }) {
      await open(CULPRIT).create("/master", "", EPHEMERAL);
      await every(1000, () => culprit.create("/master", "", EPHEMERAL).catch(ignore));
    },
  },
  "workers that start one by one until the capture ends, which look like a leak": {
    first: /^session leak: the sessions of 10.0.2.1 only grow/,
    guess: /or it is still starting its workers/,
    run: ({ every, open }) => every(1000, () => open(CULPRIT).get("/config", true)),
  },
  "a lock from before the capture, whose idle holder has not written its host into it": {
    first: /^stuck lock: session 0x\w+.* held the lock \/locks /,
    guess: /unless it uses another server, it is on 10.0.2.1$/,
    setUp: ({ culprit }) => culprit.create("/locks/lock-", "", QUEUED),
    run: (stage) => stage.every(3000, () => waitFor(stage.other, stage, "/locks/lock-", 2000)),
  },
  "an expiry, after which the host runs only a short job": afterExpiry(async (zk) => {
    await zk.get("/config");
    await zk.close();
  }),
  "an expiry, after which the host registers again": afterExpiry((zk) =>
    zk.create("/services/b", "", EPHEMERAL)
  ),
  "an expiry, after which the host registers in another place": afterExpiry((zk) =>
    zk.create("/standby", "", EPHEMERAL)
  ),
  "a slow growth of children that pauses for four of its gaps at the end of the capture": {
    first: /^growing znode: \/services has 58 znodes \(\+57 in .* created by 10.0.2.1$/,
    async run({ every, culprit }) {
      await every(333, (i) => i < 57 ? culprit.create(`/services/s${i}`) : culprit.exists("/"));
    },
  },
  "a forgotten lock, whose waiters never give up": {
    first: /^stuck lock: 10 wait at \/locks .* behind 10.0.2.1, .*, 25 s old$/,
    elsewhere: /^stuck lock: 9 wait at \/locks /,
    guessElsewhere: /an older znode may be the first$/,
    setUp: ({ culprit, sleep }) =>
      culprit.create("/locks/lock-", CULPRIT, QUEUED).then(() => sleep(5000)),
    run: (stage) =>
      stage.every(2000, () => void waitFor(stage.other, stage, "/locks/lock-", 10 * LENGTH_MS)),
  },
  "an ephemeral znode for each task": {
    first: /^ephemeral leak: 10.0.2.1 has 100 ephemerals .* below \/services$/,
    elsewhere: /^ephemeral leak: session 0x\w+ has 100 ephemerals/,
    run: ({ every, culprit }) => every(200, () => culprit.create("/services/t-", "", QUEUED)),
  },
  "a large znode that is written again and again": {
    first: /^large znode: \/config has .* 85 % of the clients' limit, written by 10.0.2.1$/,
    elsewhere: /^large znode: \/config .* written by session 0x/,
    run: ({ every, culprit }) => every(10_000, () => culprit.set("/config", "x".repeat(900_000))),
  },
};

export const ORDINARY = {
  "a deploy that replaces instances": {
    async run({ every, open }) {
      const register = async () => {
        const zk = open(CULPRIT);
        await zk.create("/services/n-", "", QUEUED);
        await zk.children("/services", true);
        return zk;
      };
      const running = await Promise.all(numbered(8, register));
      await every(500, async () => {
        running.push(await register());
        await running.shift().close();
      });
    },
  },
  "a deploy that replaces instances with watches from before the capture": {
    async setUp(stage) {
      stage.start = async () => {
        const zk = stage.open(CULPRIT);
        await Promise.all(numbered(20, (i) => zk.exists(`/overrides/${i}`, true)));
        return zk;
      };
      stage.old = await Promise.all(numbered(10, stage.start));
    },
    run: ({ every, start, old }) => every(2000, (i) => start().then(() => old[i].close())),
  },
  "a host that starts many workers, some late": {
    async run({ sleep, open }) {
      for (const pause of [0, 8000, 10_000]) {
        await sleep(pause);
        await Promise.all(numbered(12, () => open(CULPRIT).get("/config", true)));
      }
    },
  },
  "a cache that loads a tree and follows it": {
    setUp: ({ other }) => createAll(other, numbered(300, (i) => `/services/s${i}`)),
    async run({ every, culprit, other }) {
      await culprit.cache("/services");
      await every(100, (i) => other.set(`/services/s${i}`, "x"));
    },
  },
  "watches from before the capture that fire and are set again": {
    async setUp({ culprit, other }) {
      const paths = numbered(300, (i) => `/services/s${i}`);
      await createAll(other, paths);
      await Promise.all(paths.map((path) => culprit.get(path, true)));
    },
    run: ({ every, culprit, other }) =>
      every(70, async (i) => {
        await other.set(`/services/s${i}`, "x");
        await culprit.get(`/services/s${i}`, true);
      }),
  },
  "watches on replies that come": {
    run: ({ every, culprit, other }) =>
      every(200, async (i) => {
        await culprit.exists(`/services/${i}`, true);
        await other.create(`/services/${i}`);
        await culprit.delete(`/services/${i}`);
      }),
  },
  "a counter that is read and written in a loop": {
    run: ({ every, culprit }) =>
      every(50, async () => {
        await culprit.exists("/flag");
        await culprit.set("/config", await culprit.getText("/config"));
      }),
  },
  "consumers that race for the items of a queue": {
    run: ({ every, culprit, other }) =>
      every(300, async () => {
        const item = await other.create("/services/item-", "", { sequential: true });
        await culprit.delete(item);
        await other.get(item).catch(ignore);
      }),
  },
  "a flag that is taken down, and a finished job that is cleaned up": {
    setUp: ({ other }) => createAll(other, [...TABLES, "/flag"]),
    async run({ every, sleep, culprit, other }) {
      every(1000, () => other.get("/flag").catch(ignore));
      await sleep(3000);
      await culprit.delete("/flag");
      await culprit.deleteTree("/tables");
      await other.children("/tables/t").catch(ignore);
    },
  },
  "a lock that changes hands, with some timeouts": {
    run({ every, sleep, open }) {
      const contenders = numbered(3, (i) => open(`10.0.3.${i + 1}`));
      for (const zk of contenders) {
        every(2000, async () => {
          const lock = await zk.lock("/locks", { timeoutMs: 900 }).catch(ignore);
          await sleep(700);
          await lock?.release();
        });
      }
    },
  },
  "candidates that are replaced while their leader stays": {
    async run({ every, sleep, open, culprit }) {
      await culprit.create("/locks/latch-", "", QUEUED);
      await every(3000, async () => {
        const candidate = open(OTHER);
        await waitFor(candidate, { sleep }, "/locks/latch-", 2000);
        await candidate.close();
      });
    },
  },
  "a restart that waits for its old registration to go": {
    setUp: ({ culprit }) => culprit.create("/services/a", "", EPHEMERAL),
    async run({ sleep, open, culprit }) {
      const next = open(CULPRIT);
      await next.create("/services/a", "", EPHEMERAL).catch(ignore);
      await sleep(2000);
      await culprit.close();
      await next.create("/services/a", "", EPHEMERAL);
    },
  },
  "a standby that finds the master's znode, which then stops": {
    setUp: ({ culprit }) => culprit.create("/master", "", EPHEMERAL),
    async run({ sleep, open, culprit }) {
      await open(OTHER).create("/master", "", EPHEMERAL).catch(ignore);
      await sleep(2000);
      await culprit.close();
    },
  },
  "requests that queue as ephemeral znodes, which others follow": {
    run: (stage) => comeAndGo(stage, () => stage.culprit.create("/services/r-", "", QUEUED)),
  },
  "an ephemeral znode that changes hands, which others follow": {
    run(stage) {
      const owner = (i) => i % 2 === 0 ? stage.culprit : stage.other;
      const take = (i) => owner(i).create("/services/turn", "", EPHEMERAL);
      return comeAndGo(stage, take, (path, i) => owner(i).delete(path));
    },
  },
  "a semaphore whose contenders each keep one name, and watch the others": {
    run: (stage) =>
      Promise.all(numbered(3, (i) => {
        const list = () => zk.children("/services", true).catch(ignore);
        const zk = stage.open(`10.0.3.${i + 1}`, list);
        list();
        return stage.every(1000 + 70 * i, async () => {
          await zk.create(`/services/${i}`, "", EPHEMERAL);
          await stage.sleep(400);
          await zk.delete(`/services/${i}`);
        });
      })),
  },
  "an ephemeral marker that comes and goes, and wakes nobody": {
    run: ({ every, culprit }) =>
      every(500, async () => culprit.delete(await culprit.create("/busy", "", EPHEMERAL))),
  },
  "a bulk load that ends shortly before the capture does": {
    run: ({ every, culprit }) => every(200, (i) => i < 88 && culprit.create(`/services/s${i}`)),
  },
  "a queue whose consumer is slower than its producer": {
    run: ({ every, culprit, other }) =>
      every(200, async (i) => {
        await culprit.create(`/services/s${i}`);
        if (i % 4 === 0) await other.delete(`/services/s${i / 4}`);
      }),
  },
  "a database that inserts at a steady rate": {
    run: ({ every, culprit }) =>
      every(250, (i) =>
        culprit.multi([
          part.create("/services/log-", "entry", { sequential: true }),
          part.create(`/config/part${i}`),
        ])),
  },
  "an election whose standbys join and then wait": {
    run: (stage) =>
      stage.every(400, (i) => {
        if (i < 12) waitFor(stage.open(`10.0.3.${i + 1}`), stage, "/locks/latch-", 10 * LENGTH_MS);
      }),
  },
  "a queue of waiters that grows while its lock changes hands": {
    run({ every, open }) {
      const [workers, line] = [numbered(4, (i) => open(`10.0.3.${i + 1}`)), []];
      return every(500, async (i) => {
        line.push(await workers[i % 4].create("/locks/lock-", "", QUEUED));
        if (i % 4 === 3) await workers[0].delete(line.shift());
      });
    },
  },
  "a consumer that keeps pace, and works on items from before the capture": {
    setUp: ({ other }) => createAll(other, numbered(80, (i) => `/services/s${i}`)),
    run: ({ every, culprit, other }) =>
      every(
        250,
        (i) =>
          Promise.all([culprit.create(`/services/s${80 + i}`), other.delete(`/services/s${i}`)]),
      ),
  },
  "a slow reader of ephemerals from before the capture": {
    setUp: ({ other }) => Promise.all(numbered(80, () => other.create("/locks/lock-", "", QUEUED))),
    run: ({ every, culprit }) =>
      every(250, (i) => culprit.get(`/locks/lock-${String(i).padStart(10, "0")}`)),
  },
};

/** Plays a story whose clients use a follower. Returns captures of that follower and of the leader. */
export async function capturesOf(story, seed) {
  const sim = new SimClients({ seed, isStarted: false });
  const { world, cluster } = sim;
  const recorder = new Recorder(cluster.internet, false);
  for (const node of cluster.nodes) node.start();
  world.runFor(60_000, () => cluster.nodes.every(({ peer }) => peer?.server));
  const leader = cluster.leader();
  const follower = cluster.nodes.find((node) => node !== leader);
  const procs = new Map();
  const open = (host, onEvent = ignore) => {
    const proc = new Process(world, `client ${procs.size}`);
    const servers = [{ host: follower.host, port: CLIENT_PORT }];
    const network = new SimNetwork(cluster.internet, proc, host);
    const options = { servers, timeoutMs: TIMEOUT_MS, onError: ignore, onEvent };
    const zk = new ZkClient(network, new SimClock(proc, { offset: 0 }), options);
    procs.set(zk, proc);
    return zk;
  };
  let begin = Infinity;
  const stage = {
    ...{ open, sleep: sim.sleep, culprit: open(CULPRIT), other: open(OTHER) },
    async every(ms, act) {
      for (let i = 0, next = world.now; next < begin + LENGTH_MS; i++, next += ms) {
        await sim.sleep(Math.max(0, next - world.now));
        await act(i);
      }
    },
    async pause(zk, ms) {
      procs.get(zk).pause();
      await sim.sleep(ms);
      procs.get(zk).resume();
    },
  };
  await sim.run(async () => {
    const heart = open(THIRD);
    await createAll(heart, ["/config", "/services", "/locks", "/beat"]);
    await Promise.all([stage.culprit.connected(), stage.other.connected()]);
    await story.setUp?.(stage);
    await sim.sleep(100);
    begin = world.now;
    // Heartbeats and monitoring run beside every story.
    stage.every(1000, () => Promise.all([heart.set("/beat", ""), heart.exists("/maintenance")]));
    await Promise.all([story.run(stage), sim.sleep(LENGTH_MS)]);
  });
  return [follower, leader].map(({ host }) => recorder.capture(begin, host));
}
