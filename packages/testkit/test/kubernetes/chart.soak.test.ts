/**
 * The Helm chart against a real API server and real controllers, under a verified workload. kubelet.mjs stands in for
 * the rest of Kubernetes. It needs Linux, root, and the programs of conda-forge's etcd, kubernetes-server,
 * kubernetes-client and kubernetes-helm on the PATH. Each test continues where the last one ended.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { isInstalled } from "../../../../scripts/test-programs.mjs";
import { buildOnce, clone } from "../../../local-cluster/test/support/built.js";
import { bash, Job } from "../install/shell.js";

const canRun =
  process.getuid?.() === 0 &&
  ["etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "helm", "curl"].every(isInstalled);
const limitMs = 900_000;
jest.setTimeout(2 * limitMs);

const [, manualValues] = /```yaml\n(.*?)```/s.exec(readFileSync(`${clone}docs/KUBERNETES.md`, "utf8"));
const firstPod = "quorumfs-0.quorumfs-pods.default.svc.cluster.local";
let home, controlPlane;
let jobs = 0;
let hasFailed = false;

function run(script: string, input = ""): Promise<string> {
  const env = { PATH: process.env["PATH"], HOME: home, KUBECONFIG: join(home, "kubeconfig") };
  return new Job("nsenter", ["--target", `${controlPlane.pid}`, "--net", ...bash, script], { env, cwd: home }).succeed(
    input,
    limitMs,
  );
}

const helm = (flags = "") =>
  run(`helm upgrade --install quorumfs ${clone}deploy/helm/quorumfs -f values.yaml --wait --timeout 14m ${flags}`);

const logOf = (pod: string) => readFileSync(join(home, "logs", `${pod}.log`), "utf8");

/** Starts a pod that is logged in as the administrator, and has the variables of the key `app`. */
async function startClient(name: string, script: string): Promise<void> {
  const { spec } = JSON.parse(await run("kubectl get statefulset quorumfs -o json")).spec.template;
  const container = {
    name,
    image: "quorumfs",
    command: [...bash, `quorumfs login ${firstPod} -q --secret-file /secret/secret --timeout 5m >&2\n${script}`],
    env: [{ name: "HOME", value: "/tmp" }],
    envFrom: [{ secretRef: { name: "quorumfs-key-app" } }],
    volumeMounts: [
      { name: "secret", mountPath: "/secret" },
      { name: "tmp", mountPath: "/tmp" },
    ],
    securityContext: spec.containers[0].securityContext,
  };
  const { securityContext, volumes } = spec;
  const own = {
    restartPolicy: "Never",
    terminationGracePeriodSeconds: 300,
    containers: [container],
    securityContext,
    volumes,
  };
  await run("kubectl create -f -", JSON.stringify({ apiVersion: "v1", kind: "Pod", metadata: { name }, spec: own }));
}

/** Runs a script in such a pod. @returns its output */
async function client(script: string): Promise<string> {
  const name = `client-${(jobs += 1)}`;
  await startClient(name, script);
  const phase = `kubectl get pod ${name} -o jsonpath={.status.phase}`;
  if ((await run(`until ${phase} | grep -E 'Succeeded|Failed'; do sleep 2; done`)) !== "Succeeded\n")
    throw new Error(logOf(name));
  return logOf(name);
}

const s3 = (path: string, flags = "") =>
  `curl -sS --fail-with-body --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" ` +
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
    await action();
    hasFailed = false;
  });
}

(canRun ? describe : describe.skip)("the Helm chart", () => {
  beforeAll(async () => {
    buildOnce();
    home = mkdtempSync(join(tmpdir(), "quorumfs-kubernetes-"));
    writeFileSync(join(home, "values.yaml"), manualValues);
    const script = fileURLToPath(new URL("control-plane.sh", import.meta.url));
    const namespaces = ["--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"];
    controlPlane = new Job("unshare", [...namespaces, "bash", script, home, clone, process.execPath], {
      env: { PATH: process.env["PATH"], HOME: home },
    });
    await controlPlane.said(/^ready$/m);
    await run("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted");
  });

  afterAll(async () => {
    await controlPlane.finish();
    if (hasFailed) console.error(`The logs are in ${home}/logs: ${readdirSync(join(home, "logs")).join(" ")}`);
    else rmSync(home, { recursive: true, force: true });
  });

  step("installs three pods with the manual's buckets and keys", async () => {
    await helm("--set ingress.s3.host=s3.example.com,ingress.console.host=console.example.com");
    const output = await client(
      `seq 1000000 > /tmp/large; ${s3("uploads/large", "-T /tmp/large")}; quorumfs share uploads/large`,
    );
    expect(output).toContain("http://s3.example.com/uploads/large?");
    await expectCluster(3);
    const workload = `quorumfs-workload -e ${firstPod}:7000 --verify --rate 10 --files 20 --size 1KiB..64KiB --duration 2h`;
    await startClient("workload", `exec ${workload} --progress json -o json`);
    await run("until grep -q '^{' logs/workload.log; do sleep 1; done");
  });

  step("restarts one pod after the other in an upgrade, and keeps the secrets", async () => {
    const secrets = "kubectl get secret quorumfs quorumfs-key-app -o jsonpath={..data}";
    const [before, pods] = [await run(secrets), await podIds()];
    await helm("--set podAnnotations.release=next");
    expect((await podIds()).filter((id) => pods.includes(id))).toEqual([]);
    expect(await run(secrets)).toBe(before);
    writeFileSync(join(home, "values.yaml"), `${manualValues}podAnnotations: { release: next }\n`);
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
    await run("kubectl delete pod workload");
    const { errors, verification } = JSON.parse(await run("sed -n '/^{$/,/^}$/p' logs/workload.log"));
    console.log(verification);
    expect(errors).toEqual({});
    expect(verification).toMatchObject({ linearizable: true });
  });

  step("a mistake in the values fails the upgrade, and the Job's log names it", async () => {
    await expect(helm("--set buckets[0].name=uploads,buckets[0].qota=1")).rejects.toThrow("quorumfs-apply");
    expect(await run("cat logs/quorumfs-apply-*")).toContain('unknown field "qota"');
  });
});
