// Asks the ensemble whether it would accept a plan. Only the server knows its superusers, schemes
// and limits. Each request names a version that no znode has. The server checks the version last
// (client.md 3.7), so it reports any other obstacle and changes no znode.

import { Buffer } from "node:buffer";
import { Fault } from "../../base/errors.ts";
import { pipelined } from "../../client/async/pipeline.ts";
import { part, type ZkClient } from "../../client/client.ts";
import { isZkError, nullOn, PASSING_ERRORS, TransactionError } from "../../client/errors.ts";
import { type Acl, digestAcl } from "../../client/values.ts";
import { readable } from "../../base/text/safe.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import type { MultiPart } from "../../codec/wire/multi.ts";
import { firstAcl, isHeldParent, OWN_USER } from "./hold.ts";
import type { LiveTree } from "./live.ts";
import { type Plan, raisesOf } from "./plan.ts";
import type { Saved } from "./saved.ts";
import { counterStep, fillerOf } from "./writer.ts";

const NO_VERSION = -2;
/** As long as the own user's id with the default hash. Only a write would show the real one. */
const OWN_ID = digestAcl(OWN_USER, "").id;
/** A request that costs the connection so many times in a row is too large. */
const SIZE_TRIES = 3;

/** The error code of a request. A lost connection rejects. */
async function answerTo(request: Promise<unknown>): Promise<number> {
  try {
    await request;
    return ErrorCode.OK;
  } catch (error) {
    if (!isZkError(error) || PASSING_ERRORS.includes(error.code)) throw error;
    return error.code;
  }
}

const tried = (zk: ZkClient, parts: readonly MultiPart[]): Promise<number> =>
  answerTo(
    zk.transaction([...parts, part.check("/", NO_VERSION)]).catch((error) => {
      if (!(error instanceof TransactionError) || error.index < parts.length) throw error;
    }),
  );

const refusal = (what: string, { path }: Saved, hint: string): Fault =>
  new Fault("CONFIG", what, { where: readable(path), hint });

/** Existing znodes with what the session may not do to them, such as "create children of". */
export async function missingRights(
  zk: ZkClient,
  plan: Plan,
  tree: LiveTree,
): Promise<Map<Saved, string>> {
  const denied = new Map(plan.unreadable.map((saved) => [saved, "read"]));
  const held = new Set([...plan.existing.unfinished, ...plan.holds.map(({ saved }) => saved)]);
  const check = (what: string, znodes: readonly Saved[], ask: (saved: Saved) => Promise<number>) =>
    pipelined(znodes, async (saved) => {
      const code = await ask(saved);
      if (code === ErrorCode.NOAUTH && !denied.has(saved)) denied.set(saved, what);
      if (code === ErrorCode.NOCHILDRENFOREPHEMERALS) {
        throw refusal("a znode with saved children is now ephemeral", saved, "delete it first");
      }
    });
  const foreign = (znodes: readonly Saved[]): Saved[] =>
    [...new Set(znodes)].filter((saved) => tree.has(saved) && !held.has(saved));

  const parents = foreign(plan.creates.flatMap(({ parent }) => parent ?? []));
  await check("create children of", parents, (saved) => tried(zk, [part.create(fillerOf(saved))]));
  const raised = foreign(raisesOf(plan).map(({ saved }) => saved));
  await check(
    "create and delete children, which (without --skip-counters) raises the counter of",
    raised,
    (saved) => tried(zk, counterStep(saved)),
  );
  const set = foreign(plan.sets.map(({ saved }) => saved));
  await check("write", set, ({ path }) => answerTo(zk.set(path, null, NO_VERSION)));
  const listed = plan.lists.map(({ saved }) => saved).filter((saved) => tree.has(saved));
  await check("set the access list of", listed, (saved) => triedList(zk, saved));
  return denied;
}

const triedList = (zk: ZkClient, { path, acl }: Saved): Promise<number> =>
  answerTo(zk.setAcl(path, acl, { version: NO_VERSION }));

/** Fault CONFIG if the ensemble cannot store a znode of the plan. */
export async function checkSupport(zk: ZkClient, plan: Plan): Promise<void> {
  const listed = [...plan.creates, ...plan.lists.map(({ saved }) => saved)];
  // Znodes of a tree share the objects of equal lists.
  const samples = [...new Map(listed.map((saved) => [saved.acl, saved])).values()];
  await pipelined(samples, async (saved) => {
    if (await triedList(zk, saved) !== ErrorCode.INVALIDACL) return;
    const schemes = readable([...new Set(saved.acl.map(({ id }) => id.scheme))].join(", "));
    throw refusal("the ensemble refuses an access list", saved, `it needs the schemes ${schemes}`);
  });
  await checkKinds(zk, plan.creates);
  await checkSize(zk, plan);
}

async function checkKinds(zk: ZkClient, creates: readonly Saved[]): Promise<void> {
  const kinds = [
    ["container", "containers", "they need ZooKeeper 3.5"],
    ["ttlMs", "znodes with a TTL", "they need zookeeper.extendedTypesEnabled=true"],
  ] as const;
  for (const [option, name, hint] of kinds) {
    const saved = creates.find(({ kind }) => kind[option]);
    if (saved === undefined) continue;
    // The parent of the first new znode exists.
    const code = await tried(zk, [part.create(creates[0].path, null, saved.kind)]);
    if (code === ErrorCode.UNIMPLEMENTED || code === ErrorCode.MARSHALLINGERROR) {
      throw refusal(`the ensemble does not support ${name}`, saved, hint);
    }
  }
}

/** By so many bytes, a create is longer than a setData: its list, and its TTL. */
function createExtra({ kind }: Saved, acl: readonly Acl[]): number {
  const texts = acl.map(({ id }) => `${id.scheme ?? ""}${id.id ?? ""}`).join("");
  return 4 + 12 * acl.length + Buffer.byteLength(texts) + (kind.ttlMs ? 8 : 0);
}

async function checkSize(zk: ZkClient, { creates, sets, holds }: Plan): Promise<void> {
  // The writer learns the own user from the first znode that it holds.
  const first = holds[0]?.saved ?? creates.find(isHeldParent);
  const aclOf = (saved: Saved): readonly Acl[] => firstAcl(saved, saved === first ? null : OWN_ID);
  const sized = (saved: Saved, extra: number) => ({
    saved,
    bytes: (saved.data?.length ?? 0) + extra,
  });
  const writes = [
    ...creates.map((saved) => sized(saved, createExtra(saved, aclOf(saved)))),
    ...sets.map(({ saved }) => sized(saved, 0)),
  ];
  if (writes.length === 0) return;
  const { saved, bytes } = writes.reduce((a, b) =>
    a.bytes + Buffer.byteLength(a.saved.path) < b.bytes + Buffer.byteLength(b.saved.path) ? b : a
  );
  for (let tries = 0; tries < SIZE_TRIES; tries++) {
    const answer = answerTo(zk.set(saved.path, new Uint8Array(bytes), NO_VERSION));
    if (await nullOn(answer, ErrorCode.CONNECTIONLOSS) !== null) return;
    await zk.sync();
  }
  const what =
    `a znode of ${saved.data?.length ?? 0} bytes exceeds the ensemble's packet limit, or ` +
    "takes too long on this link";
  throw refusal(what, saved, 'if a server logs "Len error", raise jute.maxbuffer on every member');
}
