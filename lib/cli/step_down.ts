// `zkpeer step-down`: moves the leadership to another member, without stopping any.

import { healthOf, mayStop } from "../tools/status/health.ts";
import { type EnsembleView, leaderOf, sidsOf, withRole } from "../tools/status/ensemble_view.ts";
import { addressText } from "../base/address.ts";
import type { Sid } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import { Monitor, TESTS_MS } from "../tools/remote/monitor.ts";
import { askToStepDown, nextLeader } from "../tools/remote/step_down.ts";
import { USUAL_PORTS } from "../tools/remote/target.ts";
import { readable } from "../base/text/safe.ts";
import { command, Refusal } from "./frame/command.ts";
import { PORT, SID } from "../base/text/kinds.ts";
import { ENSEMBLE_OPTIONS, ENSEMBLE_WORD, ensembleOf } from "./frame/target.ts";

/** A Java member with a large tree needs some time until it leads. */
const ELECTION_MS: Millis = 60_000;

export const stepDown = command({
  name: "step-down",
  summary: "move the leadership to another member",
  ...ENSEMBLE_WORD,
  options: {
    to: { kind: SID, help: "the member that is to lead; by default the others choose" },
    ...ENSEMBLE_OPTIONS,
    "admin-port": {
      kind: PORT,
      help:
        `port of the leader's AdminServer; by default that in the zoo.cfg, or ${USUAL_PORTS.admin}`,
    },
  },
  more: "The leader must be a zkpeer with an AdminServer. If the ensemble hides anything, " +
    "name localhost on the leader's machine, or log in as the super user. The password of --sasl " +
    "is sent only over TLS; give it with --auth to send it in the clear. " +
    "The exit code is 0 only when the wanted member leads.",
  async run(options, io, words) {
    const end = (code: number, text: string): number => {
      if (code === 0) io.stdout.write(`${text}\n`);
      else io.stderr.write(`zkpeer step-down: ${readable(text)}\n`);
      return code;
    };
    const { to, "admin-port": adminPort } = options;
    const target = ensembleOf(
      { ...options, "admin-port": adminPort ?? USUAL_PORTS.admin },
      io,
      words,
    );
    const within = options.timeout;
    const monitor = new Monitor(target, { within, testsWithin: TESTS_MS, isThorough: true });
    const view = await monitor.look();
    const places = monitor.serving.flatMap(({ sid, probe }) =>
      sid === null ? [] : { ...probe.place, sid }
    );
    const leader = places.find(({ sid }) => sid === leaderOf(view.members)?.sid);
    if (leader === undefined) return end(1, whyNoLeader(view));
    const name = `member ${leader.sid}`;
    if (to === leader.sid) {
      const hasQuorum = view.rule?.holds(sidsOf(withRole(view.members, "leader", "follower")));
      if (hasQuorum) return end(0, `${name} leads already`);
      return end(1, `${name} says that it leads, but no quorum was seen; ${SEE_STATUS}`);
    }
    const refusal = whyStay(view, leader.sid, to);
    if (refusal !== null) return end(1, `${name} still leads: ${refusal}`);
    if (io.signal.aborted) return end(1, `${name} still leads: the command was interrupted`);

    const hasCertificate = options["key-store"] !== null;
    const quorumPorts = (monitor.membership?.members.get(leader.sid)?.addresses ?? [])
      .map(({ host, quorumPort }) => addressText({ host, port: quorumPort }));
    // A zoo.cfg names the port of only one member, so the option counts too.
    const adminPorts = [...new Set([adminPort, leader.admin?.port])].flatMap((port) => port || []);
    const asked = { leader, adminPorts, quorumPorts, successor: to, hasCertificate, within };
    const answer = await askToStepDown(target, asked);
    if (answer.kind === "refused") return end(1, `${name} did not step down: ${answer.why}`);
    if (answer.kind === "unknown") {
      return end(1, `${name} may have stepped down: ${answer.why}; ${SEE_STATUS}`);
    }
    const next = await nextLeader(target, places, ELECTION_MS, io.signal);
    const left = `${name} has stepped down`;
    if (next === null) return end(1, `${left}, but no leader was seen; ${SEE_STATUS}`);
    if (next === leader.sid) return end(1, `${left}, but was elected again; ${SEE_STATUS}`);
    if (to !== null && next !== to) return end(1, `${left}, but member ${next} leads, not ${to}`);
    return end(0, `${left}; member ${next} leads`);
  },
});

const SEE_STATUS = "see zkpeer status";

function whyNoLeader(view: EnsembleView): string {
  if (withRole(view.members, "standalone").length > 0) {
    return "the server stands alone, so no other can lead";
  }
  const { findings } = healthOf(view);
  const worst = findings.find(({ members }) => members.length > 0) ?? findings.at(0);
  const cause = worst === undefined ? "" : `: ${worst.reason}; ${worst.advice}`;
  return `no single leader was found${cause}; ${SEE_STATUS}`;
}

/** What can be seen from outside. The leader checks again what it knows itself. */
function whyStay(view: EnsembleView, leader: Sid, to: Sid | null): string | null {
  const voters = view.rule?.voters;
  if (to !== null && voters?.has(to) === false) {
    throw new Refusal(`member ${to} cannot lead; the voters are ${[...voters].join(", ")}`);
  }
  if (leaderOf(view.members)?.facts.isZkpeer !== true) {
    return "it is a Java server, which cannot step down; restart it to get another leader";
  }
  if (to !== null && !withRole(view.members, "follower").some(({ sid }) => sid === to)) {
    return `member ${to} was not seen to follow it; ${SEE_STATUS}`;
  }
  const { isSafe, reason } = mayStop(view, leader);
  return isSafe ? null : `the others could not take over: ${reason}`;
}
