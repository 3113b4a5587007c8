// ASN.1 by the rules of X.690: what is read, what is refused, and how lengths are written.

import assert from "node:assert/strict";
import { it } from "node:test";
import { fromHex, toHex } from "../../lib/base/hex_bytes.ts";
import { Der, derOf } from "../../lib/server/tls/der.ts";
import { text } from "../support/pki/certificates.ts";

const [utc, generalized] = [0x17, 0x18].map((tag) => (time) => toHex(text(tag, time)));
const nested = (depth) => "3080".repeat(depth) + "0000".repeat(depth);

/** For each way to read an element: its bytes, and the value or the refusal. */
const ROWS = {
  whole: [
    ["0500 0000", fromHex("0500")],
    ["0500 0001", /bytes after the end/],
    ...["", "04", "040201", "048200", "3080 0500 00"].map((hex) => [hex, /ends too early/]),
    ["1f0100", /tag of several bytes/],
    ["0480 0000", /bad length/],
    [`${nested(16)} 00`, fromHex(nested(16))],
    [nested(17), /bad length/],
  ],
  content: [
    ["0484 00000001 07", fromHex("07")],
    ["0485 0000000001 07", /impossible length/],
    ["3080 0500 000107 0000", fromHex("0500000107")],
  ],
  int: [
    ["0201 7f", 127],
    ["0201 80", -128],
    ["0202 ff7f", -129],
    ["0206 7fffffffffff", 2 ** 47 - 1],
    ["0207 00800000000000", /out of range/],
    ["0200", /out of range/],
    ["0a01 00", /expected tag 2, found a/],
  ],
  bool: [["0101 00", false], ["0101 01", true], ["0101 ff", true], ["0100", false]],
  bits: [["0302 0780", fromHex("80")], ["0302 0880", /cut short/], ["0300", /cut short/]],
  octets: [["2480 040101 2403040102 0000", fromHex("0102")], ["3000", /expected tag 4/]],
  oid: [
    ["0601 27", "0.39"],
    ["0601 4f", "1.39"],
    ["0603 883703", "2.999.3"],
    [`0614 69 83${"ff".repeat(17)}7f`, `2.25.${2n ** 128n - 1n}`],
    [`0614 69 84${"80".repeat(17)}00`, /huge part/],
    ["0600", /cut short/],
    ["0603 2a0386", /cut short/],
  ],
  day: [[utc("310102030405Z"), "2031-01-02"]],
  time: [
    [utc("3101020304Z"), Date.UTC(2031, 0, 2, 3, 4)],
    [generalized("210103020304Z"), Date.UTC(2101, 2, 2, 3, 4)],
    [generalized("99991231235959.000Z"), Date.UTC(9999, 11, 31, 23, 59, 59)],
    ...["20310102030405Z", "310102030405Z0"].map((time) => [utc(time), /not a time/]),
    ...["120310102030405Z", "20310102030405Z0"].map((time) => [generalized(time), /not a time/]),
    [generalized("9".repeat(999)), /not a time: "9{32}"/],
    [toHex(text(4, "20310102030405Z")), /expected tag 18/],
  ],
};

for (const [field, rows] of Object.entries(ROWS)) {
  it(`an element gives its ${field} only if it is well formed`, () => {
    for (const [hex, expected] of rows) {
      const read = () => Der.only(fromHex(hex.replaceAll(" ", "")))[field];
      if (!(expected instanceof RegExp)) assert.deepEqual(read(), expected, hex);
      else assert.throws(read, { code: "SHORT", message: expected }, hex);
    }
  });
}

it("a time must exist in the calendar", () => {
  const pad = (n) => `${n}`.padStart(2, "0");
  const read = (time) => Der.only(text(0x18, `${time}Z`)).time;
  for (const year of [2000, 2023, 2024, 2100]) {
    for (let month = 0; month <= 13; month++) {
      for (const day of [0, 1, 28, 29, 30, 31, 32]) {
        const [time, ms] = [`${year}${pad(month)}${pad(day)}0000`, Date.UTC(year, month - 1, day)];
        const exists = new Date(ms).toISOString().replace(/\D/g, "").startsWith(time);
        if (exists) assert.equal(read(time), ms);
        else assert.throws(() => read(time), /not a time/);
      }
    }
  }
  for (const clock of ["240000", "006000", "000060"]) {
    assert.throws(() => read(`20300101${clock}`), /not a time/);
  }
});

it("an element has children only if it is constructed and has the expected tag", () => {
  assert.throws(() => Der.only(fromHex("04020500")).children(), /nothing inside/);
  assert.throws(() => Der.only(fromHex("31020500")).children(0x30), /expected tag 30/);
});

it("a length is written in its shortest form", () => {
  for (const [length, head] of [[127, "7f"], [128, "8180"], [255, "81ff"], [256, "820100"]]) {
    assert.equal(toHex(derOf(4, new Uint8Array(length))), `04${head}${"00".repeat(length)}`);
  }
});
