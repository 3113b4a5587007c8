// The table of applications follows from the recordings, and the report of `zkpeer conform server`
// names the applications that a missing or wrong operation bears on.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { APPLICATIONS } from "../../lib/conform/applications/table.ts";
import { PLAINEST } from "../../lib/conform/blame.ts";
import { OpCode } from "../../lib/txn/opcodes.ts";
import { startServer } from "../../mod.ts";
import { recordingOf, tableOf, usedBy } from "../support/applications/recordings.ts";
import { runConform } from "../support/conform.ts";
import { startFaulty } from "../support/planted_faults/faulty_server.ts";
import { lacking, refusing } from "../support/planted_faults/lacking.ts";
import { changesHeader } from "./faults.ts";

const PROGRAMS = ["Kafka", "Curator", "kazoo"];
const manual = readFileSync(
  new URL("../../docs/test/conformance_applications.md", import.meta.url),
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
    const section = sectionOf(await reportOf(() => lacking("checkWatches"), "watch/25"));
    assert.match(section, /^uses an operation that is wrong here, checkWatches \(watch\/25\):$/m);
    assert.doesNotMatch(section, /breaks/);
  });

  it("does not take one refused request for a missing operation", async () => {
    const isNull = ({ header, body }) =>
      header.type === OpCode.setData && body.record.data === null;
    const section = sectionOf(await reportOf(() => refusing(isNull, -6), "write/3"));
    assert.match(section, /wrong here, setData \(write\/3\):\n {2}Kafka/);
    assert.doesNotMatch(section, /breaks/);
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
