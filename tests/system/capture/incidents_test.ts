// Recordings of incidents on Java servers, on which an earlier summary said something false or
// missed the cause. The expected values are those of the servers' logs.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { it } from "node:test";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import { runHere } from "../../support/fakes/io.ts";
import { damage, DAMAGES, pcapFile } from "../../capture/capture_build.ts";
import { decodeAll, framesOf } from "../../capture/capture_damage.ts";

const FOLDER = fileURLToPath(new URL("../../../fixtures/captures/by_hand/", import.meta.url));

async function summaryOf(name) {
  const { out } = await runHere(["decode", "-f", "summary", `${FOLDER}${name}.pcap.gz`]);
  return out.replace(/\s+/g, " ");
}

it("a session lives on although a deposed leader proposes its end and refuses it", async () => {
  const summary = await summaryOf("deposed_leader");
  assert.match(summary, /silent for at least 10.01 s.* 2 sessions reconnected, none expired/);
  assert.match(summary, / sessions moved 3 packets /);
  assert.doesNotMatch(summary, /session 0x\w+ of \S+ (expired|was refused)/);
});

it("a session that reconnects through a captured proxy counts once, and has not moved", async () => {
  const summary = await summaryOf("both_sides_of_a_proxy");
  assert.match(summary, / sessions resumed 5 (?!moved)/);
  assert.match(summary, /proxy both sides are captured/);
});

it("servers that disagree about a znode at one zxid are not called healthy", async () => {
  assert.match(
    await summaryOf("different_trees"),
    /^findings, worst first \S+ at zxid 0x100000016, server.1 answered that \/namespace\/t\/b does/,
  );
});

it("a server without file handles leaves new connections unanswered from the first on", async () => {
  const summary = await summaryOf("no_file_handles");
  assert.match(summary, /first 16:07:35.32. server.1 .* they were new.* no file handles/);
  assert.match(summary, / connect 6 0 15 /);
});

it("a follower with a shorter tick rejoins an old epoch, and its client stays with it", async () => {
  const summary = await summaryOf("shorter_tick");
  assert.match(summary, /ended 2.00 s after the leader's last packet. Guess: its tickTime/);
  assert.match(summary, / sessions resumed 8 packets /);
  assert.doesNotMatch(summary, /epoch 1 (proposed|established)|election round/);
});

it("a member that is told who leads has neither joined nor held an election", async () => {
  const summary = await summaryOf("five_listed_three_running");
  assert.match(summary, /server.1 looked for a leader in round 1; 2, 3 said that 3 leads/);
  assert.match(summary, /16:08:25.01. the votes have different lists/);
  assert.doesNotMatch(summary, /joined|election round/);
});

it("two leaders of one epoch come first", async () => {
  assert.match(
    await summaryOf("two_leaders"),
    /^findings, worst first \S+ server.2 and server.5 each committed writes as the leader of epoch 1/,
  );
});

it("a server that closes connections before their requests arrive has not left them waiting", async () => {
  const summary = await summaryOf("full_server");
  assert.match(summary, /^findings, worst first \S+ .* closed 46 connections .* maxCnxns/);
  assert.doesNotMatch(summary, /did not answer/);
});

it("hosts that are all refused make one finding, and no loop of their own", async () => {
  const summary = await summaryOf("throttled_sessions");
  assert.match(summary, /closed 48 connections from \S+150, \S+152, \S+157 and 3 more/);
  assert.doesNotMatch(summary, /connects in a loop/);
});

it("a port is not named after one member's wrong line, and an unsent vote is none", async () => {
  const summary = await summaryOf("swapped_ports");
  assert.match(summary, /the port 10.44.20.11:2888 \(server.1\) refused 7/);
  assert.match(summary, / notification 1\b/);
});

it("a client that waits for replies is not blamed for its silence", async () => {
  const summary = await summaryOf("stalled_connections");
  assert.match(summary, /closed 7 connections .* with requests that it had never answered/);
});

it("a client at the quorum port is named, and the client port is not blamed", async () => {
  const summary = await summaryOf("client_at_quorum_port");
  assert.match(summary, /first \S+ 10.58.57.142 asked for a session at 10.58.57.13:2888, which/);
  assert.doesNotMatch(summary, /did not answer/);
});

it("two of three voters elect nobody if they lack the weight", async () => {
  assert.doesNotMatch(await summaryOf("weighted_quorum"), /server.2 leads|votes chose/);
});

it("the time without writes ends with the first commit, not with a late sync", async () => {
  const pauses = (await summaryOf("three_leader_changes")).matchAll(/committed for (.*?) s/g);
  assert.deepEqual([...pauses].map(([, seconds]) => seconds), ["2.18", "2.34", "1.97"]);
});

it("a reply with the xid of events belongs to a request with that xid", async () => {
  assert.match(await summaryOf("overflowed_xids"), / getData 30 0 0 /);
});

it("a dial that never left its machine shows in the ICMP error", async () => {
  assert.match(await summaryOf("stale_addresses"), /10.48.100.242:3888 .* "no route to host"/);
});

it("a multi whose part has failed counts as an error", async () => {
  const summary = await summaryOf("failed_multis");
  assert.match(summary, / multi 16 12 .* BADVERSION -103 12 /);
  const { out } = await runHere(["decode", "--errors", `${FOLDER}failed_multis.pcap.gz`]);
  assert.equal(out.match(/multi .* a part failed with BADVERSION/g).length, 12);
});

it("silences of different lengths are given as a range, with the timeout that was asked for", async () => {
  assert.match(
    await summaryOf("timeout_in_seconds"),
    /for 4.21 s to 5.72 s; .* of 30 ms, and got 4/,
  );
});

it("an observer is not named after the follower that passes its requests on", async () => {
  const { out } = await runHere(["decode", `${FOLDER}observer_master.pcap.gz`]);
  assert.match(out, /server.1 +→ server.2 +REQUEST/);
  assert.doesNotMatch(out, /server.1 +[←→] server.1|INFORM 1/);
});

it("an old vote of the leader does not begin a round without a leader", async () => {
  const summary = await summaryOf("observer_listed_as_voter");
  assert.match(summary, /server.1 looked for a leader in round 1; it reached 3/);
  assert.doesNotMatch(summary, /round 1: .* still voted/);
});

it("a server is not blamed for a reply that its client has no room for", async () => {
  assert.match(
    await summaryOf("closed_window"),
    /^findings, worst first \S+ client \S+ read nothing/,
  );
});

it("a server lacks a leader only until its last vote, and only in its latest round", async () => {
  assert.doesNotMatch(await summaryOf("corrupt_length"), /no leader|still voted|no result/);
  assert.doesNotMatch(
    await summaryOf("quorum_port_on_loopback"),
    /server.2 still voted|no leader in/,
  );
  const late = await summaryOf("congested_leader");
  assert.match(late, /server.3 still voted after 739.8 ms; 1 said that 2 leads/);
  assert.match(late, /server.3 answers slowly.*or the network to it is slow/);
});

it("a server with a full backlog is silent only on the connections that it drops", async () => {
  assert.match(
    await summaryOf("full_backlog"),
    /was silent on a connection.* Guess: its queue of new connections is full/,
  );
});

it("a leader whose bytes wait for a slow link is not silent", async () => {
  const summary = await summaryOf("follower_behind");
  assert.match(summary, /leader server.3 lost its quorum: \S+ left, \S+ fell behind/);
  assert.match(summary, / quorum 2 /, "a packet that crosses the reset is no new connection");
});

it("one follower shows that a proposal was too large", async () => {
  assert.match(
    await summaryOf("oversized_multi"),
    /was replaced after server.1 left, right after a packet of 10580\d\d bytes.*jute.maxbuffer/,
  );
});

it("in a rolling restart, searches stay apart and sessions at other members count", async () => {
  const summary = await summaryOf("rolling_restart");
  assert.match(summary, /server.2 looked for a leader in round 1; 1, 3 said that 3 leads/);
  assert.match(summary, /in the capture, 2 sessions reconnected/);
});

it("a rolling restart is one finding, but leaders that end in turn and outages are not", async () => {
  const summary = await summaryOf("rolling_restart");
  assert.match(
    summary,
    /^findings, worst first \S+ server.1, server.2 and leader server.3 stopped/,
  );
  assert.equal(summary.match(/ see --/g).length, 1);
  assert.doesNotMatch(summary, /dmesg/);
  for (const name of ["three_leader_changes", "hasty_restart", "../3.9.5"]) {
    assert.doesNotMatch(await summaryOf(name), /rolling restart|connects in a loop/, name);
  }
});

it("packets that a paused receiver got twice are not called lost", async () => {
  for (const name of ["closed_window", "follower_behind"]) {
    assert.doesNotMatch(await summaryOf(name), /TCP had to repeat \d+ of/, name);
  }
});

it("a reset that another machine has sent is not blamed on the end that it names", async () => {
  const nat = await summaryOf("reset_by_nat");
  assert.match(nat, /6 connections .* were reset from the server's side.* Guess: a firewall, NAT/);
  assert.match(nat, /:2181 reset by an unknown sender 6 /);
  const twin = await summaryOf("duplicate_address");
  assert.match(twin, /server.1 stopped following: the connection was reset.* the same IP address/);
  assert.doesNotMatch(nat + twin, /closed by the server|it closed|process ended/);
});

it("a leader that still pings one follower has not fallen silent", async () => {
  const summary = await summaryOf("split_in_halves");
  assert.match(summary, /lost its quorum: server.3 was cut off from it, server.2 was cut off/);
  assert.doesNotMatch(summary, /fell silent/);
});

it("a wait that never ended is not given as the time of an answer", async () => {
  assert.match(await summaryOf("follower_disk_hangs"), /PROPOSAL was still unanswered after 9.98/);
  assert.match(await summaryOf("follower_behind"), /took at least 3.83 s from PROPOSAL to ACK/);
  assert.match(await summaryOf("leader_disk_hangs"), /1 connection for 9.84 s or longer/);
});

it("a leader that pings but no longer commits is found", async () => {
  assert.match(
    await summaryOf("leader_disk_hangs"),
    /acknowledged a proposal, but .* no commit in the next 14.99 s.* the leader's own disk/,
  );
});

it("a reconfig ends a leader's term, and a session expires after its lost close", async () => {
  const summary = await summaryOf("leader_removed");
  assert.match(summary, /^findings, worst first \S+ leader server.3 committed a reconfig/);
  assert.match(summary, /3 sessions reconnected, 2 expired/);
  assert.match(summary, /23:17:57.4\d+ session 0x3000470e9020000 of \S+ expired/);
});

it("a failed sync is shown when no leader follows it", async () => {
  assert.match(
    await summaryOf("epoch_not_stored"),
    /server.1 failed to sync.* FOLLOWERINFO. Guess: .* cannot store the new epoch/,
  );
});

it("a close in answer to an auth request points to the ensemble's name", async () => {
  assert.match(
    await summaryOf("other_ensemble_name"),
    /closed 11 connections .* right after an auth request.* ensembleAuthName/,
  );
});

it("writes that the leader refuses are found although their client is not captured", async () => {
  assert.match(await summaryOf("refused_reconfigs"), /the leader refused 5 writes with NOAUTH/);
});

it("an average over some of the waits says so", async () => {
  assert.match(await summaryOf("follower_behind"), /on average, in \d+ samples over 15.47 s/);
});

it("the summary dates a search by its last vote, and a leader by what shows it", async () => {
  assert.match(await summaryOf("reset_links"), /23:32:20.3\d+ server.3 looked for a leader/);
  const cut = await summaryOf("leader_rejoins");
  assert.match(cut, /server.2 is first seen with a follower 12.28 s later/);
});

it("a machine's own greeting outweighs the line that lists it", async () => {
  const summary = await summaryOf("rotated_ids");
  assert.match(summary, /10.110.93.102 said that it is server.3 at 10.110.93.103:3888.* myid/);
  assert.match(summary, /10.110.93.103:2888 \(server.1\) refused/);
  assert.match(summary, /server.2 found no leader in 17.92 s.* 2, 3 voted for 3/);
});

it("the first vote of a restarted member is no second election", async () => {
  const summary = await summaryOf("hasty_restart");
  assert.match(summary, /election round 2: server.0 leads/);
  assert.doesNotMatch(summary, /round 1: server.0 leads/);
});

it("a standalone server beside members is not called healthy", async () => {
  assert.match(
    await summaryOf("standalone_member"),
    /^findings, worst first \S+ \S+ said 3 times that it is standalone/,
  );
});

it("the size of a sync leaves out the rest of a packet that was never sent", async () => {
  const [, size] = /began to sync by DIFF .* (\d+) B, under way/.exec(
    await summaryOf("stuck_diff"),
  );
  assert.ok(size > 5000 && size <= 5272, "the leader has sent 5272 bytes");
});

it("the time of a search begins with the first vote of those who are named", async () => {
  assert.match(await summaryOf("split_in_halves"), /server.4, server.1 still voted after 8.66 s/);
});

it("a follower's capture claims neither the length of an election nor all links", async () => {
  const summary = await summaryOf("late_first_dial");
  // The leader had two followers, and its successor was elected in 247 ms.
  assert.match(summary, /closed 1 captured connection to followers/);
  assert.match(summary, /round 2: server.2 leads after at most 1.26 s/);
});

it("every finding has real times and numbers, whatever the capture lacks", () => {
  for (const name of readdirSync(FOLDER)) {
    const file = gunzipSync(readFileSync(FOLDER + name));
    const frames = framesOf(file);
    const linkType = file.readUInt32LE(20);
    for (const some of [frames, ...DAMAGES.map((kind) => damage(frames, kind, 1))]) {
      for (const { from, until, text } of decodeAll(pcapFile(some, { linkType })).facts.findings) {
        assert.ok(
          Number.isFinite(from) && Number.isFinite(until) && from <= until,
          `${name}: ${text}`,
        );
        assert.doesNotMatch(text, /Infinity|NaN|undefined|null/, name);
      }
    }
  }
});
