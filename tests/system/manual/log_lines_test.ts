// The log lines in the pages for operators are those that a server writes.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { mayHaveEpoll } from "../../../lib/host/net/epoll/load.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { held } from "../../peer/held_clients.ts";
import { runHere } from "../../support/fakes/io.ts";
import { FakeServer } from "../../support/fakes/server.ts";
import { it } from "../../support/fakes/story.ts";
import { lineWith, Samples } from "../../support/samples.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";
import { textLog } from "../../manual/text_log.ts";

function assertLogged(page, text, log, differences) {
  new Samples(`docs/operate/${page}.md`).sample(text).assertShows(lineWith(log, text), differences);
}

it(
  "monitoring.md and operating.md show an election, and a stop without a leader",
  held(async (sim) => {
    const [follower, successor] = sim.others;
    const log = textLog(1);
    sim.cluster.observer.noted = (node, note) => node === follower && log.add(note);
    sim.leader.crash();
    await sim.until(() => sim.cluster.leader() === successor);
    const varying = [/\d+(?= MS)|(?<=(leader|Ms)=)\d+/g];
    assertLogged("monitoring", "ELECTION TOOK", log.text(), { varying });

    const zk = await sim.at(follower);
    successor.pause();
    const lost = assert.rejects(zk.create("/a"));
    await sim.sleep(10);
    follower.proc.run(() => follower.peer.stop(() => {}));
    await lost;
    assertLogged("operating", "writes in doubt", log.text(), { varying });
  }, { settings: { syncLimit: "20" } }),
);

it("top.md shows the warnings about a long list of children", () => {
  const log = textLog(2);
  const server = new FakeServer({ noted: log.add });
  const [reports, shop] = ["10.0.0.1", "10.0.0.2"].map((host) => server.dial(host));
  for (const client of [reports, shop]) client.connect(20_000), client.welcome();
  for (const path of ["/jobs", "/config"]) shop.create(path);
  for (let i = 0; i < 4300; i++) shop.create(`/jobs/${"x".repeat(186)}`, "", 2);
  const varying = [/(?<=(ms|bytes|children)=)\d+/g];
  assertLogged("top", "nears the 1 MiB", log.text(), { varying });

  const write = server.tree.writeChildren.bind(server.tree);
  server.tree.writeChildren = (...args) => (server.mono += 400, write(...args));
  reports.ask(OpCode.getChildren, (out) => (out.ustring("/jobs"), out.boolean(false)));
  shop.ask(OpCode.getData, (out) => (out.ustring("/config"), out.boolean(false)));
  const names = { "10.0.0.1": "reports@127.0.0.1", "10.0.0.2": "shop@127.0.0.1" };
  new Samples("docs/operate/top.md").sample("slow request")
    .assertShows(log.text().match(/.*slow request.*/g).join("\n"), { names, varying });
});

it("security.md and operating.md show a line of the audit log, and the transport", () =>
  inPlace({ "audit.enable": "true" }, async ({ dir, port, start }) => {
    const server = start({ args: ["--set", `auditlog.file=${dir}/audit.log`] });
    await server.waitServing();
    for (const order of ["create", "set"]) {
      await runHere(["shell", "-s", `127.0.0.1:${port}`, "--auth", "ann:pw", order, "/app", "1"]);
    }
    await server.stop();
    assertLogged("security", "operation=setData", readFileSync(`${dir}/audit.log`, "utf8"), {
      names: { "127.0.0.1": "10.0.0.7" },
    });
    if (mayHaveEpoll()) assertLogged("operating", "use epoll", server.log());
  }));
