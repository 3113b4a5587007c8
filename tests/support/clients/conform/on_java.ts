// Shows on a Java server what a failure of `zkpeer conform client` does. The program of a library
// connects through a proxy that makes one trouble. Each story says whether the library was unharmed.

import { connect as dial, createServer } from "node:net";
import { processOf } from "../../../../lib/cli/conform/client_program.ts";
import { part } from "../../../../lib/client/client.ts";
import { isLike, readLine } from "../../../../lib/tools/conform/client/program.ts";
import { framed, isEvent } from "../../../../lib/tools/conform/message.ts";
import { CLIENT_FRAME_MAX, FrameSplitter } from "../../../../lib/codec/wire/frames.ts";
import { eventually, until } from "../../until.ts";

const TIMEOUT_MS = 10_000;
/** What has not happened in three session timeouts counts as lost. */
const LIMIT_MS = 3 * TIMEOUT_MS;
const happens = (wait: Promise<unknown>) => wait.then(() => true, () => false);

/** Starts the program, and waits for its session. */
export async function startOnJava(port: number, command: readonly string[], io) {
  const sessions = new Set<bigint>();
  const links = [];
  const proxy = createServer((near) => {
    const far = dial(port, "127.0.0.1");
    const link = { passes: (_frame) => true, cut: () => (near.end(), far.destroy()) };
    links.push(link);
    const frames = new FrameSplitter(CLIENT_FRAME_MAX);
    let isGreeted = false;
    near.pipe(far);
    far.on("data", (chunk) => {
      frames.push(new Uint8Array(chunk));
      for (let frame = frames.next(); frame !== null; frame = frames.next()) {
        const bytes = framed(frame);
        if (!isGreeted) sessions.add(new DataView(bytes.buffer, bytes.byteOffset).getBigInt64(12));
        isGreeted = true;
        if (near.writable && link.passes(bytes)) near.write(bytes);
      }
    });
    for (const socket of [near, far]) socket.on("error", link.cut);
  });
  await new Promise<void>((done) => proxy.listen(0, "127.0.0.1", done));
  const lines = [];
  const program = processOf(command, io)(`127.0.0.1:${proxy.address().port}`, TIMEOUT_MS, {
    line: (text) => lines.push(readLine(text) ?? {}),
    ended() {},
  });
  const says = (wanted, limitMs = LIMIT_MS) =>
    happens(until(() => lines.some((line) => isLike(line, wanted)), "a line", limitMs));
  let count = 0;
  const ask = (words, wanted = {}, limitMs = LIMIT_MS) => {
    program.tell(`${++count} ${words}`);
    return says({ to: count, ...wanted }, limitMs);
  };
  await says({ state: "connected" });
  return {
    link: links[0],
    says,
    ask,
    /** Whether it reads again, in the session that it had. */
    async goesOn(path) {
      const reads = async () => links.length > 1 && await ask(`get ${path}`, { data: "x" }, 2_000);
      return await happens(eventually(reads, "a read", { limitMs: LIMIT_MS })) &&
        sessions.size === 1;
    },
    [Symbol.dispose]() {
      program.stop();
      for (const link of links) link.cut();
      proxy.close();
    },
  };
}

/** A story for a case. `zk` is a second client, and `path` and its children a and b exist. */
export const STORIES = {
  async "client/12"(tested, _zk, path) {
    tested.link.passes = () => (tested.link.cut(), false);
    await tested.ask(`set ${path} x`);
    return await tested.goesOn(path);
  },
  async "client/31"(tested, zk, path) {
    await tested.ask(`exists ${path}/new watch`);
    tested.link.cut();
    await tested.goesOn(path);
    await zk.create(`${path}/new`, null);
    return await tested.says({ event: 1, path: `${path}/new` });
  },
  async "client/33"(tested, zk, path) {
    const paths = [`${path}/a`, `${path}/b`];
    for (const one of paths) await tested.ask(`get ${one} watch`);
    let events = 0;
    tested.link.passes = (frame) => !isEvent(frame) || ++events === 1 || (tested.link.cut(), false);
    await zk.multi(paths.map((one) => part.set(one, null)));
    return await tested.says({ event: 3, path: paths[1] });
  },
  async "client/35"(tested, _zk, path) {
    tested.link.passes = () => false;
    return await tested.goesOn(path);
  },
};
