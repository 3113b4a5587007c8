// Runs on the runtime under test: the handler of a link throws, which must end the process.

import { connect } from "node:net";
import process from "node:process";

const { HostNetwork } = await import(process.argv[2]);
const handler = {
  bytes() {
    throw new Error("a broken invariant");
  },
  drained() {},
  closed: () => process.exit(0),
};
new HostNetwork().listen({ host: "127.0.0.1", port: 0 }, (link) => {
  link.attach(handler);
  link.write(Uint8Array.of(1));
}, (at) => {
  const socket = connect(at).once("data", () => socket.end("x"));
});
