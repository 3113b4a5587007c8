// `serve --dry-run` ends with the exit code that a start would have, and changes no file
// (swapping.md, "Rehearse"). tests/interop/rehearsal_test.ts compares it with real starts. No
// server runs here, so nothing is compared, and a start that would succeed gives 5.

import assert from "node:assert/strict";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer } from "node:net";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { rehearse } from "../../../lib/host/wiring/dry_run/rehearsal.ts";
import { stateOf } from "../../support/data/rehearsals.ts";
import { defaultConfig } from "../../support/default_config.ts";
import { freePorts } from "../../support/servers/java.ts";
import { PLAIN_USER, plainUserProblem } from "../../support/servers/plain_user.ts";
import { runCommand } from "../../support/servers/run_command.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { inServer } from "../../cli/server_folders.ts";

const skip = process.platform !== "linux" && "it needs /proc";
const [DATA, LOGS] = ["data/version-2", "logs/version-2"];
const ALONE = [
  "dataDir=data",
  "dataLogDir=logs",
  "extendedTypesEnabled=true",
  "clientPort=0",
  "admin.enableServer=false",
];
const member = (electionPort) => [
  ...["initLimit=5", "syncLimit=5", "standaloneEnabled=false"],
  `server.1=127.0.0.1:FREE:${electionPort}`,
];
const admin = (port) =>
  ["enableServer=true", "serverAddress=127.0.0.1", `serverPort=${port}`].map((one) =>
    `admin.${one}`
  );

const write = (name, text) => (dir) => fs.writeFileSync(`${dir}/${name}`, text);
const folder = (name) => (dir) => fs.mkdirSync(`${dir}/${name}`);
const remove = (...names) => (dir) =>
  names.forEach((name) => fs.rmSync(`${dir}/${name}`, { recursive: true }));
const MEMBER_FILES = [write("data/myid", "1"), write(`${DATA}/currentEpoch`, "0")];

/** Cuts the last txn of the newest log in two, as a power cut does. */
function tear(dir) {
  const bytes = fs.readFileSync(`${dir}/${LOGS}/log.21`);
  fs.truncateSync(`${dir}/${LOGS}/log.21`, bytes.findLastIndex((byte) => byte !== 0) - 5);
}

/** A crash came after a leader's snapshot of epoch 1 was stored, and before its epoch. */
function lateEpoch(dir) {
  remove(`${LOGS}/log.1`, `${LOGS}/log.11`, `${LOGS}/log.21`)(dir);
  fs.renameSync(`${dir}/${DATA}/snapshot.20`, `${dir}/${DATA}/snapshot.100000000`);
  write(`${DATA}/currentEpoch`, "0")(dir);
}

/** The snapshot gets a hole of 4 TiB, which takes no space. It still looks complete. */
function inflate(dir) {
  const path = `${dir}/${DATA}/snapshot.20`;
  const bytes = fs.readFileSync(path);
  fs.truncateSync(path, 2 ** 42);
  fs.appendFileSync(path, bytes);
}

describe("a dry run", { skip }, () => {
  const stranger = createServer((socket) => socket.destroy());
  before(() => once(stranger.listen(0, "127.0.0.1"), "listening"));
  after(() => stranger.close());

  /** More lines of zoo.cfg, changes of the files, the exit code and a part of the output. */
  const ROWS = [
    [
      "sound data",
      [],
      [],
      5,
      /last zxid +0x30\n.*Nothing was found.*\nBut not everything could be checked/s,
    ],
    ["a log with a torn end", [], [tear], 5, /last zxid +0x2f\n/],
    [
      "logs that a start sets aside",
      [],
      [remove(`${LOGS}/log.11`, `${LOGS}/log.21`)],
      5,
      /would be renamed/,
    ],
    [
      "an epoch that a start stores",
      member("SPARE"),
      [MEMBER_FILES[0], lateEpoch],
      5,
      /would store/,
    ],
    ["folders that do not exist yet", [], [remove("data", "logs")], 5, /has no writes/],
    ["a member", member("SPARE"), MEMBER_FILES, 5, /member 1 of an ensemble/],
    ["data that does not fit into the free memory", [], [inflate], 1, /not have the memory/],
    ["a wrong value", ["tickTime=soon"], [], 2, /tickTime/],
    ["an unknown key for security", ["ssl.new=a"], [], 2, /has failed.*--accept-unknown ssl.new/s],
    ["a folder that may not be made", ["datadir.autocreate=false"], [remove("logs")], 3, /Missing/],
    ["a lock that cannot be opened", [], [folder(`${DATA}/zkpeer.lock`)], 3, /zkpeer.lock/],
    [
      "a port of the AdminServer that is taken",
      admin("TAKEN"),
      [],
      4,
      /has failed.*AdminServer cannot/s,
    ],
    [
      "two listeners on one port",
      [...admin("FREE"), "clientPort=FREE"],
      [],
      1,
      /cannot serve clients/,
    ],
    [
      "an epoch that cannot be stored",
      member("SPARE"),
      [
        MEMBER_FILES[0],
        folder(`${DATA}/currentEpoch.tmp`),
      ],
      10,
      /a folder has the name of a file/,
    ],
    [
      "an election port that is taken",
      member("TAKEN"),
      MEMBER_FILES,
      14,
      /has failed.*election port/s,
    ],
  ];
  for (const [what, lines, changes, code, text] of ROWS) {
    it(`ends with ${code} for ${what}, and changes nothing`, () =>
      inServer(async (run, dir) => {
        const [FREE, SPARE] = await freePorts(2);
        const ports = { FREE, SPARE, TAKEN: stranger.address().port };
        const cfg = [...ALONE, ...lines].join("\n").replace(
          /FREE|SPARE|TAKEN/g,
          (one) => ports[one],
        );
        for (const change of [write("zoo.cfg", cfg), ...changes]) change(dir);
        const files = stateOf(dir);
        const said = await run("serve zoo.cfg --dry-run");
        assert.equal(parseInt(said), code, said);
        assert.match(said, text);
        assert.doesNotMatch(said, /were renamed|stored now/);
        assert.equal(stateOf(dir), files);
      }));
  }

  it(
    "ends with 3 if its user may not write a folder, or make one",
    { skip: plainUserProblem() },
    () =>
      inServer(async (_run, dir) => {
        fs.chmodSync(`${dir}/${DATA}`, 0o555);
        for (
          const [folder, text] of [["data", /Cannot write/], [`${DATA}/new`, /Unable to create/]]
        ) {
          const serve = [...PLAIN_USER, ...zkpeerCommand(), "serve", "0", `${dir}/${folder}`];
          const { code, said } = await runCommand([...serve, "--dry-run"]);
          assert.equal(code, 3, said);
          assert.match(said, text);
        }
      }),
  );

  it("is refused together with --check-config, which does not load the data", () =>
    inServer(async (run) => {
      assert.match(await run("serve 0 data --dry-run --check-config"), /^2 .*--dry-run/);
    }));
});

it("a rehearsal that fails begins again while files come and go, up to ten times", () =>
  inServer(async (_run, dir) => {
    const dataDir = `${dir}/data`;
    const config = defaultConfig({
      clientPort: 0,
      dataDir,
      overrides: ["admin.enableServer=false", "extendedTypesEnabled=true"],
    });
    const lock = `${dir}/${DATA}/zkpeer.lock`;
    /** Each try copies the configuration. That is the moment at which this server writes a file. */
    const outcome = async (writes, failures) => {
      let tries = 0;
      const { failure } = await rehearse({
        ...config,
        get hook() {
          if (++tries <= writes) write(`${DATA}/new.${writes}.${tries}`, "")(dir);
          if (tries <= failures) fs.mkdirSync(lock, { recursive: true });
          else fs.rmSync(lock, { recursive: true, force: true });
          return null;
        },
      }, []);
      return [tries, failure?.exitCode ?? 0];
    };
    assert.deepEqual(await outcome(99, 99), [10, 3]);
    assert.deepEqual(await outcome(0, 99), [1, 3]);
    assert.deepEqual(await outcome(2, 1), [2, 0]);
  }));
