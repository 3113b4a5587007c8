// The units, the Compose file and the manifests, judged by the tools that will read them. Each tool
// also gets a spoiled file, which it must refuse. The observer's commands also run. Needs systemd-analyze and micromamba.

import assert from "node:assert/strict";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, it } from "node:test";
import { configText } from "../../lib/server/config/config.ts";
import { ownPath } from "../../lib/host/paths.ts";
import { connect, startEnsemble } from "../../mod.ts";
import { install } from "../support/clients/install.ts";
import { LAST_RELEASE } from "../support/last_release.ts";
import { output, run } from "../support/servers/archive.ts";
import { startChild } from "../support/servers/child.ts";
import { freePorts } from "../support/servers/java.ts";
import { denoPath } from "../support/servers/zkpeer.ts";
import { eventually } from "../support/until.ts";

const fromConda = (name, ...packages) =>
  install({
    name,
    needs: [["micromamba", "--version"]],
    steps: [["micromamba", "create", "-qy", "-p", "{dir}/env", "-c", "conda-forge", ...packages]],
  });

const compose = await fromConda("docker-compose", "docker-compose");
const kubernetes = await fromConda("kubernetes", "kubernetes-server", "kubernetes-client", "etcd");
const noSystemd = (await run(["systemd-analyze", "--version"])).code !== 0 &&
  "systemd-analyze is not installed";

const dir = mkdtempSync(join(tmpdir(), "zkpeer-shipped-"));
after(() => rmSync(dir, { recursive: true, force: true }));

const MANIFEST = "lib/deploy/image/statefulset.yaml";

const shipped = (name) => readFileSync(ownPath(`lib/deploy/${name}`), "utf8");

function written(name, text) {
  writeFileSync(join(dir, name), text);
  return join(dir, name);
}

const unitOf = (name) => shipped(`conf/${name}`).replaceAll("/opt/zkpeer", ownPath("lib/deploy"));

async function verify(text, name = "zkpeer.service") {
  const words = ["verify", "--man=no", "--recursive-errors=no", written(name, text)];
  const { code, stdout, stderr } = await run(["systemd-analyze", ...words]);
  return [code, stdout + stderr];
}

/** Runs an observer's command with this test's folders and port. `probe` must tell when it serves. */
async function runObserver(command, probe = null) {
  const own = mkdtempSync(join(dir, "observer-"));
  const [port] = await freePorts(1);
  const moved = (words) =>
    words.map((word) =>
      word.replace(/\/etc\/zkpeer-observer|(?=\/var\/lib\/|\/data\/)/, own)
        .replace(/(?<=127\.0\.0\.1.)2181/, `${port}`)
    );
  const passes = async () => (await run(moved(probe))).code === 0;
  const ensemble = await startEnsemble();
  const lines = configText(ensemble.members[0].peer.config.membership);
  writeFileSync(join(own, "zoo.cfg"), `tickTime=2000\ndataDir=/none\n${lines}\n`);
  for (const member of [2, 3]) await ensemble.stopMember(member);
  const env = { DENO: denoPath(), PATH: `${ownPath("lib/deploy/bin")}:${process.env.PATH}` };
  const child = startChild(moved(command), { logFile: join(own, "log"), env });
  try {
    await eventually(() => child.log().includes("cannot ask"), child.log);
    if (probe !== null) assert.equal(await passes(), false, "without a quorum");
    await ensemble.startMember(2);
    await eventually(() => child.log().includes("joined server"), child.log);
    if (probe !== null) assert.equal(await passes(), true, "with a quorum");
    await using zk = connect(`127.0.0.1:${port}`);
    assert.equal(await zk.create("/through"), "/through");
  } finally {
    await child.stop();
    await ensemble.stop();
  }
  assert.equal(child.exit().code, 0, child.log());
}

it("the unit of the observer is valid, and its command serves", { skip: noSystemd }, async () => {
  const unit = unitOf("zkpeer-observer.service");
  assert.deepEqual(await verify(unit), [0, ""]);
  await runObserver(/^ExecStart=(.*)$/m.exec(unit)[1].split(" "));
});

it("the units of the backup are valid, and their commands run", { skip: noSystemd }, async () => {
  const names = ["backup.service", "backup-check.service", "backup-check.timer"];
  const units = names.map((name) => unitOf(`zkpeer-${name}`));
  for (const [i, name] of names.entries()) {
    assert.deepEqual(await verify(units[i], `zkpeer-${name}`), [0, ""]);
  }
  assert.match((await verify(units[2].replace("*:17", "*:77"), "spoiled.timer"))[1], /:77/);

  const own = mkdtempSync(join(dir, "backup-"));
  const [port] = await freePorts(1);
  const [backup, check] = [...units.join("").matchAll(/^ExecStart=(.*)$/gm)].map((line) =>
    line[1].match(/(?<=")\w[^"]*|[^\s"]+/g)
      .map((word) => word.replace(/\/etc\/zookeeper|\/var\/lib/, own).replace(/^7001$/, `${port}`))
  );
  await using ensemble = await startEnsemble();
  const lines = configText(ensemble.members[0].peer.config.membership);
  writeFileSync(join(own, "zoo.cfg"), `tickTime=2000\ndataDir=/none\n${lines}\n`);
  const env = { DENO: denoPath() };
  const child = startChild(backup, { logFile: join(own, "log"), env });
  try {
    await eventually(async () => (await run(check, env)).code === 0, child.log);
    const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    const [, saved] = /^backup_saved_timestamp_seconds (\S+)$/m.exec(metrics);
    assert.ok(Math.abs(Date.now() / 1000 - Number(saved)) < 600, saved);
  } finally {
    await child.stop();
  }
  assert.equal(child.exit().code, 0, child.log());
  const hasty = check.map((word) => word === "10m" ? "1s" : word);
  await eventually(async () => (await run(hasty, env)).code === 2, "the check sees the stop");
});

it("systemd-analyze finds nothing in the unit", { skip: noSystemd }, async () => {
  const unit = unitOf("zkpeer.service");
  assert.deepEqual(await verify(unit), [0, ""]);
  assert.match((await verify(unit.replace("RestartSec", "RestartSecs")))[1], /RestartSecs/);
  assert.match((await verify(unit.replace("zkServer.sh", "none.sh")))[1], /not executable/);
});

it("docker-compose reads three members from compose.yaml", { skip: compose.why }, async () => {
  const config = (text) =>
    run(
      [`${compose.dir}/env/bin/docker-compose`, "-f", written("compose.yaml", text), "config"]
        .concat("--format=json"),
      { DOCKER_HOST: `unix://${dir}/no-daemon`, DOCKER_CONFIG: dir },
    );
  const text = shipped("image/compose.yaml");
  const { code, stdout, stderr } = await config(text);
  assert.deepEqual([code, stderr], [0, ""]);
  const members = Object.values(JSON.parse(stdout).services);
  assert.equal(members.length, 3);
  for (const { hostname, environment: { ZOO_MY_ID, ZOO_SERVERS } } of members) {
    assert.ok(ZOO_SERVERS.includes(`server.${ZOO_MY_ID}=${hostname}:`), hostname);
  }
  assert.equal(new Set(members.flatMap(({ volumes }) => volumes.map((v) => v.source))).size, 6);
  assert.match((await config(text.replace("mem_limit", "mem_limits"))).stderr, /mem_limits/);
});

/** Runs an API server without nodes. `work` gets the words that begin a command of kubectl. */
async function withApiServer(work) {
  const bin = `${kubernetes.dir}/env/bin`;
  const [client, peer, port] = await freePorts(3);
  const [store, peers] = [client, peer].map((port) => `http://127.0.0.1:${port}`);
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const key = written("accounts.pem", privateKey.export({ type: "pkcs1", format: "pem" }));
  const token = randomUUID();
  const etcd = startChild([
    `${bin}/etcd`,
    `--data-dir=${dir}/etcd`,
    `--listen-client-urls=${store}`,
    `--advertise-client-urls=${store}`,
    `--listen-peer-urls=${peers}`,
    `--initial-advertise-peer-urls=${peers}`,
    `--initial-cluster=default=${peers}`,
  ], { logFile: `${dir}/etcd.log` });
  const server = startChild([
    `${bin}/kube-apiserver`,
    `--etcd-servers=${store}`,
    "--bind-address=127.0.0.1",
    "--advertise-address=127.0.0.1",
    "--endpoint-reconciler-type=none",
    `--secure-port=${port}`,
    `--cert-dir=${dir}/certificates`,
    `--token-auth-file=${written("tokens", `${token},admin,1,system:masters\n`)}`,
    "--service-account-issuer=test",
    `--service-account-key-file=${key}`,
    `--service-account-signing-key-file=${key}`,
    "--service-cluster-ip-range=10.0.0.0/24",
  ], { logFile: `${dir}/api.log` });
  const kubectl = [
    `${bin}/kubectl`,
    `--kubeconfig=${written("kubeconfig", "")}`,
    `--cache-dir=${dir}/cache`,
    `--server=https://127.0.0.1:${port}`,
    `--certificate-authority=${dir}/certificates/apiserver.crt`,
    `--token=${token}`,
    "--warnings-as-errors",
  ];
  try {
    await eventually(
      async () => (await run([...kubectl, "get", "--raw=/readyz"])).code === 0,
      () => etcd.log().slice(-1000) + server.log().slice(-2000),
      { limitMs: 180_000, everyMs: 1000 },
    );
    await work(kubectl);
  } finally {
    await server.stop();
    await etcd.stop();
  }
}

/** Judges a NetworkPolicy by the rules of Kubernetes, for each kind of caller and each port. */
function assertPorts({ podSelector, ingress }, member, sidecar) {
  const fits = ({ matchLabels = {} } = {}, labels) =>
    Object.entries(matchLabels).every(([name, value]) => labels[name] === value);
  assert.ok(fits(podSelector, member));
  /** `space` has the labels of the caller's namespace. It is null for that of the members. */
  const openTo = (pod, space) =>
    [2181, 2888, 3888, 7000, 8080, 9229].filter((port) =>
      ingress.some(({ ports, from }) =>
        ports.some((one) => one.port === port) &&
        (from?.some(({ podSelector, namespaceSelector }) =>
          fits(podSelector, pod) &&
          (namespaceSelector ? fits(namespaceSelector, space ?? {}) : space === null)
        ) ?? true)
      )
    );
  const [allowed, clients] = [{ "zk-observer": "true" }, [2181, 7000]];
  assert.deepEqual(openTo(member, null), [2181, 2888, 3888, 7000, 8080]);
  for (const space of [null, allowed]) {
    assert.deepEqual(openTo(sidecar, space), [2181, 2888, 3888, 7000]);
    assert.deepEqual(openTo({ app: "app" }, space), clients);
  }
  for (const pod of [member, sidecar]) assert.deepEqual(openTo(pod, {}), clients);
}

it(
  "Kubernetes takes both manifests and their Pods under the restricted policy, and the sidecar serves",
  { skip: kubernetes.why },
  () =>
    withApiServer(async (words) => {
      const kubectl = [...words, "--namespace=zk"];
      await output(...kubectl, "create", "namespace", "zk");
      await output(...kubectl, "create", "serviceaccount", "default");
      const labels = ["enforce", "warn"].map((mode) =>
        `pod-security.kubernetes.io/${mode}=restricted`
      );
      await output(...kubectl, "label", "namespace", "zk", ...labels);
      const file = ownPath(MANIFEST);
      // Most fields of a StatefulSet cannot be changed, so the released one comes first.
      const released = await output(
        "git",
        "-C",
        ownPath("."),
        "show",
        `${LAST_RELEASE.commit}:${MANIFEST}`,
      );
      await output(...kubectl, "apply", "-f", written("released.yaml", released));
      await output(...kubectl, "apply", "--validate=strict", "-f", file);

      // The policy refuses only Pods. No controller runs, so this does its work.
      const set = JSON.parse(await output(...kubectl, "get", "statefulset", "zk", "-o", "json"));
      const { template: { metadata, spec }, volumeClaimTemplates } = set.spec;
      for (const { metadata: { name } } of volumeClaimTemplates) {
        spec.volumes.push({ name, persistentVolumeClaim: { claimName: `${name}-zk-0` } });
      }
      const create = (name) => {
        const pod = { apiVersion: "v1", kind: "Pod", metadata: { ...metadata, name }, spec };
        return run([...kubectl, "create", "-f", written("pod.json", JSON.stringify(pod))]);
      };
      assert.deepEqual(await create("zk-0"), { code: 0, stdout: "pod/zk-0 created\n", stderr: "" });
      delete spec.securityContext.seccompProfile;
      assert.match((await create("zk-1")).stderr, /Forbidden.*violates PodSecurity "restricted/);

      // The policy warns of a Deployment whose Pods it would refuse, and warnings are errors here.
      const sidecar = ownPath("lib/deploy/image/sidecar.yaml");
      await output(...kubectl, "apply", "--validate=strict", "-f", sidecar);
      const app = JSON.parse(await output(...kubectl, "get", "deployment", "app", "-o", "json"));
      const [{ command, args, startupProbe }] = app.spec.template.spec.initContainers;
      await runObserver([...command, ...args], startupProbe.exec.command);

      const policy = await output(...kubectl, "get", "networkpolicy", "zk", "-o", "json");
      assertPorts(JSON.parse(policy).spec, metadata.labels, app.spec.template.metadata.labels);
    }),
);
