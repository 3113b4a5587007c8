// Writes docs/program/wire_vectors.json again, from what Java's servers and clients send:
//
//   unshare -n sh -c 'ip link set lo up && deno run -A tests/tools/vectors/main.ts'
//
// Needs a JDK 17, and the jars of all releases in the cache; without `unshare` it downloads them.
// A release without a recording in fixtures/captures is recorded first, which needs root and
// tcpdump. samples.ts collects the bytes, forms.ts names them, and Fields.java reads their fields.

import { Buffer } from "node:buffer";
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import {
  compareVersions,
  javaVersions,
  prepare,
  SUPPORTED_RELEASES,
} from "../../support/servers/java_dist.ts";
import { type Form, formOf, type Step } from "./forms.ts";
import { greetingSamples, recordedSamples, type Sample, sentSamples } from "./samples.ts";

const RELEASES = [...new Set([...javaVersions, ...SUPPORTED_RELEASES])].sort(compareVersions);
/** Its classes read the fields. In later releases, the connect records need the read-only byte. */
const READER = "3.8.7";
/** A longer sample is chosen only if its form has no shorter one. */
const HANDY_BYTES = 400;

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const hexOf = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");

/** Many different bytes let a reader notice that it has mixed up two fields. */
const meritOf = ({ bytes }: Sample) =>
  bytes.length > HANDY_BYTES ? -bytes.length : new Set(bytes).size;

const dir = mkdtempSync(join(tmpdir(), "zkpeer-vectors-"));
const { classpath } = await prepare(READER);
execFileSync("javac", ["-cp", classpath, "-d", dir, pathOf("Fields.java"), pathOf("Sender.java")]);

const found = new Map<string, { form: Form; sample: Sample; by: string; releases: Set<string> }>();
const dists = await Promise.all(RELEASES.map(prepare));
// The clients mostly wait, so they run side by side. Each gets the processor for its start.
const sent = await Promise.all(
  dists.map((dist, at) => delay(at * 2500).then(() => sentSamples(dist, dir))),
);
for (const [at, release] of RELEASES.entries()) {
  const greetings = await greetingSamples(dists[at], dir);
  for (const sample of [...sent[at], ...recordedSamples(release), ...greetings]) {
    const form = formOf(sample);
    if (form === null) continue;
    const key = `${sample.port} ${form.name}`;
    const known = found.get(key);
    const releases = (known?.releases ?? new Set()).add(release);
    if (known !== undefined && meritOf(known.sample) > meritOf(sample)) continue;
    found.set(key, { form, sample, by: release, releases });
  }
}

const java = spawn("java", ["-cp", `${classpath}:${dir}`, "Fields"], {
  stdio: ["pipe", "pipe", "inherit"],
});
const answers = createInterface(java.stdout)[Symbol.asyncIterator]();

/** Lets Java read the bytes, and puts each value at the path of its step. */
async function fieldsOf(hex: string, steps: readonly Step[]) {
  java.stdin.write(`${hex} ${steps.map((step) => step.split(":")[1]).join(" ")}\n`);
  const values = JSON.parse((await answers.next()).value);
  const fields = {};
  for (const [at, step] of steps.entries()) {
    const keys = step.split(":")[0].split(".");
    if (keys[0] === "") Object.assign(fields, values[at]);
    else if (keys[0] !== "-") place(fields, keys, values[at]);
  }
  return fields;
}

function place(into, [key, ...rest]: string[], value: unknown): void {
  if (rest.length === 0) into[key] = value;
  else place(into[key] ??= /^\d/.test(rest[0]) ? [] : {}, rest, value);
}

const vectors = [];
for (const key of [...found.keys()].sort()) {
  const { form, sample: { port, from, answers, bytes, isBuilt }, by, releases } = found.get(key);
  const fields = await fieldsOf(hexOf(bytes), form.steps);
  if (fields.data) fields.payload = await fieldsOf(fields.data, form.payload);
  vectors.push({
    port,
    name: form.name,
    from,
    kind: form.kind,
    answers,
    releases: [...releases],
    evidence: isBuilt ? "built" : "seen",
    bytesOf: by,
    bytes: hexOf(bytes),
    fields,
  });
}
java.stdin.end();

const file = pathOf("../../../docs/program/wire_vectors.json");
const text = JSON.stringify({ format: 1, releases: RELEASES, vectors }, null, 2)
  .replace(/"releases": \[[^\]]*\]/g, (list) => list.replace(/\s+/g, " "));
writeFileSync(file, text);
execFileSync(process.execPath, ["task", "fmt", "--quiet", file]);
rmSync(dir, { recursive: true });
console.log(`${vectors.length} vectors of ${RELEASES.length} releases`);
