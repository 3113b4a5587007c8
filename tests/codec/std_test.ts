// The stand-ins in lib/std: the behaviour of @std/bytes and @std/cli that zkpeer relies on, as a
// table. Tests here may require only what the published packages promise, so that those can replace
// them.

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { concat, equals } from "@std/bytes";
import { concat as concatAlone } from "@std/bytes/concat";
import { equals as equalsAlone } from "@std/bytes/equals";
import { parseArgs } from "@std/cli";
import { parseArgs as parseArgsAlone } from "@std/cli/parse-args";

const root = new URL("../../", import.meta.url);
const bytes = (...values: number[]): Uint8Array => new Uint8Array(values);

describe("concat", () => {
  it("joins arrays in order into a new array", () => {
    const first = bytes(1, 2);
    const joined = concat([first, bytes(), bytes(3)]);
    assert.deepEqual([...joined], [1, 2, 3]);
    first[0] = 9;
    assert.equal(joined[0], 1);
  });

  it("gives an empty array for no arrays", () => {
    assert.equal(concat([]).length, 0);
  });
});

describe("equals", () => {
  it("compares the content and the whole length, not the objects", () => {
    assert.equal(equals(bytes(1, 2, 3), bytes(1, 2, 3)), true);
    assert.equal(equals(bytes(), bytes()), true);
    assert.equal(equals(bytes(1, 2, 3), bytes(1, 2, 4)), false);
    assert.equal(equals(bytes(1, 2, 3), bytes(1, 2)), false);
  });

  it("compares only the part of the memory that a view covers", () => {
    assert.equal(equals(bytes(9, 1, 2, 9).subarray(1, 3), bytes(1, 2)), true);
  });
});

const FLAG = { boolean: ["a"] };
const TEXT = { string: ["_", "a"] };
const MANY = { ...TEXT, collect: ["a"] };

const ROWS = [
  ["a boolean takes no argument", ["--a", "b"], FLAG, { a: true, _: ["b"] }],
  ["a boolean takes true and false", ["--a", "false"], FLAG, { a: false, _: [] }],
  ["a boolean takes =false", ["--a=false"], FLAG, { a: false, _: [] }],
  ["an absent boolean is false", [], FLAG, { a: false, _: [] }],
  ["an absent string is absent", [], TEXT, { _: [] }],
  ["a string keeps its digits", ["--a", "007"], TEXT, { a: "007", _: [] }],
  ["a string without an argument is empty", ["--a"], TEXT, { a: "", _: [] }],
  ["a string does not take an option", ["--a", "--b"], { ...TEXT, boolean: ["b"] }, {
    a: "",
    b: true,
    _: [],
  }],
  ["a value may contain =", ["--a=b=c"], TEXT, { a: "b=c", _: [] }],
  ["an empty value is empty", ["--a="], TEXT, { a: "", _: [] }],
  ["the last value wins", ["--a=1", "--a=2"], TEXT, { a: "2", _: [] }],
  ["collected values keep their order", ["--a=1", "--a", "2"], MANY, { a: ["1", "2"], _: [] }],
  ["a value may stand right behind a letter", ["-a5", "-a=b", "-a/c"], MANY, {
    a: ["5", "b", "/c"],
    _: [],
  }],
  ["an absent collection is empty", [], MANY, { a: [], _: [] }],
  [
    "an alias sets all names of its group",
    ["-p", "1"],
    { string: ["port"], alias: { port: "p" } },
    { port: "1", p: "1", _: [] },
  ],
  ["letters may be joined", ["-bca", "v"], { ...TEXT, boolean: ["b", "c"] }, {
    a: "v",
    b: true,
    c: true,
    _: [],
  }],
  ["arguments after -- are not options", ["--a=1", "--", "--b"], TEXT, { a: "1", _: ["--b"] }],
  ["arguments stay text if _ is a string", ["7"], TEXT, { _: ["7"] }],
  ["a single dash is not an option", ["-"], TEXT, { _: ["-"] }],
  [
    "prototype names are refused like any other",
    ["--__proto__.x=1", "--constructor=2"],
    { unknown: () => false },
    { _: [] },
  ],
];

describe("parseArgs", () => {
  for (const [name, args, options, want] of ROWS) {
    it(name, () => {
      assert.deepEqual(parseArgs(args, options), want);
    });
  }

  it("calls unknown for undeclared options and omits those that it rejects", () => {
    const heard: unknown[][] = [];
    const parsed = parseArgs(["--known", "--odd", "-z", "word"], {
      boolean: ["known"],
      unknown: (...what: unknown[]) => {
        heard.push(what);
        return false;
      },
    });
    assert.deepEqual(parsed, { known: true, _: [] });
    assert.deepEqual(heard, [["--odd", "odd", true], ["-z", "z", "word"]]);
  });
});

describe("the stand-ins", () => {
  it("are what both runtimes load for the package names", () => {
    assert.equal(concatAlone, concat);
    assert.equal(equalsAlone, equals);
    assert.equal(parseArgsAlone, parseArgs);
  });

  it("have a version within the import range", () => {
    const config = JSON.parse(readFileSync(new URL("deno.json", root), "utf8"));
    for (const name of ["bytes", "cli"]) {
      const link = JSON.parse(readFileSync(new URL(`lib/std/${name}/deno.json`, root), "utf8"));
      const range = /@\^(\d+)\.(\d+)\.(\d+)$/.exec(config.imports[link.name]);
      assert.ok(range, `deno.json imports ${link.name} by a caret range`);
      const [major, minor, patch] = link.version.split(".").map(Number);
      assert.equal(major, Number(range[1]));
      const admitted = minor > Number(range[2]) ||
        (minor === Number(range[2]) && patch >= Number(range[3]));
      assert.ok(admitted, `${link.name} ${link.version} is within ${range[0]}`);
      for (const file of Object.values<string>(link.exports)) {
        assert.ok(existsSync(new URL(`lib/std/${name}/${file}`, root)), `${link.name} has ${file}`);
      }
    }
  });
});
