// The examples of docs/program/wire.md and of the README, and the test vectors.

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const pathOf = (path: string) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

export const PAGE = pathOf("docs/program/wire.md");
export const VECTORS = pathOf("docs/program/wire_vectors.json");
/** The capture that an example reads, from the root of a clone. */
export const CAPTURE = "fixtures/captures/3.9.6.pcap.gz";

export const readVectors = () => JSON.parse(readFileSync(VECTORS, "utf8"));

/** The programs of a page in one language. A block of text right after a program is its output. */
export function blocksOf(page: string, language: string) {
  const pattern = new RegExp(`^~${language}\\n([^~]*)~\\n(?:\\n~text\\n([^~]*)~)?`, "gm");
  const text = readFileSync(page, "utf8").replaceAll("```", "~");
  return Array.from(text.matchAll(pattern), ([, code, output]) => ({ code, output }));
}

const programs = blocksOf(PAGE, "ts");

/** The programs that need no server. */
export const EXAMPLES = [...blocksOf(pathOf("README.md"), "ts"), ...programs.slice(0, -3)];
/** The program that answers votes. Its arguments are a sid and two hosts with election ports. */
export const VOTER = programs[programs.length - 3];
/** The follower and a sample of its output. Its arguments are a host, a quorum port and a sid. */
export const FOLLOWER = programs[programs.length - 2];
/** The last program of the page. Its arguments are the host and the election port of a server. */
export const WHO_LEADS = programs[programs.length - 1].code;

/** The same program with the sources in place of the package. */
export const withSources = (code: string) =>
  code.replace('"zkpeer"', JSON.stringify(new URL("../../mod.ts", import.meta.url).href))
    .replace(`"${CAPTURE}"`, JSON.stringify(pathOf(CAPTURE)));
