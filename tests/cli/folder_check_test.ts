// The folders that a server will write are tried before it starts.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { main } from "../../lib/cli/main.ts";
import { complaintText, loadConfig } from "../../lib/server/config/config.ts";
import { folderComplaints } from "../../lib/host/wiring/folder_check.ts";
import { fakeIo } from "../support/fakes/io.ts";
import { MemoryDisk } from "../support/fakes/memory_disk.ts";

const MEMBER = "dataDir=/data\ndataLogDir=/logs/zk\ninitLimit=5\nsyncLimit=2\n" +
  "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n";
const RECONFIG = "reconfigEnabled=true";

const ROWS: [readOnly: string, overrides: string[], complaints: RegExp][] = [
  ["/other", [RECONFIG], /^$/],
  ["/conf", [], /^$/],
  ["/conf", [RECONFIG], /^2 error: .*could not be stored: \/conf cannot be written/],
  ["/data/version-2", [], /^3 error: Cannot write to the data directory \(\/data\/version-2\)/],
  ["/logs", [], /^3 error: Unable to create .*\/logs cannot be written/],
  ["/other", ["server.1=0.0.0.0:1:2"], /^$/],
  ["/other", [RECONFIG, "server.1=0.0.0.0:1:2"], /^2 warning: .*quorumListenOnAllIPs/],
];

for (const [readOnly, overrides, expected] of ROWS) {
  it(`the check of folders judges [${overrides}] while ${readOnly} cannot be written`, () => {
    const disk = new MemoryDisk();
    for (const dir of ["/conf", "/data/version-2", "/logs"]) disk.makeDir(dir);
    disk.isWritable = (dir) => dir !== readOnly;
    const readFile = (path: string) => path === "zoo.cfg" ? MEMBER : null;
    const result = loadConfig({ path: "zoo.cfg", readFile, myid: "1", overrides });
    assert.ok(result.ok);
    const complaints = folderComplaints(result.config, "/conf", true, disk);
    assert.match(complaints.map((c) => `${c.exitCode} ${complaintText(c)}`).join("\n"), expected);
  });
}

it("--check-config tries the data directory, and leaves nothing behind", async () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-folders-"));
  const check = (dataDir: string) =>
    main(["serve", "--check-config", "--data-dir", dataDir], fakeIo({}, dir));
  try {
    writeFileSync(join(dir, "file"), "");
    assert.deepEqual([await check("new/data"), await check("file/data")], [0, 3]);
    assert.deepEqual(readdirSync(dir), ["file"]);
  } finally {
    rmSync(dir, { recursive: true });
  }
});
