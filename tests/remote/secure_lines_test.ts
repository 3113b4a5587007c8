// A member whose line names only a port of the other kind, with or without TLS, is not called down.

import assert from "node:assert/strict";
import { it } from "node:test";
import { statusOf } from "../../lib/tools/status/status.ts";
import { HostClock } from "../../lib/host/clock.ts";
import { HostRandom } from "../../lib/host/random.ts";
import { Monitor } from "../../lib/tools/remote/monitor.ts";
import { findTarget } from "../../lib/tools/remote/target.ts";

const SRVR = "Zookeeper version: 3.10.0-x\nLatency min/avg/max: 0/0/0\nConnections: 1\n" +
  "Outstanding: 0\nZxid: 0x100000001\nNode count: 5\n";

/** Member 3 leads. Each has the kinds of ports in `kinds`; its line names all but a "static" one. */
async function look(kinds, { hasStores, isOneHost, isFile }) {
  const members = kinds.map((kind, i) => {
    const step = isOneHost ? i : 0;
    const [plain, tls] = [2181 + step, 2281 + step];
    const ends = {
      plain: `;${plain}`,
      tls: `;;${tls}`,
      both: `;${plain};${tls}`,
      static: `;;${tls}`,
    };
    return {
      sid: i + 1,
      host: isOneHost ? "h" : `h${i}`,
      plain: kind === "tls" ? null : plain,
      tls: kind === "plain" ? null : tls,
      end: ends[kind],
    };
  });
  const lines = members.map(({ sid, host, end }) =>
    `server.${sid}=${host}:288${sid}:388${sid}${end}\n`
  ).join("");
  const answer = ({ host, port }, word) => {
    const member = members.find((one) => one.host === host && [one.plain, one.tls].includes(port));
    if (member === undefined) return { state: "unreachable", why: "connection refused" };
    if ((port === member.tls) !== hasStores) {
      return { state: hasStores ? "lacks-tls" : "needs-tls", why: "" };
    }
    if (word === "srvr") return `${SRVR}Mode: ${member.sid === 3 ? "leader" : "follower"}\n`;
    if (word === "conf") return `serverId=${member.sid}\nmembership: \n${lines}version=0\n`;
    return { state: "refusing", why: "" };
  };
  const network = {};
  const remote = {
    network,
    plainNetwork: hasStores ? {} : network,
    newClock: () => new HostClock(),
    random: new HostRandom(),
  };
  const [{ host, plain, tls }] = members;
  const target = isFile
    ? findTarget("zoo.cfg", remote, () => lines)
    : findTarget(`${host}:${hasStores ? tls : plain}`, remote, () => null);
  const ask = (_remote, { client }, word) => Promise.resolve(answer(client, word));
  const status = statusOf(await new Monitor(target, { ask }).look(), 0);
  return { members, status };
}

it("each member is asked if it has a port of our kind, and else is unknown, never down", async () => {
  for (
    const [hasStores, isOneHost, isFile] of [0, 1, 2, 3, 4, 5, 6, 7].map((n) =>
      [1, 2, 4].map((bit) => (n & bit) > 0)
    )
  ) {
    const kinds = ["plain", "tls", "both", ...isOneHost ? [] : ["static"]];
    for (const row of kinds.flatMap((a) => kinds.map((b) => ["both", a, b]))) {
      const how = { hasStores, isOneHost, isFile };
      const { members, status } = await look(row, how);
      const canAsk = members.map((member) => member[hasStores ? "tls" : "plain"] !== null);
      assert.deepEqual(
        [status.verdict, status.members.map(({ role }) => role)],
        [
          canAsk.includes(false) ? "degraded" : "healthy",
          canAsk.map((can, i) => !can ? "unknown" : i === 2 ? "leader" : "follower"),
        ],
        `${row} ${JSON.stringify(how)}`,
      );
    }
  }
});
