// The status line and the change in observing.md, and the export in shell.md, are real output.
// observe/top_test.ts and interop/observe_test.ts compare the other samples of observing.md.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { it } from "node:test";
import { connect, part, startEnsemble, startServer } from "../../../mod.ts";
import { runHere } from "../../support/fakes/io.ts";
import { lineWith, Samples } from "../../support/samples.ts";
import { listOf, startObserver } from "../../support/servers/observer.ts";
import { until } from "../../support/until.ts";

it("observing.md shows a status line and a change", async () => {
  const page = new Samples("docs/debug/observing.md");
  await using ensemble = await startEnsemble();
  await using zk = connect(ensemble.connectString);
  await zk.create("/a");
  const printed = async (options, write, last) => {
    const dir = mkdtempSync(`${tmpdir()}/zkpeer-manual-`);
    const { child } = await startObserver(dir, listOf(ensemble), ...options);
    try {
      await write();
      await until(() => child.log().includes(last), last);
      return child.log();
    } finally {
      await child.stop();
      rmSync(dir, { recursive: true });
    }
  };
  const changes = await printed(["--changes"], () => zk.set("/a", "12"), "digest");
  page.sample("dataLength").assertShows(lineWith(changes, "digest"));

  const parts = [part.set("/a", "1"), part.set("/a", "2"), part.create("/b", "")];
  const status = await printed(["--every", "1"], () => zk.multi(parts), "writes/s");
  // A second may pass before the write, and another one before the observer stops.
  page.sample("joined server").assertShows(status.replaceAll(/^.* no writes\n?/gm, ""), {
    varying: [/\d \(\S+\)|\d{19}/g, /\d+\.\d\b/g],
  });
});

it("shell.md shows an export", async () => {
  await using server = await startServer();
  await using zk = connect(server.connectString);
  await zk.create("/app", "hello");
  for (let i = 0; i < 7; i++) await zk.multi([part.create("/app/a", ""), part.delete("/app/a")]);
  const { out } = await runHere(["shell", "-s", server.connectString, "export", "/app"]);
  new Samples("docs/operate/shell.md").sample("zkpeer-export").assertShows(out);
});
