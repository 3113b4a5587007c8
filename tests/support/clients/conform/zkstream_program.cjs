// Drives npm's zkstream for `zkpeer conform client`: commands on standard input, JSON lines out. The
// package is looked up from the current folder. It has no logins, no multi and no root path.

const { createRequire } = require("node:module");
const { join } = require("node:path");
const { createInterface } = require("node:readline");
const { Client } = createRequire(join(process.cwd(), "package.json"))("zkstream");

const [list, timeoutMs] = process.argv.slice(2);
if (list.includes("/")) process.exit(127);
const say = (line) => console.log(JSON.stringify(line));
const servers = list.split(",").map((one) => one.split(":"))
  .map(([address, port]) => ({ address, port: Number(port) }));
const client = new Client({ servers, sessionTimeout: Number(timeoutMs) });
client.on("connect", () => say({ state: "connected" }));
client.on("disconnect", () => say({ state: "disconnected" }));
client.on("expire", () => say({ state: "expired" }));

/** A watcher first tells the present state, which is the answer, and then each change. */
function watch(path, events, answerOf, done) {
  let isAnswered = false;
  for (const [name, event] of Object.entries(events)) {
    client.watcher(path).on(name, (value) => {
      if (isAnswered) return say({ event, path });
      isAnswered = true;
      done(null, answerOf(value));
    });
  }
}

const read = (method, events, answerOf) => ([path, isWatched], done) =>
  isWatched
    ? watch(path, events, answerOf, done)
    : client[method](path, (error, value) => done(error, answerOf(value)));

const VERBS = {
  create: ([path, data], done) =>
    client.create(path, Buffer.from(data), {}, (error, made) => done(error, { path: made })),
  // The library does not tell the new version.
  set: ([path, data], done) =>
    client.set(path, Buffer.from(data), -1, (error) => done(error, { version: 0 })),
  get: read("get", { dataChanged: 3 }, (data) => ({ data: String(data) })),
  exists: read("stat", { created: 1, deleted: 2 }, (stat) => ({ exists: stat !== undefined })),
  children: read("list", { childrenChanged: 4 }, (children) => ({ children })),
  close: (_, done) => {
    client.once("close", () => done(null, {}));
    client.close();
  },
};

createInterface({ input: process.stdin }).on("line", (line) => {
  const [number, verb, ...words] = line.split(" ");
  const to = Number(number);
  if (!Object.hasOwn(VERBS, verb)) return say({ to, unknown: true });
  VERBS[verb](words, (error, answer) => say({ to, ...error ? { error: error.message } : answer }));
}).on("close", () => process.exit());
