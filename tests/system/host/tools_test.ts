import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { it } from "node:test";
import { fileURLToPath } from "node:url";
import { procText } from "../../../lib/host/system/proc.ts";
import { onToolFailure, runTool } from "../../../lib/host/system/tools.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";

function warningsOf(work) {
  const warnings = [];
  onToolFailure((text) => warnings.push(text));
  work();
  return warnings;
}

it("a tool runs in a deleted working folder, and with another program first on PATH", () => {
  const [tools, gone] = [0, 1].map(() => mkdtempSync(join(tmpdir(), "zkpeer-tools-")));
  const [cwd, { PATH }] = [process.cwd(), process.env];
  writeFileSync(`${tools}/cat`, "#!/bin/sh\necho wrong\n", { mode: 0o755 });
  writeFileSync(`${tools}/text`, "right");
  try {
    process.env.PATH = `${tools}:${PATH}`;
    process.chdir(gone);
    rmSync(gone, { recursive: true });
    assert.equal(runTool("cat", [`${tools}/text`]).stdout, "right");
  } finally {
    process.chdir(cwd);
    process.env.PATH = PATH;
    rmSync(tools, { recursive: true });
  }
});

it("a missing tool is reported once", () => {
  const warnings = warningsOf(() => [0, 1].map(() => runTool("no-such-tool", [])));
  assert.deepEqual(warnings, ["the system's no-such-tool cannot be run"]);
});

it("a tool that cannot start for lack of file handles has an error, and is reported", () => {
  const file = fileURLToPath(new URL("./without_handles.ts", import.meta.url));
  const command = zkpeerCommand(undefined, undefined, undefined, file);
  const { stdout, stderr } = spawnSync("sh", ["-c", 'ulimit -n 200; exec "$@"', "sh", ...command], {
    encoding: "utf8",
  });
  assert.equal(stdout, "null true\n", stderr);
  assert.match(stderr, /^warning: the system's true cannot be run: .*(EMFILE|file handles)/m);
});

it("an unreadable file of this process is reported, and a process that has ended is not", () => {
  const warnings = warningsOf(() => ["self/none", "99999999/stat", "self/stat"].map(procText));
  assert.deepEqual(warnings, ["/proc/self/none cannot be read"]);
});
