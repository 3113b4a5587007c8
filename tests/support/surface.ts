// Lists the names that users of a checkout rely on, by running it: exports, commands, options, keys,
// pages and the fields of its outputs. tests/tools/record/surface.ts records those of a release.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { startChild } from "../../lib/launch/child.ts";
import { fakeIo } from "./fakes/io.ts";
import { fourLetter, freePorts } from "./servers/java.ts";
import { PATIENT } from "./status.ts";
import { until } from "./until.ts";

/** Names by group. */
export type Surface = Record<string, string[]>;

/** No page lists these. */
const ALIASES =
  "conf config cons crst env envi gtmk icfg isro lead lsnp mntr obsr orst rest shed " +
  "snap srst srvr stat stmk sysp wchc wchp wchs";
const WORDS =
  "conf cons dirs dump envi gtmk hash isro mntr ruok srvr stat wchc wchp wchs crst srst";

const found = (text: string, pattern: RegExp) =>
  Array.from(text.matchAll(pattern), (match) => match[1]);

/** Paths to the fields of a value. Keys that are data, such as ids, become `*`. */
function fieldsOf(value: unknown, at = ""): string[] {
  if (typeof value !== "object" || value === null) return [];
  if (Array.isArray(value)) return value.flatMap((item) => fieldsOf(item, at));
  return Object.entries(value).flatMap(([key, inner]) => {
    const path = at + (/^[a-z]/i.test(key) ? key : "*");
    return [path, ...fieldsOf(inner, `${path}/`)];
  });
}

const fieldsOfLines = (text: string) =>
  text.trim().split("\n").flatMap((line) => {
    const row = JSON.parse(line);
    return fieldsOf(row, `${row.type ?? row.kind ?? ""}:`);
  });

/** The members of a namespace, a table or a prototype, also inherited ones. */
function membersOf(value: object | null = null): string[] {
  if (value === null || [Object.prototype, Error.prototype, Array.prototype].includes(value)) {
    return [];
  }
  const own = Object.getOwnPropertyNames(value).filter((name) => name !== "constructor");
  return [...own, ...membersOf(Object.getPrototypeOf(value))];
}

const exportsOf = (mod: Record<string, object>) =>
  Object.entries(mod).flatMap(([name, value]) => {
    const members = membersOf(typeof value === "function" ? value.prototype : value);
    return [name, ...members.map((member) => `${name}.${member}`)];
  });

/** Types exist only in the source. */
function namesIn(path: string): string[] {
  const text = readFileSync(path, "utf8").replace(/\/\/.*/g, "");
  const others = found(text, /export \* from "(.*)"/g).flatMap((to) =>
    namesIn(join(path, "..", to))
  );
  return [...found(text, /(\w+)(?=,| \})/g), ...others];
}

export async function surfaceOf(root: string): Promise<Surface> {
  const load = (path: string) => import(pathToFileURL(join(root, path)).href);
  const mod = await load("mod.ts");
  const { main } = await load("lib/cli/main.ts");
  const { KEYS } = await load("lib/config/keys_access.ts");
  const output = async (...args: string[]) => {
    const io = fakeIo();
    assert.equal(await main(args, io), 0, `${args.join(" ")}: ${io.err()}`);
    return io.out();
  };
  const keys = (verdicts: RegExp) =>
    KEYS.filter(({ verdict }) => verdicts.test(verdict)).map(({ name }) => name);
  const surface: Surface = {
    exports: exportsOf(mod),
    "exports with types": namesIn(join(root, "mod.ts")),
    commands: found(await output("--help"), /^ {2}([\w-]+) /gm),
    "accepted keys": keys(/honoured|ignored/),
    "supported keys": keys(/honoured/),
    "serve --check-config --json": fieldsOf(
      JSON.parse(await output("serve", "--check-config", "--json")),
    ),
    "decode --format jsonl": fieldsOfLines(
      await output("decode", "-f", "jsonl", join(root, "fixtures/captures/3.9.5.pcap.gz")),
    ),
  };
  const parts = ["client", "peer", "proxy", "matrix"].map((name) => `conform ${name}`);
  for (const name of [...surface.commands, ...parts]) {
    if (name === "help" || name === "version") continue;
    const rows = (await output(...name.split(" "), "--help")).matchAll(
      /^ {2}(?:(-\w),| {3}) (--[\w-]+)( \S)?/gm,
    );
    surface[`options of ${name}`] = [...rows].flatMap((
      [, short, long, value],
    ) => [long + (value ? "=" : ""), ...(short ? [`${short},${long}`] : [])]);
  }

  const dataDir = mkdtempSync(join(tmpdir(), "zkpeer-surface-"));
  const [metricsPort] = await freePorts(1);
  const settings = [
    "admin.enableServer=true",
    "admin.serverPort=0",
    "admin.serverAddress=127.0.0.1",
    "4lw.commands.whitelist=*",
    "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
    "metricsProvider.httpHost=127.0.0.1",
    `metricsProvider.httpPort=${metricsPort}`,
  ];
  const bed = await mod.startEnsemble({ members: 1, dataDir, settings });
  const zk = mod.connect(bed.connectString);
  try {
    const [{ port, adminPort }] = bed.members;
    const get = async (port: number, path: string) =>
      (await fetch(`http://127.0.0.1:${port}/${path}`)).text();
    await zk.create("/a", new Uint8Array(1), 1);
    await zk.set("/a", new Uint8Array(2));
    await zk.get("/a", true);
    for (const name of ["get", "ls", "stat", "getAcl"]) {
      surface[`shell --json ${name}`] = fieldsOfLines(
        await output("shell", "-s", bed.connectString, "--json", name, "/a"),
      );
    }
    surface["testbed state"] = fieldsOf(await bed.heal());
    surface.prometheus = found(await get(metricsPort, "metrics"), /^# TYPE (\S+)/gm);
    const pages = found(await get(adminPort, "commands"), />(\w+)</g);
    surface.pages = [];
    for (const name of [...pages, ...ALIASES.split(" ")]) {
      const page = JSON.parse(await get(adminPort, `commands/${name}`));
      if (!/^Unknown/.test(page.error)) surface.pages.push(name);
      if (pages.includes(name)) surface[`page ${name}`] = fieldsOf(page);
    }
    for (const word of WORDS.split(" ")) {
      const answer = await fourLetter(port, word);
      if (/not executed/.test(answer)) continue;
      surface[`word ${word}`] = found(answer, /(?:^|[(,])([a-z][\w ./]*)[:=\t]/gim).map((name) =>
        name.replaceAll(" ", "_")
      );
    }
    const only = ["create/1", "delete/1", "multi/1"].flatMap((id) => ["--only", id]);
    surface["conform --json"] = fieldsOfLines(
      await output("conform", "server", bed.connectString, "--json", "--wait", "60", ...only),
    );
    await zk.close();
    await bed.stop();
    const files = join(dataDir, "s1/version-2");
    for (const kind of ["log", "snapshot"]) {
      const paths = readdirSync(files).filter((name) => name.startsWith(`${kind}.`)).map((name) =>
        join(files, name)
      );
      surface[`inspect ${kind} --json`] = fieldsOfLines(
        await output("inspect", kind, "--json", ...paths),
      );
    }
  } finally {
    zk.abandon();
    await bed.stop();
    rmSync(dataDir, { recursive: true, force: true });
  }
  const diff = await fieldsOfDiff(mod, output);
  return { ...surface, ...await watchedBy(root, mod, main), "diff --json": diff };
}

/** Compares two states in both directions, so that each side has each kind of znode and of data. */
async function fieldsOfDiff(mod, output): Promise<string[]> {
  const dataDir = mkdtempSync(join(tmpdir(), "zkpeer-surface-"));
  try {
    await using server = await mod.startServer({
      dataDir,
      settings: ["extendedTypesEnabled=true"],
    });
    await using zk = mod.connect(server.connectString);
    const first = await zk.createWithStat("/first");
    await zk.create("/text", "text", { ephemeral: true });
    const last = await zk.createWithStat("/bytes", new Uint8Array(1), { ttlMs: 600_000 });
    const [a, b] = [first, last].map(({ stat }) => `0x${stat.czxid.toString(16)}`);
    const diff = (from, to) => output("diff", dataDir, "--json", "--from", from, "--to", to);
    return fieldsOfLines(await diff(a, b) + await diff(b, a));
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}

/** The outputs of the commands that look at a running ensemble. */
async function watchedBy(root, mod, main): Promise<Surface> {
  await using bed = await mod.startEnsemble();
  const [port, adminPort] = await freePorts(2);
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-surface-"));
  // The changes go to the standard output of a process.
  const runtime = "Deno" in globalThis ? ["run", "-A"] : ["--import", "tsx"];
  const program = [process.execPath, ...runtime, join(root, "lib/cli/main.ts")];
  const args = ["--changes", "--data", "--metrics-port", `127.0.0.1:${port}`];
  args.push("--set", `admin.serverPort=${adminPort}`); // or it would ask whoever has port 8080
  const observer = startChild([...program, "observe", bed.connectString, ...args], {
    logFile: join(dir, "observer.log"),
    cwd: root,
  });
  try {
    await until(() => observer.log().includes("joined server"), "the observer joins");
    const writer = mod.connect(bed.connectString);
    await writer.create("/a", new Uint8Array([65]));
    await writer.set("/a", new Uint8Array([255]));
    await writer.multi([mod.part.create("/b", new Uint8Array([65])), mod.part.delete("/b")]);
    await writer.delete("/a");
    await writer.close();
    await until(() => /"closeSession".*\n/.test(observer.log()), "the last change");
    const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    const status = fakeIo();
    await main(["status", bed.connectString, "--json", ...PATIENT], status);
    return {
      "observe --changes": fieldsOfLines(found(observer.log(), /^(\{.*)\n/gm).join("\n")),
      "observe --metrics-port": found(metrics, /^# TYPE (ensemble_\S+)/gm),
      "status --json": fieldsOf(JSON.parse(status.out())),
    };
  } finally {
    await observer.stop();
    rmSync(dir, { recursive: true, force: true });
  }
}
