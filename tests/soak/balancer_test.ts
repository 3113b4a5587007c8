// Debian's HAProxy in front of three members, with each method by which balancers probe.

import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { it } from "node:test";
import { startChild } from "../support/servers/child.ts";
import { freePorts } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { using } from "../support/servers/secured.ts";
import { eventually } from "../support/until.ts";

const HAPROXY = "/usr/sbin/haproxy";
const skip = existsSync(HAPROXY) ? false : "it needs Debian's package haproxy";

/** The first is HAProxy's default: OPTIONS with HTTP/1.0. */
const CHECKS = ["", "HEAD", "GET", "POST"].map((method) => `option httpchk ${method} /health/ready`)
  .concat(
    "option httpchk\n http-check send meth OPTIONS uri /health/ready ver HTTP/1.1 hdr host zk",
  );

it("HAProxy keeps members with low disks, and drops one without a quorum", { skip }, async () => {
  const [stats, ...admins] = await freePorts(4);
  const members = admins.map((port) => ({
    version: OURS,
    settings: { "admin.serverPort": `${port}` },
  }));
  const settings = {
    "admin.enableServer": "true",
    "admin.serverAddress": "127.0.0.1",
    diskReserveSize: `${2 ** 31 - 1}`, // every disk is low
  };
  await using(await MixedEnsemble.lay(members, { settings }), async (mixed) => {
    const servers = admins.map((port, i) =>
      ` server s${i} 127.0.0.1:${port} check inter 200 rise 1 fall 1`
    );
    const lines = [
      "defaults\n timeout connect 5s\n timeout client 5s\n timeout server 5s\n timeout check 5s",
      `listen stats\n mode http\n bind 127.0.0.1:${stats}\n stats uri /`,
      ...CHECKS.map((check, i) => `backend b${i}\n ${check}\n${servers.join("\n")}`),
    ];
    writeFileSync(`${mixed.dir}/haproxy.cfg`, `${lines.join("\n")}\n`);
    const haproxy = startChild([HAPROXY, "-db", "-f", `${mixed.dir}/haproxy.cfg`], {
      logFile: `${mixed.dir}/haproxy.log`,
    });
    /** Waits until each backend has these states and codes of the last check. */
    const shows = (...wanted) => {
      let seen = [];
      return eventually(async () => {
        const csv = await fetch(`http://127.0.0.1:${stats}/;csv`).then((r) => r.text(), () => "");
        const [head, ...rows] = csv.split("\n").map((row) => row.split(","));
        seen = rows.filter((row) => /^s\d/.test(row[1]))
          .map((row) => `${row[head.indexOf("status")]} ${row[head.indexOf("check_code")]}`.trim());
        return seen.join() === CHECKS.flatMap(() => wanted).join();
      }, () => `${wanted}, but it has ${seen}\n${haproxy.log()}`);
    };
    try {
      await mixed.startAll();
      assert.equal((await mixed.gauges(1)).get("disk_space_low"), "1");
      await shows("UP 200", "UP 200", "UP 200");
      await mixed.kill(2, 3);
      await shows("DOWN 503", "DOWN", "DOWN");
      await mixed.start(2);
      await shows("UP 200", "UP 200", "DOWN");
    } finally {
      haproxy.kill("SIGKILL");
      await haproxy.exited;
    }
  });
});
