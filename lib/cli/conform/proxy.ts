// `zkpeer conform proxy`: tests whether clients get the same answers through a proxy as from the
// server behind it.

import { addressText } from "../../base/address.ts";
import { ZOOKEEPER_VERSION } from "../../base/version.ts";
import { choose, GROUPS } from "../../tools/conform/groups.ts";
import { compareProxy, proxyReport } from "../../tools/conform/proxy.ts";
import { PATIENCE_SECONDS, releaseOf } from "../../tools/conform/run.ts";
import { runSuite } from "../../host/wiring/conform_files.ts";
import { hostRemote } from "../../host/wiring/connect.ts";
import { command, Refusal } from "../frame/command.ts";
import { read } from "../../base/text/options.ts";
import {
  isUnreached,
  judgeOptions,
  prepareOutput,
  runOptions,
  SERVER,
  writeResults,
} from "./options.ts";
import { Progress } from "./progress.ts";
import { runCommand } from "./restart.ts";
import { isSameAddress } from "./same_address.ts";

export const proxy = command({
  name: "conform proxy",
  words: "HOST:PORT --behind HOST:PORT",
  wordsMax: 1,
  summary: "test whether clients get the same answers through a proxy as from the server behind it",
  options: {
    behind: { kind: SERVER, help: "the server that the proxy forwards to" },
    ...runOptions("watch or create/7", PATIENCE_SECONDS),
    restart: {
      value: "COMMAND",
      help: "shell command that stops the proxy if it runs, starts it, and ends",
    },
  },
  more: `
  zkpeer conform proxy 127.0.0.1:9000 --behind 10.0.0.7:2181

The cases are those of zkpeer conform server. What the server itself does wrong is no failure here.

Exit codes: 0 the answers are the same or known to differ, 1 others differ, a known difference is
gone, a case did not run, or a server cannot be reached, 2 wrong arguments.
`,
  async run(options, io, [proxy]) {
    if (proxy === undefined || options.behind === null) {
      throw new Refusal(
        "say which proxy and which server: zkpeer conform proxy HOST:PORT --behind HOST:PORT",
      );
    }
    const cases = choose(options.only);
    const { behind, restart } = options;
    const address = read("the proxy", SERVER, proxy);
    prepareOutput(options, io);
    if (await isSameAddress(address, behind)) {
      throw new Refusal(
        `${addressText(address)} and --behind ${addressText(behind)} are the same address, ` +
          "so nothing would be compared",
      );
    }
    const ports = hostRemote();
    const release = await releaseOf(ports, behind) ?? ZOOKEEPER_VERSION;
    using progress = new Progress(cases.length, io);
    try {
      const results = await runSuite({
        mode: "proxy",
        groups: GROUPS,
        cases,
        tested: `the proxy ${addressText(address)}`,
        text: proxyReport,
        async run(some, ended) {
          const { outcomes, left, isGone } = await compareProxy(some, {
            ports,
            address,
            release,
            patienceMs: options.wait,
            restart: restart === null ? undefined : () => runCommand(restart, io.cwd),
            progressed: ended === null ? undefined : (text) => progress.show(text),
            isStopped: () => io.signal.aborted,
          }, behind);
          for (const outcome of outcomes) ended?.(outcome, release);
          return { outcomes, release, left, isGone };
        },
      }, { ...judgeOptions(options, progress, io), strict: true });
      return writeResults(results, "conform proxy", options, io);
    } catch (error) {
      if (!isUnreached(error)) throw error;
      io.stderr.write(`zkpeer conform proxy: ${error.message}\n`);
      return 1;
    }
  },
});
