// The recordings in fixtures/applications, and the table of applications that follows from them.
//
// A recording has a row for each recipe. `requests` has the first request of each kind that it sent,
// as hex. `without` says for each of their operations how the recipe ended when that was refused.

import { existsSync, readFileSync } from "node:fs";
import { fromHex } from "../../../lib/base/hex_bytes.ts";
import { parseRequest } from "../../../lib/codec/wire/client.ts";
import { operationsIn } from "../planted_faults/lacking.ts";

export const fileOf = (program) =>
  new URL(`../../../fixtures/applications/${program.toLowerCase()}.json`, import.meta.url);

export const recordingOf = (program) =>
  existsSync(fileOf(program)) ? JSON.parse(readFileSync(fileOf(program), "utf8")) : null;

export const usedBy = ({ requests }) =>
  [...new Set(requests.flatMap((hex) => operationsIn(parseRequest(fromHex(hex)))))].sort();

export const tableOf = (programs) =>
  programs.map(recordingOf).flatMap(({ program, version, recipes }) =>
    Object.entries(recipes).map(([recipe, row]) => ({
      program: `${program} ${version}`,
      recipe,
      needs: usedBy(row).filter((operation) => row.without[operation]?.startsWith("failed")),
      alsoUses: usedBy(row).filter((operation) => row.without[operation] === "ok"),
    }))
  );
