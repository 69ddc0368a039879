/**
 * The Helm chart on a real Kubernetes node, under a verified workload. The clients run on the node, outside of pods.
 * Each test continues where the last one ended.
 */
import { readFileSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { clone, pathOf } from "@quorumfs/test-support";
import { describeWithEngine, type Engine, version } from "../containers/engine.js";
import type { Job } from "../install/shell.js";

const programs = [
  "catatonit",
  "containerd",
  "dnsmasq",
  "etcd",
  "helm",
  "host-local",
  "jq",
  "kube-apiserver",
  "kubectl",
  "nft",
];
const limitMs = 900_000;
jest.setTimeout(2 * limitMs);

const manual = readFileSync(`${clone}docs/guides/KUBERNETES.md`, "utf8");
const [, manualValues] = /```yaml\n(.*?)```/s.exec(manual);
// So that four pods fit on one small machine.
const values = `${manualValues}antiAffinity: preferred\nresources: { requests: { cpu: 100m, memory: 256Mi } }\n`;
const firstPod = "quorumfs-0.quorumfs-pods.default.svc.cluster.local";
let engine: Engine;
let workload: Job | undefined;
let hasFailed = false;

const run = (script: string) => engine.spawn(script).succeed("", limitMs);

const helm = (flags = "") =>
  run(`helm upgrade --install quorumfs ${clone}deploy/helm/quorumfs -f values.yaml --wait --timeout 14m ${flags}`);

/** Runs a script that is logged in as the administrator, and has the variables of the key `app`. @returns its output */
const client = (script: string) =>
  run(`
    data() { kubectl get secret $1 -o json | jq -r ".data | map_values(@base64d) | $2"; }
    (umask 077; data quorumfs .secret > secret)
    export $(data quorumfs-key-app 'to_entries[] | .key + "=" + .value')
    kubectl get configmap quorumfs-authority -o json | jq -r '.data["ca.crt"]' > ca.crt
    quorumfs login ${firstPod} -q --secret-file secret --timeout 5m >&2
    ${script}`);

const s3 = (path: string, flags = "") =>
  `curl -sS --cacert ca.crt --fail-with-body --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" ` +
  `-H x-amz-content-sha256:UNSIGNED-PAYLOAD ${flags} "$AWS_ENDPOINT_URL/${path}"`;

/** Checks that the cluster has settled at this size, and still has the file from the first test. */
async function expectCluster(pods: number): Promise<void> {
  const output = await client(`
    until [ "$(quorumfs layout show -o json | jq '[.shares[] | select(.partitions > 0)] | length')" = ${pods} ]; do sleep 3; done
    quorumfs wait --in-sync --timeout 10m -q
    ${s3("uploads/large")} | cmp - <(seq 1000000)
    echo "copies: $(quorumfs status -o json | jq .replicas)"
    echo "nodes: $(quorumfs node list -o json | jq '[.[] | select(.state == "up")] | length')"
    echo "voters: $(quorumfs supernode list -o json | jq -c 'map(.state)')"`);
  const voters = JSON.stringify(Array(Math.min(pods, 3)).fill("up"));
  expect(output).toContain(`copies: ${Math.min(pods, 3)}\nnodes: ${pods}\nvoters: ${voters}`);
}

const podIds = async () =>
  (await run("kubectl get pods -l app.kubernetes.io/component=server -o jsonpath={..metadata.uid}")).split(" ");

function step(name: string, action: () => Promise<void>): void {
  test(name, async () => {
    if (hasFailed) throw new Error("an earlier step has failed");
    hasFailed = true;
    await action().catch(async (error) => {
      console.error(
        await run("kubectl get pods; kubectl logs --prefix --tail 30 -l app.kubernetes.io/instance=quorumfs || true"),
      );
      throw error;
    });
    hasFailed = false;
  });
}

describeWithEngine("the Helm chart", declare, { programs });

function declare(given: Engine): void {
  engine = given;

  beforeAll(async () => {
    writeFileSync(join(engine.home, "values.yaml"), values);
    const script = fileURLToPath(new URL("node.sh", import.meta.url));
    const kubernetes = dirname(realpathSync(pathOf("kube-apiserver")));
    await run(`bash ${script} ${kubernetes} registry.example.com/quorumfs:${version}`);
    await run("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted");
  });

  afterAll(() => workload?.stop("SIGKILL"));

  step("installs three pods with the manual's buckets and keys", async () => {
    await helm("--set ingress.s3.host=s3.example.com,ingress.console.host=console.example.com");
    const output = await client(
      `seq 1000000 > large; ${s3("uploads/large", "-T large")}; quorumfs share uploads/large`,
    );
    expect(output).toContain("https://s3.example.com/uploads/large?");
    await expectCluster(3);
    const flags = "--verify --rate 10 --files 20 --size 1KiB..64KiB --duration 2h --progress json -o json";
    workload = engine.spawn(`echo $$ > workload.pid; exec quorumfs-workload -e ${firstPod}:7000 ${flags}`);
    await workload.said(/^\{/m);
  });

  step("restarts one pod after the other in an upgrade, and keeps the secrets", async () => {
    const secrets = "kubectl get secret quorumfs quorumfs-key-app -o jsonpath={..data}";
    const [before, pods] = [await run(secrets), await podIds()];
    await helm("--set podAnnotations.release=next");
    expect((await podIds()).filter((id) => pods.includes(id))).toEqual([]);
    expect(await run(secrets)).toBe(before);
    writeFileSync(join(engine.home, "values.yaml"), `${values}podAnnotations: { release: next }\n`);
  });

  step("rebuilds the first pod after it has lost its volume", async () => {
    await run("kubectl delete pvc data-quorumfs-0 --wait=false; kubectl delete pod quorumfs-0");
    await run("until kubectl wait --for=condition=Ready pod/quorumfs-0; do sleep 1; done");
    await expectCluster(3);
  });

  step("grows to four pods without restarting one", async () => {
    const pods = await podIds();
    await helm("--set replicaCount=4");
    await expectCluster(4);
    expect((await podIds()).slice(0, 3)).toEqual(pods);
  });

  step("shrinks to three pods, and to one", async () => {
    await helm("--set replicaCount=3");
    await expectCluster(3);
    await helm("--set replicaCount=1");
    await expectCluster(1);
  });

  step("grows from one pod to three, which return with their old volumes", async () => {
    await helm("--set replicaCount=3");
    await expectCluster(3);
  });

  step("the workload has seen no failed operation and no violation", async () => {
    await run("kill $(cat workload.pid)");
    const { errors, verification } = JSON.parse(/^\{$.*^\}$/ms.exec((await workload.finish()).stdout)[0]);
    console.log(verification);
    expect(errors).toEqual({});
    expect(verification).toMatchObject({ linearizable: true });
  });

  step("no pod has been restarted by a probe, and the manual's commands work in one", async () => {
    const restarts = await run("kubectl get pods -l app.kubernetes.io/component=server -o jsonpath={..restartCount}");
    expect(restarts).toBe("0 0 0");
    const [commands] = /^kubectl exec [^`]*/m.exec(manual);
    expect(await run(commands)).toContain("N = 3");
  });

  step("a key that leaves the values is disabled, and one that was made by hand stays", async () => {
    await client("quorumfs key create by-hand --allow read:uploads");
    await helm("--set-json 'keys=[]'");
    const names = JSON.parse(await client("quorumfs key list -o json | jq -c 'map(select(.enabled).name)'"));
    expect([names.includes("app"), names.includes("by-hand")]).toEqual([false, true]);
  });

  step("a mistake in the values fails the upgrade, and the Job's log names it", async () => {
    await expect(helm("--set buckets[0].name=uploads,buckets[0].qota=1")).rejects.toThrow("quorumfs-apply");
    expect(await run("kubectl logs job/quorumfs-apply")).toContain('unknown field "qota"');
  });
}
