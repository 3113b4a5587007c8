// Which transport carries a server's links, what its log says of that, and what becomes of
// the permission for native code.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import process from "node:process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { mayHaveEpoll } from "../../../lib/host/net/epoll/load.ts";
import { procText } from "../../../lib/host/system/proc.ts";
import { denoPath } from "../../support/servers/zkpeer.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";

describe("a server", () => {
  const usual = mayHaveEpoll()
    ? /INFO .* use epoll$/m
    : /INFO .* use node:net .*needs Deno on Linux/;
  for (const [epoll, line] of [["true", usual], ["false", /INFO .* use node:net .*epoll=false/]]) {
    it(`with epoll=${epoll} serves, and names its transport`, () =>
      inPlace({ epoll }, async (place) => {
        const server = place.start();
        await server.waitServing();
        await (await place.client()).create("/a", "x");
        assert.match(server.log(), line);
        const words = procText(`${server.pid}/cmdline`) ?? "";
        assert.equal(words.includes("--allow-ffi"), epoll === "true" && mayHaveEpoll());
      }));
  }
});

describe("loading the epoll transport", () => {
  const program = fileURLToPath(new URL("../host/epoll_user.ts", import.meta.url));
  const few = ["--allow-env", "--allow-read", "--allow-sys", "--allow-net", "--allow-run=cat"];
  const rows = [
    ["gives up the permission", [...few, "--allow-ffi"], [], /^native code: prompt\ngot 7\n$/],
    [
      "gives it up after the log's thread of a member has bound its call",
      [...few, "--allow-ffi"],
      ["member"],
      /^native code: prompt\ngot 7\n$/,
    ],
    ["takes nothing from a process that may do all", ["-A"], [], /^native code: granted\ngot 7\n$/],
    [
      "says that it lacks the permission",
      few,
      [],
      /^native code: prompt\n.*without --allow-ffi\n$/,
    ],
    [
      "says that the library is missing, and gives up the permission",
      [...few, "--allow-ffi"],
      ["member", "libmissing.so"],
      /^native code: prompt\nthe C library cannot be loaded: .*libmissing/,
    ],
  ];
  for (const [claim, flags, args, output] of rows) {
    it(claim, { skip: process.platform !== "linux" && "epoll is Linux's" }, () => {
      const words = ["run", "--no-prompt", "--no-check", ...flags, program, ...args];
      const ended = spawnSync(denoPath(), words, { encoding: "utf8", timeout: 60_000 });
      assert.equal(ended.status, 0, ended.stderr);
      assert.match(ended.stdout, output);
    });
  }
});
