// Deliberate bugs, one at a time, to test the simulator's checks. A mutant is a copy of lib/ with
// one or a few changes. As a program, this file tries all mutants, or those named: first the
// scenarios of fixtures/scripts, then seeds from 1 on, and prints what found each. `--write` writes
// the result to tests/MUTANTS.md. The program exits with 1 if nothing finds a mutant.
//
//   npx tsx tests/tools/mutants.ts [--write] [NAME...]

import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { runSeed } from "../../lib/sim/run.ts";
import type { runScript } from "../../lib/sim/script.ts";
import type { runVerdict } from "../sim/verdict_run.ts";
import { KEEPING_MUTANTS } from "./keeping_mutants.ts";

export interface Mutant {
  readonly name: string;
  /** Under lib/; a change may name another. */
  readonly file: string;
  /** The original text, which must occur exactly once, and its replacement. */
  readonly changes: readonly (readonly [from: string, to: string, file?: string])[];
  /** Only seeds whose membership changes can find it. */
  readonly isReconfig?: boolean;
  /** Only seeds with Java members can find it. */
  readonly hasJava?: boolean;
  /** Only seeds with unlisted observers can find it. */
  readonly hasUnlisted?: boolean;
  /** Only the seeds of tests/sim/verdict_run.ts can find it. */
  readonly isVerdict?: boolean;
}

/** Changes of unlisted_observer/search.ts by which each question carries this membership. */
const observerTells = (membership: string): Mutant["changes"] => [
  ["const ROUND_MIN", 'import { configText } from "../../config/config.ts";\nconst ROUND_MIN'],
  [
    "!== false) continue;",
    `!== false) continue; informant.text = ${membership} && configText(${membership});`,
  ],
  [
    "(QUESTION, 40)",
    "({ ...QUESTION, config: this.text }, this.text ? 44 : 40)",
    "server/peer/unlisted_observer/informant.ts",
  ],
];

/** Two places wait for the log, and one of them is enough, so a mutant must change both. */
const EPOCH_DOES_NOT_WAIT = [
  "else commit.afterDurable(commit.appended, () => this.#markEpoch(epoch, save));",
  "else save();",
  "server/store/store.ts",
] as const;

export const MUTANTS: readonly Mutant[] = [
  {
    name: "a follower acknowledges before the flush",
    file: "server/zab/learner/traffic.ts",
    changes: [[
      "this.#oweAck(txn.header.zxid);\n    this.#effects.log(txn);",
      "this.#effects.log(txn);\n" +
      '    this.#effects.push({ type: "acks", run: { first: txn.header.zxid, count: 1 } });',
    ]],
  },
  {
    name: "a leader counts itself before the flush",
    file: "server/zab/leader/traffic.ts",
    changes: [[
      "effects.propose(txn, followers);",
      "effects.propose(txn, followers);\n" +
      "    this.#broadcast.ack(this.#state.options.sid, txn.header.zxid);",
    ]],
  },
  {
    name: "one acknowledgement is enough to commit",
    file: "server/zab/leader/broadcast.ts",
    changes: [["!areEnough", "acks.length === 0"]],
  },
  {
    name: "a follower applies the newest proposal instead of the oldest",
    file: "server/zab/learner/traffic.ts",
    changes: [
      ["const txn = this.#pending.first();", "const txn = this.#pending.last();"],
      ["if (txn.header.zxid !== zxid) {", "if (txn.header.zxid < zxid) {"],
      [
        "this.#pending.shift();\n    this.#apply(txn);",
        "this.#pending.pop();\n    this.#apply(txn);",
      ],
    ],
  },
  {
    name: "TRUNC leaves the log as it is",
    file: "server/store/store.ts",
    changes: [[
      "truncateTo(this.#ports.disk, dirs, to, this.#ports.note, () => this.#marker.lowerTo(to));",
      "",
    ]],
  },
  {
    name: "a learner accepts an older epoch than it has accepted before",
    file: "server/zab/leader/discovery.ts",
    changes: [["if (proposed > accepted) return", "if (proposed !== accepted) return"]],
  },
  {
    name: "an epoch and its zxids are used twice",
    file: "server/zab/leader/discovery.ts",
    changes: [[
      "this.#next = acceptedEpoch + 1n",
      "this.#next = acceptedEpoch < 1n ? 1n : acceptedEpoch",
    ]],
  },
  {
    name: "setWatches forgets a watch when a session moves",
    file: "server/tree/rearm.ts",
    changes: [[
      "missed(EventType.NodeDataChanged, path, node);\n" +
      "    } else data.add(path, watcher, WatchMode.standard);",
      "missed(EventType.NodeDataChanged, path, node);\n    }",
    ]],
  },
  {
    name: "setWatches does not send missed events",
    file: "server/tree/rearm.ts",
    changes: [["tree.mzxidOf(node) > relativeZxid", "tree.mzxidOf(node) < 0n"]],
  },
  {
    name: "NEWLEADER is acknowledged before the synced txns are durable",
    file: "server/zab/learner/learner.ts",
    changes: [
      ["if (this.#options.logs && this.#durable < this.#mustBeDurable) return;", ""],
      EPOCH_DOES_NOT_WAIT,
    ],
  },
  {
    name: "NEWLEADER is acknowledged without writing currentEpoch",
    file: "server/zab/learner/learner.ts",
    changes: [[
      'this.#effects.push({ type: "save", file: "current", epoch: this.#epoch });',
      'this.#phase = "acked";\n    this.#send(bare(PacketType.ACK, zxidOf(this.#epoch, 0n)));',
    ]],
  },
  {
    name: "a closeSession loses its list of ephemerals",
    file: "server/tree/tree.ts",
    changes: [
      [
        "for (const [index, path] of (paths ?? []).entries()) {",
        "for (const [index, path] of (paths ?? []).slice(1).entries()) {",
      ],
      ["for (const node of owned) {", "for (const node of [] as Znode[]) {"],
    ],
  },
  {
    name: "transactions committed during a learner's sync are not kept for it",
    file: "server/zab/leader/state.ts",
    changes: [["backlog?.addTxn(txn, designated);", ";"]],
  },
  {
    name: "a new follower does not get the outstanding proposals",
    file: "server/zab/leader/traffic.ts",
    changes: [[
      "for (const { txn } of this.#broadcast.outstanding) {\n      this.#sendProposal(",
      "for (const { txn } of []) {\n      this.#sendProposal(",
    ]],
  },
  {
    name: "a leader answers sync without asking its quorum",
    file: "server/zab/leader/client_syncs.ts",
    changes: [[
      "next.after > lastCommitted || next.round > this.#confirmed",
      "next.after > lastCommitted",
    ]],
  },
  {
    name: "reads do not wait for the session's writes",
    file: "server/requests/intake.ts",
    changes: [[
      "if (!conn.isWaiting) return void this.#answer(conn, request);",
      "if (request.err === null) return void this.#answer(conn, request);",
    ]],
  },
  {
    name: "transactions logged by a role are missing in the next role's tree",
    file: "server/peer/replica.ts",
    changes: [[
      "  catchUpWithLog(logged: Iterable<Txn>): void {\n    if (this.#isStale) return;",
      "  catchUpWithLog(logged: Iterable<Txn>): void {\n    if (this !== null) return;",
    ]],
  },
  {
    name: "a failed flush counts as successful",
    file: "server/store/log/group_commit.ts",
    changes: [["if (fault !== null) this.fail(fault);", "void fault;"]],
  },
  {
    name: "the log files of one batch are flushed at the same time",
    file: "server/store/log/writer.ts",
    changes: [[
      "if (this.#rolled.length === 0) return this.#commitSegment(last, out.view(), lastZxid, over);",
      "let left = this.#rolled.length + 1;\n" +
      "const one: Done = (fault) => void (--left === 0 && over(fault));\n" +
      "for (const segment of this.#rolled.splice(0)) this.#finishEach([segment], one);\n" +
      "if (left > 0) return this.#commitSegment(last, out.view(), lastZxid, one);",
    ]],
  },
  {
    name: "an ACK counts for the next proposal as well",
    file: "server/zab/leader/broadcast.ts",
    changes: [["numberOf(to - oldest) + 1,", "Math.min(numberOf(to - oldest) + 2, this.size),"]],
  },
  {
    name: "COMMIT has the previous zxid",
    file: "server/zab/leader/traffic.ts",
    changes: [["{ first: zxid, count: 0 }", "{ first: zxid - 1n, count: 0 }"]],
  },
  {
    name: "a follower applies proposals before they are committed",
    file: "server/zab/learner/traffic.ts",
    changes: [
      [
        "this.#effects.log(txn);\n  }\n\n  commit(",
        "this.#effects.log(txn);\n    this.#apply(txn);\n  }\n\n  commit(",
      ],
      ["    this.#pending.shift();\n    this.#apply(txn);", "    this.#pending.shift();"],
    ],
  },
  {
    name: "a flush counts for data that was written after it began",
    file: "server/store/log/group_commit.ts",
    changes: [
      ["this.#durable = upTo;", "this.#durable = this.#appended;"],
      ["this.#handler.durable(upTo);", "this.#handler.durable(this.#appended);"],
    ],
  },
  {
    name: "TRUNC keeps one transaction too many",
    file: "server/store/rewind.ts",
    changes: [[
      "record !== null && record.zxid <= to; record",
      "record !== null && record.zxid <= to + 1n; record",
    ]],
  },
  {
    name: "TRUNC removes one transaction too many",
    file: "server/zab/serving/catch_up.ts",
    changes: [[
      '{ syncMode: "trunc", zxid: max, upTo: max }',
      '{ syncMode: "trunc", zxid: max - 1n, upTo: max }',
    ]],
  },
  {
    name: "after TRUNC the tree is not read again",
    file: "server/peer/roles/learner.ts",
    changes: [[
      "if (!this.#context.isStopped) this.#reload();",
      "this.#context.replica.tree.lastZxid = to;",
    ]],
  },
  {
    name: "a SNAP leaves the older snapshots and logs in use",
    file: "server/store/store.ts",
    changes: [["for (const file of files) setAside(disk, file, by, taken.zxid);", ""]],
  },
  {
    name: "an interrupted SNAP leaves an empty tree",
    file: "server/peer/roles/learner.ts",
    changes: [[
      "if (!replica.isStale || isStopped) return this.#context.ended(why);",
      "if (replica !== null) return this.#context.ended(why);",
    ]],
  },
  {
    name: "a leader serves before a quorum has its history",
    file: "server/zab/leader/leader.ts",
    changes: [["if (!this.#state.quorums.holds(this.#newLeaderAcks)) return;", ""]],
  },
  {
    name: "a leader counts its own history before it is on disk",
    file: "server/zab/leader/leader.ts",
    changes: [
      ["if (this.#durable >= this.#state.options.lastZxid) {", "{"],
      EPOCH_DOES_NOT_WAIT,
    ],
  },
  {
    name: "an election compares only zxids, and a leader accepts learners that are ahead",
    file: "server/zab/election/election.ts",
    changes: [
      ["if (a.peerEpoch !== b.peerEpoch) return a.peerEpoch > b.peerEpoch;", ""],
      ['if (isAhead(history, this.#own)) return "ahead";', "", "server/zab/leader/discovery.ts"],
    ],
  },
  {
    name: "an election prefers the lower zxid, and a leader accepts learners that are ahead",
    file: "server/zab/election/election.ts",
    changes: [
      [
        "if (a.zxid !== b.zxid) return a.zxid > b.zxid;",
        "if (a.zxid !== b.zxid) return a.zxid < b.zxid;",
      ],
      ['if (isAhead(history, this.#own)) return "ahead";', "", "server/zab/leader/discovery.ts"],
    ],
  },
  {
    name: "an epoch is acknowledged before it is on disk",
    file: "server/zab/learner/learner.ts",
    changes: [
      [
        'this.#effects.push({ type: "save", file: "accepted", epoch: this.#epoch });\n' +
        "        return;",
        'this.#effects.push({ type: "save", file: "accepted", epoch: this.#epoch });\n' +
        "        return this.#acceptEpoch(acceptance.reported);",
      ],
      [
        'assert(this.#phase === "promising", "an epoch is promised once");\n' +
        "      return this.#acceptEpoch(this.#options.reportedEpoch ?? this.#options.currentEpoch);",
        "return;",
      ],
    ],
  },
  {
    name: "the transactions of a DIFF are applied but not logged",
    file: "server/zab/learner/learner.ts",
    changes: [["      this.#log(txn);\n      this.#apply(txn);", "      this.#apply(txn);"]],
  },
  {
    name: "a DIFF begins one transaction too late, and gaps are not detected",
    file: "server/zab/serving/catch_up.ts",
    changes: [
      [
        "const txns = log.after(peer);\n  const first = txns[0]?.header.zxid;\n" +
        "  if (first !== undefined && !mustFollow(peer, first)) return null;",
        "const txns = log.after(peer).slice(1);",
      ],
      ['if (!mustFollow(this.#previous, txn.header.zxid)) return "gap";', ""],
      [' return this.#previous === this.#end ? null : "gap";', " return null;"],
      [
        "    if (!mustFollow(this.last, zxid)) {",
        "    if (zxid <= this.last) {",
        "server/zab/learner/history.ts",
      ],
    ],
  },
  {
    name: "the committed log in memory loses every seventh transaction, and gaps are not detected",
    file: "server/zab/serving/catch_up.ts",
    changes: [
      [
        "    if (max !== null && !mustFollow(max, zxid)) this.clear();",
        "    if (zxid % 7n === 3n) return;",
      ],
      ['if (!mustFollow(this.#previous, txn.header.zxid)) return "gap";', ""],
      [
        "    if (!mustFollow(this.last, zxid)) {",
        "    if (zxid <= this.last) {",
        "server/zab/learner/history.ts",
      ],
    ],
  },
  {
    name: "a deposed leader never notices",
    file: "server/zab/leader/leader.ts",
    changes: [
      ["if (!hasLease && !mayRenew)", "if (false)"],
      ["!mayRenew && !this.#hasQuorum()", "false"],
      // An alarm for a lease that has ended would ring again and again, and no time would pass.
      ["earlier(beat.deadline, this.#leaseEnd)", "beat.deadline"],
    ],
  },
  {
    name: "a new leader does not take over sessions",
    file: "server/peer/roles/leader.ts",
    changes: [["tracker.load(tree.sessions, this.#now().mono);", ""]],
  },
  {
    name: "a closed session leaves its ephemerals",
    file: "server/tree/tree.ts",
    changes: [
      [
        "for (const [index, path] of (paths ?? []).entries()) {",
        "for (const [index, path] of ([] as string[]).entries()) {",
      ],
      ["for (const node of owned) {", "for (const node of [] as Znode[]) {"],
    ],
  },
  {
    name: "the zxid in a snapshot's name is one too high",
    file: "server/store/snapshot/writer.ts",
    changes: [[
      "this.#path = join(dir, snapshotName(this.zxid, options.compression));",
      "this.#path = join(dir, snapshotName(this.zxid + 1n, options.compression));",
    ]],
  },
  {
    name: "a purge removes the log that the oldest snapshot needs",
    file: "server/store/retention.ts",
    changes: [["filesFrom(logs, oldest.zxid).map", "filesFrom(logs, oldest.zxid).slice(1).map"]],
  },
  {
    name: "the number of a sequential node counts only existing children",
    file: "server/requests/prepare_op.ts",
    changes: [["sequenceSuffix(parent.stat.cversion)", "sequenceSuffix(parent.childCount)"]],
  },
  {
    name: "a standard watch fires repeatedly",
    file: "server/tree/watch_table.ts",
    changes: [["this.#visit(entry, WatchMode.standard, ", "this.#visit(entry, 0, "]],
  },
  {
    name: "a torn record at the end of the log is accepted",
    file: "server/store/log/reader.ts",
    changes: [
      [
        "checksumHigh !== 0 || adler32OfView(ADLER32_START, window.view, start, stop) !== checksum",
        "checksumHigh !== 0",
      ],
      ["if (window.bytes[stop] !== RECORD_END) return", "if (stop < 0) return"],
    ],
  },
  {
    name: "the counter of zxids exceeds its maximum",
    file: "server/zab/leader/traffic.ts",
    changes: [[" || this.isExhausted) {", ") {"]],
  },
  {
    name: "a member that has accepted a later epoch can never rejoin",
    file: "server/zab/leader/leader.ts",
    changes: [["if (!isObserver && this.#isTooLateFor(sid, acceptedEpoch)) {", "if (sid < -1n) {"]],
  },
  {
    name: "transactions committed since the sync was planned are not sent after UPTODATE",
    file: "server/zab/serving/learners.ts",
    changes: [[
      'if (!this.#sendBacklog(learner, learner.isObserver ? "observer" : "follower")) return;',
      "",
    ]],
  },
  {
    name: "an observer applies transactions without logging them",
    file: "server/zab/learner/traffic.ts",
    changes: [["if (this.#options.logs) this.#effects.log(txn);", ""]],
  },
  {
    name: "trusted logs get no snapshot",
    file: "server/peer/peer.ts",
    changes: [[
      "if (recovered.snapshot === null && recovered.lastZxid > 0n) ",
      "if (recovered.lastZxid < -1n) ",
    ]],
  },
  {
    name: "a leader refuses requests that add data after some time",
    file: "server/requests/prepare.ts",
    changes: [[
      "addsData(op) && this.#options.hasSpace?.() === false",
      "addsData(op) && (this.#options.hasSpace?.() === false || (this.nextZxid & 0xffffffffn) > 31n)",
    ]],
  },
  {
    name: "data of a failed flush is flushed again at the next start instead of rewritten",
    file: "server/store/mend.ts",
    changes: [[
      "disk.rewrite(path, Math.max(0, end - REWRITE_MAX), end);",
      "disk.truncate(path, Math.max(end, disk.size(path) ?? 0));",
    ]],
  },
  {
    name: "after a failed effect, its role is neither running nor ended",
    file: "server/peer/machine_loop.ts",
    changes: [
      [
        "      this.#handler.failed(error);\n" +
        "    } finally {\n" +
        "      this.#isStepping = false;\n" +
        "    }",
        "      return;\n    }\n    this.#isStepping = false;",
      ],
      // No effect waits for the disk, so none fails without this.
      [
        "    commit.afterDurable(upTo, () => {",
        "    for (let i = 0; i < 20; i++) this.#ports.disk.list(dirs.logs);\n" +
        "    commit.afterDurable(upTo, () => {",
        "server/store/store.ts",
      ],
    ],
  },
  {
    name: "a learner stops its server when it loses its leader",
    file: "server/peer/roles/learner.ts",
    changes: [[
      "if (!replica.isStale || isStopped) return this.#context.ended(why);",
      'if (!replica.isStale) return this.#context.fatal(new Fault("LINK", why), 1);',
    ]],
  },
  {
    name: "half of the groups count as a quorum",
    file: "server/zab/quorums.ts",
    changes: [[
      "majorities > Math.floor(whole.size / 2)",
      "majorities >= Math.floor(whole.size / 2)",
    ]],
  },
  {
    name: "a start does not replay transactions that a fuzzy snapshot may contain",
    file: "server/store/survey.ts",
    changes: [[
      "const after = snapshot?.zxid ?? 0n;",
      "const after = snapshot?.reach ?? 0n;",
    ]],
  },
  {
    name: "a leader omits deletions from the digest that it proposes",
    file: "server/requests/outstanding.ts",
    changes: [
      ["before?.nodeDigest ?? 0", "0"],
      ["this.#sum.subtract(tree.digestOf(node));", ""],
    ],
  },
  {
    name: "a snapshot is read without the data of its ephemerals",
    file: "server/tree/node_store.ts",
    changes: [[
      "const length = view.getInt32(dataAt);",
      "const length = view.getBigInt64(statAt + At.owner) === 0n ? view.getInt32(dataAt) : -1;",
    ]],
  },
  {
    name: "TRUNC trusts the names of fuzzy snapshots",
    file: "server/store/rewind.ts",
    changes: [
      ["const isExact = reachOf(disk, file, to) <= to;", "const isExact = true;"],
      [
        'this.store.cancelSnapshot("the tree goes on with what may not be committed");',
        "",
        "server/peer/replica.ts",
      ],
    ],
  },
  {
    name: "a reconnected session does not wait for its earlier requests",
    file: "server/requests/handshake.ts",
    changes: [["this.#state.moves.holdRequests(conn);", ";"]],
  },
  {
    name: "a server continues to write for a session that has moved away",
    file: "server/requests/sessions.ts",
    changes: [["return session.owner === owner ? 0 : ErrorCode.SESSIONMOVED;", "return 0;"]],
  },
  {
    name: "a learner does not report active sessions to its leader",
    file: "server/requests/server.ts",
    changes: [["leases.report(spareMs);", "leases.report(spareMs).slice(0, 0);"]],
  },
  {
    name: "setWatches forgets a child watch",
    file: "server/tree/rearm.ts",
    changes: [["} else child.add(path, watcher, WatchMode.standard);", "}"]],
  },
  {
    name: "setWatches does not report a node that was created in the meantime",
    file: "server/tree/rearm.ts",
    changes: [[
      "missed(EventType.NodeCreated, path, node);",
      "continue;",
    ]],
  },
  {
    name: "setWatches2 forgets persistent watches",
    file: "server/tree/rearm.ts",
    changes: [
      ["data.add(path ?? NULL_PATH, watcher, WatchMode.persistent);", ""],
      ["data.add(path ?? NULL_PATH, watcher, WatchMode.recursive);", ""],
    ],
  },
  {
    name: "removeWatches succeeds but keeps the watch",
    file: "server/tree/watches.ts",
    changes: [
      ["return this.#removeBoth(path, watcher, WatchMode.persistent);", "return true;"],
      ["return this.data.remove(path, watcher, WatchMode.recursive);", "return true;"],
    ],
  },
  {
    name: "a multi ignores its version checks",
    file: "server/requests/prepare_op.ts",
    changes: [[
      "if (!isVersion(node.stat.version, version)) return ErrorCode.BADVERSION;\n" +
      '    return { kind: "check"',
      'return { kind: "check"',
    ]],
  },
  {
    name: "the packets of a member do not end a turn",
    file: "server/peer/peer.ts",
    changes: [["this.#clock.afterEvent(this.#turn);", 'throw new Error("the turn does not end");']],
  },
  {
    name: "a link's send buffer is used again while its bytes are queued",
    file: "server/peer/links/packet_link.ts",
    changes: [["else out.renew();", "else out.reset();"]],
  },
  {
    name: "a Java voter gets a DIFF after an unfinished cut",
    file: "server/zab/leader/unfinished_cuts.ts",
    changes: [["return !this.#cleared.has(sid);", "return false;"]],
  },
  {
    name: "a Java observer that an open reconfig promotes gets a DIFF",
    file: "server/zab/serving/catch_up.ts",
    changes: [[" || input.mayDropDiff", ""]],
    isReconfig: true,
    hasJava: true,
  },
  {
    name: "a broken handshake costs a Java voter a snapshot, which may not outlast initLimit",
    file: "server/zab/leader/leader.ts",
    changes: [
      ['if (this.#phase === "syncing" && this.#areSyncsEnough()) return;', ""],
      [" || wasOurs", "", "server/zab/leader/unfinished_cuts.ts"],
    ],
    hasJava: true,
  },
  {
    name: "a purge removes logs that a learner still needs",
    file: "server/store/retention.ts",
    changes: [["this.#plan(neededFrom, ", "this.#plan(null, "]],
  },
  {
    name: "a backlog is read from the log before it is durable",
    file: "server/peer/links/log_stream.ts",
    changes: [[" || this.#log.durable() < last", ""]],
  },
  {
    name: "the answer to a sync overtakes a learner's backlog",
    file: "server/zab/leader/state.ts",
    changes: [["else learner.backlog.addAnswer(packet);", "else this.send(link, packet);"]],
  },
  {
    name: "a reconfig needs only a quorum of the old membership",
    file: "server/zab/changeover.ts",
    isReconfig: true,
    changes: [[
      "useQuorums(membership, change.membership)",
      "useQuorums(membership, null)",
    ]],
  },
  {
    name: "a reconfig needs only a quorum of the new membership",
    file: "server/zab/changeover.ts",
    isReconfig: true,
    changes: [[
      "useQuorums(membership, change.membership)",
      "useQuorums(change.membership, null)",
    ]],
  },
  {
    name: "a reconfig is committed like any other transaction",
    file: "codec/wire/packets.ts",
    isReconfig: true,
    changes: [[": commitAndActivatePacket(zxid, designated);", ": bare(PacketType.COMMIT, zxid);"]],
  },
  {
    name: "a second reconfig is proposed before the first is committed",
    file: "server/peer/memberships.ts",
    isReconfig: true,
    changes: [["if (this.#lastSeen !== null) return { err: ErrorCode.RECONFIGINPROGRESS };", ""]],
  },
  {
    name: "a server that was removed takes over an older membership in which it was a voter",
    file: "server/peer/memberships.ts",
    isReconfig: true,
    changes: [["if (before !== null && this.isOutdated) this.seen(this.#logged.text);", ""]],
  },
  {
    name: "the only voter goes on listening at its old quorum port",
    file: "server/peer/member.ts",
    isReconfig: true,
    changes: [['return hasMoved ? "a reconfig moved the leader" : null', "return null"]],
  },
  {
    name: "an unlisted observer takes the next id above those of its list",
    file: "server/peer/unlisted_observer/unlisted_observer.ts",
    hasUnlisted: true,
    changes: [[
      "sid: UNLISTED_SID,",
      "sid: [...this.#config.membership.members.keys()].sort().at(-1) + 1n,",
    ]],
  },
  {
    name: "an unlisted observer sends its list as a membership",
    file: "server/peer/unlisted_observer/search.ts",
    hasUnlisted: true,
    changes: observerTells("this.#config.membership"),
  },
  {
    name: "an unlisted observer sends the membership that it has learned",
    file: "server/peer/unlisted_observer/search.ts",
    hasUnlisted: true,
    isReconfig: true,
    changes: observerTells("this.#known"),
  },
  {
    name: "the verdict does not read the self-tests",
    file: "tools/status/health.ts",
    changes: [["if (obstacle !== null) return no(", "if (false) return no("]],
    isVerdict: true,
  },
  {
    name: "the verdict trusts old results",
    file: "tools/remote/monitor.ts",
    changes: [["isThorough ? 0 : RESULT_AGE_MS", "RESULT_AGE_MS"]],
    isVerdict: true,
  },
  {
    name: "nobody notices a flush that hangs",
    file: "server/peer/self_test/hang.ts",
    changes: [
      ["this.#looks + 1 : 0", "0 : 0"],
      ["this.#testFrom(0,", "this.#testFrom(this.#dirs.length,", "server/peer/self_test/disk.ts"],
    ],
    isVerdict: true,
  },
  {
    name: "nobody tries a new file",
    file: "server/peer/self_test/disk.ts",
    changes: [["if (index === this.#dirs.length) return", "if (true) return"]],
    isVerdict: true,
  },
  {
    name: "nobody tries the election ports",
    file: "server/peer/member.ts",
    changes: [["election: () => this.#electionAddresses(sid),", "election: () => [],"]],
    isVerdict: true,
  },
  {
    name: "nobody tries the quorum ports",
    file: "server/peer/self_test/test_connection.ts",
    changes: [["fault: isLost ? link : null", "fault: null"]],
    isVerdict: true,
  },
  {
    name: "a follower does not try its own quorum port",
    file: "server/peer/member.ts",
    changes: [['if (this.roleName !== "following") return end(null);', "return end(null);"]],
    isVerdict: true,
  },
  {
    name: "the verdict forgets that any candidate may win",
    file: "server/admin/prospects.ts",
    changes: [["keepsLeader && reasons.includes(null)", "reasons.includes(null)"]],
    isVerdict: true,
  },
  {
    name: "nobody tries the ports of Java members from outside",
    file: "tools/remote/monitor.ts",
    changes: [["isThorough ? this.#membership : null", "null"]],
    isVerdict: true,
  },
  ...KEEPING_MUTANTS,
];

const ROOT = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const SCRIPTS = join(ROOT, "fixtures", "scripts");
const TABLE = join(ROOT, "tests", "MUTANTS.md");

/**
 * The changed sources, by file under lib/. Throws when an original text does not occur exactly
 * once.
 */
export function sourcesOf(mutant: Mutant, root = ROOT): Map<string, string> {
  const sources = new Map<string, string>();
  for (const [from, to, file = mutant.file] of mutant.changes) {
    const text = sources.get(file) ?? readFileSync(join(root, "lib", file), "utf8");
    if (text.split(from).length !== 2) {
      throw new Error(`${mutant.name}: not once in ${file}: ${from}`);
    }
    sources.set(file, text.replace(from, () => to));
  }
  return sources;
}

/** A copy of lib/ with this bug; call {@link Build.remove} afterwards. */
export interface Build {
  readonly runSeed: typeof runSeed;
  readonly runScript: typeof runScript;
  readonly runVerdict: typeof runVerdict;
  remove(): void;
}

const VERDICT_FILES = ["tests/sim/verdict_run.ts", "tests/client/sim_clients.ts"];

export async function build(mutant: Mutant): Promise<Build> {
  const sources = sourcesOf(mutant);
  mkdirSync(join(ROOT, ".cache"), { recursive: true });
  // Inside the project, so that imported packages are found.
  const dir = mkdtempSync(join(ROOT, ".cache", "mutant-"));
  cpSync(join(ROOT, "lib"), join(dir, "lib"), { recursive: true });
  for (const [file, text] of sources) writeFileSync(join(dir, "lib", file), text);
  const load = (name: string): Promise<unknown> =>
    import(pathToFileURL(join(dir, "lib", "sim", name)).href);
  const seeds = await load("run.ts") as { runSeed: typeof runSeed };
  const scripts = await load("script.ts") as { runScript: typeof runScript };
  for (const file of VERDICT_FILES) cpSync(join(ROOT, file), join(dir, file));
  const verdicts = await import(pathToFileURL(join(dir, VERDICT_FILES[0])).href);
  return {
    runVerdict: verdicts.runVerdict,
    runSeed: seeds.runSeed,
    runScript: scripts.runScript,
    remove: () => rmSync(dir, { recursive: true, force: true }),
  };
}

export interface Found {
  /** A scenario's file, or a seed. */
  readonly by: string;
  readonly what: string;
}

const messageOf = (error: unknown): string =>
  `it threw: ${error instanceof Error ? error.message : String(error)}`;

/**
 * The first error of a scenario; null: none. A violated check is preferred to a different trace.
 */
export function tryScript({ runScript }: Build, name: string): string | null {
  const text = readFileSync(join(SCRIPTS, name), "utf8");
  try {
    const result = runScript(text);
    if (result.violations[0] !== undefined) return result.violations[0];
    return result.text === text ? null : "another trace than in the file";
  } catch (error) {
    return messageOf(error);
  }
}

/** The first scenario with a violated check, else the first with a different trace. */
function huntByScript(built: Build, mutant: Mutant): Found | null {
  const needsSeed = mutant.isReconfig || mutant.hasUnlisted || mutant.isVerdict;
  if (needsSeed) return null;
  let weak: Found | null = null;
  for (const name of readdirSync(SCRIPTS).filter((file) => file.endsWith(".txt")).sort()) {
    const what = tryScript(built, name);
    if (what === null) continue;
    const found = { by: name.replace(".txt", ""), what };
    if (!what.startsWith("another trace")) return found;
    weak ??= found;
  }
  return weak;
}

/** The first seed that fails, from 1 on; null: none of them did. */
async function huntBySeed(
  { runSeed, runVerdict }: Build,
  seedsMax: number,
  { isReconfig: reconfig, hasUnlisted: guests, hasJava: java, isVerdict }: Mutant,
): Promise<Found | null> {
  for (let seed = 1; seed <= seedsMax; seed++) {
    let what: string | undefined;
    try {
      what = isVerdict
        ? (await runVerdict(seed)).violation ?? undefined
        : runSeed({ seed, members: null, minutes: 1, profile: null, reconfig, guests, java })
          .violations[0];
    } catch (error) {
      what = messageOf(error);
    }
    if (what !== undefined) return { by: `${seed}`, what };
  }
  return null;
}

/** A scenario or seed that finds the bug; null: none does. The table says where to look first. */
export async function hunt(mutant: Mutant, seedsMax: number): Promise<Found | null> {
  const built = await build(mutant);
  try {
    const by = rowsOfTable().get(mutant.name)?.split(" | ")[1] ?? "none";
    if (by === "none") {
      return await huntBySeed(built, seedsMax, mutant) ?? huntByScript(built, mutant);
    }
    const what = tryScript(built, `${by}.txt`);
    if (what !== null) return { by, what };
    return huntByScript(built, mutant) ?? await huntBySeed(built, seedsMax, mutant);
  } finally {
    built.remove();
  }
}

const HEAD = `# Deliberate bugs, and what finds them

Each mutant is a copy of lib/ with one bug in it. The simulator runs the scenarios of fixtures/scripts
on it, and seeds from 1 on, of one minute of faults each. Bugs of the membership are looked for with
\`--reconfig\`, those of unlisted observers with \`--guests\`, and those of the verdict with the
seeds of tests/sim/verdict_run.ts.

\`npx tsx tests/tools/mutants.ts NAME\` prints what the checks say about a bug. With \`--write\`, it
renews its row.

Bugs that one test file must find are in tools/guard_mutants.ts. tools/draw_mutants.ts draws
others by a seed.

| bug | first scenario | first seed |
|---|---|---|
`;

/** The rows of the table by mutant. Rows of mutants that are not tried now are kept. */
function rowsOfTable(): Map<string, string> {
  const rows = new Map<string, string>();
  let text = "";
  try {
    text = readFileSync(TABLE, "utf8");
  } catch {
    return rows; // the first time
  }
  for (const line of text.split("\n")) {
    const name = /^\| ([^|]+?) \| /.exec(line)?.[1];
    if (name !== undefined && MUTANTS.some((mutant) => mutant.name === name)) rows.set(name, line);
  }
  return rows;
}

async function main(args: readonly string[]): Promise<void> {
  const most = Number(process.env.MUTANT_SEEDS ?? 400);
  const names = args.filter((arg) => arg !== "--write");
  for (const mutant of MUTANTS) {
    if (names.length > 0 && !names.some((name) => mutant.name.includes(name))) continue;
    const built = await build(mutant);
    try {
      const byScript = huntByScript(built, mutant);
      // What a scenario finds need not be looked for as long.
      const seedsMax = byScript === null ? most : Math.ceil(most / 4);
      const bySeed = await huntBySeed(built, seedsMax, mutant);
      const finders = [byScript?.by ?? "none", bySeed?.by ?? `none of ${seedsMax}`];
      const row = `| ${mutant.name} | ${finders.join(" | ")} |`;
      console.log(row);
      for (const found of [byScript, bySeed]) {
        if (found !== null) console.log(`  ${found.by}: ${found.what.split("\n")[0]}`);
      }
      if (byScript === null && bySeed === null) process.exitCode = 1;
      if (!args.includes("--write")) continue;
      const rows = rowsOfTable().set(mutant.name, row);
      const lines = MUTANTS.map(({ name }) => rows.get(name)).filter((line) => line !== undefined);
      writeFileSync(TABLE, `${HEAD}${lines.join("\n")}\n`);
    } finally {
      built.remove();
    }
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await main(process.argv.slice(2));
