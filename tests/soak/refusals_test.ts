// A million refused connections fit into a small heap, and all of them are counted.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { ACK, RST, SYN } from "../../lib/tools/capture/packets/ip.ts";
import {
  TcpPackets,
  writePcapHeader,
  writePcapPacket,
} from "../../lib/tools/capture/packets/write.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { ownRuntime, zkpeerCommand } from "../support/servers/zkpeer.ts";

const COUNT = 1_000_000;
const HEAP = "--max-old-space-size=192";

function captureOf(clientOf) {
  const out = new Output(128 * COUNT);
  writePcapHeader(out);
  for (let i = 0; i < COUNT; i++) {
    const packets = new TcpPackets([clientOf(i), { host: "10.0.0.1", port: 2181 }]);
    const micros = 1.7e15 + 100 * i;
    writePcapPacket(out, micros, packets.make(0, { flags: SYN, seq: 7 * i, ack: 0 }));
    writePcapPacket(
      out,
      micros + 50,
      packets.make(1, { flags: RST | ACK, seq: 0, ack: 7 * i + 1 }),
    );
  }
  return out.view();
}

for (
  const [from, clientOf] of [
    ["one host", (i) => ({ host: "11.0.0.1", port: 32_768 + i % 28_000 })],
    ["as many hosts", (i) => ({ host: `11.${i >> 16}.${i >> 8 & 255}.${i & 255}`, port: 40_000 })],
  ]
) {
  it(`a million refused connections from ${from} are decoded with ${HEAP}`, () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-refusals-"));
    try {
      const file = join(dir, "refused.pcap");
      writeFileSync(file, captureOf(clientOf));
      const flag = ownRuntime === "deno" ? `--v8-flags=${HEAP}` : HEAP;
      const [command, ...words] = zkpeerCommand(ownRuntime, [flag]);
      for (const format of ["summary", "html"]) {
        const args = [...words, "decode", "--format", format, file];
        const { status, stdout, stderr } = spawnSync(command, args, { maxBuffer: 1 << 26 });
        assert.equal(status, 0, String(stderr));
        assert.match(String(stdout).replace(/\s+/g, " "), new RegExp(`refused ${COUNT} conn`));
      }
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
}
