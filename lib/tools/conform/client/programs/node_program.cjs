// Drives npm's node-zookeeper-client for `zkpeer conform client`: commands on standard input, JSON
// lines out. The package is looked up from the current folder. Arguments: the servers and the
// session timeout in milliseconds.

const { createRequire } = require("node:module");
const { join } = require("node:path");
const { createInterface } = require("node:readline");
const zookeeper = createRequire(join(process.cwd(), "package.json"))("node-zookeeper-client");
const { Event, State } = zookeeper;

const [servers, timeoutMs] = process.argv.slice(2);
const say = (line) => console.log(JSON.stringify(line));
const client = zookeeper.createClient(servers, { sessionTimeout: Number(timeoutMs) });

const STATES = new Map([
  [State.SYNC_CONNECTED, "connected"],
  [State.DISCONNECTED, "disconnected"],
  [State.EXPIRED, "expired"],
  [State.AUTH_FAILED, "authFailed"],
]);
const EVENTS = new Map([
  [Event.NODE_CREATED, 1],
  [Event.NODE_DELETED, 2],
  [Event.NODE_DATA_CHANGED, 3],
  [Event.NODE_CHILDREN_CHANGED, 4],
]);
client.on("state", (state) => say({ state: STATES.get(state) ?? state.getName() }));
const fired = (event) => say({ event: EVENTS.get(event.getType()), path: event.getPath() });

/** Each calls its last argument with an error or with results. */
const VERBS = {
  create: ([path, data = ""], done) =>
    client.create(path, Buffer.from(data), (error, made) => done(error, { path: made })),
  delete: ([path], done) => client.remove(path, (error) => done(error, {})),
  exists: ([path, watch], done) => {
    const answer = (error, stat) => done(error, { exists: Boolean(stat) });
    if (watch) client.exists(path, fired, answer);
    else client.exists(path, answer);
  },
  get: ([path, watch], done) => {
    const answer = (error, data) => done(error, { data: String(data) });
    if (watch) client.getData(path, fired, answer);
    else client.getData(path, answer);
  },
  set: ([path, data = ""], done) =>
    client.setData(path, Buffer.from(data), (error, stat) => done(error, stat)),
  children: ([path, watch], done) => {
    const answer = (error, children) => done(error, { children });
    if (watch) client.getChildren(path, fired, answer);
    else client.getChildren(path, answer);
  },
  multi: (parts, done) => {
    const transaction = client.transaction();
    for (const part of parts) {
      const [kind, path] = part.split(":");
      if (kind === "create") transaction.create(path);
      else transaction.remove(path);
    }
    transaction.commit((error, results) => {
      if (!Array.isArray(results)) return done(error, {});
      done(null, { errors: results.map((result) => result.err ?? 0) });
    });
  },
  auth: ([scheme, id], done) => {
    client.addAuthInfo(scheme, Buffer.from(id));
    done(null, {});
  },
  close: (_, done) => {
    client.once("disconnected", () => done(null, {}));
    client.close();
  },
};

createInterface({ input: process.stdin }).on("line", (line) => {
  const [number, verb, ...words] = line.split(" ");
  const to = Number(number);
  if (!Object.hasOwn(VERBS, verb)) return say({ to, unknown: true });
  VERBS[verb](words, (error, answer) => {
    if (error) say({ to, error: error.getCode?.() ?? error.message });
    else say({ to, ...answer });
  });
}).on("close", () => process.exit());
client.connect();
