// Clients may use up all file handles of our process. The server must still write its log.

import assert from "node:assert/strict";
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import net from "node:net";
import { it } from "node:test";
import { freePorts } from "../../support/servers/java.ts";
import { until } from "../../support/until.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";

const HANDLES = 120;
const STRANGERS = 200;
const WRITES = 100;

const skip = existsSync("/proc/self/fd") ? false : "the number of open handles is unknown here";

for (const kind of ["server", "member"]) {
  it(
    `a ${kind} without free file handles writes logs and snapshots, and accepts again later`,
    { skip },
    async () => {
      // Long sessions, because a client that loses its connection now cannot get another.
      const settings = { snapCount: "10", maxClientCnxns: "0", tickTime: "5000" };
      const ports = (await freePorts(2)).join(":");
      const ofMember = {
        standaloneEnabled: "false",
        initLimit: "10",
        syncLimit: "5",
        "server.1": `127.0.0.1:${ports}`,
      };
      await inPlace({ ...settings, ...kind === "member" && ofMember }, async (place) => {
        writeFileSync(`${place.dataDir}/myid`, "1");
        const server = place.start({ before: `ulimit -n ${HANDLES}` });
        await server.waitServing();
        const client = await place.client();
        await client.create("/counted");
        // Those that got no handle come back, so each handle that becomes free is taken at once.
        let isOver = false;
        const strangers = [];
        const connectOften = (i) => {
          strangers[i] = net.connect(server.clientPort, server.clientHost)
            .on("error", () => {})
            .on("close", () => setTimeout(() => isOver || connectOften(i), i % 20));
        };
        for (let i = 0; i < STRANGERS; i++) connectOften(i);
        try {
          const handles = `/proc/${server.pid}/fd`;
          // The runtime itself uses one or two from time to time.
          await until(() => readdirSync(handles).length >= HANDLES - 2, "all handles are taken");
          for (let i = 1; i <= WRITES; i++) {
            const { version } = await client.set("/counted", new Uint8Array(i)).catch((error) =>
              assert.fail(`write ${i}: ${error}\n${server.log()}`)
            );
            assert.equal(version, i);
          }
          const names = readdirSync(`${place.dataDir}/version-2`);
          assert.ok(names.filter((name) => name.startsWith("log.")).length > 5, names.join(" "));
          assert.ok(
            names.filter((name) => name.startsWith("snapshot.")).length > 5,
            names.join(" "),
          );
          assert.doesNotMatch(server.log(), /ERROR/);
        } finally {
          isOver = true;
          for (const stranger of strangers) stranger.destroy();
        }
        await server.waitServing();
        assert.equal((await (await place.client()).get("/counted")).stat.version, WRITES);
      });
    },
  );
}

it(
  "the AdminServer answers again after its connections have used up all handles",
  { skip },
  async () => {
    const [port] = await freePorts(1);
    const settings = { "admin.enableServer": "true", "admin.serverPort": String(port) };
    await inPlace(settings, async (place) => {
      const server = place.start({ before: `ulimit -n ${HANDLES}` });
      await server.waitServing();
      const answers = () =>
        fetch(`http://127.0.0.1:${port}/commands/ruok`, {
          signal: AbortSignal.timeout(1000),
          headers: { connection: "close" },
        }).then((answer) => answer.text()).then(() => true, () => false);
      await until(answers, "the AdminServer answers");
      const strangers = Array.from(
        { length: STRANGERS },
        () => net.connect(port, "127.0.0.1").on("error", () => {}),
      );
      await until(
        () => readdirSync(`/proc/${server.pid}/fd`).length >= HANDLES - 2,
        "all are taken",
      );
      for (const stranger of strangers) stranger.destroy();
      await until(answers, "the AdminServer answers again");
    });
  },
);
