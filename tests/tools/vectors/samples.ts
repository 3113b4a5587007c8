// Collects what one release of ZooKeeper sends: its servers in a recording, its client against a
// server that refuses everything, and what Sender.java builds. Our codec only cuts the streams into
// messages and answers the client. Every byte of a sample comes from Java.

import { Buffer } from "node:buffer";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { ErrorCode, OpCode, Xid } from "../../../lib/codec/txn/opcodes.ts";
import { encodeMessage, type Message } from "../../../lib/codec/wire/message.ts";
import { converse } from "../../support/captures/conversation.ts";
import { capturedVersions, loadCapture } from "../../support/captures/recorded.ts";
import { cacheRoot, compareVersions, type JavaDist } from "../../support/servers/java_dist.ts";
import { runJava, startServer } from "../../support/servers/java.ts";

export interface Sample {
  readonly port: "client" | "quorum" | "election";
  readonly from: string;
  /** One message, or all parts of a snapshot. */
  readonly messages: Message[];
  bytes: Uint8Array;
  /** The op or the four-letter word that it answers. */
  readonly answers?: number | string;
  /** Java's code has built it, and it was not seen on a connection. */
  readonly isBuilt?: true;
}

const ENDS = {
  client: { up: "client", down: "server" },
  quorum: { up: "learner", down: "leader" },
  election: { up: "dialler", down: "acceptor" },
} as const;

/** A release that has no recording in fixtures/captures is recorded once, into the cache. */
function recordingOf(release: string) {
  if (capturedVersions().includes(release)) return loadCapture(release);
  const folder = join(cacheRoot(), "recordings/");
  if (!existsSync(`${folder}${release}.json`)) {
    const recorder = fileURLToPath(new URL("../record/fixtures.ts", import.meta.url));
    execFileSync(process.execPath, ["run", "-A", recorder, "--to", folder, release]);
  }
  return loadCapture(release, folder);
}

/** What the servers sent. The clients of the recordings are not Java's, so theirs is left out. */
export function recordedSamples(release: string): Sample[] {
  const { connections, facts } = recordingOf(release);
  const samples: Sample[] = [];
  for (const { kind, client, up, down } of connections) {
    if (facts.garbage.some((end) => end.addr === client.addr && end.port === client.port)) continue;
    const port = kind === "4lw" ? "client" : kind;
    const conversation = converse(kind);
    const chunks = [
      ...up.map((chunk) => ({ way: "up" as const, ...chunk })),
      ...down.map((chunk) => ({ way: "down" as const, ...chunk })),
    ].sort((a, b) => a.at - b.at);
    const asked = new Map<number | "word", number | string>();
    let snapshot: Sample | null = null;
    for (const chunk of chunks) {
      for (const { from, message, bytes } of conversation.push(chunk.way, chunk.bytes)) {
        if (message.kind === "undecoded") continue;
        if (message.kind === "word") asked.set("word", Buffer.from(bytes).toString());
        if (message.kind === "request") {
          asked.set(message.request.header.xid, message.request.header.type);
        }
        if (port === "client" && from === "up") continue;
        const sample: Sample = { port, from: ENDS[port][from], messages: [message], bytes };
        if (message.kind !== "snapshot") {
          const answers = asked.get(message.kind === "reply" ? message.reply.header.xid : "word");
          samples.push({ ...sample, answers });
        } else if (message.part.kind === "sessionCount") snapshot = sample;
        else if (snapshot !== null) {
          snapshot.messages.push(message);
          snapshot.bytes = Buffer.concat([snapshot.bytes, bytes]);
          if (message.part.kind === "end") samples.push(snapshot);
        }
      }
    }
  }
  return samples;
}

/** The samples in bytes that begin a connection, or that come from the election port's acceptor. */
function samplesIn(port: Sample["port"], way: "up" | "down", chunk: Uint8Array): Sample[] {
  return converse(port).push(way, chunk).map(({ message, bytes }) => {
    if (message.kind === "undecoded") throw message.why;
    return { port, from: ENDS[port][way], messages: [message], bytes };
  });
}

/** The answer of the server that refuses everything; null closes the connection. */
function answerTo(message: Message, bytes: Uint8Array): Uint8Array | null {
  if (message.kind === "connectRequest") {
    const passwd = Uint8Array.from({ length: 16 }, (_, at) => at + 1);
    const response = { ...message.request, sessionId: 0x100000a1b2c0003n, passwd };
    return encodeMessage({ kind: "connectResponse", response, readOnly: message.readOnly });
  }
  if (message.kind !== "request" || Buffer.from(bytes).includes("/close")) return null;
  const { xid, type } = message.request.header;
  if (type === OpCode.sasl) return null;
  // The client sets a persistent watch again only if it has got one.
  const isGranted = xid === Xid.auth || type === OpCode.addWatch;
  const header = { xid, zxid: 0x500000007n, err: isGranted ? 0 : ErrorCode.NONODE };
  const tail = new Uint8Array(4);
  return encodeMessage({
    kind: "reply",
    reply: { kind: "reply", header, body: { kind: "none" }, tail },
  });
}

/** `dir` has the compiled Sender.java. */
export async function sentSamples(dist: JavaDist, dir: string): Promise<Sample[]> {
  const samples: Sample[] = [];
  const server = createServer((socket) => {
    const conversation = converse("client");
    socket.on("error", () => socket.destroy());
    socket.on("data", (chunk) => {
      for (const { message, bytes } of conversation.push("up", new Uint8Array(chunk))) {
        if (message.kind === "undecoded") throw message.why;
        if (!Buffer.from(bytes).includes("/close")) {
          samples.push({ port: "client", from: "client", messages: [message], bytes });
        }
        const answer = answerTo(message, bytes);
        if (answer === null) socket.end();
        else socket.write(answer);
      }
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  // On Java 14 and later, the client of 3.4.14 looks up this name in place of the address.
  const hosts = join(dir, "hosts");
  writeFileSync(hosts, "127.0.0.1 localhost 127.0.0.1/<unresolved>\n");
  const { code, stdout, stderr } = await runJava(
    { ...dist, classpath: `${dist.classpath}:${dir}` },
    "Sender",
    [String((server.address() as AddressInfo).port)],
    { jvmArgs: [`-Djdk.net.hosts.file=${hosts}`, "-Dzookeeper.fips-mode=false"] },
  );
  server.close();
  if (code !== 0) throw new Error(`the client of ${dist.version} failed:\n${stdout}${stderr}`);
  for (const [, what, hex] of stdout.matchAll(/^built (\w+) (\w+)$/gm)) {
    for (const port of what === "auth" ? ["election", "quorum"] as const : ["election"] as const) {
      const [sample] = samplesIn(port, "down", Buffer.from(hex, "hex"));
      samples.push({ ...sample, isBuilt: true });
    }
  }
  return samples;
}

/** The greeting of a server that has two addresses, as the other member of its ensemble gets it. */
export async function greetingSamples(dist: JavaDist, root: string): Promise<Sample[]> {
  if (compareVersions(dist.version, "3.6.0") < 0) return [];
  const dir = join(root, dist.version);
  mkdirSync(dir);
  const other = createServer();
  await once(other.listen(3888, "127.0.7.2"), "listening");
  const cfg = `dataDir=${dir}\ninitLimit=10\nsyncLimit=5\nadmin.enableServer=false
server.1=127.0.7.1:2888:3888|127.0.7.11:2888:3888;127.0.7.1:2181
server.2=127.0.7.2:2888:3888;127.0.7.2:2181\n`;
  const jvmArgs = ["-Dzookeeper.multiAddress.enabled=true"];
  const options = { dir, cfg, clientHost: "127.0.7.1", clientPort: 2181, myid: 1, jvmArgs };
  const server = startServer(dist, options);
  try {
    const [socket] = await once(other, "connection", { signal: AbortSignal.timeout(60_000) });
    other.close();
    // The smaller sid closes after its greeting (quorum.md 1.3).
    return samplesIn("election", "up", Buffer.concat(await socket.toArray()));
  } finally {
    server.kill("SIGKILL");
    await server.exited;
  }
}
