// `zkpeer conform proxy`: tests whether clients get the same answers through a proxy as from the
// server behind it.

import { writeFileSync } from "node:fs";
import { isFault } from "../../base/errors.ts";
import { ZOOKEEPER_VERSION } from "../../base/version.ts";
import { choose, GROUPS } from "../../conform/groups.ts";
import { compareProxy, type ProxyResult } from "../../conform/proxy.ts";
import { failureText, jsonLine, junitReport } from "../../conform/report.ts";
import { releaseOf } from "../../conform/run.ts";
import { wholePath } from "../../host/whole_path.ts";
import { coloursFor } from "../frame/colour.ts";
import { command, Refusal } from "../frame/command.ts";
import { read } from "../frame/options.ts";
import { runOptions, SERVER } from "./options.ts";
import { hostRemote } from "../../wiring/connect.ts";

const PATIENCE_SECONDS = 5;

export const proxy = command({
  name: "conform proxy",
  words: "HOST:PORT --behind HOST:PORT",
  wordsMax: 1,
  summary: "test whether clients get the same answers through a proxy as from the server behind it",
  options: {
    behind: { kind: SERVER, help: "the server that the proxy forwards to" },
    ...runOptions("watch or create/7", PATIENCE_SECONDS),
  },
  more: `
  zkpeer conform proxy 127.0.0.1:9000 --behind 10.0.0.7:2181

The cases are those of zkpeer conform server. What the server itself does wrong is no failure here.

Exit codes: 0 the answers are the same, 1 some differ or a server cannot be reached, 2 wrong
arguments.
`,
  async run(options, io, [proxy]) {
    const say = (why: string): void => io.stderr.write(`zkpeer conform proxy: ${why}\n`);
    if (proxy === undefined || options.behind === null) {
      throw new Refusal(
        "say which proxy and which server: zkpeer conform proxy HOST:PORT --behind HOST:PORT",
      );
    }
    const cases = choose(options.only);
    const { behind } = options;
    const address = read("the proxy", SERVER, proxy);
    const ports = hostRemote();
    const release = await releaseOf(ports, behind) ?? ZOOKEEPER_VERSION;
    let result: ProxyResult;
    try {
      result = await compareProxy(cases, {
        ports,
        address,
        release,
        patienceMs: options.wait * 1000,
        isStopped: () => io.signal.aborted,
      }, behind);
    } catch (error) {
      if (!isFault(error)) throw error;
      say(error.message);
      return 1;
    }
    const { outcomes, left } = result;
    const ran = outcomes.filter((outcome) => outcome.result !== "skipped");
    const differ = ran.filter((outcome) => outcome.result === "failed");
    if (options.json) {
      for (const outcome of outcomes) io.stdout.write(`${jsonLine(outcome, release)}\n`);
    } else {
      const palette = coloursFor(io, "stdout");
      for (const outcome of differ) io.stdout.write(`${failureText(outcome, palette)}\n`);
      const same = ran.length - differ.length;
      io.stdout.write(`the same answers in ${same} of ${ran.length} cases\n`);
    }
    if (options.junit !== null) {
      writeFileSync(wholePath(io.cwd, options.junit), junitReport(outcomes, GROUPS));
    }
    for (const node of left) say(`${node} could not be removed; please delete it`);
    if (io.signal.aborted) say("stopped; not all cases were run");
    return differ.length === 0 && !io.signal.aborted ? 0 : 1;
  },
});
