// The rules for the source as functions over (path, source): which folder may import which, what is
// not allowed below the shell, sizes, and constructs that type stripping does not support.
// house_test.ts runs them over every source file, and over examples that break them.

export interface Finding {
  readonly path: string;
  readonly line: number;
  readonly message: string;
}

// ---- who may import whom (architecture.md) --------------------------------------------------

/** Everything at the top of lib. A group imports only from itself and from the groups before it. */
export const GROUPS: readonly string[] = [
  "base",
  "ports.ts",
  "codec",
  "server",
  "client",
  "tools",
  "sim",
  "host",
  "testbed",
  "cli",
  "deploy",
  "std",
];

const CODEC = ["base", "base/text", "codec/bytes"];
const RECORDS = [...CODEC, "codec/records", "codec/txn"];
const WIRE = [...RECORDS, "codec/wire", "server/auth", "server/tree"];
const ALL_BELOW_HOST = [
  ...WIRE,
  "server/config",
  "server/store",
  "server/usage",
  "server/zab",
  "server/requests",
  "server/admin",
  "server/peer",
  "client",
  "tools/remote",
  "tools/undo",
  "tools/capture",
];

/** The finer order inside the groups: directory -> those that it may import. */
export const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  base: [],
  "base/text": ["base"],
  "tools/web": ["base", "base/text", "server/usage", "tools/status"],
  ports: ["base"],
  "codec/bytes": ["base"],
  "codec/records": CODEC,
  "codec/txn": [...CODEC, "codec/records"],
  "codec/wire": RECORDS,
  "server/config": ["base", "base/text"],
  "server/tls": ["base", "base/text", "server/auth"],
  "server/auth": [...RECORDS, "ports"],
  "server/tree": RECORDS,
  "server/store": [...RECORDS, "ports", "server/tree"],
  "tools/feed": [...ALL_BELOW_HOST, "ports"],
  "tools/backup": [...RECORDS, "ports", "server/tree", "server/store", "tools/feed"],
  "server/zab": WIRE,
  "server/usage": WIRE,
  "server/requests": [...WIRE, "server/usage"],
  "server/admin": [...WIRE, "server/usage"],
  "server/peer": [
    ...WIRE,
    "server/config",
    "server/store",
    "server/usage",
    "server/zab",
    "server/requests",
    "server/admin",
  ],
  client: WIRE,
  "tools/status": ["base", "server/admin"],
  "tools/remote": [
    ...WIRE,
    "ports",
    "server/config",
    "server/tls",
    "server/usage",
    "server/zab",
    "server/admin",
    "server/peer",
    "client",
    "tools/status",
  ],
  "tools/console": [
    ...WIRE,
    "ports",
    "server/usage",
    "server/admin",
    "server/peer",
    "client",
    "tools/status",
    "tools/remote",
    "tools/web",
  ],
  "tools/wireshark": [...WIRE, "server/zab", "client"],
  "tools/undo": [...WIRE, "client"],
  "tools/capture": [...WIRE, "server/auth", "server/usage", "server/zab", "tools/web"],
  "tools/observe": [...ALL_BELOW_HOST, "ports", "tools/status", "tools/feed"],
  host: ["base", "ports", "server/tls"],
  sim: [...ALL_BELOW_HOST, "ports", "tools/feed", "tools/backup"],
  testbed: [...ALL_BELOW_HOST, "ports", "host", "host/wiring"],
  std: [],
  "host/wiring": [
    ...WIRE,
    "ports",
    "server/config",
    "server/tls",
    "server/store",
    "server/requests",
    "server/peer",
    "client",
    "tools/remote",
    "server/admin",
    "tools/console",
    "tools/conform",
    "host/launch",
    "tools/feed",
    "tools/backup",
    "host",
  ],
  "host/launch": ["base", "server/config", "host"],
  "tools/conform": [
    ...WIRE,
    "ports",
    "server/config",
    "client",
    "tools/remote",
    "tools/capture",
    "tools/web",
  ],
  cli: ["*"],
};

/** Files of layers 4 and 5 that connect ports with machines. */
const DRIVERS =
  /^lib\/(server\/peer\/(?!settings)[\w/]+|server\/admin\/exchange|client\/(client|connection|session_link|async\/alarms))\.ts$/;

/** The script of the report runs the decoder's filter. The decoder does not import that script. */
const FILTER_OF_DECODE = /^lib\/tools\/capture\/output\/(criteria|filter_options)\.ts$/;

/** Packages, and the places that may use them. */
const PACKAGES: readonly [specifier: RegExp, allowed: RegExp, where: string][] = [
  [
    /^zod\/mini$/,
    /^lib\/(base\/text|server\/(config|peer\/operators)|tools\/(backup|console|conform)|cli)\/|^lib\/server\/admin\/(self_test_report|lost_history|usage_page)/,
    "the readers of settings and of JSON",
  ],
  [/^@std\/(bytes|cli)(\/[\w-]+)?$/, /^lib\/|^jute\/|^tests\/|^bench\/|^mod\.ts$/, "lib"],
  [/^lossless-json$/, /^lib\/tools\/remote\/page\.ts$/, "the reader of the AdminServer's pages"],
  [/^pako$/, /^lib\/server\/store\/snapshot\/inflate\.ts$/, "the reader of compressed snapshots"],
  [/^uplot$/, /^lib\/tools\/web\/browser\/console\//, "the charts of the console"],
  [/^node:buffer$/, /^/, "anywhere"],
  [
    /^node:crypto$/,
    /^lib\/(server\/(auth|tls)|host|cli)\/|^tests\/|^bench\//,
    "lib/server/auth and lib/server/tls (functions of bytes), lib/host",
  ],
  [
    /^node:zlib$/,
    /^lib\/(server\/store|tools\/capture|host|cli)\/|^lib\/server\/tree\/data_sum|^tests\/|^bench\//,
    "lib/server/store, lib/tools/capture, the checksum of data",
  ],
  [
    /^node:/,
    /^lib\/(host|cli)\/|^lib\/testbed\/(embed|folder)\.ts|^tests\/|^jute\/|^bench\//,
    "lib/host, lib/cli, tests, jute",
  ],
];

interface Import {
  readonly specifier: string;
  /** `import("…")` */
  readonly isCall: boolean;
  readonly line: number;
}

/** Static and dynamic imports and re-exports of a source. */
function importsOf(source: string, code: string): Import[] {
  const found: Import[] = [];
  const patterns = [
    /\b(?:import|export)\b([^"'`;]*?)\bfrom\s*(["'])/g,
    /\b(import)\s*\(?\s*(["'])/g,
  ];
  for (const pattern of patterns) {
    for (const match of code.matchAll(pattern)) {
      const start = match.index + match[0].length;
      const end = source.indexOf(match[2], start);
      found.push({
        specifier: source.slice(start, end),
        isCall: match[0].includes("("),
        line: lineAt(source, match.index),
      });
    }
  }
  return found;
}

/** The row of the import table that a file belongs to. */
function roomOf(path: string): string | null {
  if (!path.startsWith("lib/")) return null;
  const [group, directory] = path.slice("lib/".length).replace(/\.ts$/, "").split("/");
  return `${group}/${directory}` in MAY_IMPORT ? `${group}/${directory}` : group;
}

/** A command is a folder or a file of lib/cli. */
const commandOf = (path: string): string | null => /^lib\/cli\/(\w+)/.exec(path)?.[1] ?? null;

export function importFindings(path: string, source: string, code = blank(source)): Finding[] {
  const findings: Finding[] = [];
  const room = roomOf(path);
  for (const { specifier, line } of importsOf(source, code)) {
    const say = (message: string): void => void findings.push({ path, line, message });
    if (!specifier.startsWith(".")) {
      const rule = PACKAGES.find(([pattern]) => pattern.test(specifier));
      if (rule === undefined) say(`unknown package ${specifier}; a dependency needs a decision`);
      else if (!rule[1].test(path)) say(`${specifier} belongs to ${rule[2]}`);
      continue;
    }
    const target = resolve(path, specifier);
    if (!target.endsWith(".ts")) say(`${specifier} must name a .ts file`);
    if (path.startsWith("jute/") && target.startsWith("lib/")) {
      say("jute may not import lib");
    }
    if (room === null) continue;
    const to = roomOf(target);
    if (to === null) {
      say(`lib imports only lib, not ${target}`);
      continue;
    }
    const other = commandOf(target);
    if (
      room === "cli" && !["lib/cli/main.ts", "lib/cli/deno_flags.ts"].includes(path) &&
      ![null, "frame", commandOf(path)].includes(other)
    ) {
      say(`${specifier} belongs to the command ${other}; what commands share is in lib/cli/frame`);
    }
    if (path.startsWith("lib/tools/web/browser/report/") && FILTER_OF_DECODE.test(target)) continue;
    const allowed = MAY_IMPORT[room];
    if (allowed === undefined) say(`lib/${room} has no row in the import table`);
    else if (to === room || allowed.includes("*") || allowed.includes(to)) continue;
    else if (to === "ports" && DRIVERS.test(path)) continue;
    else say(`lib/${room} may not import lib/${to} (${specifier}): ${direction(room, to)}`);
  }
  return findings;
}

function direction(room: string, to: string): string {
  if (to === "ports") return "only drivers use ports; the plain types are in lib/base";
  return MAY_IMPORT[to]?.includes(room) ? "an import goes up" : "an import goes sideways";
}

function resolve(from: string, specifier: string): string {
  const parts = from.split("/").slice(0, -1);
  for (const part of specifier.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== ".") parts.push(part);
  }
  return parts.join("/");
}

// ---- circles and floors ---------------------------------------------------------------------

/** The files that each file of lib imports, types included. */
export function importGraph(
  sources: readonly { readonly path: string; readonly source: string; readonly code?: string }[],
  counts: (found: Import) => boolean = () => true,
): Map<string, readonly string[]> {
  const paths = new Set(sources.map(({ path }) => path));
  const edges = sources.filter(({ path }) => path.startsWith("lib/")).map(
    ({ path, source, code = blank(source) }): [string, string[]] => {
      const targets = importsOf(source, code)
        .filter((found) => found.specifier.startsWith(".") && counts(found))
        .map(({ specifier }) => resolve(path, specifier));
      return [path, [...new Set(targets)].filter((target) => paths.has(target))];
    },
  );
  return new Map(edges);
}

/** Every file that `from` imports, directly or by way of others, with the file that imports it. */
function reachedFrom(from: string, graph: ReadonlyMap<string, readonly string[]>) {
  const importers = new Map<string, string>();
  const next = [from];
  for (const path of next) {
    for (const target of graph.get(path) ?? []) {
      if (importers.has(target)) continue;
      importers.set(target, path);
      next.push(target);
    }
  }
  return importers;
}

/** The files from one to another, by the importers that {@link reachedFrom} found. */
function wayTo(to: string, from: string, importers: ReadonlyMap<string, string>): string {
  const files = [to];
  for (let at = importers.get(to); at !== undefined && at !== from; at = importers.get(at)) {
    files.unshift(at);
  }
  return [from, ...files].join(" → ");
}

/** Imports from a later group. This rule has no exception. */
export function groupFindings(graph: ReadonlyMap<string, readonly string[]>): Finding[] {
  const rank = (path: string): number => GROUPS.indexOf(path.split("/")[1]);
  return [...graph].flatMap(([path, targets]) =>
    targets.filter((target) => rank(target) > rank(path))
      .map((target) => ({ path, line: 1, message: `imports ${target} from a later group` }))
  );
}

/**
 * The lines of `entry` and of all files that it imports, directly or not. Files that only an
 * `import()` call loads are left out, and those calls are returned, so that none is added unseen.
 */
export function loadedBy(
  entry: string,
  sources: readonly { readonly path: string; readonly source: string; readonly code?: string }[],
): { lines: number; importedLate: string[] } {
  const graph = importGraph(sources, ({ isCall }) => !isCall);
  const loaded = new Set([entry, ...reachedFrom(entry, graph).keys()]);
  const own = sources.filter(({ path }) => loaded.has(path));
  const all = importGraph(sources);
  const late = own.flatMap(({ path }) => all.get(path) ?? []).filter((path) => !loaded.has(path));
  return {
    lines: own.reduce((sum, { source }) => sum + source.split("\n").length - 1, 0),
    importedLate: [...new Set(late)].sort(),
  };
}

/** Files that import themselves by way of others. */
export function circleFindings(graph: ReadonlyMap<string, readonly string[]>): Finding[] {
  return [...graph.keys()].flatMap((path) => {
    const importers = reachedFrom(path, graph);
    if (!importers.has(path)) return [];
    return [{ path, line: 1, message: `an import circle: ${wayTo(path, path, importers)}` }];
  });
}

/** The floors of the decoder, from the lowest (docs/internals/decoder.md). */
const FLOORS = ["packets", "protocols", "incidents", "hosts", "output"] as const;

const floorOf = (path: string): number =>
  FLOORS.findIndex((floor) => path.startsWith(`lib/tools/capture/${floor}/`));

/** A floor imports itself and those below it, also by way of the files beside the floors. */
export function floorFindings(graph: ReadonlyMap<string, readonly string[]>): Finding[] {
  return [...graph.keys()].flatMap((path) => {
    const floor = floorOf(path);
    if (floor < 0) return [];
    const importers = reachedFrom(path, graph);
    const higher = [...importers.keys()].find((target) => floorOf(target) > floor);
    if (higher === undefined) return [];
    const message = `${FLOORS[floor]} may not import ${FLOORS[floorOf(higher)]}: ` +
      wayTo(higher, path, importers);
    return [{ path, line: 1, message }];
  });
}

// ---- bans -----------------------------------------------------------------------------------

const SHELL =
  /^(lib\/(tools\/web\/browser|host|cli)|tests|jute|bench)\/|^lib\/(testbed\/folder|tools\/capture\/output\/filter_options)\.ts$/;
const PROMISES =
  /^(lib\/(tools\/(web\/browser|conform|remote|undo|console|observe)|host|cli|testbed)|tests|jute|bench)\/|^lib\/client\/(?!session)|^lib\/tools\/capture\/(iterate|packets\/compressed)/;

/** A pattern over blanked code, the places where it is allowed, and the message. */
const BANS: readonly [pattern: RegExp, allowed: RegExp | null, message: string][] = [
  [
    /(?<![.\w])(?:Date|performance|setTimeout|setInterval|setImmediate|queueMicrotask|process|Deno)\b(?!\s*[?:]?:)/g,
    SHELL,
    "no clock, timer or process below the shell; take Instant or a port",
  ],
  [
    /\bimport\.meta\b/g,
    /^(?!lib\/)|^lib\/(host\/paths|cli\/main|host\/gssapi)\.ts$/,
    "files have other places in the built package; use lib/host/paths.ts",
  ],
  [/\bMath\.random\b/g, SHELL, "no randomness below the shell; take the port Random"],
  [
    /(?<![.\w])(?:async\s+(?:function|\*|\(|\w+\s*\(|\w+\s*=>)|await\s|Promise\b)/g,
    PROMISES,
    "no promise below the shell; a completion is an event",
  ],
  [
    /(?:[:<|&]\s*|=>\s*|\b(?:as|extends|is)\s+)any\b(?!\s*[.(])|(?<![.\w])any(?:\[\]|>)/g,
    null,
    "no any; unknown until parsed",
  ],
  [
    /[\w)\]]!(?=[.;,)\]}[(]|\s*$|\s+[^=\s])/gm,
    null,
    "no non-null assertion; use present() or a check",
  ],
  [/(?<![.\w])enum\s+\w+\s*\{/g, null, "no enum; an `as const` object and a type of its name"],
  [/(?<![.\w])(?:namespace|module)\s+[\w.]+\s*\{/g, null, "no namespace"],
  [/\bexport\s+default\b/g, null, "no default export"],
  [
    /\bconstructor\s*\((?:[^()]*,)?\s*(?:public|private|protected|readonly)\s+\w+\s*\??:/g,
    null,
    "no parameter property; it does not survive type stripping",
  ],
  [/\bcatch\s*(?:\([^)]*\))?\s*\{\s*\}/g, null, "no empty catch"],
];

export function banFindings(path: string, source: string, code = blank(source)): Finding[] {
  const findings: Finding[] = [];
  for (const [pattern, allowed, message] of BANS) {
    if (allowed?.test(path)) continue;
    for (const match of code.matchAll(pattern)) {
      const line = lineAt(source, match.index);
      findings.push({ path, line, message: `${message} (${match[0].trim()})` });
    }
  }
  return findings;
}

// ---- sizes ----------------------------------------------------------------------------------

export const COLUMNS_MAX = 100;

/** Long lines. The length of a file is not limited. */
export function sizeFindings(path: string, source: string): Finding[] {
  const findings: Finding[] = [];
  source.split("\n").forEach((text, at) => {
    if (text.length <= COLUMNS_MAX) return;
    // The formatter cannot break a string, a regular expression or a path.
    if (!/\s/.test(text.trim()) || /["'`/]/.test(text)) return;
    findings.push({
      path,
      line: at + 1,
      message: `${text.length} columns; at most ${COLUMNS_MAX}`,
    });
  });
  return findings;
}

/** A source file must begin with a description. */
export function headFindings(path: string, source: string): Finding[] {
  const first = source.replace(/^#!.*\n/, "");
  if (/^\s*(\/\/|\/\*)/.test(first)) return [];
  return [{
    path,
    line: 1,
    message: "a file begins with a comment that describes it, in 2 to 8 lines",
  }];
}

/** Hosts of package registries, split so that this file does not contain their names. */
const HOSTS = [
  ["jsr", "io"],
  ["registry", "npmjs"],
  ["npmjs", "org"],
  ["npmjs", "com"],
  [
    "deno",
    "land/x",
  ],
  ["deno", "land/std"],
  ["esm", "sh/"],
  ["unpkg", "com"],
  ["jsdelivr", "net"],
]
  .map((parts) => parts.join("."));

export function hostFindings(path: string, text: string): Finding[] {
  return HOSTS.flatMap((host) => {
    const at = text.indexOf(host);
    return at < 0
      ? []
      : [{ path, line: lineAt(text, at), message: `names a registry's host ${host}` }];
  });
}

// ---- references -----------------------------------------------------------------------------

/** The parts of a Markdown page that can be referred to. */
export interface Page {
  /** Anchors of its headings, as GitHub makes them. */
  readonly anchors: ReadonlySet<string>;
  /** Numbers of its sections: "6", "6.2". */
  readonly sections: ReadonlySet<string>;
  /** First cells of its table rows. */
  readonly rows: ReadonlySet<string>;
}

const BLOCK = /^```[^]*?^```/gm;

export function pageOf(text: string): Page {
  const prose = text.replace(BLOCK, "");
  const anchors = new Set<string>();
  const sections = new Set<string>();
  for (const [, heading] of prose.matchAll(/^#+ +(.*?) *$/gm)) {
    const slug = heading.toLowerCase().replace(/[^\p{L}\p{N}_\- ]/gu, "").replaceAll(" ", "-");
    let anchor = slug;
    for (let i = 1; anchors.has(anchor); i++) anchor = `${slug}-${i}`;
    anchors.add(anchor);
    const number = /^(\d+(?:\.\d+)?)\.? /.exec(heading);
    if (number !== null) sections.add(number[1]);
  }
  const rows = new Set(Array.from(prose.matchAll(/^\| *([^|]*?) *\|/gm), ([, cell]) => cell));
  return { anchors, sections, rows };
}

/** Relative links of a page. `pages` are the project's pages by path; `exists` knows every file. */
export function linkFindings(
  path: string,
  text: string,
  pages: ReadonlyMap<string, Page>,
  exists: (path: string) => boolean,
): Finding[] {
  const findings: Finding[] = [];
  const prose = text.replace(BLOCK, (block) => block.replace(/[^\n]/g, " "));
  for (const match of prose.matchAll(/(?<!`)\]\(([^()\s]+)\)/g)) {
    const [to, anchor] = match[1].split("#", 2);
    if (/^[a-z]+:/.test(to)) continue;
    const target = to === "" ? path : resolve(path, to);
    const say = (why: string): void =>
      void findings.push({ path, line: lineAt(text, match.index), message: `${match[1]}: ${why}` });
    if (!exists(target)) say(`${target} does not exist`);
    else if (anchor !== undefined && !pages.get(target)?.anchors.has(anchor)) {
      say(`${target} has no heading #${anchor}`);
    }
  }
  return findings;
}

/** Spaces, or the end of a comment line and the beginning of the next one. */
const GAP = String.raw`\s+(?:(?://|\*) *)?`;
const SECTION = String.raw`\d{1,2}(?:\.\d{1,2})?(?!\.?[\w+])`;
/** "quorum.md 6.2", "client.md 2.7, 3.2 and 3.6". */
const CITATION = new RegExp(
  String.raw`\b([\w-]+\.md)\b((?:(?:,|${GAP}and|${GAP}to)?${GAP}${SECTION})*)`,
  "g",
);
/** A section without the name of its page, such as "7.4" alone in parentheses. */
const NAMELESS = /\(\d{1,2}\.\d{1,2}(?=[),;:]|\s+(?:and|to|step|rule|row)\b)/g;

/**
 * Every reference in a source or a page must have a target: `quorum.md 6.2` a section of that page,
 * `H-F18` a row of HAZARDS.md. `pages` are the project's pages by file name.
 */
export function citationFindings(
  path: string,
  text: string,
  pages: ReadonlyMap<string, Page>,
  code: string | null = null,
): Finding[] {
  const findings: Finding[] = [];
  const say = (index: number, message: string): void =>
    void findings.push({ path, line: lineAt(text, index), message });
  for (const match of text.matchAll(CITATION)) {
    const [, name, cited] = match;
    const page = pages.get(name);
    if (page === undefined) say(match.index, `page ${name} does not exist`);
    for (const [section] of cited.matchAll(new RegExp(SECTION, "g"))) {
      if (page?.sections.has(section) === false) {
        say(match.index, `${name} has no section ${section}`);
      }
    }
  }
  for (const match of text.matchAll(/\bH-[A-Z]\d+\b/g)) {
    if (pages.get("HAZARDS.md")?.rows.has(match[0])) continue;
    say(match.index, `HAZARDS.md has no row ${match[0]}`);
  }
  if (code === null) return findings;
  for (const match of text.matchAll(NAMELESS)) {
    if (code[match.index] !== " ") continue;
    say(match.index, `${match[0]}…) names no page: write quorum.md 7.4, or a release as 3.9.0`);
  }
  return findings;
}

// ---- reading code ---------------------------------------------------------------------------

function lineAt(text: string, index: number): number {
  let line = 1;
  for (let at = text.indexOf("\n"); at >= 0 && at < index; at = text.indexOf("\n", at + 1)) line++;
  return line;
}

const BEFORE_PATTERN = /(?:^|[=(,:;!&|?{}[\n>]|\breturn|\bcase|\btypeof)\s*$/;

/**
 * `source` with the content of comments, strings, templates and regular expressions replaced by
 * spaces, so that only code remains. Lengths, line ends and quotes are kept; `${}` counts as code.
 */
export function blank(source: string): string {
  const out = [...source].length === source.length ? source.split("") : Array.from(source, String);
  const text = out;
  const templates: number[] = [];
  let depth = 0;
  let at = 0;
  const wipe = (from: number, to: number): void => {
    for (let i = from; i < to; i++) if (text[i] !== "\n") out[i] = " ".repeat(text[i].length);
  };
  const original = text.slice();
  const is = (what: string, where = at): boolean => {
    for (let i = 0; i < what.length; i++) if (original[where + i] !== what[i]) return false;
    return true;
  };
  /** From inside a template to its end or the next `${`; returns the position after it. */
  const template = (from: number): number => {
    let i = from;
    while (i < original.length) {
      if (original[i] === "\\") i += 2;
      else if (original[i] === "`") {
        wipe(from, i);
        return i + 1;
      } else if (original[i] === "$" && original[i + 1] === "{") {
        wipe(from, i);
        templates.push(depth++);
        return i + 2;
      } else i += 1;
    }
    return i;
  };
  const until = (from: number, stops: (i: number) => boolean): number => {
    let i = from;
    while (i < original.length && !stops(i)) i += original[i] === "\\" ? 2 : 1;
    return i;
  };
  while (at < original.length) {
    const char = original[at];
    if (is("//")) {
      let end = at;
      while (end < original.length && original[end] !== "\n") end += 1;
      wipe(at, end);
      at = end;
    } else if (is("/*")) {
      let end = at + 2;
      while (end < original.length && !is("*/", end)) end += 1;
      wipe(at, end + 2);
      at = end + 2;
    } else if (char === '"' || char === "'") {
      const end = until(at + 1, (i) => original[i] === char || original[i] === "\n");
      wipe(at + 1, end);
      at = end + 1;
    } else if (char === "`") at = template(at + 1);
    else if (char === "/" && BEFORE_PATTERN.test(out.slice(Math.max(0, at - 40), at).join(""))) {
      let inClass = false;
      const end = until(at + 1, (i) => {
        if (original[i] === "[") inClass = true;
        else if (original[i] === "]") inClass = false;
        return (original[i] === "/" && !inClass) || original[i] === "\n";
      });
      wipe(at + 1, end);
      at = end + 1;
    } else if (char === "{") {
      depth += 1;
      at += 1;
    } else if (char === "}") {
      depth -= 1;
      at += 1;
      if (templates[templates.length - 1] === depth) {
        templates.pop();
        at = template(at);
      }
    } else at += 1;
  }
  return out.join("");
}
