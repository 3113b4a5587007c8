// One client library under load, in a Node process of its own: NAME FOLDER HOSTS. Each line of
// input names a work, and gets the requests per second. Others' clients are called with
// callbacks, which is their fastest way.

import { Buffer } from "node:buffer";
import { once } from "node:events";
import { createRequire } from "node:module";
import { join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";

const ROUND_MS = 500;
const DATA = Buffer.alloc(100, "x");
const [name, folder, hosts] = process.argv.slice(2);
const library = () => createRequire(join(folder, "package.json"))(name);

const CLIENTS = {
  async zkpeer() {
    const { connect } = await import(
      pathToFileURL(join(folder, "dist/lib/host/wiring/client.js")).href
    );
    const zk = connect(hosts);
    await zk.connected();
    return {
      get: (done) => zk.get("/").then(() => done(), done),
      set: (done) => zk.set("/", DATA).then(() => done(), done),
    };
  },
  async "node-zookeeper-client"() {
    const zk = library().createClient(hosts);
    zk.connect();
    await once(zk, "connected");
    return { get: (done) => zk.getData("/", done), set: (done) => zk.setData("/", DATA, done) };
  },
  async zookeeper() {
    const options = { connect: hosts, timeout: 30_000, debug_level: 0 };
    const zk = new (library())(options);
    zk.init(options);
    await once(zk, "connect");
    return {
      get: (done) => zk.a_get("/", false, done),
      set: (done) => zk.a_set("/", DATA, -1, done),
    };
  },
};

const client = await CLIENTS[name]();
await new Promise(client.set);

const orders = createInterface({ input: process.stdin });
orders.on("line", (line) => {
  const { call, inFlight } = JSON.parse(line);
  const began = performance.now();
  let [count, open, isOver] = [0, inFlight, false];
  setTimeout(() => (isOver = true), ROUND_MS);
  const answered = (error) => {
    if (error) throw new Error(`${name}: ${call} failed: ${error}`);
    count += 1;
    if (!isOver) client[call](answered);
    else if (--open === 0) console.log(count * 1000 / (performance.now() - began));
  };
  for (let i = 0; i < inFlight; i++) client[call](answered);
});
orders.on("close", () => process.exit());
