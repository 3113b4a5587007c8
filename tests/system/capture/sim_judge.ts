// Holds the findings about a simulated run against what really happened in it.

import assert from "node:assert/strict";
import { headlines } from "../../../lib/tools/capture/output/findings.ts";
import { decodeAll } from "../../capture/capture_damage.ts";
import { FAULTS, recordedRun } from "./sim_run.ts";

/** A finding's times may be this far from those of the truth. */
const SLACK_MS = 60;
/** The faults that the times of encrypted records show. */
const BY_TIMES = ["a crash", "a stop", "a pause", "a member without a network", "no quorum"];
const kindOf = ({ what, cause }) => cause === null ? what : `${what}: ${cause}`;

/** The false statements about one seed, seen from each machine in turn. */
export async function falsehoodsOf(seed, isEncrypted = false) {
  const truth = await recordedRun(seed, isEncrypted);
  const { name, recorder, nodes, begin } = truth;
  const wrong = [];
  for (const host of [null, ...nodes.map((node) => node.host), "10.0.1.1", "10.0.1.2"]) {
    const { facts } = decodeAll(recorder.capture(begin, host));
    const say = (what) => wrong.push(`seed ${seed}, ${name}, at ${host ?? "the switch"}: ${what}`);
    const origin = Number(facts.origin / 1000n - 1_700_000_000_000_000n) / 1000;
    const { findings } = facts;
    for (const finding of findings) {
      try {
        assert.notEqual(name, "none", "nothing was wrong");
        judge(finding, origin, truth);
      } catch (error) {
        say(`${finding.text}. Guess: ${finding.guess}. But ${error.message.split("\n")[0]}`);
      }
    }
    const { cause } = FAULTS[name];
    if (
      host === null && cause && (!isEncrypted || BY_TIMES.includes(name)) &&
      !cause.test(findings.map(kindOf).join())
    ) {
      say(`the cause is not first in [${findings.map(kindOf).join(", ")}]`);
    }
    if (/healthy/.test(headlines(facts)[1]) && isVisible(truth, host)) say("it is called healthy");
  }
  return wrong;
}

/** Whether this machine has had a failed dial, or a leader or follower has lost its role beside it. */
function isVisible({ recorder, samples, nodes, begin }, host) {
  const own = nodes.findIndex((node) => node.host === host);
  const isUsual = ({ to, result }) => to.port === 2888 && result === "refused";
  const end = samples.at(-1).at - 2000;
  const hasFailed = recorder.failures.some((one) =>
    one.at > begin && one.at < end && !isUsual(one) && (host === null || one.from === host)
  );
  const [first] = samples;
  const sees = (i) => host === null || i === own || first.nodes[own]?.role === "leader";
  return hasFailed ||
    samples.some(({ at, nodes }) =>
      at < end && nodes.some(({ role }, i) => sees(i) && role !== first.nodes[i].role)
    );
}

function judge(finding, origin, truth) {
  const [from, until] = [finding.from, finding.until].map((ns) => origin + ns / 1e6);
  const between = (a, b) =>
    truth.samples.filter(({ at }) => at >= a - SLACK_MS && at <= b + SLACK_MS);
  const { text, guess } = finding;
  /** The member that these words name, by its id or its address. */
  const member = (words) => {
    const number = /^(?:server\.|10\.0\.0\.)(\d)/.exec(words)?.[1];
    assert.ok(number, `"${words}" is no member`);
    return number - 1;
  };
  const ever = (i, claim, a = from, b = until) =>
    between(a, b).some(({ nodes }) => claim(nodes[i]));
  const isCut = (i, a = from, b = until) =>
    between(a, b).some(({ isCut }) => isCut[i].includes(true) || isCut.some((row) => row[i]));
  for (const [, a, b, c, d] of text.matchAll(NAMED)) {
    assert.equal(a ?? c, b ?? d, "the name is wrong");
  }
  if (guess?.startsWith("its process ended, because")) {
    const i = member(text.replace(/^leader /, ""));
    assert.ok(ever(i, ({ hasEnded }) => hasEnded, from, from + 1000), "its process did not end");
  }
  assert.ok(finding.check, "it does not say what to check");
  assert.ok(finding.what in JUDGES, "no fault of this kind was made");
  JUDGES[finding.what]({ ...finding, from, until, truth, between, member, ever, isCut });
}

const NAMED =
  /10\.0\.0\.(\d)(?::\d+)? \((?:probably )?server\.(\d)\)|server\.(\d) \(10\.0\.0\.(\d)/g;
const msOf = (words) => parseFloat(words) * (words.endsWith(" ms") ? 1 : 1000);
const lacksRole = ({ role }) => role === null;
const isStill = ({ role, isPaused }) => role === null || isPaused;

function failedDials({ text, cause, from, until, truth }) {
  const ports = [...text.split(/ refused | never answered /)[0].matchAll(/[\d.]+:\d+/g)].flat();
  const result = cause === "refused" ? cause : "dropped";
  const real = truth.recorder.failures.filter(({ at, to, result: one }) =>
    one === result && at >= from - 1 && at <= until + 1 &&
    (/ more /.test(text) || ports.includes(`${to.host}:${to.port}`))
  );
  const said = Number(/(\d+) connections? from/.exec(text)[1]);
  assert.ok(said <= real.length, `only ${real.length} dials were ${result}`);
}

function lostItsRole({ text, member, ever, from, until }) {
  assert.ok(
    ever(member(text), isStill, from, until + 3000) || ever(member(text), lacksRole, from - 200),
    "it served",
  );
}

const JUDGES = {
  "unreachable member": failedDials,
  "unreachable server": failedDials,
  "follower left": lostItsRole,
  "failed sync": lostItsRole,
  "repeated sync": lostItsRole,
  "not joined": lostItsRole,

  "no leader"({ text, member, between, from, until }) {
    const named = text.split(" found ")[0].match(/server\.\d|10\.0\.0\.\d/g).map(member);
    const hasOne = (i) => between(from + 500, until - 500).some(({ nodes }) => nodes[i].role);
    assert.ok(!named.some(hasOne), "it had one");
  },

  "leader change"({ text, cause, from, until, between, member, ever, isCut, truth }) {
    const epochs = between(from, until).flatMap(({ nodes }) => nodes.map(({ zxid }) => zxid));
    const [, old, next] =
      /^leader (\S+).*?(?:; (\S+)[^;]* (?:leads|with a follower) |$)/.exec(text) ?? [];
    if (old === undefined) {
      return assert.ok(new Set(epochs.filter(Boolean).map((z) => z >> 32n)).size > 1, "no change");
    }
    const leads = ({ role }) => role === "leader";
    const i = member(old);
    assert.ok(ever(i, leads, from - 3000, from), `${old} did not lead`);
    assert.ok(ever(i, isStill, from, until + 3000), `${old} led on`);
    if (next) assert.ok(ever(member(next), leads, until, until), `${next} did not lead then`);
    const isPaused = ever(i, (node) => node.isPaused);
    if (cause === "cut off") assert.ok(isCut(i), "it was not cut off");
    if (cause === "silent") assert.ok(isPaused || (isCut(i) && /fell silent/.test(text)), "it ran");
    if (cause === "ended") assert.ok(ever(i, lacksRole, from, from) && !isPaused, "it did not end");
    for (const [, gone] of text.matchAll(/(\S+) (?:left|fell silent)[,;]/g)) {
      // The leader is judged above. Its last packet may come some time before its pause.
      if (gone === old) continue;
      const isGone = ever(member(gone), isStill, from - 3000, from) || isCut(member(gone));
      assert.ok(isGone, `${gone} stayed`);
    }
    if (/ leads /.test(text)) {
      assert.ok(
        !ever(member(next), leads, until - 500, until - 500) || next === old,
        "it led before",
      );
    }
    const gap = /no write was committed for (?:at least )?([\d.]+ m?s)/.exec(text)?.[1];
    if (gap) {
      assert.ok(longestGap(between(from - 1000, Infinity)) > msOf(gap) - SLACK_MS, "one was");
    }
    const [, back, expired] = /(\d+) sessions? reconnected, (\w+) expired/.exec(text) ?? [];
    assert.ok(!(back > truth.returns.filter((at) => at > from).length), "fewer came back");
    if (back) assert.ok(expired === "none" || expired <= truth.expired.length, "fewer expired");
  },

  "not acknowledged"({ text, truth, member, isCut }) {
    const hasClient = /client 10/.test(text);
    const isTrue = hasClient
      ? truth.name === "a client without a network"
      : isCut(member(/server\.\d|10\.0\.0\.\d/.exec(text)[0]));
    assert.ok(isTrue, "nothing was cut");
  },

  "no answer"({ text, member, between, from, until, isCut, truth }) {
    const i = member(text.replace("no packet passed between ", ""));
    const isHeld = ({ nodes }) => isStill(nodes[i]) || nodes.some(({ isPaused }) => isPaused);
    const isAnyCut = truth.nodes.some((_, other) => isCut(other));
    const isTrue = between(from, until).some(isHeld) || isAnyCut ||
      /client without/.test(truth.name);
    assert.ok(isTrue, "it could answer");
  },

  "slow member"({ text, guess, member, ever, isCut }) {
    const i = member(text);
    if (/^its disk is slow, because/.test(guess)) {
      assert.ok(ever(i, ({ isSlow }) => isSlow), "its disk was fast");
    }
    const isSlow = ever(i, (node) => node.isSlow || node.isPaused) || isCut(i);
    assert.ok(isSlow, "it was not slow");
  },

  "expired session"({ session, cause, truth }) {
    assert.ok(truth.expired.some((one) => one.session === session), "that session lived");
    if (cause === "silent") assert.match(truth.name, /client|pause/, "its client ran");
  },

  "closed before a reply"({ text, cause, member, ever }) {
    assert.ok(cause !== "zxid" && cause !== "limit", "no limit was reached, and no data was lost");
    const i = member(/10\.0\.0\.\d/.exec(text)[0]);
    assert.ok(ever(i, isStill) || cause === "never used" || cause === "member", "it served");
  },

  "closed connection"({ cause, text, member, ever, truth }) {
    assert.ok(!["idle", "age", "foreign reset"].includes(cause), "there was no proxy");
    const i = member(/10\.0\.0\.\d/.exec(text)[0]);
    if (cause === "all at once") assert.ok(ever(i, isStill), "it served");
    if (cause === "silent client") assert.match(truth.name, /client|pause/, "its client ran");
  },

  "reconnect loop"({ cause }) {
    assert.equal(cause, "was refused");
  },
};

/** The longest time in which no leader's zxid has counted a txn. */
function longestGap(samples) {
  let [newest, since, longest] = [0n, samples[0].at, 0];
  for (const { at, nodes } of samples) {
    longest = Math.max(longest, at - since);
    for (const { zxid } of nodes) {
      if (zxid > newest && BigInt.asUintN(32, zxid) > 0n) [newest, since] = [zxid, at];
    }
  }
  return longest;
}
