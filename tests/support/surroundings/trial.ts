// Gives the same seeded surroundings to Apache's scripts with a Java server, and to ours. Java is
// the judge: where it serves, zkpeer must serve the same tree with the same access control.

import assert from "node:assert/strict";
import { chmodSync, cpSync, existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { ownPath } from "../../../lib/host/paths.ts";
import { connect, digestAcl, Perm } from "../../../mod.ts";
import { Seeded } from "../generate.ts";
import { apacheScripts, debianFiles, output } from "../servers/archive.ts";
import { defaultJvmArgs, fourLetter, freePorts, prepare } from "../servers/java.ts";
import { eventually } from "../until.ts";
import { signal, Site } from "./site.ts";
import { GROUPS } from "./traits.ts";

/** The argument that marks our server. */
const OUR_SERVER = "\0serve\0";

export const TRAITS = Object.entries(GROUPS).flatMap(([group, traits]) =>
  Object.entries(traits).map(([name, one]) => ({ name, group, ...one.lay ? one : { lay: one } }))
);

/** The seeds lead through all traits in turn. Each adds traits of other groups by chance. */
export function traitsOf(seed) {
  const random = new Seeded(seed);
  const first = TRAITS[seed % TRAITS.length];
  const taken = [first];
  const fits = (one, other) => one.needs?.includes(other.group) ?? true;
  for (const group of Object.keys(GROUPS).filter((group) => group !== first.group)) {
    const one = random.pick(TRAITS.filter((trait) => trait.group === group));
    // A refusal would hide what the first trait does.
    const isWanted = random.below(3) > 0 && !one.listed;
    if (isWanted && taken.every((other) => fits(one, other) && fits(other, one))) taken.push(one);
  }
  return TRAITS.filter((trait) => taken.includes(trait));
}

const [apache, debian] = [await apacheScripts(), await debianFiles("zookeeper")];

export const whyNoTrials = apache.why ?? debian.why ??
  (process.getuid() !== 0 && "running servers as other users needs root");

/** Installs Apache's scripts beside the unpacked archive, and lets Java write the first tree. */
export async function prepareHomes(dir, zkpeer) {
  chmodSync(dir, 0o755);
  const java = `${dir}/apache-release`;
  cpSync(`${apache.dir}/bin`, `${java}/bin`, { recursive: true });
  // Other users may not be able to read the cache.
  const [jar] = (await prepare("3.9.5")).classpath.split(":");
  cpSync(dirname(jar), `${java}/lib`, { recursive: true });
  const homes = {
    dir,
    java,
    zkpeer,
    environment: `${debian.dir}/etc/zookeeper/conf_example/environment`,
    javaVariables: {
      JAVA_HOME: dirname(dirname(await output("sh", "-c", 'readlink -f "$(command -v java)"'))),
      JVMFLAGS: [...defaultJvmArgs, "-XX:-UsePerfData"].join(" "),
    },
  };
  const site = await siteOf(homes, "java", "first", 0, []);
  try {
    assert.ok(await started(site), site.log());
    await using zk = connect(`127.0.0.1:${site.port}`);
    await zk.create("/kept", "data");
    await zk.create("/secret", "data", { acl: [digestAcl("ann", "right", Perm.ALL)] });
  } finally {
    await site.kill();
  }
  return { ...homes, template: `${site.data}/version-2` };
}

/** Throws if zkpeer differs. Returns false if Java does not serve, so that nothing was compared. */
export async function trial(homes, seed, traits = traitsOf(seed)) {
  const inSite = async (side, work) => {
    const own = traits.filter(({ isOursOnly }) => side === "zkpeer" || !isOursOnly);
    const site = await siteOf(homes, side, `${side}-${seed}`, seed, own);
    try {
      return await work(site);
    } catch (error) {
      throw new Error(`${side}: ${error.message}\n${site.log().slice(-2500)}`, { cause: error });
    } finally {
      await site.kill();
      for (const path of [site.dir, `${site.dir}.log`]) {
        rmSync(path, { recursive: true, force: true });
      }
    }
  };
  const listed = traits.find((trait) => trait.listed)?.listed;
  if (listed) return await inSite("zkpeer", (site) => checkRefusal(site, listed));
  const ofJava = inSite("java", async (site) => await started(site) ? await viewOf(site) : null);
  const [java, ours] = await Promise.allSettled([
    ofJava,
    inSite("zkpeer", async (site) => {
      const isServing = await started(site);
      const expected = await ofJava;
      if (expected === null) return;
      assert.ok(isServing, "Java serves, and zkpeer does not");
      await checkServer(site, expected);
    }),
  ]);
  for (const { status, reason } of [java, ours]) if (status === "rejected") throw reason;
  return java.value !== null;
}

async function siteOf(homes, side, name, seed, traits) {
  const site = new Site(homes, side, `${homes.dir}/${name}`, await freePorts(4));
  for (const { lay } of traits) lay(site, new Seeded(~seed));
  return site;
}

/** A folder's own time does not count, because the check of the configuration tries each folder. */
async function listing({ untouched }) {
  const words = ["-type", "d", "-print", "-o", "-printf", "%p %s %T@\n"];
  return untouched.length === 0 ? "" : await output("find", ...untouched, ...words);
}

/** Whether the server serves. Its script has ended then, unless it runs in the foreground. */
async function started(site) {
  await site.lay();
  site.listing = await listing(site);
  if (site.initialize) await site.script("zkServer-initialize.sh", ...site.initialize).ended;
  let code;
  site.script("zkServer.sh", ...site.start).ended.then((ended) => site.code = code = ended);
  const isInFront = site.start[0] === "start-foreground";
  const mark = site.side === "zkpeer" ? OUR_SERVER : "";
  const isGone = () => code !== undefined && (code !== 0 || site.processes(mark).length === 0);
  await eventually(
    async () => isGone() || ((isInFront || code === 0) && await site.serves()),
    "the server serves or ends",
    { limitMs: 120_000, everyMs: 200 },
  );
  if (site.deletedLater) rmSync(site.deletedLater, { recursive: true });
  return await site.serves();
}

/** What a client without a login sees and may do. */
async function viewOf({ port }) {
  await using zk = connect(`127.0.0.1:${port}`, { connectWithinMs: 30_000 });
  const tried = (call) => call.then((value) => value, (error) => `error ${error.code}`);
  const conf = await fourLetter(port, "conf");
  return {
    children: await tried(zk.children("/").then((names) => names.sort())),
    kept: await tried(zk.getText("/kept")),
    secret: await tried(zk.getText("/secret")),
    write: await tried(zk.create("/new", null)),
    ttl: await tried(zk.create("/ttl", null, { ttlMs: 60_000 })),
    mode: /^Mode: (.*)/m.exec(await fourLetter(port, "srvr"))?.[1],
    limits: conf.match(/^(tickTime|maxClientCnxns|m..SessionTimeout)=.*/gm)?.sort(),
    hasEnvironment: /^user\.dir=/m.test(await fourLetter(port, "envi")),
    countsFiles: /open_file_descriptor_count\t[1-9]/.test(await fourLetter(port, "mntr")),
  };
}

async function checkServer(site, expected) {
  const isUnderNohup = site.start[0] === "start" || site.wrappers.includes("/usr/bin/nohup");
  const servers = site.processes(OUR_SERVER);
  assert.equal(servers.length, 1, "one server runs");
  if (isUnderNohup) signal(servers[0], "SIGHUP");
  assert.equal(await site.script("zkServer.sh", "status").ended, 0, "status says that it serves");
  assert.deepEqual(await viewOf(site), expected);
  if (site.start[0] === "start") {
    assert.equal(await site.script("zkServer.sh", "stop").ended, 0, "stop succeeds");
    assert.deepEqual(site.processes(OUR_SERVER), [], "stop ends the server");
  }
  assert.doesNotMatch(site.log(), /cannot be (read|run)/, "the system's tools work");
  assert.equal(await listing(site), site.listing, "the folders of others are unchanged");
  assert.ok(!existsSync(`${site.dir}/home/.cache`), "HOME is unchanged");
}

async function checkRefusal(site, words) {
  site.start = ["start-foreground"]; // `start` waits only 20 seconds for the server's exit code.
  assert.ok(!await started(site), "zkpeer serves where it must refuse");
  assert.notEqual(site.code, 0, "the script fails");
  assert.equal(await listing(site), site.listing, "the folders of others are unchanged");
  const pages = readdirSync(ownPath("docs"), { recursive: true })
    .filter((name) => name.endsWith(".md") && !name.startsWith("protocol"));
  const isListed = pages.some((name) => words.test(readFileSync(ownPath(`docs/${name}`), "utf8")));
  assert.ok(isListed, `the manual says ${words}`);
  return true;
}
