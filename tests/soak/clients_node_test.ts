// The two clients on npm, unmodified: node-zookeeper-client, written in JavaScript, and zookeeper,
// a binding that compiles the C client from its own sources. With Java's server and with ours.

import { join } from "node:path";
import { casesOf, compareClient } from "../support/clients/compare.ts";
import { install, scripts } from "../support/clients/install.ts";
import { NATIVE, NATIVE_CLIENT, PURE, PURE_CLIENT } from "../support/clients/npm.ts";

const cases = /^ {2}async (\w+)\(zk\) \{$/gm;

const pure = join(scripts, "node_pure.cjs");
compareClient({
  title: `npm node-zookeeper-client ${PURE}`,
  installed: await install(PURE_CLIENT),
  cases: casesOf(pure, cases),
  command: (hosts, dir) => ["node", pure, hosts, dir],
});

const native = join(scripts, "node_native.cjs");
compareClient({
  title: `npm zookeeper ${NATIVE}`,
  installed: await install(NATIVE_CLIENT),
  cases: casesOf(native, cases),
  command: (hosts, dir) => ["node", native, hosts, dir],
});
