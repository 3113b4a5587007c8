// A thousand clients send or read 900 kB each at once, at servers in real memory groups of 512 MiB.
// A row writes up to 2 GB of log for each server.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { procText } from "../../lib/host/system/proc.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { ask, dataOf, PlainClient } from "../support/clients/plain_client.ts";
import { withServers } from "../support/servers/herds.ts";
import { memoryGroup, memoryGroupProblem } from "../support/servers/memory_group.ts";

const CLIENTS = 1000;
const ZNODES = 100;
const DATA = randomBytes(900_000);

async function open({ host, port, authority }, count) {
  const tls = authority === undefined ? null : { ca: authority, checkServerIdentity() {} };
  const clients = [];
  while (clients.length < count) {
    const more = Array.from(
      { length: Math.min(50, count - clients.length) },
      () => PlainClient.open({ host, port }, { tls, timeoutMs: 600_000 }),
    );
    clients.push(...await Promise.all(more));
  }
  return clients;
}

async function write(client, i) {
  assert.equal((await client.call(ask.set(`/${i % ZNODES}`, DATA))).err, 0);
}

async function read(client, i) {
  const reply = await client.call(ask.get(`/${i % ZNODES}`));
  assert.ok(reply.err === 0 && dataOf(reply).equals(DATA), `${reply.err}`);
}

/** Each call gives its error, or undefined. The pauses let this process serve its sockets. */
async function started(parts) {
  const calls = [];
  for (let i = 0; i < CLIENTS; i++) {
    for (const [clients, call] of parts) calls.push(call(clients[i], i).catch((error) => error));
    if (i % 20 === 0) await setImmediate();
  }
  return calls;
}

/** More than the tree can take. */
async function create(client, i) {
  const { err } = await client.call(ask.create(`/new${i}`, DATA));
  assert.ok(err === 0 || err === ErrorCode.SYSTEMERROR, `${err}`);
}

for (const [count, port] of [[1, "plain"], [1, "secure"], [3, "plain"], [3, "secure"]]) {
  const name = count === 1 ? "a standalone server" : "an ensemble";
  const title = `the ${port} port of ${name} loses no client of a crowd in 512 MiB`;
  it(title, { skip: memoryGroupProblem() }, async (t) => {
    await using first = memoryGroup(512);
    await using second = memoryGroup(512);
    await using third = memoryGroup(512);
    const groups = [first, second, third];
    const inside = (command, i) => groups[i].inside(...command);
    await withServers({ count, runtime: "deno", inside }, async (servers) => {
      const modes = await Promise.all(servers.map(({ srvr }) => srvr()));
      // The leader also has to keep what its followers pass on.
      const targets = servers.filter((_, i) => !modes[i].includes("Mode: leader"));
      const crowd = async () =>
        (await Promise.all(targets.map((one) => open(one[port], CLIENTS / targets.length))))
          .flat();
      const [writers, readers] = [await crowd(), await crowd()];
      const step = async (what, ...parts) => {
        const began = Date.now();
        const results = await Promise.all(await started(parts));
        const peaks = servers.map(({ child }) =>
          /VmHWM:\s*(\d+)/.exec(procText(`${child.pid}/status`))?.[1] >> 10
        );
        t.diagnostic(`${what}: ${Date.now() - began} ms, at most ${peaks} MiB with the code`);
        for (const [i, { child }] of servers.entries()) {
          assert.deepEqual([groups[i].kills(), child.exit()], [0, null], what);
          assert.doesNotMatch(child.log(), /closing a client connection/);
        }
        const failed = results.filter((error) => error !== undefined);
        const warnings = servers.flatMap(({ child }) => child.log().match(/.* - (WARN|ERROR).*/g))
          .filter((line) => line !== null && !/slow request| late /.test(line));
        assert.equal(failed.length, 0, [failed[0], ...warnings].join("\n"));
      };
      try {
        for (let i = 0; i < ZNODES; i++) await writers[0].call(ask.create(`/${i}`, DATA));
        if (count === 1) await step("writers", [writers, write]);
        if (count === 1) await step("readers", [readers, read]);
        await step("both", [readers, read], [writers, write]);
        await step("writers that fill the tree", [writers, create]);
      } finally {
        for (const { socket } of [...writers, ...readers]) socket.destroy();
      }
    });
  });
}
