// `zkpeer conform peer`: tests whether a server behaves as Apache ZooKeeper does among the members
// of an ensemble. The cases and the other members are in lib/tools/conform/peer; this file reads the
// options, checks the configuration and writes the results.

import process from "node:process";
import { addressText } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import { ZOOKEEPER_VERSION } from "../../base/version.ts";
import { loadConfig } from "../../server/config/config.ts";
import { chooseFrom } from "../../tools/conform/groups.ts";
import { ensembleOf } from "../../tools/conform/peer/ensemble.ts";
import { PEER_GROUPS } from "../../tools/conform/peer/groups.ts";
import { runPeerCases } from "../../tools/conform/peer/run.ts";
import type { Ensemble } from "../../tools/conform/peer/stage.ts";
import { ForeignData } from "../../tools/conform/peer/wrong.ts";
import { Tape } from "../../tools/conform/tape.ts";
import { HostClock } from "../../host/clock.ts";
import { HostNetwork, probePort } from "../../host/net/network.ts";
import { columns } from "../../base/text/table.ts";
import { runSuite } from "../../host/wiring/conform_files.ts";
import { command, Refusal } from "../frame/command.ts";
import { printComplaints, readLatin1 } from "../frame/config_files.ts";
import {
  judgeOptions,
  LIST_OPTION,
  prepareOutput,
  RELEASE,
  runOptions,
  VERDICT_OPTIONS,
  writeResults,
} from "./options.ts";
import { TestedServer } from "./peer_server.ts";
import { Progress } from "./progress.ts";

const PATIENCE_SECONDS = 5;
const QUIET_MS = 300;
/** A start takes longer than an answer. */
const START_FACTOR = 12;

export const peer = command({
  name: "conform peer",
  words: "--config zoo.cfg -- COMMAND...",
  takesChild: true,
  summary:
    "test whether a server behaves as Apache ZooKeeper does among the members of an ensemble",
  options: {
    config: {
      value: "FILE",
      help: "the zoo.cfg of the tested server, with three members at 127.0.0.1",
    },
    ...runOptions("election or sync/3", PATIENCE_SECONDS),
    as: {
      kind: RELEASE,
      help:
        `compare with this release of Java, such as 3.4 or 3.8.4; default: ${ZOOKEEPER_VERSION}`,
    },
    ...VERDICT_OPTIONS,
    slow: { help: "also run the cases that wait for initLimit or syncLimit" },
    "may-harm": { help: "also run the cases that stop some releases of Java" },
    list: LIST_OPTION,
  },
  more: `
  zkpeer conform peer --config zoo.cfg -- ./my-server zoo.cfg
  zkpeer conform peer --config zoo.cfg --only sync -- bin/zkServer.sh start-foreground ./zoo.cfg

The test starts COMMAND, ends it with SIGKILL, and plays the two other members. It removes all data
in dataDir, so it refuses a dataDir that contains more than the file myid. The output of COMMAND is
in zkpeer-conform.log there.

Exit codes: 0 every must case passed or is known to fail, 1 another failure, a case that did not run
or a known failure that passes now, 2 wrong arguments or configuration.
`,
  async run(options, io, _words, child) {
    const chosen = chooseFrom(PEER_GROUPS, options.only);
    if (options.list) {
      io.stdout.write(columns(chosen.map((one) => {
        const since = one.since === undefined ? "" : ` (since ${one.since})`;
        const slow = one.isSlow === undefined ? "" : " (--slow)";
        const harms = one.harms === undefined ? "" : ` (--may-harm: ${one.harms})`;
        return [`${one.id.padEnd(14)}${one.level}`, one.title + since + slow + harms] as const;
      })));
      return 0;
    }
    if (options.config === null) throw new Refusal("say which configuration: --config zoo.cfg");
    if (child.length === 0) throw new Refusal("say how to start the server: -- COMMAND");
    const loaded = loadConfig({
      path: options.config,
      readFile: (file) => readLatin1(io, file),
      platform: process.platform,
      readsScripts: false, // the tested server runs them itself
    });
    if (!loaded.ok) {
      printComplaints(io, loaded.complaints);
      return 2;
    }
    const ensemble = ensembleOf(loaded.config);
    await isUnused(ensemble);
    const subject = new TestedServer(child, loaded.config, io.cwd);
    const cases = chosen.filter(({ harms, isSlow }) =>
      (harms === undefined || options["may-harm"]) && (isSlow === undefined || options.slow)
    );
    prepareOutput(options, io);
    const clock = new HostClock();
    const network = new HostNetwork();
    const tape = new Tape(clock);
    using progress = new Progress(cases.length, io);
    let release = options.as;
    try {
      const results = await runSuite({
        mode: "peer",
        groups: PEER_GROUPS,
        cases,
        tested: child.join(" "),
        async run(some, ended) {
          const round = await runPeerCases(some, {
            ports: {
              network: options.pcap === null || ended === null ? network : tape.recorded(network),
              newClock: () => new HostClock(),
            },
            ensemble,
            subject,
            release,
            patienceMs: options.wait,
            quietMs: QUIET_MS,
            startMs: options.wait * START_FACTOR,
            isStopped: () => io.signal.aborted,
            ended: ended ?? undefined,
          });
          release = round.release;
          return { ...round, wire: () => tape.events };
        },
      }, judgeOptions(options, progress, io));
      if (writeResults(results, "conform peer", options, io) === 0) return 0;
      io.stderr.write(`zkpeer conform peer: the output of the server is in ${subject.logFile}\n`);
      return 1;
    } catch (error) {
      if (!(error instanceof ForeignData)) throw error;
      throw new Fault("CONFIG", error.message, {
        hint: "no case has run. COMMAND must read the same file; for zkServer.sh write ./zoo.cfg",
      });
    } finally {
      subject.clear();
    }
  },
});

/** A server that runs already would answer in place of the tested one, or lose its data. */
async function isUnused({ server, lower, higher, client }: Ensemble): Promise<void> {
  const places = [server, lower, higher].flatMap(({ quorum, election }) => [quorum, election]);
  for (const at of [...places, client]) {
    const fault = await probePort(at);
    if (fault === null) continue;
    throw new Fault("CONFIG", `${addressText(at)} is in use: ${fault.message}`, {
      hint: "stop the ensemble of this configuration first",
    });
  }
}
