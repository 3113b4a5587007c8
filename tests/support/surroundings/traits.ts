// The ways in which real sites differ, in groups. A seed takes at most one trait of each group.
//
// A trait is a function that changes a site, or an object with that function as `lay`, and with:
//   isOursOnly  Apache's scripts fail here, so Java runs without it. zkpeer must serve all the same.
//   listed      words of the manual which say that zkpeer refuses to start here. It must refuse.
//   needs       the only groups whose traits may come with it.

import { chmodSync, chownSync, readFileSync, renameSync, symlinkSync } from "node:fs";
import { eventually } from "../until.ts";
import { STRANGER } from "./site.ts";

const ROOT = { uid: 0, gid: 0, groups: [] };
const oursOnly = (lay) => ({ lay, isOursOnly: true });
const variables = (env) => (site) => Object.assign(site.env, env);

const users = {
  "root, with its own files": (site) => {
    [site.user, site.owner[0]] = [ROOT, "0:0"];
  },
  "root, with the files of the service's user": (site) => site.user = ROOT,
  "a user whose group owns the files": (site) => {
    site.user.groups = [STRANGER];
    site.owner = [`0:${STRANGER}`, "ug=rwX,o=rX,g+s"];
  },
  "a user in group 0, as on OpenShift": (site) => {
    site.user.gid = 0;
    site.owner = [`${STRANGER}:0`, "ug=rwX,o="];
  },
  "files of another owner that all may write": (site) => site.owner = [`${STRANGER}`, "a=rwX"],
  "nobody": (site) => {
    site.user = { uid: 65534, gid: 65534, groups: [] };
    site.owner[0] = "65534:65534";
  },
};

/** Moves the data, and gives dataDir another name for it. */
const moved = (place, name) => (site) => {
  site.folder(place);
  renameSync(site.data, `${site.dir}/${place}`);
  site.data = `${site.dir}/${place}`;
  site.set("dataDir", name(site));
};
const link = (site, target, name) => {
  symlinkSync(target, `${site.dir}/${name}`);
  return `${site.dir}/${name}`;
};

const folders = {
  "dataDir is a link": moved("disk/zk", (site) => link(site, "disk/zk", "data")),
  "dataDir is link/../data": moved(
    "releases/data",
    (site) => `${link(site, site.folder("releases/one"), "current")}/../data`,
  ),
  "dataDir has dots and slashes": moved("disk/zk", ({ dir }) => `${dir}//disk/./zk/../zk/`),
  "dataDir has a blank and a comma": moved("a b,c", ({ data }) => data),
  "dataDir is relative": { lay: (site) => site.set("dataDir", "data"), needs: ["users", "homes"] },
  "version-2 is a link": (site) => {
    renameSync(`${site.data}/version-2`, `${site.folder("disk")}/files`);
    link(site, `${site.dir}/disk/files`, "data/version-2");
  },
  "dataLogDir is link/../logs": (site) => {
    const logs = site.folder("disk/txns/version-2");
    renameSync(`${site.data}/version-2/log.1`, `${logs}/log.1`);
    site.set("dataLogDir", `${link(site, site.folder("disk/one"), "current")}/../txns`);
  },
  "dataDir does not exist yet": {
    lay: (site) => site.set("dataDir", `${site.dir}/new/data`),
    // Not with a role: no member starts without its myid.
    needs: ["users", "values", "names", "workingFolders", "homes", "paths", "variables"],
  },
};

/** Debian's own file, with its folders moved into those of the original. */
function debianCopy(site) {
  const original = site.folder("original");
  const text = readFileSync(site.homes.environment, "utf8").replace(/^\s*#.*/gm, "")
    .replace(/\/(etc|var)\//g, `${original}/$1/`) +
    `ZOOPIDFILE=${original}/var/run/zookeeper/pid\n`;
  site.file("original/data/version-2/kept", "");
  site.file("original/data/myid", "1\n");
  site.folder("original/var/log/zookeeper");
  site.folder("original/var/run/zookeeper");
  const settings = site.settings.filter((line) => !line.startsWith("data"));
  site.file(
    "original/etc/zookeeper/conf/zoo.cfg",
    `${settings.join("\n")}\ndataDir=${original}/data`,
  );
  site.file("conf/environment", text);
  site.untouched.push(original);
}

const names = {
  "ZOOCFGDIR names the folder": (site) => [site.env.ZOOCFGDIR, site.naming] = [site.conf, []],
  "the folder is a link": (site) => site.naming[1] = link(site, "conf", "alternative"),
  "the folder is link/../conf": (site) => {
    site.naming[1] = `${link(site, site.folder("inner"), "home/link")}/../conf`;
  },
  "ZOOCFG names the file": (site) => {
    site.env.ZOOCFG = "other.cfg";
    site.steps.push(() => renameSync(`${site.conf}/zoo.cfg`, `${site.conf}/other.cfg`));
  },
  "zookeeper-env.sh names the pid file and the logs": (site) => {
    const lines = `ZOOPIDFILE=${site.dir}/run/zk.pid\nZOO_LOG_DIR=${site.dir}/own-logs\n`;
    site.file("conf/zookeeper-env.sh", lines);
  },
  "a copy of Debian's folder": debianCopy,
  "a copy of Debian's folder is initialized by force": {
    lay(site) {
      debianCopy(site);
      site.initialize = ["--force", "--myid=1"];
    },
    needs: ["users", "workingFolders", "homes", "paths", "variables"],
  },
};

const roles = {
  "a member": (site) => {
    site.set("standaloneEnabled", "false");
    site.set("server.1", `127.0.0.1:${site.ports[1]}:${site.ports[2]}`);
  },
  "a member with reconfig": (site) => {
    roles["a member"](site);
    site.set("reconfigEnabled", "true");
  },
  "in the foreground": (site) => site.start = ["start-foreground"],
  "in the foreground, under nohup": (site) => {
    site.start = ["start-foreground"];
    site.wrappers.push("/usr/bin/nohup");
  },
};

/** Runs after the files have their owner. */
const closed = (site, path, mode) => {
  site.steps.unshift(() => (chownSync(path, 0, 0), chmodSync(path, mode)));
  return path;
};
const PROJECT = {
  "deno.json": '{ "imports": { "node:fs": "./none.js" }, "workspace": ["./none"]',
  "package.json": '{ "type": "commonjs", "workspaces": 1, "dependencies": ',
  "tsconfig.json": "{",
  "deno.lock": "{",
  ".npmrc": new Uint8Array([0xff, 0xfe]),
  ".env": "ZKPEER_SKIPACL=yes\nZKPEER_CLIENTPORT=none\n",
};

const workingFolders = {
  "started in root's home": (site) => site.cwd = closed(site, site.folder("root"), 0o700),
  "started below a closed folder": (site) => {
    site.cwd = site.folder("root/inner");
    closed(site, `${site.dir}/root`, 0o700);
  },
  "started in a folder that cannot be listed": (site) => {
    site.cwd = closed(site, site.folder("root"), 0o711);
  },
  "started in a deleted folder": oursOnly((site) => {
    site.before.push(`/bin/mkdir ${site.dir}/gone; cd ${site.dir}/gone; /bin/rmdir "$PWD"`);
  }),
  "the working folder is deleted later": (site) => {
    site.before.push(`/bin/mkdir -p ${site.dir}/gone; cd ${site.dir}/gone`);
    site.deletedLater = `${site.dir}/gone`;
  },
  "started in a folder whose name is not UTF-8": oursOnly((site) => {
    site.before.push(`/bin/mkdir -p ${site.dir}.$'\\xff'; cd ${site.dir}.$'\\xff'`);
  }),
  "started in a JavaScript project": (site) => {
    for (const [name, text] of Object.entries(PROJECT)) site.file(`project/${name}`, text);
    site.untouched.push(site.cwd = site.folder("project"));
  },
};

const homes = {
  "HOME is not set": variables({ HOME: undefined }),
  "HOME does not exist": (site) => site.env.HOME = `${site.dir}/none/home`,
  "HOME is closed": (site) => site.env.HOME = closed(site, site.folder("closed"), 0o700),
  "HOME is a file": variables({ HOME: "/dev/null" }),
  "HOME is another user's, with a JavaScript project": (site) => {
    for (const [name, text] of Object.entries(PROJECT)) site.file(`other/${name}`, text);
    site.untouched.push(site.env.HOME = site.folder("other"));
  },
};

const TOOLS = "bash cat deno df dirname flock grep ls mkdir nohup readlink rm sed sleep tail";

const paths = {
  "PATH is not set": variables({ PATH: undefined }),
  "PATH is empty": oursOnly(variables({ PATH: "" })),
  "PATH has no tools": oursOnly((site) => site.env.PATH = site.folder("tools")),
  "PATH has other programs first": oursOnly((site) => {
    for (const name of TOOLS.split(" ")) site.file(`tools/${name}`, "#!/bin/sh\necho no\n", 0o755);
    site.env.PATH = `${site.dir}/tools:${site.env.PATH}`;
  }),
  "PATH begins with a closed folder": (site) => {
    site.env.PATH = `${closed(site, site.folder("sbin"), 0o700)}:.:${site.env.PATH}`;
  },
};

const others = {
  "NODE_OPTIONS loads a missing module": variables({ NODE_OPTIONS: "--require /none/agent.js" }),
  "NODE_OPTIONS loads a module": (site) => {
    const agent = site.file("agent.cjs", 'console.log("agent"); process.exit(9);');
    site.env.NODE_OPTIONS = `--require ${agent} --import ${agent} --max-old-space-size=8`;
  },
  "variables of a Node parent": variables({ NODE_CHANNEL_FD: "9", NODE_UNIQUE_ID: "1" }),
  "DENO_V8_FLAGS": variables({ DENO_V8_FLAGS: "--none,--max-old-space-size=8" }),
  "other variables of Deno": (site) => {
    site.untouched.push(site.folder("deno"));
    Object.assign(site.env, {
      DENO: "/none",
      DENO_DIR: `${site.dir}/deno/cache`,
      DENO_COVERAGE_DIR: `${site.dir}/deno/coverage`,
      DENO_AUDIT_PERMISSIONS: `${site.dir}/deno/audit`,
      DENO_CERT: "/none",
      DENO_TLS_CA_STORE: "none",
      DENO_COMPAT: "1",
    });
  },
  "TMPDIR does not exist": variables({ TMPDIR: "/none", XDG_CACHE_HOME: "/dev/null" }),
  "a locale that is not installed": variables({ LC_ALL: "tr_TR.ISO-8859-9", TZ: "None/Such" }),
  "a variable that is not UTF-8": (site) => site.before.push("export NAME=$'J\\xfcrgen'"),
  "variables of the shell's tools": variables({
    CDPATH: "/usr",
    POSIXLY_CORRECT: "1",
    QUOTING_STYLE: "c",
    BLOCK_SIZE: "1M",
    FORCE_COLOR: "1",
  }),
  "LD_LIBRARY_PATH": (site) => site.env.LD_LIBRARY_PATH = site.folder("lib"),
  "umask 077": (site) => site.before.push("umask 077"),
  "umask 000": (site) => site.before.push("umask 000"),
};

const FLAGS = [
  "true",
  "TRUE",
  "false",
  "yes",
  "YES",
  "no",
  "1",
  "0",
  "on",
  "",
  '"true"',
  "true # x",
];
const NUMBERS = ["+7000", "07000", "0x1F40", "7000 ", "7000ms", "7e3", "7_000", ""];
/** Java takes any other word than `true` for off here, and zkpeer refuses it. */
const STRICT = ["enforceQuota", "digest.enabled", "snapshot.trust.empty"];
const PLAIN_FLAGS = ["true", "TRUE", "false", ""];
/** Java passes these on as system properties, and starts with nearly any value of theirs. */
const PROPERTIES = [
  ...`skipACL extendedTypesEnabled forceSync enableEagerACLCheck datadir.autocreate
    clientTcpKeepAlive tcpKeepAlive request_stale_latency_check closeSessionTxn.enabled`
    .split(/\s+/).map((key) => [key, FLAGS]),
  ...STRICT.map((key) => [key, PLAIN_FLAGS]),
  ...`snapCount commitLogCount maxCnxns maxBatchSize cnxTimeout fsync.warningthresholdms
    maxResponseCacheSize snapSizeLimitInKb`.split(/\s+/).map((key) => [key, NUMBERS]),
];

const values = {
  "skipACL=true": (site) => site.set("skipACL", "true"),
  "skipACL=yes": (site) => site.set("skipACL", "yes"),
  "skipACL in some spelling": (site, random) => site.set("skipACL", random.pick(FLAGS)),
  "properties in some spelling": (site, random) => {
    for (let n = 0; n < 4; n++) {
      const [key, spellings] = random.pick(PROPERTIES);
      site.set(key, random.pick(spellings));
    }
  },
  "a switch that protects, in another word than true or false": {
    lay(site, random) {
      const odd = FLAGS.filter((word) => !PLAIN_FLAGS.includes(word));
      site.set(random.pick(STRICT), random.pick(odd));
    },
    listed: /stops the start unless it is `true` or `false`/,
  },
  "flags of the JVM in some spelling": (site, random) => {
    const flags = [0, 1, 2, 3].map(() => random.pick(PROPERTIES)).map(([key, spellings]) =>
      `-Dzookeeper.${key}=${random.pick(spellings.filter((text) => !/[ "]/.test(text)))}`
    );
    site.file("conf/java.env", `SERVER_JVMFLAGS="${flags.join(" ")}"\n`);
  },
  "numbers with signs and zeros": (site, random) => {
    const keys = { tickTime: 1500, maxClientCnxns: 70, maxSessionTimeout: 50000 };
    for (const [key, number] of Object.entries(keys)) {
      const text = `${random.pick(["+", "0", "00", ""])}${number}${random.pick(["", " ", "\t"])}`;
      site.set(key, text, random.pick(["=", " = ", ":", " "]));
    }
  },
  "lines end with CR LF": (site) => site.lineEnd = "\r\n",
};

/** Starts an idle Java server on the site's data. It has no pid file. */
const besideJava = (configure) => ({
  lay(site) {
    const [, , , port] = site.ports;
    const lines = site.settings.map((line) => line.replace(`=${site.port}`, `=${port}`));
    const file = configure(site, lines.join("\n"), port);
    site.steps.push(async () => {
      site.spawn(`${site.homes.java}/bin/zkServer.sh`, "start-foreground", file);
      await eventually(() => site.serves(port), () => site.log());
    });
    site.untouched.push(`${site.data}/version-2`);
  },
  listed: /refuse the folder of a running Java server/,
  needs: ["users", "homes", "variables"],
});

const neighbours = {
  "a Java server runs from the same file": besideJava((site, _, port) => {
    site.set("clientPort", port);
    site.env.ZKPEER_CLIENTPORT = site.port;
    return `${site.conf}/zoo.cfg`;
  }),
  "a Java server runs from another file": besideJava((site, text) => site.file("java.cfg", text)),
};

/** These variables ask for more than zoo.cfg gives. A server must not go on without it. */
const ofImage = (env) => ({
  lay: variables(env),
  listed: /run alone, or without the TLS or logins that they ask for, it exits with code 2/,
  needs: ["users", "homes", "paths"],
});

const images = {
  "Confluent's members": ofImage({
    ZOOKEEPER_SERVER_ID: "1",
    ZOOKEEPER_SERVERS: "127.0.0.1:2888:3888;127.0.0.1:2889:3889;127.0.0.1:2890:3890",
  }),
  "Confluent's TLS": ofImage({ ZOOKEEPER_SECURE_CLIENT_PORT: "2182" }),
  "Bitnami's logins": ofImage({
    ZOO_ENABLE_AUTH: "yes",
    ZOO_SERVER_USERS: "ann",
    ZOO_SERVER_PASSWORDS: "right",
  }),
  "Bitnami's TLS": ofImage({ ALLOW_ANONYMOUS_LOGIN: "yes", ZOO_TLS_CLIENT_ENABLE: "true" }),
};

/** In the order in which they are applied. */
export const GROUPS = {
  users,
  folders,
  roles,
  values,
  names,
  workingFolders,
  homes,
  paths,
  variables: others,
  neighbours,
  images,
};
