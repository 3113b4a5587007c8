// The commands of the README print what it shows. wire/examples_test.ts runs its program.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { it } from "node:test";
import { fileURLToPath } from "node:url";
import { ErrorCode, startServer } from "../../../mod.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { startFaulty } from "../../support/planted_faults/faulty_server.ts";
import { confuses } from "../../support/planted_faults/known_differences.ts";
import { samplesIn } from "../../support/samples.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));

it("each command of the README prints what is shown below it", async () => {
  await using server = await startServer();
  const faulty = await startFaulty(
    server.port,
    confuses(ErrorCode.NODEEXISTS, ErrorCode.SYSTEMERROR),
  );
  const more = { shell: ["--server", server.connectString], conform: ["--wait", "60"], decode: [] };
  const codes = [];
  try {
    for (const sample of samplesIn(readFileSync(`${root}README.md`, "utf8"))) {
      if (sample.command === "") continue;
      const [name, ...words] = sample.args({ [`127.0.0.1:${faulty.port}`]: "127.0.0.1:2181" });
      const args = name === "shell" ? [...more.shell, ...words] : [...words, ...more[name]];
      const { code, out, err } = await runHere([name, ...args], fakeIo({}, root));
      sample.assertShows(name === "shell" ? out + err : out);
      codes.push(code);
    }
  } finally {
    await faulty.stop();
  }
  assert.deepEqual(codes, [0, 0, 1, 0]);
});
