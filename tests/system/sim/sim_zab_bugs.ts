// Replication faults of earlier Apache ZooKeeper releases: what went wrong, whether our design is
// immune and why, which tests show it, and which check would find it.
// tests/system/sim/zab_bugs_test.ts runs the rows and writes them to tests/ZAB_BUGS.md.

export interface Row {
  /** Numbers of ZOOKEEPER issues. */
  readonly issues: readonly number[];
  readonly fault: string;
  readonly verdict: "immune" | "immune but for Java's part" | "not built";
  readonly because: string;
  /** Of fixtures/scripts, without `.txt`. */
  readonly scripts?: readonly string[];
  /** `file: title`, for what the simulator's members cannot do to each other. */
  readonly tests?: readonly string[];
  readonly caughtBy: string;
}

const TREES = "equal trees at equal zxids";
const ACKED = "all acknowledged data exists";
const DISKS = "an ACK follows its flush; a commit is on a quorum of disks";
const PROGRESS = "all members are synced in time";
const GHOSTS = "no ephemeral without its session";

export const ROWS: readonly Row[] = [
  {
    issues: [1154, 1156, 1489],
    fault: "the server with the highest zxid misses an election: its extra transactions are " +
      "kept, too much is truncated, or later transactions follow a gap",
    verdict: "immune",
    because: "a truncation removes exactly what is above its target, and new transactions follow " +
      "it",
    scripts: ["truncated_tail", "forgotten_tail", "tail_above_snapshot"],
    tests: ["store/rewind: keeps exactly the history up to the chosen zxid, for any zxid"],
    caughtBy: `${TREES}; a start that finds a gap`,
  },
  {
    issues: [962, 3104],
    fault: "proposals during a follower's DIFF are lost, or NEWLEADER overtakes them",
    verdict: "immune",
    because: "transactions committed during the sync are kept and sent once; NEWLEADER ends the " +
      "sync",
    scripts: ["proposals_during_diff", "writes_during_snap"],
    caughtBy: `${TREES}; a learner leaves when a zxid is missing`,
  },
  {
    issues: [1319],
    fault: "after a restart with a new member, the leader lacks acknowledged transactions",
    verdict: "immune",
    because: "a leader establishes its epoch only on its own durable history",
    scripts: ["grown_ensemble"],
    caughtBy: `${ACKED}; a new leader's history is on a quorum of disks`,
  },
  {
    issues: [1367, 919, 1777],
    fault: "after a full restart, ephemerals of expired sessions remain on some servers",
    verdict: "immune",
    because: "a leader closes sessions by transactions; no server deletes ephemerals by itself",
    scripts: ["full_restart"],
    caughtBy: `${GHOSTS}; ${TREES}`,
  },
  {
    issues: [1551],
    fault: "an observer loses transactions between its snapshot and UPTODATE",
    verdict: "immune",
    because: "these transactions are logged and applied, also by observers",
    scripts: ["observer_during_sync"],
    caughtBy: TREES,
  },
  {
    issues: [1549, 2845],
    fault: "a role ends with transactions in the log that are not in memory, or the reverse",
    verdict: "immune",
    because: "when a role ends, the logged transactions are applied and reported to the next " +
      "leader",
    scripts: ["tail_in_memory", "tail_is_kept", "forgotten_tail"],
    caughtBy: TREES,
  },
  {
    issues: [2325],
    fault: "a server that lost its snapshots starts without data, leads, and deletes the data " +
      "of the others",
    verdict: "immune",
    because: "logs without a snapshot are refused; a server with an untrusted empty database " +
      "does not vote",
    scripts: ["no_snapshot", "empty_majority"],
    caughtBy: ACKED,
  },
  {
    issues: [2872, 3642],
    fault: "an incomplete snapshot, on disk or in memory, is used as a complete one",
    verdict: "immune",
    because: "a snapshot gets its name when it is complete and durable; after an incomplete one " +
      "we read the disk again",
    scripts: ["half_snapshot"],
    caughtBy: TREES,
  },
  {
    issues: [3911],
    fault: "a DIFF contains an uncommitted transaction, and a crash after the ACK of NEWLEADER " +
      "loses one",
    verdict: "immune but for Java's part",
    because: "our leader sends none before UPTODATE; one from a Java leader is kept separately " +
      "and not lost",
    scripts: ["commit_before_uptodate", "tail_is_kept"],
    tests: [
      "zab/learner: keeps an uncommitted proposal, and logs it only after UPTODATE (ZOOKEEPER-3911)",
    ],
    caughtBy: DISKS,
  },
  {
    issues: [3023, 4646, 4643, 4394, 4685, 4785, 4823],
    fault: "NEWLEADER is acknowledged before the history, or the epoch, is on disk; ACKs and " +
      "COMMITs around it are lost or out of order",
    verdict: "immune",
    because: "log, flush, currentEpoch, ACK of NEWLEADER, and only then any other ACK",
    scripts: ["newleader_order", "commit_before_uptodate", "proposals_during_diff"],
    tests: [
      "zab/learner: sends no ACK of a proposal before that of NEWLEADER (H-F3, ZOOKEEPER-4646, 4685)",
      "zab/learner: keeps a COMMIT between NEWLEADER and UPTODATE (H-L9, ZOOKEEPER-4394)",
    ],
    caughtBy: "at the ACK of NEWLEADER, the disk has the history and the epoch",
  },
  {
    issues: [4712],
    fault: "pending writes of a follower's old role become part of the new one's history",
    verdict: "immune",
    because: "they are completed and reported to the next leader; a truncation waits for them",
    scripts: ["slow_disk_new_role"],
    caughtBy: `${TREES}; ${DISKS}`,
  },
  {
    issues: [4882, 2247, 3701, 4203],
    fault: "after a failed write, a server continues from memory or remains the leader",
    verdict: "immune",
    because: "a failed write ends the process; nothing is acknowledged after it",
    scripts: ["failed_flush"],
    caughtBy: DISKS,
  },
  {
    issues: [4925],
    fault: "a gap in the committed transactions in memory is sent to others",
    verdict: "immune but for Java's part",
    because: "there is no gap in memory; a log with a gap is refused; a gap in a sync ends it",
    scripts: ["hole_in_log"],
    tests: [
      "zab/catch_up: drops everything before a gap (ZOOKEEPER-4925)",
      "zab/learner: never logs a gap, because Java 3.9.4 cannot start from such a log (H-L20)",
    ],
    caughtBy: `${TREES}; a start that finds a gap`,
  },
  {
    issues: [5088],
    fault: "an observer master does not pass on proposals that were open during its own sync",
    verdict: "immune",
    because: "it informs its observers of each txn that it applies, however that txn came",
    scripts: ["observer_master_with_open_proposal"],
    caughtBy: TREES,
  },
  {
    issues: [3644, 3056, 3781],
    fault: "a 3.4 server's data without a snapshot cannot be used, or only while it is trusted",
    verdict: "immune",
    because: "refused unless trusted; then a snapshot is written at once",
    scripts: ["trust_empty", "no_snapshot"],
    caughtBy: "the trace: a snapshot is on disk before the first election",
  },
  {
    issues: [2574],
    fault: "a purge removes the log that a kept snapshot needs",
    verdict: "immune",
    because: "the newest log at or below the oldest kept snapshot is kept",
    scripts: ["purged_logs"],
    caughtBy: "a start that finds a gap",
  },
  {
    issues: [3127, 1573, 3144, 3531],
    fault: "a snapshot during writes is fuzzy (half a multi, a missing parent, sessions), or " +
      "it blocks the ensemble",
    verdict: "immune",
    because: "ours has the state of one moment and is written in slices; replaying over Java's " +
      "applies nothing twice",
    scripts: ["writes_beside_snapshot"],
    tests: [
      "tree/apply: applies its parts in order with one zxid; each part's stat is that of its moment",
    ],
    caughtBy: `${TREES}; the digests that transactions carry`,
  },
  {
    issues: [3306, 4846, 4689, 2141],
    fault: "ACL numbers in fuzzy snapshots are unknown, used again, or never freed",
    verdict: "immune",
    because: "a number is never used again; a node with an unknown one is closed to clients",
    tests: [
      "tree/acl_store: of unused lists are not used again",
      "tree/acl_store: keeps a node with an unknown list number closed until a setACL repairs it",
    ],
    caughtBy: TREES,
  },
  {
    issues: [4352],
    fault: "a learner that is older than the leader's logs gets a DIFF with a gap",
    verdict: "immune",
    because: "such a learner gets a SNAP",
    scripts: ["below_the_log"],
    caughtBy: `${TREES}; a learner leaves when a zxid is missing`,
  },
  {
    issues: [2355, 4837, 4541],
    fault: "an ephemeral of a closed session remains on a follower that was down or cut off",
    verdict: "immune",
    because: "closing a session is a normal transaction, which the follower gets with its sync",
    scripts: ["killed_client"],
    caughtBy: `${GHOSTS}; ${TREES}`,
  },
  {
    issues: [5010],
    fault: "a leader dies before an ephemeral is committed; some servers keep it for ever",
    verdict: "immune",
    because: "all servers end with the same history, and the end of the session deletes its nodes",
    scripts: ["uncommitted_ephemeral"],
    caughtBy: `${GHOSTS}; ${TREES}`,
  },
  {
    issues: [1046, 4706],
    fault: "the number of a sequential node is used twice",
    verdict: "immune",
    because: "the counter is part of the parent's state and counts all children ever created",
    scripts: ["sequence_numbers"],
    caughtBy: "a sequential name is used once",
  },
  {
    issues: [1412, 3145, 3125],
    fault: "setWatches on another server misses events, or a replay hides them",
    verdict: "immune",
    because: "missed events are sent and the other watches are set; a replayed delete still " +
      "changes pzxid",
    scripts: ["missed_watch"],
    tests: [
      "requests/watch_requests: a delete replayed after the node's end still moves pzxid, so the event is " +
      "not missed",
    ],
    caughtBy: "no watch is missed, none fires twice",
  },
  {
    issues: [917],
    fault: "an election chooses a server without the newest history",
    verdict: "immune",
    because: "votes are compared by epoch, zxid and sid; a leader refuses learners that are " +
      "ahead of it",
    scripts: ["best_history", "epochs_before_zxids"],
    caughtBy: ACKED,
  },
  {
    issues: [1732],
    fault: "a single server cannot join others that have agreed in another round",
    verdict: "immune",
    because: "votes of settled members are counted by leader and epoch, not by round",
    scripts: ["lone_server"],
    caughtBy: PROGRESS,
  },
  {
    issues: [3109],
    fault: "a voter that changes its vote during the final wait delays the election by minutes",
    verdict: "immune",
    because: "a better vote ends the wait and starts another",
    scripts: ["late_vote"],
    tests: ["zab/election: forgets the final wait when a better vote arrives"],
    caughtBy: PROGRESS,
  },
  {
    issues: [1653, 2033, 4269, 1192, 1282],
    fault: "a crash between writing the epoch files prevents the next start, or an epoch " +
      "counts as joined",
    verdict: "immune",
    because: "an epoch file is replaced atomically; currentEpoch is written only for NEWLEADER",
    scripts: ["between_epochs", "epoch_behind_log", "newleader_order"],
    tests: [
      "store/epochs: contain the old or the new epoch after a kill at any step of a write",
      "zab/leader: saves each epoch file before it sends what depends on it (quorum.md 14.1, H-L4)",
    ],
    caughtBy: "epochs on disk never decrease; none is joined before it was accepted, or " +
      "acknowledged before it is on disk",
  },
  {
    issues: [3769, 4787, 3720, 3829],
    fault: "notifications with other versions, character sets or lengths stop the election thread",
    verdict: "immune",
    because: "every notification is read or refused, and at most its link is closed",
    tests: ["wire/election: with another length, state or config length is rejected"],
    caughtBy: "fuzzing of the election port; hostile connections at every port",
  },
  {
    issues: [2212, 2172],
    fault: "a reconfig of a new member, or an old version of the configuration, ends the ensemble",
    verdict: "immune",
    because: "a proposal needs the old and the new quorum until the reconfig is committed; " +
      "NEWLEADER names the committed membership; learners compare versions, and a new member " +
      "does not count",
    tests: [
      "zab/election: reports a newer configuration",
      "zab/leader: an unknown server is served, but never counts for a quorum",
    ],
    caughtBy: "live ensembles under a Java leader that reconfigures (interop)",
  },
  {
    issues: [4220],
    fault: "after a change of members, a server is dialled again and again",
    verdict: "immune",
    because: "each pair has one link: the larger sid dials, the smaller one asks for it, a " +
      "working link is kept",
    tests: [
      "zab/election: it does not ask while a link works",
      "zab/election: the larger sid then dials the advertised address",
    ],
    caughtBy: PROGRESS,
  },
  {
    issues: [2778],
    fault: "two threads take the locks of addresses and connections in different order",
    verdict: "immune",
    because: "a member has a single thread and no locks; addresses are resolved at each dial",
    tests: ["zab/election: the larger sid then dials the advertised address"],
    caughtBy: PROGRESS,
  },
  {
    issues: [4883, 1277, 2789],
    fault: "the counter of zxids overflows into the epoch",
    verdict: "immune",
    because: "a leader resigns before the counter ends; the next epoch has new zxids",
    scripts: ["roll_over"],
    tests: ["zab/leader: resigns before the zxid counter overflows (quorum.md 7.7)"],
    caughtBy: "zxids increase; one leader per epoch",
  },
  {
    issues: [1465, 1697, 2678, 4766],
    fault: "with large trees, snapshots are read or written between two leaders until " +
      "initLimit has passed",
    verdict: "immune",
    because: "nothing is read or written before an election; the tree stays in memory",
    scripts: ["election_without_disk"],
    tests: ["zab/learner: does not run while the learner's own disk is writing"],
    caughtBy: PROGRESS,
  },
  {
    issues: [4074, 4409, 4419],
    fault: "a follower hangs, or all members start an election, when a write to the leader fails",
    verdict: "immune",
    because: "a learner whose link breaks ends its role at once and reconnects; others continue",
    scripts: ["broken_link"],
    caughtBy: PROGRESS,
  },
  {
    issues: [1621, 2332, 2249],
    fault: "a last log that is empty, without a header or only padding prevents the start",
    verdict: "immune",
    because: "an unused or torn last log only ends the history",
    scripts: ["headless_log"],
    tests: [
      "store/txn_log: zeros from any byte on: returns the complete records, and never reports damage",
    ],
    caughtBy: PROGRESS,
  },
  {
    issues: [2383],
    fault: "a connection is accepted before the database is ready, and its request is lost",
    verdict: "immune",
    because: "clients get a session when the member serves; until then their connections wait or " +
      "are closed",
    scripts: ["early_client"],
    caughtBy: "the trace: no session before a leader serves",
  },
  {
    issues: [3072, 4907],
    fault: "a client is throttled or closed during a request: a reply is lost, or a count " +
      "stays wrong",
    verdict: "immune",
    because: "closing a connection removes its requests and its share of the limits",
    scripts: ["gone_client"],
    tests: ["requests/throttle: are read again when earlier ones are answered"],
    caughtBy: "replies in the order of requests; other clients are served",
  },
];
