// Builds the npm package, the archives and SHA256SUMS. The bytes depend only on the commit: the
// build takes a fresh copy of it, the packages of deno.lock, and the commit's time for all files.

import { createHash } from "node:crypto";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { run } from "./checkout.ts";

const ARCHITECTURES = ["x64", "arm64"] as const;
export type Architecture = typeof ARCHITECTURES[number];

export interface Artifact {
  readonly kind: "npm" | Architecture;
  readonly path: string;
  readonly version: string;
}

export function build(root: string, commit: string, folder: string): Artifact[] {
  const work = mkdtempSync(join(tmpdir(), "zkpeer-build-"));
  const source = join(work, "source");
  // npm records the modes of the files.
  const inSource = (command: readonly string[], variables = {}): string =>
    run(source, ["sh", "-c", 'umask 022 && exec "$@"', "sh", ...command], variables);
  const json = (file: string) => JSON.parse(readFileSync(join(source, file), "utf8"));
  rmSync(join(folder, "SHA256SUMS"), { force: true });
  try {
    run(root, ["git", "archive", "--prefix=source/", "-o", `${source}.tar`, commit]);
    run(work, ["sh", "-c", "umask 022 && tar --no-same-permissions -xf source.tar"]);
    const { version } = json("package.json");
    const locked = Object.entries(json("deno.lock").specifiers)
      .map(([range, exact]) => range.replace(/^npm:(.+)@.*/, `$1@${exact}`));
    inSource(["npm", "install", "--no-save", "--ignore-scripts", "--no-audit", ...locked]);

    const keep = (kind: Artifact["kind"], built: string): Artifact => {
      const path = join(folder, basename(built));
      copyFileSync(built, path);
      return { kind, path, version };
    };
    inSource(["npm", "pack", "--ignore-scripts=false", "--pack-destination", work]);
    const artifacts = [keep("npm", join(work, `zkpeer-${version}.tgz`))];
    const SOURCE_DATE_EPOCH = run(root, ["git", "log", "-1", "--format=%ct", commit]);
    for (const architecture of ARCHITECTURES) {
      const command = ["node", ".ci/build_archive.mjs", work, architecture];
      artifacts.push(
        keep(architecture, inSource(command, { SOURCE_DATE_EPOCH, ALL_LICENCES: "1" })),
      );
    }
    writeFileSync(join(folder, "SHA256SUMS"), artifacts.map(checksumLine).join(""));
    return artifacts;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

const checksumLine = ({ path }: Artifact): string =>
  `${createHash("sha256").update(readFileSync(path)).digest("hex")}  ${basename(path)}\n`;
