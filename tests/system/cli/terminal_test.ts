import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { startServer } from "../../../mod.ts";
import { lacking } from "../../support/programs.ts";
import { runCommand } from "../../support/servers/run_command.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { shownAtTerminal } from "../../support/terminal.ts";

describe("the runtime's own log", () => {
  it("is not shown at a terminal", { skip: lacking("script") }, () => {
    assert.match(shownAtTerminal([...zkpeerCommand(), "version"]), /^zkpeer \d[^\n]*\n$/);
  });

  it("is set as by the caller for a program that runs under a lock", async () => {
    await using server = await startServer();
    const program = ["sh", "-c", "echo level=${DENO_LOG-none} ${DENO_LOG_OF_CALLER-}"];
    const lock = [...zkpeerCommand(), "lock", "-s", server.connectString, "/a", "--", ...program];
    assert.match((await runCommand(["env", "-u", "DENO_LOG", ...lock])).said, /^level=none$/m);
    assert.match((await runCommand(["env", "DENO_LOG=warn", ...lock])).said, /^level=warn$/m);
  });
});
