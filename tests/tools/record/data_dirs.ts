// Records data directories that a release of zkpeer wrote, with what its clients saw:
//
//   deno run -A tests/tools/record/data_dirs.ts CHECKOUT fixtures/data_dirs/VERSION.json.gz
//
// Each folder is copied while its server runs, as a kill would leave it, and after the server ended.

import * as fs from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import { tmpdir } from "node:os";
import { connect } from "../../../mod.ts";
import { javaWrites, seenBy, SUPER, SUPER_DIGEST } from "../../support/data/data_dir.ts";

const [checkout, output] = process.argv.slice(2);
const release = await import(pathToFileURL(resolve(checkout, "mod.ts")).href);
const recorded: object[] = [];

function record(name: string, root: string, seen: Map<string, string>): void {
  const dir = fs.readdirSync(root, { recursive: true }).sort().find((d) => d.endsWith("version-2"));
  const files = fs.readdirSync(join(root, dir)).filter((file) => !file.includes("lock"))
    .map((file) => [file, fs.readFileSync(join(root, dir, file), "base64")]);
  recorded.push({ name, files, seen: [...seen].filter(([path]) => path.startsWith("/round")) });
}

for (
  const [start, packing] of [
    ["startEnsemble", ""],
    ["startServer", "gz"],
    ["startServer", "snappy"],
  ]
) {
  const dataDir = fs.mkdtempSync(join(tmpdir(), "zkpeer-record-"));
  const settings = [
    "snapCount=100",
    "preAllocSize=8",
    "extendedTypesEnabled=true",
    `DigestAuthenticationProvider.superDigest=super:${SUPER_DIGEST}`,
    ...(packing === "" ? [] : [`snapshot.compression.method=${packing}`]),
  ];
  const name = packing === "" ? "member" : `server with ${packing} snapshots`;
  for (const round of [0, 1]) {
    const servers = await release[start]({ dataDir, settings });
    const client = connect(servers.connectString.split(",")[0], { timeoutMs: 100_000 });
    await client.auth("digest", new TextEncoder().encode(SUPER));
    await javaWrites(client, { version: "3.9.5" }, round);
    const seen = await seenBy(client);
    if (round === 1) record(`a killed ${name}`, dataDir, seen);
    client.abandon();
    await servers.stop();
    if (round === 0) record(`a stopped ${name}`, dataDir, seen);
  }
  fs.rmSync(dataDir, { recursive: true });
}
fs.writeFileSync(output, gzipSync(JSON.stringify(recorded), { level: 9 }));
