// Builds what the npm package ships: JavaScript with type declarations in dist/, compiled from the
// TypeScript sources. npm runs this as `prepack`, and as `postprepare` at an installation from a git
// address. A script `prepare` would do both, but npm warns everyone who installs a package with one.
// A plain `npm install` in a checkout runs the sources and needs no build.
//
//   node .ci/build_package.mjs [FOLDER]     with a folder: only the code, for the tests

import { copyFileSync, cpSync, existsSync, readdirSync, rmSync, statSync } from "node:fs";
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { buildCommonJs } from "./build_commonjs.mjs";

const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));
const [, , codeFolder] = process.argv;
const OUT = codeFolder ?? join(ROOT, "dist");
const { env } = process;
/** What programs import, without the ending. */
const ENTRIES = ["mod", "lib/host/wiring/client", "lib/host/wiring/conform"];

/** npm sets this variable while it installs the dependencies of a package that it cloned with git. */
const isGitInstall = env._PACOTE_NO_PREPARE_ !== undefined;
const isOwnInstall = ["install", "ci"].includes(env.npm_command ?? "") &&
  env.npm_config_local_prefix === ROOT && !isGitInstall;

/** npm may run this twice for one installation. */
function isBuilt() {
  const built = join(OUT, "mod.cjs");
  if (!existsSync(built)) return false;
  const { mtimeMs } = statSync(built);
  const sources = [".ci", "lib", "mod.ts", "tsconfig.json", "package.json"].flatMap((name) => {
    const path = join(ROOT, name);
    if (!statSync(path).isDirectory()) return [path];
    return readdirSync(path, { recursive: true }).map((file) => join(path, String(file)));
  });
  return sources.every((path) => statSync(path).mtimeMs <= mtimeMs);
}

const require = createRequire(import.meta.url);

/** Lets each entry hand its exports to shared_classes.mjs. */
const sharingClasses = {
  name: "sharing classes",
  setup(build) {
    const entries = ENTRIES.map((entry) => join(ROOT, `${entry}.ts`));
    build.onLoad({ filter: /(mod|client)\.ts$/ }, ({ path }) => {
      if (!entries.includes(path)) return undefined;
      const contents = `${readFileSync(path, "utf8")}
        import * as exported from ${JSON.stringify(path)};
        import { shareClasses } from ${JSON.stringify(join(ROOT, ".ci/shared_classes.mjs"))};
        shareClasses(exported);`;
      return { contents, loader: "ts" };
    });
  },
};

/** All code in a few files, with its libraries: they run from any path, on Node and on Deno. */
async function buildCode(plugins = []) {
  await require("esbuild").build({
    absWorkingDir: ROOT,
    entryPoints: [
      ...ENTRIES.map((entry) => `${entry}.ts`),
      "lib/cli/main.ts",
      "lib/cli/data_folder.ts",
      "lib/cli/deno_flags.ts",
      "lib/cli/image/main.ts",
    ],
    outdir: OUT,
    outbase: ".",
    // lib/host/paths.ts expects its chunk two folders below the root.
    chunkNames: "lib/cli/[name]-[hash]",
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    target: "node20",
    tsconfig: join(ROOT, "tsconfig.json"),
    logLevel: "warning",
    plugins,
  });
  copyFileSync(join(ROOT, "lib/cli/zkpeer.mjs"), join(OUT, "lib/cli/zkpeer.mjs"));
  cpSync(join(ROOT, "lib/tools/wireshark/lua"), join(OUT, "lib/tools/wireshark/lua"), {
    recursive: true,
  });
  // `zkpeer conform client` starts these programs.
  cpSync(
    join(ROOT, "lib/tools/conform/client/programs"),
    join(OUT, "lib/tools/conform/client/programs"),
    {
      recursive: true,
      filter: (path) => !path.endsWith(".ts"),
    },
  );
  copyFileSync(join(dirname(require.resolve("zod")), "LICENSE"), join(OUT, "zod.LICENSE"));
  const lossless = join(dirname(require.resolve("lossless-json")), "../..");
  copyFileSync(join(lossless, "LICENSE.md"), join(OUT, "lossless-json.LICENSE"));
  copyFileSync(join(dirname(require.resolve("pako")), "../LICENSE"), join(OUT, "pako.LICENSE"));
  // lib/host/wiring/chart_library.ts reads these.
  for (const file of ["LICENSE", "dist/uPlot.iife.min.js", "dist/uPlot.min.css"]) {
    cpSync(require.resolve(`uplot/${file}`), join(OUT, "uplot", file));
  }
}

/**
 * TypeScript takes two declarations of a class for two types. So there is one set, in CommonJS,
 * which both kinds of module can import.
 */
function buildTypes() {
  const ts = require("typescript");
  const { config } = ts.readConfigFile(join(ROOT, "tsconfig.json"), ts.sys.readFile);
  const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, ROOT);
  const program = ts.createProgram(ENTRIES.map((entry) => join(ROOT, `${entry}.ts`)), {
    ...options,
    noEmit: false,
    noCheck: true, // the type checker has its own step; here every second is somebody's install
    declaration: true,
    emitDeclarationOnly: true,
    rootDir: ROOT,
    outDir: OUT,
  });
  program.emit(undefined, (file, text) => {
    const plain = text.replace(/((?:from|import)\s*\(?\s*"\.{1,2}\/[^"]*)\.ts"/g, '$1.cjs"');
    ts.sys.writeFile(file.replace(/ts$/, "cts"), forAnyTarget(plain));
  });
  for (const entry of ENTRIES) {
    writeFileSync(join(OUT, `${entry}.d.ts`), `export * from "./${basename(entry)}.cjs";\n`);
  }
}

/** A subclass needs another private name than its parent. */
let privateNames = 0;

/** Without `--target`, tsc 5 knows only ES5: it has no `#private`, and no Map or AsyncIterable. */
function forAnyTarget(declarations) {
  return '/// <reference lib="es2020" />\n' + declarations
    .replace(/^(\s*)#private;$/gm, (_, indent) => `${indent}private "#${++privateNames}";`);
}

if (codeFolder !== undefined) await buildCode();
else if (!isOwnInstall && !isBuilt()) {
  rmSync(OUT, { recursive: true, force: true });
  buildTypes();
  await buildCode([sharingClasses]);
  buildCommonJs(require("esbuild"), ENTRIES.map((entry) => join(OUT, `${entry}.js`)));
}
