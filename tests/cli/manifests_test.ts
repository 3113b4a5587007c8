// The members' lines and the timing of the shipped deployments, by the rules of Curator and of a
// pod's resolver. soak/shipped_files_test.ts gives the files to the tools that read them.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { it } from "node:test";
import { ownPath } from "../../lib/host/paths.ts";

const shipped = (name) => readFileSync(ownPath(`lib/deploy/image/${name}`), "utf8");
const linesOf = (text) => text.match(/server\.\d=\S+/g);
const SET = shipped("statefulset.yaml");
/** CoreDNS, as kubeadm sets it up. */
const DNS_CACHE_SECONDS = 30;

for (const name of ["statefulset.yaml", "compose.yaml"]) {
  it(`${name} gives Curator no address that would replace its connect string`, () => {
    const lines = linesOf(shipped(name));
    assert.equal(lines.length, 3);
    assert.deepEqual(lines.filter((line) => line.includes(";")), []);
    assert.match(shipped(name), /\bclientPort=2181\b/);
  });
}

it("the StatefulSet's names resolve in every namespace, whatever the cluster's domain is", () => {
  // Kubernetes expands only variables that are defined further up.
  assert.match(SET, /name: NAMESPACE\n.*fieldPath: metadata\.namespace[^]*name: ZOO_SERVERS/);
  for (const domain of ["cluster.local", "k8s.example"]) {
    for (const space of ["infra", "shop"]) {
      const search = [`.${space}.svc.${domain}`, `.svc.${domain}`, `.${domain}`, ""];
      for (const [pod, line] of linesOf(SET).entries()) {
        const host = /=([^:]+)/.exec(line)[1].replace("$(NAMESPACE)", "infra");
        const record = `zk-${pod}.zk-members.infra.svc.${domain}`;
        assert.ok(search.some((ending) => host + ending === record), `${host} in ${space}`);
      }
    }
  }
});

it("a rollout and a drain wait until the DNS has forgotten a pod's old address", () => {
  for (
    const field of [/minReadySeconds: (\d+)/, /readinessProbe:[^]*?initialDelaySeconds: (\d+)/]
  ) {
    assert.ok(Number(field.exec(SET)?.[1]) >= DNS_CACHE_SECONDS, `${field}`);
  }
});
