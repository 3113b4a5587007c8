// Finds the quorum and election ports of an ensemble from client ports: in /zookeeper/config, or
// with the word `conf`, because 3.4 has no such znode.

import { type Address, addressText, bracketed } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import { type ZkClient, ZkError } from "../../client/client.ts";
import { type LinkLoss, lossText } from "../../client/session_link.ts";
import { configText } from "../../server/config/config.ts";
import { toldMembership } from "../../server/peer/unlisted_observer/answers.ts";
import { openSession, type Remote } from "../remote/remote.ts";
import { askMember } from "../remote/words.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { CONNECT_MS } from "./members.ts";

/** Lines of zoo.cfg. `warn` hears at once of each server that cannot be reached. Faults: CONFIG. */
export async function memberLinesFrom(
  remote: Remote,
  servers: readonly Address[],
  signal: AbortSignal,
  warn: (text: string) => void,
): Promise<string[]> {
  const where = servers.map(addressText).join(",");
  const warned = new Set<string>();
  const onLost = (why: LinkLoss, fault: Fault | null): void => {
    const text = why === "closed" && fault === null
      ? `${where} closed the connection; it may need TLS, or a quorum`
      : lossText(why, fault);
    if (!warned.has(text)) warn(`cannot read the members yet: ${text}`);
    warned.add(text);
  };
  const hint = "name the members instead: zkpeer observe HOST:2888:3888,...";
  let client: ZkClient | null = null;
  let [asked] = servers;
  try {
    client = await openSession(remote, { servers, connectWithinMs: CONNECT_MS, onLost }, signal);
    const { data } = await client.get("/zookeeper/config");
    const text = new TextDecoder().decode(data ?? undefined);
    asked = client.server ?? asked;
    const told = toldMembership(text, asked.host);
    if (told !== null) return configText(told).split("\n").filter((line) => /^server/.test(line));
  } catch (error) {
    if (!(error instanceof ZkError)) throw error;
    if (error.code !== ErrorCode.NONODE) {
      throw new Fault("CONFIG", `cannot read /zookeeper/config: ${error.message}`, {
        where,
        hint: `for TLS add --trust-store, for SASL --sasl, or ${hint}`,
      });
    }
    const lines = (await Promise.all(servers.map((at) => ownLine(remote, at, warn)))).flat();
    if (lines.length > 0) return lines;
    const text = "this server has no /zookeeper/config, as all before ZooKeeper 3.5";
    throw new Fault("CONFIG", text, { where, hint });
  } finally {
    if (client?.server) await client.close();
    else client?.abandon();
  }
  // A Java leader keeps the text of its snapshot, which is empty after a restore (quorum.md 8.2).
  const others = servers.filter((at) => addressText(at) !== addressText(asked));
  if (others.length > 0) return await memberLinesFrom(remote, others, signal, warn);
  throw new Fault("CONFIG", "this server names no members in /zookeeper/config", {
    where,
    hint: "a standalone server cannot be observed. If it is a Java leader with restored data, " +
      "name a follower too",
  });
}

/** A member of 3.4 tells only its own ports. */
async function ownLine(
  remote: Remote,
  client: Address,
  warn: (text: string) => void,
): Promise<string[]> {
  const conf = await askMember(remote, { sid: -1n, client, admin: null }, "conf", CONNECT_MS);
  if (typeof conf !== "string") {
    warn(`${addressText(client)} does not tell its ports: ${conf.why}`);
    return [];
  }
  const [sid, quorum, election] = ["serverId", "quorumPort", "electionPort"]
    .map((key) => new RegExp(`^${key}=(\\d+)$`, "m").exec(conf)?.[1]);
  if (!sid || !quorum || !election) return [];
  return [`server.${sid}=${bracketed(client.host)}:${quorum}:${election};${client.port}`];
}
