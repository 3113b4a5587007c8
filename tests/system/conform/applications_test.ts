// The table of applications follows from the recordings, and the report of `zkpeer conform server`
// names the applications that a missing or wrong operation bears on.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { APPLICATIONS } from "../../../lib/tools/conform/applications/table.ts";
import { PLAINEST } from "../../../lib/tools/conform/blame.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { startServer } from "../../../mod.ts";
import { recordingOf, tableOf, usedBy } from "../../support/applications/recordings.ts";
import { runConform } from "../../support/conform.ts";
import { startFaulty } from "../../support/planted_faults/faulty_server.ts";
import { lacking, refusing } from "../../support/planted_faults/lacking.ts";
import { changesHeader } from "../../conform/faults.ts";

const PROGRAMS = ["Kafka", "Curator", "kazoo"];
const manual = readFileSync(
  new URL("../../../docs/test/conformance_applications.md", import.meta.url),
  "utf8",
);

describe("the table of applications", () => {
  it("follows from the recordings, in which every operation was taken away once", () => {
    assert.deepEqual(APPLICATIONS, tableOf(PROGRAMS));
    for (const row of PROGRAMS.flatMap((name) => Object.values(recordingOf(name).recipes))) {
      assert.deepEqual(Object.keys(row.without).sort(), usedBy(row));
    }
  });

  it("has only operations whose absence the kit can show", () => {
    const used = APPLICATIONS.flatMap(({ needs, alsoUses }) => [...needs, ...alsoUses]);
    assert.deepEqual(used.filter((operation) => !(operation in PLAINEST)), []);
  });

  it("is that of the manual", () => {
    const rows = APPLICATIONS.map(({ program, recipe, needs, alsoUses }) =>
      `| ${program} | ${recipe} | ${needs.join(", ")} | ${alsoUses.join(", ")} |`
    );
    assert.deepEqual(manual.match(/^\| \w+ [\d.]+ \|.*/gm), rows);
  });
});

describe("the report of a server", () => {
  let server;
  before(async () => {
    server = await startServer();
  });
  after(() => server.stop());

  /** `only` is a list of cases with spaces between them. */
  async function reportOf(fault, only, ...more) {
    const faulty = await startFaulty(server.port, fault);
    const cases = only.split(" ").flatMap((name) => ["--only", name]);
    try {
      const words = ["server", `127.0.0.1:${faulty.port}`, "--wait", "60", ...cases, ...more];
      return (await runConform(words)).out;
    } finally {
      await faulty.stop();
    }
  }
  const sectionOf = (out) => /^Applications\n[^]*/m.exec(out)?.[0] ?? "";
  /** Only JSON names an application that does not break. */
  async function onlyInJson(fault, id) {
    assert.equal(sectionOf(await reportOf(fault, id)), "");
    const { applications } = JSON.parse(await reportOf(fault, id, "--json"));
    assert.ok(applications.every(({ finding }) => finding === "usesWrong"));
    return `${applications[0].program}: ${applications[0].operation}`;
  }

  it("is as the manual shows it", async () => {
    const fault = () => {
      const [one, other] = [
        lacking("multi"),
        changesHeader(({ header }, op) => op === OpCode.setData && header.err === -103, {
          err: -1,
        }),
      ];
      const reply = (first, asked) =>
        one.reply(first, asked).flatMap((is) => other.reply(is, asked));
      return { ...one, reply };
    };
    const section = sectionOf(await reportOf(fault, "create write multi"));
    assert.equal(`\`\`\`\n${section}\`\`\``, /```\nApplications\n[^`]*```/.exec(manual)[0]);
  });

  it("names only the recipe with TTL nodes where those are off", async () => {
    assert.deepEqual(sectionOf(await reportOf({}, "create/21")).match(/^ {2}.*/gm), [
      "  Curator 5.7.1: PersistentTtlNode",
    ]);
  });

  it("does not say that an application breaks which gets by without the operation", async () => {
    assert.match(await onlyInJson(() => lacking("checkWatches"), "watch/25"), /: checkWatches$/);
  });

  it("does not take one refused request for a missing operation", async () => {
    const isNull = ({ header, body }) =>
      header.type === OpCode.setData && body.record.data === null;
    assert.match(await onlyInJson(() => refusing(isNull, -6), "write/3"), /^Kafka .*: setData$/);
  });

  it("names Kafka once where the multi of a broker's registration is refused", async () => {
    const partsOf = ({ body }) => body.multi?.parts.map(({ record }) => record) ?? [];
    const hasEphemeral = (request) => partsOf(request).some(({ flags }) => flags === 1);
    // As zetcd, whose setData does not see the creates of its multi.
    const setsNew = (request) =>
      partsOf(request).some((part, _, all) =>
        "data" in part && "version" in part &&
        all.some(({ path, acl }) => acl && path === part.path)
      );
    for (
      const [isRefused, operation] of [
        [hasEphemeral, "ephemeral nodes"],
        [setsNew, "setData of a new ephemeral node"],
      ]
    ) {
      for (const answer of [-6, -100, -101, "closes"]) {
        const out = await reportOf(() => refusing(isRefused, answer), "multi/1 multi/14");
        assert.deepEqual(sectionOf(out).split("\n").slice(1, -2), [
          `breaks, because the server lacks ${operation} in a multi (multi/14):`,
          "  Kafka 3.9.1: broker",
        ]);
      }
    }
  });

  it("says that nearly all break where no node can be created", async () => {
    const section = sectionOf(await reportOf(() => lacking("create"), "delete/1"));
    assert.match(section, /^breaks, because the server lacks create \(delete\/1\):\n {2}Kafka/m);
  });

  it("says nothing about applications where it has found nothing that they use", async () => {
    for (const fault of [{}, () => lacking("whoAmI"), () => refusing(() => true, -102)]) {
      assert.doesNotMatch(await reportOf(fault, "read/12 delete/1"), /application|Kafka/i);
    }
  });

  it("has the same in its JSON and on its page", async () => {
    const folder = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
    try {
      const file = join(folder, "a.html");
      const out = await reportOf(() => lacking("sync"), "write/4", "--json", "--html", file);
      const { lacks, applications } = JSON.parse(out);
      assert.equal(lacks, "sync");
      assert.ok(manual.includes(`"applications":${JSON.stringify(applications)}`), out);
      assert.match(
        readFileSync(file, "utf8"),
        /<h2>Applications<\/h2><p>breaks, .* lacks sync .*<li>kazoo [\d.]+: LockingQueue<\/li>/,
      );
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});
