// Holds the samples of output in a page of the manual to real output. A sample is a `text` or `json`
// block, or a command of a `console` block with the lines below it.
//
//   const page = new Samples("docs/operate/status.md");
//   const sample = page.sample("zkpeer status zk1:2181");
//   sample.assertShows(real, { names: { [address]: "zk1:2181" } });
//   page.assertAllCompared();

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

/** Ids and times differ from run to run. */
const VARYING = [
  /0x[0-9a-f]+/g,
  /\d{4}-\d\d-\d\d([T ]\d\d:\d\d:\d\d([.,]\d+)?(Z|[+-]\d\d:\d\d)?)?/g,
  /\d\d:\d\d:\d\d([.,]\d+)?/g,
  /\b\d+(\.\d+)? ?(ms|s)\b/g,
];

interface Differences {
  /** What the test has, and what the page calls it: addresses, folders. */
  readonly names?: Readonly<Record<string, string>>;
  /** Further figures that differ from run to run. Each needs the flag `g`. */
  readonly varying?: readonly RegExp[];
}

export class Sample {
  isCompared = false;

  /** Without its `$`. Empty for a block without commands. */
  readonly command: string;
  readonly output: string;

  constructor(command: string, output: string) {
    this.command = command;
    this.output = output;
  }

  /** The words of the command after `zkpeer`, with the test's names for those of the page. */
  args(names: Differences["names"] = {}): string[] {
    const words = this.command.replace(/^.*?\bzkpeer /, "").match(/'[^']*'|"[^"]*"|\S+/g) ?? [];
    const own = Object.fromEntries(Object.entries(names).map(([real, shown]) => [shown, real]));
    return words.map((word) => renamed(word.replace(/^(['"])(.*)\1$/, "$2"), own));
  }

  /** `…` in the sample stands for any text. The widths of columns and lines do not count. */
  assertShows(real: string, { names = {}, varying = [] }: Differences = {}): void {
    const plain = (text: string) =>
      [...VARYING, ...varying].reduce((rest, one) => rest.replace(one, "#"), text)
        .replace(/\s+/g, " ").trim();
    const shown = renamed(real, names);
    const parts = plain(this.output).split(/ ?… ?/)
      .map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"));
    const isAlike = new RegExp(`^${parts.join(".*")}$`).test(plain(shown));
    assert.ok(isAlike, `the page shows\n${this.output}\nbut the output is\n${shown}`);
    this.isCompared = true;
  }
}

/** The longest name first, so that a folder does not hide a file in it. */
function renamed(text: string, names: Readonly<Record<string, string>>): string {
  return Object.entries(names).sort(([a], [b]) => b.length - a.length)
    .reduce((rest, [from, to]) => rest.replaceAll(from, to), text);
}

export function samplesIn(page: string): Sample[] {
  return [...page.matchAll(/^( *)```(console|text|json)\n([^]*?)^\1```/gm)].flatMap((
    [, , kind, all],
  ) =>
    kind !== "console" ? [new Sample("", all)] : all.split(/^ *\$ /m).slice(1).map((one) => {
      const [command, ...output] = one.replace(/ *\\\n */g, " ").split("\n");
      return new Sample(command, output.join("\n"));
    })
  );
}

export class Samples {
  readonly #path: string;
  readonly #all: Sample[];

  /** `path`: from the top of the project. */
  constructor(path: string) {
    this.#path = path;
    this.#all = samplesIn(readFileSync(new URL(`../../${path}`, import.meta.url), "utf8"));
  }

  /** The only sample whose command and output have all these texts. */
  sample(...texts: string[]): Sample {
    const found = this.#all.filter(({ command, output }) =>
      texts.every((text) => `${command}\n${output}`.includes(text))
    );
    assert.equal(found.length, 1, `samples in ${this.#path} with ${JSON.stringify(texts)}`);
    return found[0];
  }

  /** For the end of a page's test, so that a new sample cannot stay without a comparison. */
  assertAllCompared(): void {
    const left = this.#all.filter(({ isCompared, output }) => !isCompared && output.trim() !== "");
    assert.deepEqual(left.map(({ command, output }) => command || output), [], this.#path);
  }
}

/** The first line of a log that has this text. */
export function lineWith(log: string, text: string): string {
  return log.split("\n").find((line) => line.includes(text)) ?? assert.fail(`no ${text} in ${log}`);
}
