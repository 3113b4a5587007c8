// The sample of docs/operate/upgrading.md.

import assert from "node:assert/strict";
import process from "node:process";
import { it } from "node:test";
import { Samples } from "../../support/samples.ts";
import { BIN, scriptEnv } from "../../support/servers/plain_user.ts";
import { runCommand } from "../../support/servers/run_command.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";

const skip = process.platform !== "linux" && "it needs /proc";

it(
  "a rehearsal beside a running zkpeer prints what the page shows",
  { skip },
  () =>
    inPlace({}, async (place) => {
      const { dir, dataDir } = place;
      const page = new Samples("docs/operate/upgrading.md");
      const server = place.start();
      await server.waitServing();
      await (await place.client()).create("/app");
      const script = [`${BIN}/zkServer.sh`, "--config", dir, "--dry-run"];
      const env = { ...scriptEnv(), ZOO_LOG_DIR: `${dir}/logs` };
      const { code, said } = await runCommand(script, { env });
      assert.equal(code, 0, said);
      page.sample("--dry-run").assertShows(said, {
        names: {
          [dataDir]: "/var/lib/zookeeper",
          [dir]: "/etc/zookeeper",
          [`process ${server.pid}`]: "process 22736",
        },
        varying: [/(?<=digest +)\d+/g, /(?<=the machine allows )[\d.]+ \w+/g],
      });
      page.assertAllCompared();
    }),
);
