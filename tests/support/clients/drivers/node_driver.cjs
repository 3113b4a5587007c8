// The driver of node-zookeeper-client. tests/support/libraries/driver.ts has the protocol. The
// argument is the folder in which the library is installed.

const process = require("node:process");
const { Buffer } = require("node:buffer");
const { createInterface } = require("node:readline");
const zookeeper = require(`${process.argv[2]}/node_modules/node-zookeeper-client`);

const sessions = new Map();

function open(name, sessionTimeout, address) {
  const zk = zookeeper.createClient(address, { sessionTimeout });
  for (const state of ["connected", "disconnected", "expired"]) {
    zk.on(state, () => console.log(name, state));
  }
  zk.connect();
  sessions.set(name, zk);
}

function ask(name, verb, number, path) {
  const zk = sessions.get(name);
  const done = (error) => console.log(name, error ? "failed" : "ok", number);
  if (verb === "take") zk.create(path, zookeeper.CreateMode.EPHEMERAL, done);
  else if (verb === "write") zk.setData(path, Buffer.from("x"), done);
  else if (verb === "watch") zk.getData(path, () => console.log(name, "event", path), done);
  else zk.getData(path, done);
}

createInterface({ input: process.stdin }).on("close", () => process.exit()).on("line", (line) => {
  const [name, verb, number, text] = line.split(" ");
  if (verb === "open") open(name, Number(number), text);
  else ask(name, verb, number, text);
});
