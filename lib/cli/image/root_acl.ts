// With ZOO_ENABLE_AUTH, Bitnami's image gives the root of a new tree to its users. That is its only
// protection against clients without a login. This client does the same, once the server serves.
// It leaves alone a tree that the ensemble had before, because other clients may depend on its root.

import { rmSync } from "node:fs";
import process from "node:process";
import { setTimeout as wait } from "node:timers/promises";
import { Perm } from "../../server/auth/acl.ts";
import { addressText } from "../../base/address.ts";
import { type ZkClient, ZkError } from "../../client/client.ts";
import { Report } from "../../server/config/entries.ts";
import type { Asked, Env, Login } from "../../server/config/images/asked.ts";
import { parseJaas, saslUsers } from "../../server/config/jaas.ts";
import { readFlags, systemProperty } from "../../server/config/jvm_flags.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { connect } from "../../host/wiring/connect.ts";
import { textOrNull } from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";
import { rootLeftAlone } from "./setup.ts";

const PATHS = ["/", "/zookeeper", "/zookeeper/quota"];
/** Short, because the root is open until this client has connected. */
const RECONNECT_MS = 10;
const TRY_MS = 10_000;
const PAUSE_MS = 1000;

/** Tries while its parent, the process `server`, runs. Removes `marker` when it is done. */
export async function closeRoot(
  asked: Asked,
  marker: string,
  server: number,
  io: CliIo,
): Promise<void> {
  const startedAt = Date.now();
  while (process.ppid === server) {
    try {
      io.stderr.write(await setAcls(asked, ownersOf(asked, io.env), startedAt));
      return rmSync(marker, { force: true });
    } catch (error) {
      if (error instanceof ZkError && error.code === ErrorCode.NOAUTH) {
        io.stderr.write(rootLeftAlone("the tree belongs to other users"));
        return rmSync(marker);
      }
      io.stderr.write(`warning: ZOO_ENABLE_AUTH: the root has no access list yet: ${error}\n`);
      await wait(PAUSE_MS);
    }
  }
}

/** The server reads the logins from the JAAS file, where escapes and properties count. */
function ownersOf({ jaas }: Asked, env: Env): Login[] {
  const flags = readFlags(env, null, textOrNull, new Report());
  const text = jaas.map(({ value }) => value).join("");
  const sections = parseJaas(text, (name) => systemProperty(flags, env, name));
  return [...saslUsers(sections.get("Server") ?? [])].map(([user, password]) => (
    { user, password }
  ));
}

/** Returns the line for the log. */
async function setAcls(asked: Asked, owners: readonly Login[], startedAt: number): Promise<string> {
  const { lines, memberVariables } = asked;
  const host = lines.get("clientPortAddress")?.value ?? "127.0.0.1";
  const at = addressText({ host, port: Number(lines.get("clientPort")?.value ?? 2181) });
  const acl = owners.map(({ user }) => ({ perms: Perm.ALL, id: { scheme: "sasl", id: user } }));
  await using zk = connect(at, { sasl: owners[0], retryMs: RECONNECT_MS });
  // A server that runs alone has made its tree itself, also if its first start was interrupted.
  if (memberVariables.length > 0 && await hasZnodeBefore(zk, startedAt)) {
    return rootLeftAlone("the ensemble had data before this start");
  }
  for (const path of PATHS) await zk.setAcl(path, acl, withinLimit());
  return `only the users of ZOO_SERVER_USERS may now use ${PATHS.join(", ")}\n`;
}

/** A client that is faster than this one does not make a new tree an old one. */
async function hasZnodeBefore(zk: ZkClient, time: number): Promise<boolean> {
  for (const name of await zk.children("/", withinLimit())) {
    const stat = name === "zookeeper" ? null : await zk.exists(`/${name}`, withinLimit());
    if (stat !== null && stat.ctime < time) return true;
  }
  return false;
}

const withinLimit = (): { signal: AbortSignal } => ({ signal: AbortSignal.timeout(TRY_MS) });
