// Members that authenticate to each other: the exchange as bytes, and whole ensembles of ours.

import { Buffer } from "node:buffer";
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { connect } from "../../lib/host/wiring/connect.ts";
import { startEnsemble } from "../../lib/testbed/embed.ts";
import { MemberSasl } from "../../lib/server/peer/links/member_sasl.ts";
import { ByteQueue } from "../../lib/codec/wire/frames.ts";
import { writeQuorumAuthPacket } from "../../lib/codec/records/quorum.ts";
import { AUTH_MAGIC, AuthStatus } from "../../lib/codec/wire/learner.ts";
import { bytesOf } from "../support/clients/hostile.ts";
import { until } from "../support/until.ts";

const random = { below: () => 0, bytes: (n) => new Uint8Array(n).fill(7) };
const sasl = (password: string | null, isRequired = true) => {
  const login = password === null ? null : { user: "m", password };
  return new MemberSasl({ users: new Map([["m", "secret"]]), isRequired, login }, random);
};

/** Lets both sides talk until neither goes on. Returns the packets and how each side ended. */
function talk(dialler: MemberSasl, acceptor: MemberSasl, first: Uint8Array | null = null) {
  const [toDialler, toAcceptor] = [new ByteQueue(), new ByteQueue()];
  const dialling = dialler.dial(toDialler, "d");
  const accepting = acceptor.accept(toAcceptor, "a");
  if (first !== null) toAcceptor.push(first);
  const packets: string[] = [];
  const ends = { dialler: "", acceptor: "" };
  const run = (side, exchange, to) => {
    while (exchange !== null) {
      const step = exchange.next();
      if (step.type !== "send") return void (ends[side] = step.why ?? step.type);
      packets.push(`${side} ${new DataView(step.bytes.buffer, step.bytes.byteOffset).getInt32(8)}`);
      for (const byte of step.bytes) to.push(Uint8Array.of(byte));
    }
  };
  for (let round = 0; round < 4; round++) {
    run("dialler", ends.dialler === "" || ends.dialler === "wait" ? dialling : null, toAcceptor);
    run("acceptor", ends.acceptor === "" || ends.acceptor === "wait" ? accepting : null, toDialler);
  }
  return { packets, ...ends, rest: toAcceptor.size };
}

describe("SASL between members", () => {
  it("takes four packets", () => {
    assert.deepEqual(talk(sasl("secret"), sasl(null)), {
      packets: ["dialler 0", "acceptor 0", "dialler 0", "acceptor 1"],
      dialler: "open",
      acceptor: "open",
      rest: 0,
    });
  });

  it("refuses a wrong password on both sides, or accepts it during an upgrade", () => {
    for (const [isRequired, end] of [[true, 'wrong password for "m"'], [false, "open"]] as const) {
      const ended = talk(sasl("wrong"), sasl(null, isRequired));
      assert.deepEqual(ended.packets.at(-1), "acceptor -1");
      assert.deepEqual([ended.dialler, ended.acceptor], ["it refused our login", end]);
    }
  });

  it("refuses a member that does not authenticate, or accepts it during an upgrade", () => {
    const packet = new Uint8Array(Buffer.from("0000000b00000000", "hex"));
    for (
      const [isRequired, end] of [[true, "it does not authenticate"], [false, "open"]] as const
    ) {
      const ended = talk(sasl(null), sasl(null, isRequired), packet);
      assert.deepEqual([ended.packets, ended.acceptor, ended.rest], [[], end, 8]);
    }
  });

  /** The last step of a dialling member that gets these packets. */
  const dialled = (member: MemberSasl, ...packets: [status: number, token: string][]) => {
    const queue = new ByteQueue();
    for (const [status, text] of packets) {
      const packet = { magic: AUTH_MAGIC, status, token: Buffer.from(text) };
      queue.push(bytesOf((out) => writeQuorumAuthPacket(out, packet)));
    }
    const exchange = member.dial(queue, "d");
    let step = exchange.next();
    while (step.type === "send") step = exchange.next();
    return step;
  };

  it("refuses a dialled member that does not know the password", () => {
    const step = dialled(
      sasl("secret"),
      [AuthStatus.inProgress, 'nonce="n",algorithm=md5-sess'],
      [AuthStatus.success, `rspauth=${"0".repeat(32)}`],
    );
    assert.deepEqual(step, { type: "refused", why: "it does not know the password" });
  });

  it("refuses a dialled member that accepts a ticket without a proof of its own", () => {
    const initiate = (_, done) => done({ token: Uint8Array.of(1), isEstablished: false });
    const options = { isRequired: true, hosts: new Set(), authenticates: true };
    const member = new MemberSasl(options, random, { dialMember: () => ({ initiate }) });
    const step = dialled(member, [AuthStatus.success, ""]);
    assert.deepEqual(step, { type: "refused", why: "it did not prove who it is" });
  });
});

describe("an ensemble with SASL between members", () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-member-sasl-"));
  after(() => rmSync(dir, { recursive: true, force: true }));
  const MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required";
  const jaas = join(dir, "jaas.conf");
  writeFileSync(
    jaas,
    `QuorumServer { ${MODULE} user_m="secret"; };\n` +
      `QuorumLearner { ${MODULE} username="m" password="secret"; };\n`,
  );
  const required = [
    "quorum.auth.enableSasl=true",
    "quorum.auth.learnerRequireSasl=true",
    "quorum.auth.serverRequireSasl=true",
  ];

  const rows: [string, string[]][] = [
    ["that is required", required],
    ["that members offer", required.slice(0, 2)],
    ["that members only accept", required.slice(0, 1)],
  ];
  for (const [what, settings] of rows) {
    it(`${what} elects a leader and replicates`, async () => {
      const file = `java.security.auth.login.config=${jaas}`;
      await using ensemble = await startEnsemble({ settings: [...settings, file] });
      await using zk = connect(ensemble.connectString);
      await zk.create("/a", new Uint8Array([1]));
      for (const member of ensemble.members) {
        await using reader = connect(member.connectString);
        await reader.sync();
        assert.deepEqual((await reader.get("/a")).data, new Uint8Array([1]));
      }
    });
  }

  it("that is required refuses links without a login, on both ports", async (t) => {
    const notes: string[] = [];
    await using ensemble = await startEnsemble({
      members: 1,
      settings: [...required, `java.security.auth.login.config=${jaas}`],
      note: (_level, _area, text) => void notes.push(text),
    });
    const [member] = ensemble.members[0].peer.config.membership.members.values();
    const [{ host, quorumPort, electionPort }] = member.addresses;
    for (const [port, who] of [[quorumPort, "a learner"], [electionPort, "server 9"]]) {
      const socket = createConnection(port, host).on("error", () => {}).resume();
      t.after(() => socket.destroy());
      // The oldest greeting of an election is a sid. No magic number of SASL follows.
      socket.end(Buffer.from("0000000000000009" + "0000002c00000000", "hex"));
      await until(() => socket.destroyed, `the end of the link from ${who}`);
      assert.ok(notes.includes(`Failed to authenticate ${who}`), who);
    }
  });
});
