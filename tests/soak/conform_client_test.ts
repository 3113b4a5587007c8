// `zkpeer conform client` with real client libraries: it finds the faults that they are known for,
// and nothing else.
//

import assert from "node:assert/strict";
import { join } from "node:path";
import process from "node:process";
import { before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { CLIENT } from "../../lib/tools/conform/client/cases.ts";
import { runConform } from "../support/conform.ts";
import { fakeIo } from "../support/fakes/io.ts";
import { install, type Installed, scripts } from "../support/clients/install.ts";
import { installed as kazoo } from "../support/clients/kazoo.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));

interface Library {
  readonly program: string;
  readonly title: string;
  readonly installed: Installed;
  readonly env: (dir: string) => Readonly<Record<string, string>>;
  /** The cases that fail, and why. */
  readonly fails: Readonly<Record<string, string>>;
  /** Only these cases; all when absent. */
  readonly only?: readonly string[];
}

const here: Installed = { dir: root };
const mavenGoal = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies";

const LIBRARIES: readonly Library[] = [
  {
    program: "kazoo",
    title: "kazoo 2.11.0",
    installed: kazoo,
    env: (dir) => ({ PATH: `${join(dir, "env", "bin")}:${process.env.PATH}` }),
    fails: {
      "client/8": "an empty frame ends its connection thread",
      "client/9": "an error code that it does not know ends its connection thread",
      "client/13": "setWatches was taken back (kazoo pull request 450)",
      "client/15": "the same",
      "client/28": "it asks for its session for ever",
      "client/31": "as client/13",
    },
  },
  {
    program: "node-zookeeper-client",
    title: "node-zookeeper-client 1.1.3",
    installed: here,
    env: () => ({}),
    fails: {
      "client/4": "a short frame ends the process",
      "client/8": "an empty frame ends the process (its issue 39)",
      "client/9": "an error code that it does not know ends the process",
      "client/15": "it sends one request, which a server refuses when it is too long",
      "client/17": "it has no read timeout",
      "client/26": "its first request has xid 0 (its issue 100)",
      "client/28": "it asks for its session for ever",
      "client/35": "as client/17",
    },
  },
  {
    program: "go-zookeeper",
    title: "go-zookeeper 1.0.4",
    installed: await install({
      name: "go-for-conform",
      needs: [["go", "version"]],
      steps: [],
    }),
    env: () => ({}),
    fails: { "client/28": "it asks for its session for ever" },
  },
  {
    program: "c",
    title: "C client of Debian",
    installed: await install({
      name: "libzookeeper-mt-dev",
      needs: [["apt-get", "--version"], ["dpkg-deb", "--version"], ["cc", "--version"]],
      steps: [
        ["apt-get", "download", "libzookeeper-mt2", "libzookeeper-mt-dev"],
        ["sh", "-c", 'for deb in *.deb; do dpkg-deb -x "$deb" .; done'],
        ["sh", "-c", "ln -sfn $(dirname usr/lib/*/libzookeeper_mt.so.2) lib"],
      ],
    }),
    env: (dir) => ({
      CFLAGS: `-I${join(dir, "usr", "include")}`,
      LDFLAGS: `-L${join(dir, "lib")}`,
      LD_LIBRARY_PATH: join(dir, "lib"),
    }),
    fails: {
      "client/8": "an empty frame ends the process",
      "client/15": "it sends one request, which a server refuses when it is too long",
      "client/28": "it asks for its session for ever",
    },
  },
  {
    program: "curator",
    title: "Curator 5.7.1",
    installed: await install({
      name: "curator-jars-5.7.1",
      needs: [["javac", "-version"], ["mvn", "-v"]],
      steps: [
        ["mvn", "-q", "-B", "-f", join(scripts, "java", "pom.xml"), mavenGoal].concat(
          "-DoutputDirectory={dir}/jars",
        ),
      ],
      sources: ["java/pom.xml"],
    }),
    env: (dir) => ({ CLASSPATH: `${join(dir, "jars")}/*` }),
    fails: {},
    // Each case starts a JVM.
    only: [
      "client/7",
      "client/13",
      "client/14",
      "client/22",
      "client/23",
      "client/28",
      "client/35",
    ],
  },
];

interface Line {
  readonly id: string;
  readonly result: string;
  readonly wrong?: readonly string[];
}

async function test({ program, installed, env, only }: Library): Promise<readonly Line[]> {
  if ("why" in installed) return [];
  const cases = (only ?? []).flatMap((id) => ["--only", id]);
  const { out, err } = await runConform(
    ["client", "--program", program, ...cases, "--json"],
    fakeIo({ ...process.env, ...env(installed.dir) }, root),
  );
  assert.equal(err, "");
  return out.trim().split("\n").map((line) => JSON.parse(line));
}

describe("zkpeer conform client", () => {
  // Most of the time is spent waiting, so the libraries are tested at the same time.
  const results = new Map<Library, Promise<readonly Line[]>>();
  before(() => {
    for (const library of LIBRARIES) results.set(library, test(library));
  });
  for (const library of LIBRARIES) {
    const skip = "why" in library.installed ? library.installed.why : false;
    it(`finds the known faults of ${library.title}`, { skip }, async () => {
      const lines = await results.get(library) ?? [];
      const failed = lines.filter(({ result }) => result === "failed");
      const details = failed.map(({ id, wrong }) => `${id}: ${wrong}`).join("\n");
      const known = CLIENT.cases.map(({ id }) => id).filter((id) => id in library.fails);
      assert.deepEqual(failed.map(({ id }) => id).sort(), known.sort(), details);
      assert.equal(lines.length, library.only?.length ?? CLIENT.cases.length);
    });
  }
});
