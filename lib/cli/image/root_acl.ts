// With ZOO_ENABLE_AUTH, Bitnami's image gives the root of a new tree to its users. That is its only
// protection against clients without a login. This client does the same, once the server serves.

import { rmSync } from "node:fs";
import process from "node:process";
import { setTimeout as wait } from "node:timers/promises";
import { Perm } from "../../auth/acl.ts";
import { addressText } from "../../base/address.ts";
import { ZkError } from "../../client/client.ts";
import type { Asked } from "../../config/images/asked.ts";
import { ErrorCode } from "../../txn/opcodes.ts";
import { connect } from "../../wiring/connect.ts";
import type { CliIo } from "../frame/io.ts";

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
  while (process.ppid === server) {
    try {
      await setAcls(asked);
      io.stderr.write(`only the users of ZOO_SERVER_USERS may now use ${PATHS.join(", ")}\n`);
      return rmSync(marker, { force: true });
    } catch (error) {
      // This member has joined an ensemble whose root belongs to others.
      if (error instanceof ZkError && error.code === ErrorCode.NOAUTH) return rmSync(marker);
      io.stderr.write(`warning: ZOO_ENABLE_AUTH: the root has no access list yet: ${error}\n`);
      await wait(PAUSE_MS);
    }
  }
}

async function setAcls({ lines, owners }: Asked): Promise<void> {
  const host = lines.get("clientPortAddress")?.value ?? "127.0.0.1";
  const at = addressText({ host, port: Number(lines.get("clientPort")?.value ?? 2181) });
  const acl = owners.map(({ user }) => ({ perms: Perm.ALL, id: { scheme: "sasl", id: user } }));
  await using zk = connect(at, { sasl: owners[0], retryMs: RECONNECT_MS });
  for (const path of PATHS) await zk.setAcl(path, acl, { signal: AbortSignal.timeout(TRY_MS) });
}
