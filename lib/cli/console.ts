// `zkpeer console`: serves the console of any ensemble on this machine's loopback address.

import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { addressText } from "../base/address.ts";
import { consoleSite } from "../tools/console/site.ts";
import { httpServer } from "../host/net/http.ts";
import { listenFault } from "../host/system_errors.ts";
import { readable } from "../base/text/safe.ts";
import { chartLibrary } from "../host/wiring/chart_library.ts";
import { command, Refusal } from "./frame/command.ts";
import { PORT } from "../base/text/kinds.ts";
import { ENSEMBLE_OPTIONS, ENSEMBLE_WORD, ensembleOf } from "./frame/target.ts";

const HOST = "127.0.0.1";
const IDLE_MS = 30_000;

export const webConsole = command({
  name: "console",
  summary: "show an ensemble in a browser: health, charts, sessions, load and the tree",
  ...ENSEMBLE_WORD,
  options: {
    port: { kind: PORT, fallback: 8181, help: "where to listen on 127.0.0.1; 0 for any free port" },
    ...ENSEMBLE_OPTIONS,
  },
  more: "The console only reads. It uses --sasl and --auth only to find the members. " +
    "It reads the tree with the login that the visitor types into the page.",
  async run(options, io, words) {
    const site = consoleSite(ensembleOf(options, io, words), {
      asking: { within: options.timeout },
      hosts: [],
      hostAdvice: "open it as localhost",
      treeRefusal: null,
      charts: chartLibrary(),
      failed: (error) => io.stderr.write(`zkpeer console: ${readable(String(error))}\n`),
    });
    const server = httpServer(site, IDLE_MS).listen(options.port, HOST);
    await once(server, "listening").catch((error) => {
      const { message } = listenFault(error, addressText({ host: HOST, port: options.port }));
      throw new Refusal(`--port ${options.port}: ${message}`);
    });
    const { port } = server.address() as AddressInfo;
    io.stdout.write(`the console is at http://${HOST}:${port}/ until Ctrl-C\n`);
    if (!io.signal.aborted) await once(io.signal, "abort");
    server.close();
    server.closeAllConnections();
    return 0;
  },
});
