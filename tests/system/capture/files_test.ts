// How `decode` reads several files as one capture, and compressed ones.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, describe, it } from "node:test";
import zlib from "node:zlib";
import { Decoder } from "../../../lib/tools/capture/decoder.ts";
import { Merge } from "../../../lib/cli/decode/merge.ts";
import { runHere } from "../../support/fakes/io.ts";
import {
  b32,
  Conversation,
  ethernet,
  HELLO,
  ipBytes,
  merged,
  pcapFile,
  put,
  WELCOME,
} from "../../capture/capture_build.ts";
import { runCommand } from "../../support/servers/run_command.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";

const folder = mkdtempSync(`${tmpdir()}/zkpeer-files-`);
after(() => rmSync(folder, { recursive: true }));

function file(name: string, bytes: Uint8Array) {
  writeFileSync(`${folder}/${name}`, bytes);
  return `${folder}/${name}`;
}

function session(port: number, time: number) {
  const talk = new Conversation(["10.0.0.1", port], ["10.0.0.2", 2181], {
    time,
    isn: [port << 12, port << 13],
  });
  talk.open().send(0, HELLO).send(1, WELCOME);
  for (let i = 0; i < 300; i++) {
    talk.wait(1e9).send(0, put(b32(8), b32(-2), b32(11)));
    talk.send(1, put(b32(16), b32(-2), b32(1), b32(5), b32(0)));
  }
  return talk.close();
}

const [one, other] = [session(40_000, 0), session(40_001, 0.5e9)];
const frames = merged(one, other);
const whole = file("whole", pcapFile(frames));
const decode = (...files: string[]) => runHere(["decode", ...files]);
const expected = await decode(whole);

describe("several files", () => {
  const parts = Array.from({ length: 12 }, (_, i) => {
    const bytes = pcapFile(frames.slice(i * 203, (i + 1) * 203));
    return file(`x${i || ""}`, i % 2 === 0 ? bytes : zlib.gzipSync(bytes));
  });

  it("are read in the order of their times, each once, also beside empty ones", async () => {
    const empty = [file("nothing", new Uint8Array(0)), file("header", pcapFile([]))];
    assert.deepEqual(await decode(...empty, ...parts.toSorted(), `${folder}/./x3`), expected);
    assert.deepEqual(await decode(...parts.toReversed()), expected);
  });

  it("are merged if they overlap, and a packet in both counts once", async () => {
    const [a, b] = [file("a", pcapFile(one.frames)), file("b", pcapFile(other.frames))];
    const late = file(
      "late",
      pcapFile(frames.map(({ time, bytes }) => ({ time: time + 30e6, bytes }))),
    );
    for (const files of [[b, a], [late, whole]]) {
      const { out, err } = await decode(...files);
      assert.equal(out, expected.out);
      assert.match(err, /begins before .* ends: their packets are merged by time/);
    }
  });

  it("fail if a pipe has put them in a wrong order", async () => {
    const piped = (FIRST, SECOND) =>
      runCommand(["sh", "-c", 'cat "$SECOND" | "$@" decode "$FIRST" -', "sh", ...zkpeerCommand()], {
        env: { FIRST, SECOND },
      });
    assert.equal((await piped(parts[0], parts[1])).code, 0);
    const { code, said } = await piped(parts[1], parts[0]);
    assert.match(said, /a pipe cannot be sorted/);
    assert.equal(code, 1);
  });

  it("keep the given order beside a pipe, and a wrong one is noticed", async () => {
    const merge = new Merge(new Decoder(null, null));
    const files = [parts[1], parts[0]].map((name) => ({ name, start: Infinity }));
    for await (const _ of merge.read(files, new AbortController().signal));
    assert.deepEqual(merge.overlap, [parts[1], parts[0]]);
  });

  it("are decoded before the error about one that is no capture", async () => {
    const { out, err } = await decode(file("text", new TextEncoder().encode("no capture")), whole);
    assert.equal(out.split("\n").length, expected.out.split("\n").length);
    assert.match(err, /text: this is neither pcap nor pcapng/);
  });
});

describe("a compressed file", () => {
  it("is read if it is zstd and the runtime has that, and else named", async () => {
    // One frame with one block that is stored as it is.
    const bytes = pcapFile(frames.slice(0, 100));
    const head = b32(bytes.length << 3 | 1).slice(1).reverse();
    const packed = put([0x28, 0xb5, 0x2f, 0xfd, 0, 0x58], head, bytes);
    const said = await decode(file("zst", packed));
    if (!("createZstdDecompress" in zlib)) return assert.match(said.err, /compressed with zstd/);
    assert.deepEqual(said, await decode(file("plain", bytes)));
    // A second frame is read, or it is an error.
    const framed = await decode(file("zst", put([0x50, 0x2a, 0x4d, 0x18, 0, 0, 0, 0], packed)));
    assert.ok(framed.out === said.out || /several frames/.test(framed.err), framed.err);
    packed[6] |= 6;
    assert.match((await decode(file("zst", packed))).err, /the zstd stream is damaged/);
  });

  it("of another kind is named, with the command that unpacks it", async () => {
    const magics = { xz: 0xfd377a58, bzip2: 0x425a6839, lz4: 0x04224d18 };
    for (const [name, magic] of Object.entries(magics)) {
      const { err } = await decode(file("packed", put(b32(magic), new Uint8Array(30))));
      assert.match(err, new RegExp(`compressed with ${name}.*${name} -dc`, "s"));
    }
  });
});

it("decode names the packets that it passed over", async () => {
  const bytes = ethernet(ipBytes("10.0.0.1", "10.0.0.2", 50, new Uint8Array(40)));
  const capture = file("esp", pcapFile([{ time: 0, bytes }]));
  assert.match(
    (await decode(capture)).err,
    /: all packets were passed over: 1 encrypted by IPsec\n/,
  );
  for (const format of ["summary", "html"]) {
    assert.match((await decode("-f", format, capture)).out, /passed over\W+1 encrypted by IPsec/);
  }
});

/** What each format says first about the capture as a whole. */
async function openingsOf(capture) {
  const said = async (format) => await decode("-f", format, capture);
  const page = JSON.parse(/id="data">(.*?)<\/script>/s.exec((await said("html")).out)[1]);
  return [
    (await said("text")).err.replace("zkpeer decode: ", ""),
    (await said("summary")).out.replace("findings, worst first", "").replace(/\s+/g, " ").trim(),
    JSON.parse((await said("summary-json")).out).loss ?? "",
    page.loss || page.verdict,
  ].map((text) => text.replace("Some findings may be missing: ", ""));
}

it("decode says first that it passed over all packets", async () => {
  const gre = (...parts) => ethernet(ipBytes("10.9.0.1", "10.9.0.2", 47, put(...parts)));
  const WRAPS = {
    "ERSPAN II": (frame) => gre([0x10, 0, 0x88, 0xbe], b32(1), b32(1 << 28), b32(0), frame),
    "ERSPAN III": (frame) => gre([0, 0, 0x22, 0xeb], b32(2 << 28), b32(0), b32(0), frame),
    MPLS: (frame) => put(frame.subarray(0, 12), [0x88, 0x47, 0, 1, 1, 64], frame.subarray(14)),
    UDP: (frame) => frame.with(23, 17),
  };
  for (const [name, wrap] of Object.entries(WRAPS)) {
    const wrapped = frames.slice(0, 20).map(({ time, bytes }) => ({ time, bytes: wrap(bytes) }));
    for (const text of await openingsOf(file("wrapped", pcapFile(wrapped)))) {
      assert.match(text, /^all packets were passed over: 20 not (IP;.* ERSPAN, MPLS|TCP)/, name);
      assert.doesNotMatch(text, /no ZooKeeper messages/, name);
    }
    for (const text of await openingsOf(file("mixed", pcapFile([frames[0], ...wrapped])))) {
      assert.match(text, /^(?!all ).*passed over: 20 not/, name);
    }
  }
});

describe("files that were joined into one", () => {
  const joined = (all, order) => {
    const size = Math.ceil(all.length / order.length);
    return file("joined", pcapFile(order.flatMap((i) => all.slice(i * size, (i + 1) * size))));
  };

  it("in a wrong order are said to run backwards, with what to do", async () => {
    const quick = frames.map(({ time, bytes }) => ({ time: Math.round(time / 400), bytes }));
    const orders = [[1, 0], [0, 2, 1], [2, 1, 0], [0, 1, 10, 11, 2, 3, 4, 5, 6, 7, 8, 9]];
    for (const [all, order] of [...orders.map((one) => [frames, one]), [quick, [0, 2, 1]]]) {
      for (const text of await openingsOf(joined(all, order))) {
        assert.match(text, /^time runs backwards by .* reordercap/, `${order}`);
      }
    }
  });

  it("are not suspected in a file that ends with zeros", async () => {
    const padded = file("padded", put(pcapFile(frames), new Uint8Array(1600)));
    for (const text of await openingsOf(padded)) assert.doesNotMatch(text, /backwards/);
  });

  it("in the right order are not, even if their interfaces are 0.3 s apart", async () => {
    const late = ({ time, bytes }) => ({
      time: time - (bytes[35] === 0x41 || bytes[37] === 0x41 ? 3e8 : 0),
      bytes,
    });
    for (const all of [frames, merged(one, session(40_001, 1e6)).map(late)]) {
      for (const text of await openingsOf(joined(all, [0, 1, 2]))) {
        assert.doesNotMatch(text, /backwards/);
      }
    }
  });
});
