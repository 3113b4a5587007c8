// `zkpeer ensemble` as a new user sees it: it prints where to connect, the members serve as one
// ensemble, and nothing is left behind, however it ends.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { Child } from "../../../lib/host/launch/child.ts";
import { startChild } from "../../../lib/host/launch/child.ts";
import { coloursFor } from "../../../lib/cli/frame/colour.ts";
import type { MemberProcess } from "../../../lib/host/launch/members.ts";
import { changeText, type MemberStatus, statusTable } from "../../../lib/cli/ensemble/status.ts";
import { ZkClient, ZkError } from "../../../lib/client/client.ts";
import { HostClock } from "../../../lib/host/clock.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import { ErrorCode } from "../../../lib/codec/txn/opcodes.ts";
import { runHere } from "../../support/fakes/io.ts";
import { javaUnavailable } from "../../support/servers/java.ts";
import { doneOnce, eventually, unbroken } from "../../support/until.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";

/** Polls until `claim` returns a value. */
async function until<T>(what: string, claim: () => T | null, seen: () => string): Promise<T> {
  return await eventually(claim, () => `${what}\n${seen()}`, { limitMs: 240_000, everyMs: 25 });
}

const isOpen = (port: number): Promise<boolean> =>
  new Promise((done) => {
    const socket = connect(port, "127.0.0.1", () => {
      socket.destroy();
      done(true);
    });
    socket.on("error", () => done(false));
  });

interface Running {
  readonly child: Child;
  readonly ports: readonly number[];
  /** Waits until every member has reported its role. */
  serving(): Promise<void>;
  /** Waits until all ports are closed. */
  gone(): Promise<void>;
}

async function running(dir: string, ...args: string[]): Promise<Running> {
  const command = [...zkpeerCommand(), "ensemble", "--base-port", "0", ...args];
  const child = startChild(command, { logFile: join(dir, "ensemble.log"), cwd: process.cwd() });
  const text = await until("connect string", () => {
    const exit = child.exit();
    const found = /^connect to +(\S+)$/m.exec(child.log())?.[1] ?? null;
    if (found === null) assert.equal(exit, null, child.log());
    return found;
  }, () => child.log());
  const ports = text.split(",").map((at) => Number(at.split(":")[1]));
  const roles = /^member (\d+) .*: (leader|follower), epoch \d+, zxid 0x/gm;
  return {
    child,
    ports,
    serving: async () => {
      await until("roles", () => {
        const told = new Map([...child.log().matchAll(roles)].map(([, sid, role]) => [sid, role]));
        const leaders = [...told.values()].filter((role) => role === "leader").length;
        return told.size === ports.length && leaders === 1 ? true : null;
      }, () => child.log());
    },
    gone: async () => {
      for (const port of ports) {
        await eventually(async () => !await isOpen(port), `port ${port} closes`, {
          limitMs: 90_000,
        });
      }
    },
  };
}

async function inFolder(work: (dir: string) => Promise<void>): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-cli-ensemble-"));
  try {
    await work(dir);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

function isMissing(error: unknown): void {
  if (!(error instanceof ZkError) || error.code !== ErrorCode.NONODE) throw error;
}

function clientOf(port: number): ZkClient {
  const servers = [{ host: "127.0.0.1", port }];
  return new ZkClient(new HostNetwork(), new HostClock(), { servers, timeoutMs: 20_000 });
}

/** Writes at one member and reads at another, whatever roles they have. */
async function writeAndRead(ports: readonly number[], path: string): Promise<void> {
  const [writer, reader] = [clientOf(ports[0]), clientOf(ports[1])];
  try {
    const create = () => writer.create(path, new TextEncoder().encode("here"));
    await doneOnce(create, ErrorCode.NODEEXISTS);
    const { data } = await unbroken(async () => {
      await reader.sync(path);
      // A Java leader may answer a sync too early. After a write of its own, a session sees all
      // earlier ones.
      await reader.delete(`${path}-is-not-there`).catch(isMissing);
      return await reader.get(path);
    });
    assert.equal(new TextDecoder().decode(data ?? new Uint8Array(0)), "here");
  } finally {
    await writer.close();
    await reader.close();
  }
}

describe("ensemble command", () => {
  it("runs three members that serve as one ensemble, and stops them when asked to", () =>
    inFolder(async (dir) => {
      const made = await running(dir);
      try {
        assert.equal(made.ports.length, 3);
        await made.serving();
        await writeAndRead(made.ports, "/a");
        const data = /^data, logs +(\S+)/m.exec(made.child.log())?.[1] ?? "";
        assert.ok(existsSync(join(data, "member-3", "zoo.cfg")), data);
        made.child.kill("SIGINT");
        const exit = await made.child.exited;
        assert.deepEqual(exit, { code: 0, signal: null }, made.child.log());
        assert.match(made.child.log(), /stopping 3 of 3 members\nall members have ended\n$/);
        await made.gone();
        assert.ok(!existsSync(data), "the temporary folder still exists");
      } finally {
        await made.child.stop();
      }
    }));

  it("ends with 1 if a member cannot save its data in --dir at the stop", () =>
    inFolder(async (dir) => {
      const made = await running(dir, "--dir", dir);
      try {
        await made.serving();
        await writeAndRead(made.ports, "/a");
        const files = join(dir, "member-2/data/version-2");
        renameSync(files, `${files}-gone`);
        writeFileSync(files, ""); // so that the folder cannot be made again
        made.child.kill("SIGINT");
        assert.equal((await made.child.exited).code, 1, made.child.log());
        assert.match(made.child.log(), /member 2 failed .* read \S+member-2.server.log\n/);
      } finally {
        await made.child.stop();
      }
    }));

  it("leaves no folder behind when its output is closed", () =>
    inFolder(async (dir) => {
      const command = [...zkpeerCommand(), "ensemble", "--base-port", "0"];
      const child = startChild(["sh", "-c", '"$@" | head -1', "sh", ...command], {
        logFile: join(dir, "ensemble.log"),
        cwd: process.cwd(),
        env: { TMPDIR: dir },
      });
      await child.exited;
      assert.match(child.log(), /^connect to /m);
      assert.deepEqual(readdirSync(dir).filter((name) => name.startsWith("zkpeer-")), []);
    }));

  it("leaves no member behind when it is killed", () =>
    inFolder(async (dir) => {
      // Java's property files have another character set and their own use of backslashes.
      const kept = join(dir, "kept \u4e2d\\new");
      const made = await running(dir, "--dir", kept);
      try {
        await made.serving();
        assert.ok(existsSync(join(kept, "member-3", "data", "version-2")));
      } finally {
        made.child.kill("SIGKILL");
      }
      await made.child.exited;
      await made.gone();
    }));

  it("reports a member that ends, and exits with 1 when none is left", () =>
    inFolder(async (dir) => {
      // The folder for transaction logs is a file, so no member can start.
      const made = await running(dir, "--set", "dataLogDir=/dev/null/x");
      const exit = await made.child.exited;
      assert.equal(exit.code, 1, made.child.log());
      assert.match(made.child.log(), /member 2 .*: ended \(3\)/);
      assert.match(made.child.log(), /last log line of member 1: .*3/);
    }));

  const skip = javaUnavailable("3.9.6") ?? false;
  it(
    "Java members continue with the data of ours, and the reverse",
    { skip },
    () =>
      inFolder(async (dir) => {
        const kept = join(dir, "kept");
        for (const [count, path] of [["0", "/ours"], ["2", "/mixed"], ["0", "/ours-again"]]) {
          const made = await running(dir, "--dir", kept, "--java", count);
          try {
            await made.serving();
            await writeAndRead(made.ports, path);
            const client = clientOf(made.ports[2]);
            const earlier = path === "/ours" ? "/ours" : path === "/mixed" ? "/ours" : "/mixed";
            assert.notEqual(await client.exists(earlier), null, `${earlier} is lost`);
            await client.close();
          } finally {
            await made.child.stop();
          }
          rmSync(join(dir, "ensemble.log"));
          await made.gone();
        }
      }),
  );

  const REFUSED: [args: string[], said: RegExp][] = [
    [["--members", "1"], /--members must be 2 to 9, not 1/],
    [["--java", "4"], /--java must be 0 to 3, not 4/],
    [["--base-port", "65000"], /--base-port must be 0 to \d+, not 65000/],
    [["--java-version", "new"], /--java-version wants a release such as 3.9.6, not new/],
    [["--set", "tickTime"], /--set wants KEY=VALUE, not tickTime/],
    [["--member", "3"], /did you mean --members/],
  ];
  for (const [args, said] of REFUSED) {
    it(`rejects ${args.join(" ")}`, async () => assert.match(await refused(args), said));
  }

  it("starts no member if the files of one cannot be created", () =>
    inFolder(async (dir) => {
      writeFileSync(join(dir, "member-2"), "");
      const said = /^zkpeer ensemble: .*member-2.*--dir\n$/;
      assert.match(await refused(["--base-port", "0", "--dir", dir]), said);
      assert.match(await refused(["--base-port", "0", "--dir", join(dir, "member-2", "x")]), said);
      assert.deepEqual(readdirSync(join(dir, "member-1")).sort(), ["data", "zoo.cfg"]);
    }));
});

describe("status of an ensemble", () => {
  const member = (sid: number): MemberProcess => {
    const child = startlessChild();
    return { sid, kind: "zkpeer", clientPort: 2180 + sid, dir: "/nowhere", child };
  };
  const members = [member(1), member(2), member(3)];
  const serving = { epoch: 2n, zxid: 0x2_0000_000an, sessions: 4, connections: 1, znodes: 9 };
  const statuses: MemberStatus[] = [
    { role: "leader", serving },
    { role: "follower", serving: { ...serving, zxid: 0x2_0000_0007n, sessions: null } },
    { role: "looking", serving: null },
  ];
  const plain = coloursFor({ env: {}, isTerminal: { stdout: false, stderr: false } }, "stdout");
  const table = (columns: number): string[] => statusTable(members, statuses, plain, columns);

  it("is a table with the lag behind the leader", () => {
    assert.deepEqual(table(100).map((line) => line.trim().replace(/ +/g, " ")), [
      "address runs role epoch zxid lag sessions znodes",
      "1 127.0.0.1:2181 zkpeer leader 2 0x20000000a 0 4 9",
      "2 127.0.0.1:2182 zkpeer follower 2 0x200000007 3 - 9",
      "3 127.0.0.1:2183 zkpeer looking - - - - -",
    ]);
  });

  it("never wraps: columns that do not fit are omitted", () => {
    for (const columns of [20, 40, 60, 80]) {
      for (const line of table(columns)) {
        assert.ok(line.length < columns, `${line.length}: ${line}`);
      }
    }
    assert.match(table(60)[0], /address +runs +role +epoch/);
  });

  it("is a line for each change of a role when the output is not a terminal", () => {
    const [first] = members;
    const [leading] = statuses;
    assert.equal(changeText(first, leading, leading), null);
    assert.equal(
      changeText(first, null, leading),
      "member 1 (zkpeer, 127.0.0.1:2181): leader, epoch 2, zxid 0x20000000a, 4 sessions, 9 znodes",
    );
  });
});

/** The error message for wrong arguments. */
async function refused(args: readonly string[]): Promise<string> {
  const { code, err } = await runHere(["ensemble", ...args]);
  assert.equal(code, 2);
  return err;
}

/** A child that is never started, because status lines do not use it. */
function startlessChild(): Child {
  const fail = (): never => assert.fail("nothing is asked of the process");
  const exited = new Promise<never>(() => {});
  return { pid: -1, exited, exit: fail, log: fail, kill: fail, stop: fail };
}
