// Drawn mutants that no test can find, because they change nothing that a user could see. A key is
// what draw_mutants.ts prints: the file, the original code and its replacement.

export const HARMLESS: Readonly<Record<string, string>> = {
  "tools/backup/state.ts: toZxid !== null → true":
    "the next comparison takes null for 0, and no zxid of a tree is below 0",
  "server/config/changes.ts: key.name === name && isSet → true":
    "a changed key that the fresh configuration does not set is set in the running one",
  "server/requests/outbox.ts: client.abort?.() → client.abort()":
    "every connection of a real server has abort",
  "tools/backup/fuzziness.ts: default: return false; → default:":
    "the callers only test the result",
  "tools/capture/incidents/applications/registrations.ts: host !== null → true":
    "null is no key of #dropped, and does not equal an old host that is known",
  "client/recipes/registration.ts: () => false → () => undefined":
    "Watches.until only negates the result",
  "tools/conform/applications/findings.ts: lacks === undefined → false":
    "in findingsOf: no application needs the operation `undefined`, so gathered drops that finding",
  'tools/conform/client/cases/replies.ts: [] → ["Stryker was here"]':
    "in `held`, which is searched for operations: a text equals none",
  'host/disk/file_queue.ts: "" → "Stryker was here!"':
    "the name of a step is only read together with an error",
  "server/requests/keeping.ts: this.#state.audit !== null → true":
    "without an audit log, release passes the list to nobody",
  "server/requests/keeping.ts: kept === undefined → false":
    "both callers of #closeNext stop when no connection is left",
  'server/requests/long_lists.ts: "" → "Stryker was here!"':
    "no leader commits a create without a path",
  "sim/checks.ts: node.peer?.tree → node.peer.tree": "in syncing: only a running member syncs",
  'server/store/file_keeper.ts: file.kind === "epoch" → true':
    "only an epoch file has the name that is compared next",
  "testbed/member.ts: adminPort === null → false":
    "a member has no admin port only if its AdminServer is off, and then nothing reads the setting",
  "tools/undo/writer.ts: saved.parent?.isAbove → saved.parent.isAbove":
    "only the root has no parent, and no plan creates it",
  'server/zab/learner/learner.ts: "UNSUPPORTED" → ""':
    "step catches the fault, and uses only its message",
  'server/zab/serving/learners.ts: learner.stage === "catchingUp" && learner.plan !== null → learner.stage === "catchingUp" || learner.plan !== null':
    "it weakens an assertion that always holds",
  'server/peer/unlisted_observer/unlisted_observer.ts: "TIMEOUT" → ""':
    "#connect only asks whether the code is LENGTH, and logs the message",
  "server/peer/member.ts: lastSeen !== null → true":
    "in reconfigProposed: an assertion that always holds",
};
