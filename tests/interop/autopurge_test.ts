// Autopurge keeps a snapshot only if its last seal is right, and after a swap Java has written it.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { checkLastSeal } from "../../lib/server/store/snapshot/last_seal.ts";
import { PIECE } from "../../lib/server/store/window.ts";
import { clientOf, startJava } from "../support/data/data_dir.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, prepare, SUPPORTED_RELEASES } from "../support/servers/java.ts";

const faultOf = (path) => new Promise((done) => checkLastSeal(new HostDisk(), path, done));

for (const version of rows(SUPPORTED_RELEASES, ["3.4.14", "3.10.0"])) {
  const skip = javaUnavailable(version) ?? false;
  it(`the snapshots of Java ${version} pass, but not with a wrong bit`, { skip }, async () => {
    const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-autopurge-"));
    const java = await startJava(await prepare(version), dir, [], { snapCount: "4" });
    try {
      await using zk = await clientOf(java);
      for (let i = 0; i < 30; i++) await zk.create(`/${i}`, new Uint8Array(PIECE / 10));
      await zk.close();
      await java.stop();
      // The stop may have cut the newest one short.
      const paths = fs.readdirSync(dir, { recursive: true }).map((name) => join(dir, name))
        .filter((path) => /snapshot\.\w+$/.test(path))
        .sort((a, b) => parseInt(a.split(".").at(-1), 16) - parseInt(b.split(".").at(-1), 16))
        .slice(0, -1);
      assert.ok(fs.statSync(paths.at(-1)).size > PIECE, `${paths}`);
      for (const path of paths) {
        assert.equal(await faultOf(path), null, path);
        const bytes = fs.readFileSync(path);
        bytes[bytes.length >> 1] ^= 1;
        fs.writeFileSync(path, bytes);
        assert.equal((await faultOf(path))?.code, "CHECKSUM", path);
      }
    } finally {
      await java.stop();
      fs.rmSync(dir, { recursive: true });
    }
  });
}
