// Checks the rules for the source: imports point inward, code below the shell uses neither time nor
// promises, lines are not too long, generated code is up to date. The rules are in
// support/house.ts. Each rule is also tested with a source that breaks it.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { compile, readSchemas, staleFiles } from "../jute/compile.ts";
import {
  banFindings,
  blank,
  circleFindings,
  citationFindings,
  type Finding,
  floorFindings,
  groupFindings,
  GROUPS,
  headFindings,
  hostFindings,
  importFindings,
  importGraph,
  linkFindings,
  loadedBy,
  type Page,
  pageOf,
  sizeFindings,
} from "./support/house.ts";

const root = fileURLToPath(new URL("../", import.meta.url));
const SOURCES = ["lib", "jute", "tests", "bench"];
const TEXTS = [...SOURCES, "docs", "fixtures", ".ci"];

/**
 * The server must not grow unnoticed. A commit that raises this bound says why. Never meet it by
 * denser code, by deleting comments, or by importing a file later.
 */
const SERVER_LINES_MAX = 77_000;

const isGenerated = (path: string): boolean =>
  /^lib\/(codec\/records\/|tools\/web\/built)/.test(path);

function* walk(folder: string): Generator<string> {
  if (!existsSync(root + folder)) return;
  for (const entry of readdirSync(root + folder, { withFileTypes: true })) {
    if (entry.name === "node_modules" || entry.name === ".cache") continue;
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) yield* walk(path);
    else if (entry.isFile()) yield path;
  }
}

const sources = [...SOURCES.flatMap((folder) => [...walk(folder)]), "mod.ts"]
  .filter((path) => path.endsWith(".ts") && existsSync(root + path))
  .map((path) => {
    const source = readFileSync(root + path, "utf8");
    return { path, source, code: blank(source) };
  });

/** The project's pages by path. */
const pages = new Map(
  [...readdirSync(root), ...TEXTS.flatMap((folder) => [...walk(folder)])]
    .filter((path) => path.endsWith(".md"))
    .map((path) => {
      const text = readFileSync(root + path, "utf8");
      return [path, { text, ...pageOf(text) }];
    }),
);

function none(findings: readonly Finding[]): void {
  const lines = findings.map(({ path, line, message }) => `${path}:${line}: ${message}`);
  assert.deepEqual(lines, [], `${lines.length} violations of the rules:\n${lines.join("\n")}`);
}

describe("the house", () => {
  it("finds its sources", () => {
    assert.ok(sources.length > 20, `only ${sources.length} sources found under ${root}`);
  });

  it("lib has twelve groups, and each imports only from those before it", () => {
    assert.deepEqual(
      readdirSync(`${root}lib`).filter((name) => !name.startsWith(".")).sort(),
      [...GROUPS].sort(),
    );
    none(groupFindings(importGraph(sources)));
  });

  it("a server loads no more lines than its bound", () => {
    const { lines, importedLate } = loadedBy("lib/cli/serve/serve.ts", sources);
    assert.deepEqual(importedLate, [
      "lib/cli/serve/dry_run.ts",
      "lib/host/wiring/admin_console.ts",
      "lib/host/wiring/folder_user.ts",
    ]);
    assert.ok(lines > SERVER_LINES_MAX / 2, `only ${lines} lines were found`);
    assert.ok(
      lines <= SERVER_LINES_MAX,
      `a server loads ${lines} lines; at most ${SERVER_LINES_MAX}`,
    );
  });

  it("imports point inward, and no command imports another", () => {
    none(sources.flatMap(({ path, source, code }) => importFindings(path, source, code)));
  });

  it("no file of lib imports itself through others", () => {
    none(circleFindings(importGraph(sources)));
  });

  it("the layers of the decoder import only lower ones", () => {
    none(floorFindings(importGraph(sources)));
  });

  it("code below the shell uses no time, chance or promises, and all types can be stripped", () => {
    none(sources.flatMap(({ path, source, code }) => banFindings(path, source, code)));
  });

  it("lines are not too long", () => {
    const own = sources.filter(({ path }) => !isGenerated(path));
    none(own.flatMap(({ path, source }) => sizeFindings(path, source)));
  });

  it("files begin with a description", () => {
    // The titles of a test file describe it.
    const told = sources.filter(({ path }) => !/^tests\/[\w/]+_test\.ts$/.test(path));
    none(told.flatMap(({ path, source }) => headFindings(path, source)));
  });

  it("no file names the host of a registry", () => {
    const top = readdirSync(root, { withFileTypes: true })
      .filter((entry) => entry.isFile()).map((entry) => entry.name);
    const paths = [...top, ...TEXTS.flatMap((folder) => [...walk(folder)])];
    const texts = paths.filter((path) => /\.(ts|jute|json|md|txt|lock|ya?ml|sh|npmrc)$/.test(path));
    none(texts.flatMap((path) => hostFindings(path, readFileSync(root + path, "utf8"))));
  });

  it("links between pages have a target", () => {
    none(
      [...pages].flatMap(([path, { text }]) =>
        linkFindings(path, text, pages, (to) => existsSync(root + to))
      ),
    );
  });

  const manual = [...pages].filter(([path]) => /^(README|docs\/(?!protocol\/))/.test(path));

  it("the index names every page of the manual", () => {
    const index = readFileSync(`${root}docs/README.md`, "utf8");
    const paths = manual.map(([path]) => path).filter((path) => !path.endsWith("README.md"));
    assert.deepEqual(paths.filter((path) => !index.includes(`(${path.replace("docs/", "")})`)), []);
  });

  it("cited sections and hazards exist", () => {
    const byName = new Map<string, Page>();
    for (const [path, page] of pages) byName.set(path.slice(path.lastIndexOf("/") + 1), page);
    // The references in house_test.ts itself are examples.
    const own = sources.filter(({ path }) => !isGenerated(path) && path !== "tests/house_test.ts");
    none([
      ...own.flatMap(({ path, source, code }) => citationFindings(path, source, byName, code)),
      ...[...pages].flatMap(([path, { text }]) => citationFindings(path, text, byName)),
    ]);
  });

  it("each path in package.json is the built form of an entry of deno.json", () => {
    const read = (name: string) => JSON.parse(readFileSync(root + name, "utf8"));
    const { exports, typesVersions } = read("package.json");
    for (const [name, source] of Object.entries(read("deno.json").exports)) {
      assert.ok(existsSync(root + source), `${source} does not exist`);
      const paths = JSON.stringify([exports[name], typesVersions["*"][name.slice("./".length)]]);
      const stems = new Set(paths.match(/(?<=\.\/dist\/)[\w/]+/g));
      assert.deepEqual([...stems].map((stem) => `./${stem}.ts`), [source]);
    }
  });

  it("generated records are up to date", () => {
    const stale = staleFiles(compile(readSchemas()));
    assert.deepEqual(stale, [], "run `deno task jute` and commit what it writes");
  });
});

describe("the rules", () => {
  const said = (findings: readonly Finding[]): string =>
    findings.map(({ line, message }) => `${line}: ${message}`).join("\n");

  const IMPORTS: [path: string, source: string, want: RegExp | null][] = [
    ["lib/server/tree/a.ts", 'import { b } from "../zab/b.ts";', /1: .*goes up/],
    ["lib/server/tree/a.ts", 'import { b } from "../../codec/wire/b.ts";', /sideways/],
    ["lib/server/store/a.ts", 'import { b } from "../tree/b.ts";', null],
    ["lib/cli/data/a.ts", 'import { b } from "../serve/b.ts";', /belongs to the command serve/],
    ["lib/cli/frame/a.ts", 'import { b } from "../sim.ts";', /belongs to the command sim/],
    ["lib/cli/sim.ts", 'import { b } from "./frame/b.ts";', null],
    [
      "lib/tools/web/browser/report/a.ts",
      'import { b } from "../../../capture/output/filter_options.ts";',
      null,
    ],
    [
      "lib/tools/web/browser/report/a.ts",
      'import { b } from "../../../../cli/frame/io.ts";',
      /may not/,
    ],
    ["lib/tools/web/a.ts", 'import { b } from "../../cli/frame/options.ts";', /may not import/],
    ["lib/host/wiring/a.ts", 'import { b } from "../../testbed/b.ts";', /goes up/],
    ["lib/tools/conform/a.ts", 'import { b } from "../../host/b.ts";', /may not import/],
    ["lib/codec/wire/a.ts", '\nexport * from "../../server/peer/b.ts";', /2: .*goes up/],
    ["lib/codec/wire/a.ts", 'const b = import("../../cli/b.ts");', /may not import lib\/cli/],
    [
      "lib/server/zab/a.ts",
      'import type { Network } from "../../ports.ts";',
      /only drivers use ports/,
    ],
    ["lib/server/zab/a.ts", 'import type { Instant, Millis } from "../../base/time.ts";', null],
    ["lib/server/zab/a.ts", 'import {\n  type Instant,\n} from "../../ports.ts";', /1: .*drivers/],
    ["lib/server/peer/driver.ts", 'import type { Network } from "../../ports.ts";', null],
    ["lib/sim/a.ts", 'import { b } from "../host/b.ts";', /may not import lib\/host/],
    ["lib/host/a.ts", 'import { b } from "../codec/wire/b.ts";', /may not import lib\/codec\/wire/],
    ["lib/base/a.ts", 'import { b } from "../codec/bytes/b.ts";', /goes up/],
    ["lib/novel/a.ts", 'import { b } from "../base/b.ts";', /no row in the import table/],
    ["lib/server/tree/a.ts", 'import { b } from "../../../tests/b.ts";', /lib imports only lib/],
    ["lib/server/tree/a.ts", 'import { b } from "./b";', /must name a \.ts file/],
    ["lib/server/tree/a.ts", 'import { b } from "node:fs";', /node:fs belongs to/],
    ["lib/server/tree/a.ts", 'import { b } from "node:crypto";', /node:crypto belongs to/],
    ["lib/server/tree/a.ts", 'import { b } from "node:buffer";', null],
    ["lib/server/tree/a.ts", 'import * as z from "zod/mini";', /zod\/mini belongs to/],
    ["lib/server/config/values.ts", 'import * as z from "zod/mini";', null],
    ["lib/cli/a.ts", 'import b from "lodash";', /unknown package/],
    ["jute/a.ts", 'import { b } from "../lib/base/b.ts";', /jute may not import lib/],
    [
      "lib/server/tree/a.ts",
      '// import { b } from "../../cli/b.ts";\nconst s = "import x from y";',
      null,
    ],
  ];
  for (const [path, source, want] of IMPORTS) {
    it(`${want === null ? "allow" : "reject"} in ${path}: ${source.trim()}`, () => {
      const text = said(importFindings(path, source));
      if (want === null) assert.equal(text, "");
      else assert.match(text, want);
    });
  }

  const graphOf = (files: Record<string, string>) =>
    importGraph(Object.entries(files).map(([path, source]) => ({ path, source })));

  it("refuse an import from a later group, also of a type or by a browser's script", () => {
    const found = groupFindings(graphOf({
      "lib/base/a.ts": 'import type { P } from "../ports.ts";',
      "lib/ports.ts": "export type P = 1;",
      "lib/tools/web/browser/b.ts": 'import { c } from "../../../cli/c.ts";',
      "lib/cli/c.ts": 'import "../ports.ts";\nimport "./d.ts";',
      "lib/cli/d.ts": "",
    }));
    assert.deepEqual(found.map(({ path }) => path), [
      "lib/base/a.ts",
      "lib/tools/web/browser/b.ts",
    ]);
  });

  it("count each loaded file once, also for a type, and name those that are imported late", () => {
    const sources = Object.entries({
      "lib/cli/a.ts": 'import type { B } from "./b.ts";\nawait import("./late.ts");\n',
      "lib/cli/b.ts": 'import "./c.ts";\n',
      "lib/cli/c.ts": "// one\n\n// three\n",
      "lib/cli/late.ts": 'import "./c.ts";\n',
      "lib/cli/other.ts": 'import "./a.ts";\n',
    }).map(([path, source]) => ({ path, source }));
    assert.deepEqual(loadedBy("lib/cli/a.ts", sources), {
      lines: 6,
      importedLate: ["lib/cli/late.ts"],
    });
  });

  it("refuse an import circle, also of types, and say its way", () => {
    const circle = graphOf({
      "lib/a/a.ts": 'import { b } from "../b/b.ts";',
      "lib/b/b.ts": 'export * from "./c.ts";',
      "lib/b/c.ts": 'import type { A } from "../a/a.ts";',
      "lib/b/d.ts": 'import { b } from "./b.ts";',
    });
    const found = circleFindings(circle);
    assert.deepEqual(found.map(({ path, message }) => `${path}: ${message}`), [
      "lib/a/a.ts: an import circle: lib/a/a.ts → lib/b/b.ts → lib/b/c.ts → lib/a/a.ts",
      "lib/b/b.ts: an import circle: lib/b/b.ts → lib/b/c.ts → lib/a/a.ts → lib/b/b.ts",
      "lib/b/c.ts: an import circle: lib/b/c.ts → lib/a/a.ts → lib/b/b.ts → lib/b/c.ts",
    ]);
  });

  it("refuse a floor of the decoder that imports a higher one, also by way of a file beside", () => {
    const floors = {
      "lib/tools/capture/output/text.ts": 'import { a } from "../protocols/client.ts";',
      "lib/tools/capture/protocols/client.ts": 'import { b } from "../state.ts";',
      "lib/tools/capture/state.ts": 'import { c } from "./packets/tcp.ts";',
      "lib/tools/capture/packets/tcp.ts": "export const c = 1;",
      "lib/tools/capture/incidents/writes.ts": "export const d = 1;",
    };
    assert.deepEqual(floorFindings(graphOf(floors)), []);
    const up = graphOf({
      ...floors,
      "lib/tools/capture/state.ts": 'import type { D } from "./incidents/writes.ts";',
    });
    assert.match(said(floorFindings(up)), /^1: protocols may not import incidents: .*state\.ts → /);
  });

  const BANS: [path: string, source: string, want: RegExp | null][] = [
    ["lib/server/zab/a.ts", "const now = Date.now();", /no clock/],
    ["lib/server/zab/a.ts", "setTimeout(f, 1);", /no clock/],
    ["lib/server/zab/a.ts", "const e = process.env;", /no clock/],
    ["lib/server/zab/a.ts", "const n = Math.random();", /no randomness/],
    ["lib/host/a.ts", "const n = Math.random(); setTimeout(f, 1);", null],
    ["lib/server/zab/a.ts", "async function f() {}", /no promise/],
    ["lib/server/zab/a.ts", "let p: Promise<void>;", /no promise/],
    ["lib/client/client.ts", "async function f() { await g(); }", null],
    [
      "lib/server/zab/a.ts",
      "this.process(x); // Date, any and x!.y\nconst t = 'Date.now()';",
      null,
    ],
    ["lib/server/zab/a.ts", "let x: any;", /no any/],
    [
      "lib/server/zab/a.ts",
      "const x = y as any;\nlet z: any[] = f<any>();",
      /1: no any[^]*2: no any/,
    ],
    ["lib/server/zab/a.ts", "const any = 1; f(x, any); list.any(x);", null],
    ["lib/server/zab/a.ts", "f(x!.y);", /no non-null/],
    ["lib/server/zab/a.ts", "const y = list[0]!;", /no non-null/],
    ["lib/server/zab/a.ts", "if (!x && a !== b && c != d) return !y;", null],
    ["lib/server/zab/a.ts", "export enum Color { Red }", /no enum/],
    ["lib/server/zab/a.ts", "namespace N { }", /no namespace/],
    ["lib/server/zab/a.ts", "export default 1;", /no default export/],
    [
      "lib/server/zab/a.ts",
      "class C { constructor(readonly x: number) {} }",
      /no parameter property/,
    ],
    ["lib/server/zab/a.ts", "class C { constructor(x: number, y: readonly string[]) {} }", null],
    ["lib/server/zab/a.ts", "try { f(); } catch { }", /no empty catch/],
    ["lib/server/zab/a.ts", "const s = `Date ${Date.now()} any`;", /no clock/],
    ["lib/server/zab/a.ts", "const s = `Date ${`x! ${a}`} Promise`;", null],
  ];
  for (const [path, source, want] of BANS) {
    it(`${want === null ? "allow" : "reject"} in ${path}: ${source}`, () => {
      const text = said(banFindings(path, source));
      if (want === null) assert.equal(text, "");
      else assert.match(text, want);
    });
  }

  it("reject long lines, files without a description, and registry hosts", () => {
    assert.match(said(sizeFindings("lib/a.ts", `const a = ${"b + ".repeat(30)}c;`)), /columns/);
    assert.match(said(headFindings("lib/a.ts", "const a = 1;")), /begins with a comment/);
    assert.equal(said(headFindings("lib/a.ts", "// Says what it decides.\n")), "");
    assert.match(said(hostFindings("a.json", `see ${["jsr", "io"].join(".")}/@a/b`)), /registry/);
  });

  const PAGES = new Map([
    [
      "docs/quorum.md",
      pageOf("# Quorum\n\n## 6. Sync\n\n### 6.2 Choice (3.5+)\n\n```\n# 9 No\n```\n"),
    ],
    ["tests/HAZARDS.md", pageOf("| id | what |\n| --- | --- |\n| H-L6 | a |\n")],
  ]);
  const NAMED = new Map(Array.from(PAGES, ([path, page]) => [path.split("/")[1], page]));

  const LINKS: [link: string, want: RegExp | null][] = [
    ["quorum.md", null],
    ["quorum.md#62-choice-35", null],
    ["#6-sync", null],
    ["../tests/HAZARDS.md", null],
    ["https://example.org/#x", null],
    ["quorums.md", /docs\/quorums\.md does not exist/],
    ["quorum.md#62-choice", /has no heading #62-choice/],
    ["#9-no", /has no heading #9-no/],
  ];
  for (const [link, want] of LINKS) {
    it(`${want === null ? "allow" : "reject"} a link to ${link}`, () => {
      const text = `\nsee [this](${link})\n\`\`\`\n[x](nowhere.md)\n\`\`\``;
      const found = said(linkFindings("docs/quorum.md", text, PAGES, (path) => PAGES.has(path)));
      if (want === null) assert.equal(found, "");
      else assert.match(found, want);
    });
  }

  const CITATIONS: [source: string, want: RegExp | null][] = [
    ["// as quorum.md 6.2 says", null],
    ["// see quorum.md 6 and 6.2, and 17 others", null],
    ["\n// see quorum.md 6.2 and\n  // 6.3.", /2: quorum\.md has no section 6\.3/],
    ["/** see quorum.md\n * 9) */", /has no section 9/],
    ["// see quorums.md 6.2", /page quorums\.md does not exist/],
    ["// a hole (H-L6)", null],
    ["// a hole (H-L7)", /no row H-L7/],
    ["// the walk (6.2)", /names no page/],
    ["it('walks (6.2, 6.3)', f);", /names no page/],
    ["// since 3.9 (3.9.0); f(6.2)\nf(6.2);", /^1: [^\n]*$/],
    ["f(6.2); // (quorum.md 6.2)", null],
  ];
  for (const [source, want] of CITATIONS) {
    it(`${want === null ? "allow" : "reject"} the references of ${source.trim()}`, () => {
      const found = said(citationFindings("lib/a.ts", source, NAMED, blank(source)));
      if (want === null) assert.equal(found, "");
      else assert.match(found, want);
    });
  }

  it("blank() replaces what is not code and keeps all positions", () => {
    const source = "a /* b */ 'c' // d\n`e${f}g`; (/h[/]i/.test(j)) / k / l";
    const code = blank(source);
    assert.equal(code.length, source.length);
    assert.equal(code.replace(/\s+/g, " "), "a ' ' ` ${f} `; (/ /.test(j)) / k / l");
  });
});
