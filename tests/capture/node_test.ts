// Captures from Kubernetes nodes: tunnels, and packets that are seen several times, also with NAT.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { gunzipSync } from "node:zlib";
import { Decoder } from "../../lib/tools/capture/decoder.ts";
import { skippedText } from "../../lib/tools/capture/packets/link.ts";
import { CaptureReader } from "../../lib/tools/capture/packets/pcap.ts";
import {
  b16,
  b32,
  Conversation,
  ethernet,
  HELLO,
  ipBytes,
  pcapFile,
  put,
  WELCOME,
} from "./capture_build.ts";

/** The facts of a capture, and each connection with what TCP saw of it. */
function read(capture: Uint8Array) {
  const conns = [];
  const decoder = new (class extends Decoder {
    introduce(conn) {
      conns.push(conn);
    }
  })(null, null);
  decoder.push(capture);
  decoder.end();
  return {
    ...decoder.facts(),
    ends: conns.map(({ names }) => names.toSorted().join(" ")),
    counts: conns.map(({ flow }) => flow.packets),
    resent: conns.reduce(
      (sum, { flow: { halves: [a, b] } }) => sum + a.retransmitted + b.retransmitted,
      0,
    ),
  };
}

const [CLIENT, SERVICE, POD, NODE] = [
  ["10.1.0.2", 40000],
  ["10.96.0.1", 2181],
  ["10.2.0.2", 2181],
  ["10.1.0.1", 1234],
];
const REAL = ["10.1.0.2:40000 10.2.0.2:2181"];
const talk = (from, to, options = {}) =>
  new Conversation(from, to, options).open().send(0, HELLO).send(1, WELCOME).close();
const udp = (port, body) => put(b16(50_000), b16(port), b16(8 + body.length), [0, 0], body);
const outer = (protocol, body, from = "192.168.0.1") => ipBytes(from, from, protocol, body);
const V6 = "fd00:0:0:0:0:0:0:1";
const vxlan = (port, ip, flags = 8) => udp(port, put([flags, 0, 0, 0], b32(256), ethernet(ip)));
const cooked = (device, ip) =>
  put(
    b16(ip[0] >> 4 === 6 ? 0x86dd : 0x0800),
    [0, 0],
    b32(device),
    [0, 1, 0, 6],
    new Uint8Array(8),
    ip,
  );

describe("a tunnel is opened", () => {
  const geneve = (ip) =>
    udp(6081, put([2, 0, 0x65, 0x58], b32(256), new Uint8Array(8), ethernet(ip)));
  const TUNNELS = {
    "VXLAN": (ip) => outer(17, vxlan(4789, ip)),
    "VXLAN with a group policy": (ip) => outer(17, vxlan(8472, ip, 0x88)),
    "VXLAN on another port, in IPv6": (ip) => outer(17, vxlan(9999, ip), V6),
    "Geneve with options": (ip) => outer(17, geneve(ip)),
    "IP in IPv4": (ip) => outer(ip[0] >> 4 === 6 ? 41 : 4, ip),
    "IP in IPv6": (ip) => outer(ip[0] >> 4 === 6 ? 41 : 4, ip, V6),
    "GRE with a key": (ip) => outer(47, put([0x20, 0, 0x65, 0x58], b32(7), ethernet(ip))),
    "VXLAN in Geneve": (ip) => outer(17, geneve(outer(17, vxlan(4789, ip)))),
  };
  for (const [name, tunnel] of Object.entries(TUNNELS)) {
    it(name, () => {
      const wrap = (ip) => ethernet(tunnel(ip));
      const four = read(pcapFile(talk(CLIENT, POD, { wrap }).frames));
      assert.deepEqual([four.ends, four.messages], [REAL, 2]);
      const six = talk(["fd01:0:0:0:0:0:0:2", 40000], ["fd02:0:0:0:0:0:0:2", 2181], { wrap });
      assert.deepEqual(read(pcapFile(six.frames)).ends, ["[fd01::2]:40000 [fd02::2]:2181"]);
    });
  }

  it("unless it is encrypted, cut off or nested without end", () => {
    const [{ bytes: syn }] = talk(CLIENT, POD, { wrap: (ip) => ip }).frames;
    const frames = [
      outer(50, syn),
      outer(50, syn, V6),
      outer(17, udp(51820, put([4, 0, 0, 0], syn))),
      outer(17, vxlan(4789, syn)).subarray(0, 60),
      [1, 2, 3, 4, 5].reduce((ip) => outer(4, ip), syn),
    ].map((ip) => ({ time: 0, bytes: ethernet(ip) }));
    assert.equal(
      skippedText(read(pcapFile(frames)).skipped),
      "2 encrypted by IPsec, 1 encrypted by WireGuard, 1 cut off by the snap length, 1 malformed",
    );
  });
});

describe("copies of a packet", () => {
  /** Each packet on three interfaces: before DNAT, after it, and after SNAT. */
  function seenThrice(story = talk) {
    const views = [[CLIENT, SERVICE], [CLIENT, POD], [NODE, POD]].map(([from, to], device) =>
      story(from, to, { wrap: (ip) => cooked(device, ip) }).frames
    );
    return views[0].flatMap(({ time, bytes }, i) => {
      const isUp = bytes[33] === 1;
      return (isUp ? views : views.toReversed())
        .map((frames, hop) => ({ time: time + hop * 1000, bytes: frames[i].bytes }));
    });
  }
  const any = (frames) => read(pcapFile(frames, { linkType: 276 }));
  const later = (frames, ns) => frames.map(({ time, bytes }) => ({ time: time + ns, bytes }));

  it("count once, under the real addresses", () => {
    const { ends, messages, resent, counts, skipped } = any(seenThrice());
    assert.deepEqual([ends, messages, resent, counts, skipped.get("copy")], [REAL, 2, 0, [10], 20]);
  });

  it("are one connection wherever the capture begins", () => {
    for (let from = 0; from < 27; from++) {
      const { ends, resent } = any(seenThrice().slice(from));
      assert.deepEqual([ends.length, resent], [1, 0], `from packet ${from}`);
      if (from % 3 === 0) assert.deepEqual(ends, REAL);
    }
  });

  it("are no retransmissions when a queue delays them", () => {
    const { resent, counts } = any(
      seenThrice().map((one, i) => i > 8 && i % 3 === 2 ? later([one], 80e6)[0] : one)
        .sort((a, b) => a.time - b.time),
    );
    assert.deepEqual([resent, counts], [0, [10]]);
  });

  it("do not hide a retransmission, a repeated SYN or a new connection on the same ports", () => {
    const frames = seenThrice();
    const again = (to) => any([...frames.slice(0, to), ...later(frames.slice(to - 3, to), 30e6)]);
    assert.deepEqual([again(3).counts, again(12).resent], [[2], 1]);
    const next = seenThrice((from, to, options) => talk(from, to, { ...options, isn: [77, 88] }));
    assert.deepEqual(any([...frames, ...later(next, 1e6)]).ends, [...REAL, ...REAL]);
  });

  it("fill a gap that the first interface has", () => {
    const frames = seenThrice((from, to, options) =>
      talk(from, to, { ...options, segmentMax: 20 })
    );
    const [, ...missed] = frames.splice(12, 3);
    frames.splice(15, 0, ...missed);
    const { messages, lost, resent } = any(frames);
    assert.deepEqual([messages, lost, resent], [2, 0, 0]);
  });

  it("of a refused connection are one SYN and one reset", () => {
    const refused = (from, to, options) => {
      const one = new Conversation(from, to, options).open();
      one.frames.length = 1;
      return one.reset(1);
    };
    const { ends, counts } = any(seenThrice(refused));
    assert.deepEqual([ends, counts], [REAL, [2]]);
  });

  it("are also found on Ethernet, as a mirror port makes them", () => {
    const { resent, counts } = read(
      pcapFile(talk(CLIENT, POD).frames.flatMap((one) => [one, one])),
    );
    assert.deepEqual([resent, counts], [0, [10]]);
  });

  it("are not what a proxy sends on", () => {
    const front = talk(CLIENT, SERVICE, { wrap: (ip) => cooked(1, ip) });
    const back = talk(NODE, POD, { wrap: (ip) => cooked(2, ip), isn: [5e8, 7e8], time: 1000 });
    const { connections, messages } = any(
      [...front.frames, ...back.frames].sort((a, b) => a.time - b.time),
    );
    assert.deepEqual([connections, messages], [2, 4]);
  });
});

describe("a recording of a node has each connection once", () => {
  const recorded = (name) =>
    gunzipSync(readFileSync(new URL(`../../fixtures/captures/node/${name}.gz`, import.meta.url)));

  // Four sessions, of which two are older than the capture; one refused and one dropped connection.
  for (const name of ["any.pcap", "any2.pcap", "bridge.pcap", "uplink.pcap", "two.pcapng"]) {
    it(name, () => {
      const { ends, counts, messages, resent, lost } = read(recorded(name));
      assert.deepEqual([messages, resent, lost], [28, 0, 0]);
      assert.deepEqual(counts.slice(4), name === "uplink.pcap" ? [2] : [2, 2]);
      if (!/any|bridge/.test(name)) return;
      for (const one of ends) assert.match(one, /^10\.244\.1\.2:\d+ 10\.244\.2\.2:218\d$/);
    });
  }

  it("wherever it begins", () => {
    const frames = [];
    new CaptureReader({
      packet: ({ bytes, start, end, time }) =>
        frames.push({ time, bytes: bytes.subarray(start, end) }),
    }).push(recorded("any.pcap"));
    for (let from = 0; from < frames.length; from += 1) {
      const { ends, resent } = read(pcapFile(frames.slice(from), { linkType: 113 }));
      const ports = ends.map((one) => /^10\.244\.1\.2:(\d+)/.exec(one)?.[1]);
      assert.ok(ends.length <= 6 && new Set(ports).size === ends.length, `${from}: ${ends}`);
      assert.equal(resent, 0, `from packet ${from}`);
    }
  });
});
