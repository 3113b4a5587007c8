// Connections have taken the file handles, and only then does an operator ask for the first time.
// Whatever the server needs for that may fail for this request, but not for later ones, and the
// server must go on. The pages come from the table of routes, so a new one is tried too.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import http from "node:http";
import process from "node:process";
import { it } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { ROUTES } from "../../../lib/server/admin/routes.ts";
import { LOOK_EVERY } from "../../../lib/host/net/deaf_listeners.ts";
import { makeLate } from "../../support/servers/frozen.ts";
import { freePorts } from "../../support/servers/java.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";
import { eventually, until } from "../../support/until.ts";

const HOST = "127.0.0.1";
const HANDLES = 200;
const skip = fs.existsSync("/proc/self/fd") ? false : "the number of open handles is unknown here";

const PAGES = ROUTES.map(({ names: [name], method }) => [
  name.startsWith("/") ? name : `/commands/${name}`,
  method ?? "GET",
]);

/** Asks over one connection, which stays open. The status is 0 if the server cuts it. */
function askerAt(port) {
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  const sockets = new Set();
  const ask = (path, method = "GET") =>
    new Promise((resolve) => {
      const headers = { authorization: "digest ann:pw" };
      const cut = (error) => resolve({ status: 0, body: String(error) });
      http.request({ host: HOST, port, path, method, headers, agent }, (answer) => {
        let body = "";
        answer.on("data", (chunk) => body += chunk).on("error", cut);
        answer.on("end", () => resolve({ status: answer.statusCode, body }));
      }).on("socket", (socket) => sockets.add(socket)).on("error", cut).end();
    });
  return { ask, sockets, [Symbol.dispose]: () => agent.destroy() };
}

async function settingsOf(kind) {
  const [admin, metrics, ...ofMember] = await freePorts(4, HOST);
  return {
    // Long sessions, because a client that loses its connection now cannot get another.
    tickTime: "5000",
    maxClientCnxns: "0",
    "4lw.commands.whitelist": "*",
    "admin.enableServer": "true",
    "admin.serverAddress": HOST,
    "admin.serverPort": `${admin}`,
    "admin.rateLimiterIntervalInMS": "0",
    "metricsProvider.className":
      "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
    "metricsProvider.httpHost": HOST,
    "metricsProvider.httpPort": `${metrics}`,
    ...kind === "member" && {
      standaloneEnabled: "false",
      initLimit: "10",
      syncLimit: "5",
      "server.1": `${HOST}:${ofMember.join(":")}`,
    },
  };
}

for (const [kind, free] of [["server", 0], ["member", 2]]) {
  it(
    `a ${kind} with ${free} free handles reloads, and later serves every page`,
    { skip },
    async () => {
      const settings = await settingsOf(kind);
      await inPlace(settings, async (place) => {
        fs.writeFileSync(`${place.dataDir}/myid`, "1");
        const server = place.start({ before: `ulimit -n ${HANDLES}` });
        await server.waitServing();
        await until(() =>
          /AdminServer is listening/.test(server.log()) && /can scrape/.test(server.log())
        );
        const zk = await place.client();
        using admin = askerAt(Number(settings["admin.serverPort"]));
        using metrics = askerAt(Number(settings["metricsProvider.httpPort"]));
        // These open the two connections, and need nothing else.
        await Promise.all([admin.ask("/health/live"), metrics.ask("/nothing")]);

        const left = () => HANDLES - fs.readdirSync(`/proc/${server.pid}/fd`).length;
        const others = [];
        try {
          while (left() > free) others.push(await place.client());
          const text = fs.readFileSync(place.cfgFile, "utf8");
          fs.writeFileSync(place.cfgFile, text.replace("maxClientCnxns=0", "maxClientCnxns=500"));
          const reload = await admin.ask("/commands/reload", "POST");
          assert.match(reload.body, /"to" : "500"/, `${reload.body}\n${server.log()}`);
          for (const [path, method] of PAGES) {
            const { status, body } = await admin.ask(path, method);
            assert.notEqual(status, 0, `${path}: ${body}\n${server.log()}`);
          }
          assert.equal((await metrics.ask("/metrics")).status, 200);
          process.kill(server.pid, "SIGQUIT");
          // After a pause, the server looks at its control groups.
          await makeLate(server, () => zk.exists("/"));
          await eventually(() => /this server ran late/.test(server.log()), () => server.log());
          await zk.set("/", "still writes");
        } finally {
          for (const other of others) other.abandon();
        }

        await until(() => left() > HANDLES / 2);
        await pause(2 * LOOK_EVERY); // a listener that has paused looks again meanwhile
        await eventually(async () => (await admin.ask("/health/ready")).status === 200);
        for (const [path, method] of PAGES) {
          const { status, body } = await admin.ask(path, method);
          assert.ok(status > 0 && status < 500, `${path}: ${status} ${body}`);
        }
        assert.match((await admin.ask("/")).body, /leeoniya\/uPlot/, "the console has its charts");
        assert.equal(admin.sockets.size, 1, "the operator's connection was never cut");
        assert.doesNotMatch(server.log(), /Severe|panic|Cannot read properties/);
      });
    },
  );
}
