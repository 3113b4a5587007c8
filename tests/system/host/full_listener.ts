// Run by tests/system/host/network_test.ts with few file handles, and the name of a transport. It
// echoes, and prints its port. After the byte 1 it uses up all handles, and frees them half a
// second later.

import { closeSync, openSync } from "node:fs";
import { devNull } from "node:os";
import process from "node:process";
import { TRANSPORTS } from "../../support/transports.ts";

function useUpHandles() {
  const taken = [];
  try {
    for (;;) taken.push(openSync(devNull, "r"));
  } catch {
    setTimeout(() => taken.forEach((handle) => closeSync(handle)), 500);
  }
}

// As a server does. Deno would otherwise set up its signals later, and fail without a handle.
process.on("SIGTERM", () => process.exit(0));
TRANSPORTS[process.argv[2]]().listen({ host: "127.0.0.1", port: 0 }, (link) => {
  const bytes = (chunk) => {
    if (chunk[0] === 1) useUpHandles();
    link.write(chunk);
  };
  link.attach({ bytes, drained() {}, closed() {} });
}, ({ port }) => console.log(String(port)));
