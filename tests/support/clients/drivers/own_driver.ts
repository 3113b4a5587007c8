// The driver of our own client. tests/support/libraries/driver.ts has the protocol.

import process from "node:process";
import { createInterface } from "node:readline";
import { connect, CreateMode, type ZkClient } from "../../../../lib/host/wiring/client.ts";

const STATES = { connected: "connected", suspended: "disconnected", lost: "expired" };
const sessions = new Map<string, ZkClient>();

function open(name: string, timeoutMs: number, address: string): void {
  const onEvent = ({ path }) => console.log(name, "event", path);
  const zk = connect(address, { timeoutMs, onEvent });
  zk.onStateChange((state) => console.log(name, STATES[state] ?? "disconnected"));
  sessions.set(name, zk);
}

function ask(zk: ZkClient, verb: string, path: string): Promise<unknown> {
  if (verb === "take") return zk.create(path, null, CreateMode.ephemeral);
  return verb === "write" ? zk.set(path, "") : zk.get(path, { watch: verb === "watch" });
}

createInterface({ input: process.stdin }).on("close", () => process.exit()).on("line", (line) => {
  const [name, verb, number, text] = line.split(" ");
  if (verb === "open") return open(name, Number(number), text);
  ask(sessions.get(name), verb, text).then(
    () => console.log(name, "ok", number),
    () => console.log(name, "failed", number),
  );
});
