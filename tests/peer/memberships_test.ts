// The memberships of one member, and problems with their files.

import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { Fault } from "../../lib/base/errors.ts";
import { loadConfig, parseMembership } from "../../lib/server/config/config.ts";
import { TOLERANT } from "../../lib/server/config/dynamic_config.ts";
import { Memberships } from "../../lib/server/peer/memberships.ts";
import { electionPlace, electorateOf, leaderRoleOptions } from "../../lib/server/peer/settings.ts";
import { MemoryDisk } from "../support/fakes/memory_disk.ts";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { callsOffTheLoop } from "../../lib/host/disk/file_thread.ts";
import { askLater, askNow } from "../../lib/server/store/asking.ts";

const FILE = "/conf/zoo.cfg";
const STATIC = "dataDir=/d\ninitLimit=5\nsyncLimit=2\nreconfigEnabled=true\n" +
  "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n";
const NEXT = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=d:1:2\nversion=500000001";

/** A disk that cannot look at or remove a file, as when there are no file handles left. */
class TiredDisk extends MemoryDisk {
  override size(path: string): number | null {
    throw new Fault("DISK", "reading the size of the file failed", { where: path });
  }

  override remove(path: string): void {
    throw new Fault("DISK", "removing failed", { where: path });
  }
}

function configOf(text: string, ...overrides: readonly string[]) {
  const result = loadConfig({ path: FILE, readFile: () => text, myid: "1", overrides });
  if (!result.ok) throw new Error(result.complaints.map(({ message }) => message).join("; "));
  return result.config;
}

describe("a membership that is committed", () => {
  for (const disk of [new MemoryDisk(), new TiredDisk()]) {
    it(`takes effect even if its files cannot be changed (${disk.constructor.name})`, () => {
      disk.makeDir("/conf");
      disk.put(FILE, new TextEncoder().encode(STATIC));
      const members = new Memberships(configOf(STATIC), disk, () => {});
      assert.equal(members.seen(NEXT), true);
      const before = members.commit(NEXT);
      assert.equal(before?.version, 0n);
      assert.deepEqual([members.committed.version, members.lastSeen], [0x500000001n, null]);
      assert.match(
        new TextDecoder().decode(disk.get(FILE)),
        /dynamicConfigFile=\/conf\/zoo\.cfg\.dynamic\.500000001/,
      );
    });
  }
});

describe("a rewritten zoo.cfg, its backup and its dynamic file", () => {
  const rows = [0o400, 0o640, 0o664].flatMap((mode) => [[mode, askNow], [mode, askLater]]);
  for (const [mode, asking] of rows) {
    it(`keep the mode ${mode.toString(8)} of the original (${asking.name})`, async () => {
      const folder = mkdtempSync(join(tmpdir(), "zkpeer-mode-"));
      try {
        const configPath = join(folder, "zoo.cfg");
        writeFileSync(configPath, STATIC);
        chmodSync(configPath, mode);
        writeFileSync(`${configPath}.tmp`, "left by a crash");
        const disk = new HostDisk({ calls: callsOffTheLoop() });
        await new Promise((written) => {
          const store = { ask: asking(disk), holdBack: () => written };
          new Memberships({ ...configOf(STATIC), configPath }, disk, () => {}, store).commit(NEXT);
        });
        assert.match(readFileSync(configPath, "latin1"), /dynamicConfigFile=/);
        const dynamic = /dynamicConfigFile=(.*)/.exec(readFileSync(configPath, "latin1"))[1];
        for (const path of [configPath, `${configPath}.bak`, dynamic]) {
          assert.equal(statSync(path).mode & 0o777, mode, path);
        }
      } finally {
        rmSync(folder, { recursive: true });
      }
    });
  }
});

/** A disk that is full until told otherwise. */
class FullDisk extends MemoryDisk {
  isFull = true;

  override replaceNow(path: string, bytes: Uint8Array): void {
    if (this.isFull) throw new Fault("DISK", "no space left on the device", { where: path });
    super.replaceNow(path, bytes);
  }
}

describe("a membership whose files a full disk refused", () => {
  it("is written when there is space again, and the failure is logged once", () => {
    const disk = new FullDisk();
    disk.makeDir("/conf");
    disk.put(FILE, new TextEncoder().encode(STATIC));
    const lines: string[] = [];
    const members = new Memberships(configOf(STATIC), disk, (level, _, what) => {
      lines.push(`${level} ${what}`);
    });
    disk.isFull = false;
    members.seen(NEXT);
    disk.isFull = true;
    members.commit(NEXT);
    const before = lines.length;
    members.save();
    assert.equal(lines.length, before);
    assert.notEqual(disk.size(`${FILE}.dynamic.next`), null, "a restart would find it there");
    assert.equal(new TextDecoder().decode(disk.get(FILE)), STATIC);
    disk.isFull = false;
    members.save();
    assert.match(new TextDecoder().decode(disk.get(FILE)), /zoo\.cfg\.dynamic\.500000001/);
    assert.match(new TextDecoder().decode(disk.get(`${FILE}.dynamic.500000001`)), /server\.3=d/);
    assert.equal(disk.size(`${FILE}.dynamic.next`), null);
    assert.equal(lines.at(-1), "info the membership is in its file now");
    members.save();
    assert.equal(lines.length, before + 1);
  });
});

describe("a server that a reconfig adds, before the reconfig is known to be committed", () => {
  const JOINS = "server.2=b:1:2\nserver.3=c:1:2\nversion=400000001";
  const ADDED = `server.1=a:1:2:participant\n${JOINS.replace("400000001", "500000001")}`;

  it("can lead, because it may have the longest history (quorum.md 3.5)", () => {
    const config = configOf(STATIC);
    const members = new Memberships(config, new MemoryDisk(), () => {});
    members.commit(JOINS);
    members.seen(ADDED);
    const { committed, lastSeen } = members;
    assert.equal(electorateOf(config, committed, null).isVoter, false);
    assert.equal(electorateOf(config, committed, lastSeen).isVoter, true);
    const { bind } = leaderRoleOptions(config, committed, lastSeen, 0n);
    assert.deepEqual(bind, [{ host: "a", port: 1 }]);
    assert.equal(members.naming(1n), lastSeen);
    assert.equal(members.naming(2n), committed);
  });
});

describe("a history with a newer membership than the file", () => {
  for (const isEnabled of [true, false]) {
    it(`${isEnabled ? "counts" : "does not count"} with reconfigEnabled=${isEnabled}`, () => {
      const config = configOf(STATIC, `reconfigEnabled=${isEnabled}`);
      const members = new Memberships(config, new MemoryDisk(), () => {});
      assert.equal(members.isOutdated, false);
      members.remember(NEXT, 0x500000009n);
      assert.equal(members.isOutdated, isEnabled);
    });
  }
});

describe("a server whose new file has no version, while its history has a membership", () => {
  it("counts that as proposed when another server tells it an older one", () => {
    const config = configOf(STATIC);
    const members = new Memberships(config, new MemoryDisk(), () => {});
    members.remember(NEXT, 0x500000009n);
    assert.equal(members.isOutdated, true);
    const older = NEXT.replace("500000001", "400000007");
    assert.equal(members.commitHeard(older)?.version, 0n);
    assert.equal(members.committed.version, 0x400000007n);
    assert.equal(members.lastSeen?.version, 0x500000001n);
    assert.equal(members.isOutdated, false);
  });

  it("forgets it when a leader has another history", () => {
    const members = new Memberships(configOf(STATIC), new MemoryDisk(), () => {});
    members.remember(NEXT, 0x500000009n);
    members.seen(NEXT.replace("500000001", "0"));
    assert.equal(members.commitHeard(NEXT.replace("500000001", "400000007"))?.version, 0n);
    assert.equal(members.lastSeen, null);
  });
});

describe("the files of a server that starts", () => {
  const withVersion = (version: string) => ({
    ...configOf(STATIC),
    membership: parseMembership(NEXT.replace("500000001", version), TOLERANT),
  });
  const next = parseMembership(NEXT, TOLERANT);

  it("do not replace a newer membership in its history, which counts as proposed", () => {
    const members = new Memberships(withVersion("400000007"), new MemoryDisk(), () => {});
    members.remember(NEXT, 0x500000009n);
    assert.equal(members.committed.version, 0x400000007n);
    assert.equal(members.lastSeen?.version, 0x500000001n);
  });

  it("bring back a proposed membership only if its txn is in the history", () => {
    const seenAt = (lastZxid: bigint) => {
      const config = { ...withVersion("400000007"), nextMembership: next };
      const members = new Memberships(config, new MemoryDisk(), () => {});
      members.remember(NEXT.replace("500000001", "400000007"), lastZxid);
      return members.lastSeen?.version ?? null;
    };
    assert.equal(seenAt(0x500000001n), 0x500000001n);
    assert.equal(seenAt(0x500000000n), null);
    assert.equal(seenAt(0n), 0x500000001n, "an empty folder proves nothing");
  });
});

describe("a membership that a leader has proposed", () => {
  const OLDER = NEXT.replace("500000001", "400000007");
  const NONE = NEXT.replace("server.3=d", "server.3=c").replace("500000001", "0");
  const NEXT_FILE = `${FILE}.dynamic.next`;

  /** A member that has seen NEXT, and what it finds when it starts again. */
  const seenNext = () => {
    const disk = new MemoryDisk();
    disk.makeDir("/conf");
    const read = (path: string) =>
      disk.size(path) === null ? null : new TextDecoder().decode(disk.get(path));
    disk.put(FILE, new TextEncoder().encode(STATIC));
    const members = new Memberships(configOf(STATIC), disk, () => {});
    members.seen(NEXT);
    return { members, next: () => read(NEXT_FILE) };
  };

  it("is dropped if the next leader does not have it, because it was never committed", () => {
    const { members, next } = seenNext();
    assert.match(next() ?? "", /version=500000001/);
    assert.equal(members.seen(NONE), true);
    assert.equal(members.lastSeen, null);
    assert.equal(next(), null, "it must not come back with a restart either");
    assert.equal(members.seen(NONE), false);
  });

  it("is replaced by an older one that the next leader commits", () => {
    const { members, next } = seenNext();
    assert.equal(members.seen(OLDER), true);
    assert.equal(members.lastSeen?.version, 0x400000007n);
    assert.match(next() ?? "", /version=400000007/);
  });

  it("stays if the configuration of the next leader cannot be read", () => {
    const { members } = seenNext();
    assert.equal(members.seen("nonsense=1\nversion=0"), false);
    assert.equal(members.lastSeen?.version, 0x500000001n);
  });
});

describe("the configuration file of a membership that is committed", () => {
  const bytesOf = (text: string) => Uint8Array.from(text, (unit) => unit.charCodeAt(0));
  const EDITED = "# caf\u00e9 \u0085\nsnapCount=77\n" + STATIC;

  /** The file after a reconfig, if it contained `text` just before. */
  const rewritten = (text: string): string => {
    const disk = new MemoryDisk();
    disk.makeDir("/conf");
    const members = new Memberships(configOf(STATIC), disk, () => {});
    disk.put(FILE, bytesOf(text));
    members.commit(NEXT);
    return String.fromCharCode(...disk.get(FILE));
  };

  it("keeps edits that were made since the start, as on a Java server", () => {
    const pointer = `dynamicConfigFile=${FILE}.dynamic.500000001\n`;
    const own = "dataDir=/d\ninitLimit=5\nsyncLimit=2\nreconfigEnabled=true\n";
    assert.equal(rewritten(EDITED), `# caf\u00e9 \u0085\nsnapCount=77\n${own}${pointer}`);
    assert.equal(rewritten(STATIC), own + pointer);
  });

  it("is not changed if it has become invalid", () => {
    const broken = `${STATIC}dataLogDir=\\u12\n`;
    assert.equal(rewritten(broken), broken);
  });
});

describe("a member with several addresses that listens on all of this machine's", () => {
  it("binds a port once if several addresses share it", () => {
    const own = "server.1=10.0.0.1:2888:3888|10.1.0.1:2888:3888|10.2.0.1:2889:3889";
    const config = configOf(
      STATIC,
      ...["multiAddress.enabled=true", "quorumListenOnAllIPs=true", own],
    );
    const { bind, advertise } = electionPlace(config, config.membership);
    assert.deepEqual(bind, [{ host: "", port: 3888 }, { host: "", port: 3889 }]);
    assert.equal(advertise.length, 3);
    const leader = leaderRoleOptions(config, config.membership, null, 0n);
    assert.deepEqual(leader.bind, [{ host: "", port: 2888 }, { host: "", port: 2889 }]);
  });
});

describe("a newer membership in the data at the start", () => {
  const rows: [what: string, members: string, isProposed: boolean][] = [
    ["of another ensemble is ignored", "server.1=x:1:2\nserver.2=y:1:2\nserver.3=z:1:2", false],
    ["on other ports is ignored", "server.1=a:3:4\nserver.2=b:3:4\nserver.3=c:3:4", false],
    ["that moved this server counts", "server.1=x:1:2\nserver.2=b:1:2\nserver.3=z:1:2", true],
    ["that replaced all servers counts", "server.4=x:1:2\nserver.5=y:1:2\nserver.6=z:1:2", true],
  ];
  for (const [what, text, isProposed] of rows) {
    it(what, () => {
      const disk = new MemoryDisk();
      disk.makeDir("/conf");
      const config = configOf(STATIC);
      const membership = { ...config.membership, version: 0x100000000n };
      const members = new Memberships({ ...config, membership }, disk, () => {});
      members.remember(`${text}\nversion=500000001`, 0x500000009n);
      assert.deepEqual([members.lastSeen !== null, members.isOutdated], [isProposed, false]);
      assert.deepEqual(disk.list("/conf"), isProposed ? ["zoo.cfg.dynamic.next"] : []);
    });
  }
});
