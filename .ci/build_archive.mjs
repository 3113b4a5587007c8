// Builds zkpeer-VERSION-OS-ARCH.tar.gz with the layout of Apache's archive and a runtime. The
// unpacked folder stays beside it. Prints the path of the archive. SOURCE_DATE_EPOCH sets the time
// of its files. ALL_LICENCES=1 adds the licences of what the runtime contains, which needs Cargo.
//
//   node .ci/build_archive.mjs [FOLDER [x64|arm64]]     by default for this machine

import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { writeRuntimeLicences } from "./runtime_licences.mjs";

/** The runtime, and the library that calls Kerberos. */
const DENO = "2.9.6";
const PINNED = [`deno@${DENO}`, "koffi@3.3.6"];

const NOTICE = `zkpeer has the licence in LICENSE. The folder licenses has those of Deno and of the
JavaScript libraries. Koffi has two more in lib/zkpeer/node_modules/koffi/vendor.

lib/deno is Deno ${DENO}, unchanged, from the npm package of its authors. Its licence is MIT.
It also contains the work of others, under their own licences:

- V8 (BSD-3-Clause), with ICU and other libraries. The texts are in the submodules of
  https://github.com/denoland/rusty_v8, at the version of the crate v8 that Cargo.lock names.
- Rust's standard library and several hundred Rust crates, some with C libraries. Most have
  MIT or Apache-2.0, and a few have others, such as MPL-2.0.
  https://github.com/denoland/deno/blob/v${DENO}/Cargo.lock names each crate and its version.
  The published crate has its source and its licence.
- TypeScript (Apache-2.0) and parts of Node.js (MIT). They are in Deno's source, at
  https://github.com/denoland/deno/tree/v${DENO}.

`;
const WITH_TEXTS = `Three files in the folder licenses have these texts:

- deno-crates names each crate with its licence and authors, and has the texts that they publish.
- node-v8-icu is the licence of Node.js, which quotes those of V8, ICU and simdutf. For V8's other
  libraries and Rust's standard library, see their sources.
- typescript has TypeScript's licence and notices.
`;
const WITHOUT_TEXTS = `This archive lacks these texts. To pass zkpeer on to others, build it with
"deno task release".
`;

const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));
const OUT = resolve(process.argv[2] ?? join(ROOT, ".cache/archive"));
const { platform, env } = process;
const arch = process.argv[3] ?? process.arch;
const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
const name = `zkpeer-${version}-${platform}-${arch}`;
const home = join(OUT, name);
const prefix = join(home, "lib/zkpeer");
const modules = join(prefix, "node_modules");
const code = join(modules, "zkpeer");

const run = (program, ...words) => execFileSync(program, words, { stdio: ["ignore", 2, 2] });
const copy = (from, to) => cpSync(resolve(ROOT, from), join(home, to), { recursive: true });
const remove = (path) => rmSync(path, { recursive: true, force: true });

if (platform !== "linux") throw new Error("the archive can be built only on Linux");
remove(home);
mkdirSync(prefix, { recursive: true });
const flags = ["--no-save", "--ignore-scripts", "--no-audit", `--cpu=${arch}`, "--libc=glibc"];
run("npm", "install", "--prefix", prefix, ...flags, ...PINNED);
run("node", join(ROOT, ".ci/build_archive_code.mjs"), home);
renameSync(join(modules, `@deno/linux-${arch}-glibc/deno`), join(home, "lib/deno"));
run("chmod", "+x", join(home, "lib/deno"));

for (const file of ["docs", "README.md", "CHANGELOG.md", "SECURITY.md", "LICENSE"]) {
  copy(file, file);
}
writeFileSync(join(home, "NOTICE"), NOTICE + (env.ALL_LICENCES ? WITH_TEXTS : WITHOUT_TEXTS));
copy(join(modules, "deno/LICENSE"), "licenses/deno");
copy(join(modules, "koffi/LICENSE.txt"), "licenses/koffi");
copy(join(code, "lossless-json.LICENSE"), "licenses/lossless-json");
copy(join(code, "pako.LICENSE"), "licenses/pako");
copy(join(code, "uplot/LICENSE"), "licenses/uplot");
copy(join(code, "zod.LICENSE"), "licenses/zod");
if (env.ALL_LICENCES) writeRuntimeLicences(join(home, "licenses"), DENO, arch);
for (const rest of ["deno", "@deno", ".bin", ".package-lock.json"]) remove(join(modules, rest));

// The bytes must not depend on who builds, and when.
const neutral = ["--format=gnu", "--sort=name", "--owner=0", "--group=0", "--numeric-owner"];
if (env.SOURCE_DATE_EPOCH) neutral.push(`--mtime=@${env.SOURCE_DATE_EPOCH}`);
run("tar", "-czf", `${home}.tmp`, ...neutral, "--mode=u=rwX,go=rX,a-s", "-C", OUT, name);
renameSync(`${home}.tmp`, `${home}.tar.gz`);
console.log(`${home}.tar.gz`);
