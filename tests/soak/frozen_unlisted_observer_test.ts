// The one cost that an unlisted observer cannot limit (observing.md): a Java leader has no time
// limit while it writes a snapshot. To the leader, a frozen unlisted observer is a socket that
// nobody reads.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { Output } from "../../lib/codec/bytes/output.ts";
import { writeQuorumPacket } from "../../lib/codec/records/quorum.ts";
import { ackEpochPacket, helloPacket } from "../../lib/codec/wire/packets.ts";
import { connect } from "../../mod.ts";
import { fourLetter, javaUnavailable } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { eventually } from "../support/until.ts";

const skip = javaUnavailable("3.9.5") ?? false;

it(
  "a Java leader keeps an unlisted observer that froze in its snapshot until the link ends",
  { skip },
  async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-frozen-"));
    const settings = { tickTime: "1000", initLimit: "5", syncLimit: "5", tcpKeepAlive: "true" };
    const java = await ensemble(["3.9.5", "3.9.5"], { dir, settings });
    const zk = connect(java.connectString);
    const socket = new Socket().pause();
    try {
      const { host, quorumPort, clientPort } = java.member(
        await eventually(() => java.leader(), "a leader"),
      );
      const observers = async () =>
        /zk_synced_observers\s+(\d+)/.exec(await fourLetter(clientPort, "mntr"))?.[1];
      // The tree must be larger than the buffers of both sockets.
      for (let i = 0; i < 30; i++) await zk.create(`/${i}`, new Uint8Array(1_000_000));
      const out = new Output();
      writeQuorumPacket(out, helloPacket(true, 0n, 9n * 10n ** 18n, 0n));
      writeQuorumPacket(out, ackEpochPacket(0n, -1n));
      socket.connect(quorumPort, host).write(out.take());
      await wait(20_000); // twice initLimit and syncLimit together
      await zk.create("/later", null);
      assert.equal(await observers(), "1");
      socket.destroy();
      await eventually(async () => await observers() === "0", "the leader forgets the observer");
    } finally {
      socket.destroy();
      zk.abandon();
      await java.stopAll();
      rmSync(dir, { recursive: true, force: true });
    }
  },
);
