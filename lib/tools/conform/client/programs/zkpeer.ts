// Our own client as a tested program. It runs in this process; the others in this folder are
// programs for other clients.

import { Buffer } from "node:buffer";
import type { Address } from "../../../../base/address.ts";
import { part, ZkClient, ZkError } from "../../../../client/client.ts";
import { splitRoot } from "../../../../client/root.ts";
import type { Json } from "../../../../codec/bytes/json.ts";
import { ErrorCode } from "../../../../codec/txn/opcodes.ts";
import type { MultiPart } from "../../../../codec/wire/multi.ts";
import type { ConnectionPorts } from "../../connection.ts";
import type { ProgramHandler, StartProgram } from "../program.ts";

type Answer = { [field: string]: Json };

const addressOf = (text: string): Address => {
  const [host, port] = text.split(":");
  return { host, port: Number(port) };
};

/** `create:/path` or `delete:/path`. */
function partOf(word: string): MultiPart {
  const path = word.slice(word.indexOf(":") + 1);
  return word.startsWith("create:") ? part.create(path, null) : part.delete(path);
}

/** Carries out one command. Null: there is no such command. */
async function answerTo(client: ZkClient, command: string): Promise<Answer | null> {
  const [verb, path = "", ...more] = command.split(" ");
  const isWatched = more[0] === "watch";
  switch (verb) {
    case "create":
      return { path: await client.create(path, Buffer.from(more[0] ?? "")) };
    case "delete":
      await client.delete(path);
      return {};
    case "exists":
      return { exists: await client.exists(path, isWatched) !== null };
    case "get":
      return { data: Buffer.from((await client.get(path, isWatched)).data ?? []).toString() };
    case "set":
      return { version: (await client.set(path, Buffer.from(more[0] ?? ""))).version };
    case "children":
      return { children: await client.children(path, isWatched) };
    case "multi": {
      const results = await client.multi([path, ...more].map(partOf));
      return { errors: results.map((one) => one.kind === "error" ? one.record.err : 0) };
    }
    case "auth":
      await client.auth(path, Buffer.from(more[0] ?? ""));
      return {};
    case "watch":
      await client.addWatch(path, more[0] === "recursive");
      return {};
    case "unwatch":
      await client.removeWatches(path);
      return {};
    case "close":
      await client.close();
      return {};
    default:
      return null;
  }
}

/** Starts our own client. */
export const ownClient = (ports: ConnectionPorts): StartProgram =>
(
  servers: string,
  timeoutMs: number,
  handler: ProgramHandler,
) => {
  const say = (line: Answer): void => handler.line(JSON.stringify(line));
  const [list, root] = splitRoot(servers);
  const client = new ZkClient(ports.network, ports.newClock(), {
    servers: list.split(",").map(addressOf),
    root,
    timeoutMs,
    onState: (state) => say({ state }),
    onEvent: ({ type, path }) => say({ event: type, path }),
  });
  const carryOut = async (to: number, command: string): Promise<void> => {
    try {
      const answer = await answerTo(client, command);
      say({ to, ...(answer ?? { unknown: true }) });
    } catch (error) {
      if (!(error instanceof ZkError)) throw error;
      if (error.code === ErrorCode.AUTHFAILED) say({ state: "authFailed" });
      say({ to, error: error.code });
    }
  };
  return {
    tell(line) {
      const space = line.indexOf(" ");
      void carryOut(Number(line.slice(0, space)), line.slice(space + 1));
    },
    stop: () => client.abandon(),
  };
};
