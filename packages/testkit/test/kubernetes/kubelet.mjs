// node kubelet.mjs DIRECTORY CLONE: stands in for the scheduler, the kubelet, the storage driver and DNS.
//
// Each pod gets a network namespace with a new address, and runs its command through container.sh. A volume is a directory
// that lasts as long as its claim. DNS is a hosts file, written from the EndpointSlices of the real controller.
import { execFileSync, spawn } from "node:child_process";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

const [home, clone] = process.argv.slice(2);
const containerScript = fileURLToPath(new URL("container.sh", import.meta.url));
const core = "/api/v1/namespaces/default";
/** By the pod's uid. */
const pods = new Map();

async function api(path, method = "GET", body = undefined) {
  const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
  const headers = { authorization: `Bearer ${process.env.TOKEN}`, "content-type": type };
  const response = await fetch(`https://10.9.0.1:6443${path}`, { method, headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
  return response.json();
}

function directory(path, { group = 0, mode = 0o755 } = {}) {
  const full = join(home, path);
  fs.mkdirSync(full, { recursive: true });
  fs.chownSync(full, 0, group);
  fs.chmodSync(full, mode);
  return full;
}

async function secretData(name) {
  const { data } = await api(`${core}/secrets/${name}`);
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
}

const expand = (text, env) => text.replaceAll(/\$\$|\$\((\w+)\)/g, (all, name) => (name ? (env[name] ?? all) : "$"));

async function environmentOf({ metadata, spec }) {
  const [{ envFrom = [], env = [] }] = spec.containers;
  const all = { PATH: "/image/bin:/image/node:/usr/bin:/usr/sbin" };
  for (const { configMapRef: map, secretRef } of envFrom) {
    Object.assign(all, map ? (await api(`${core}/configmaps/${map.name}`)).data : await secretData(secretRef.name));
  }
  for (const { name, value = "", valueFrom: { fieldRef, secretKeyRef: secret } = {} } of env) {
    if (secret) all[name] = (await secretData(secret.name))[secret.key];
    else all[name] = fieldRef ? metadata[fieldRef.fieldPath.replace("metadata.", "")] : expand(value, all);
  }
  return all;
}

/** Owned by root and writable through `fsGroup`, as Kubernetes prepares it. */
async function volumeOf({ metadata, spec }, { name, secret, persistentVolumeClaim: claim }) {
  const group = spec.securityContext.fsGroup;
  const owner = claim ? (await api(`${core}/persistentvolumeclaims/${claim.claimName}`)).metadata : metadata;
  const path = directory(`volumes/${owner.uid}-${name}`, { group, mode: 0o2775 });
  if (claim) fs.mkdirSync(join(path, "lost+found"), { recursive: true, mode: 0o700 });
  const data = secret ? await secretData(secret.secretName) : {};
  for (const { key, path: file } of secret?.items ?? Object.keys(data).map((one) => ({ key: one, path: one }))) {
    fs.writeFileSync(join(path, file), data[key], { mode: secret.defaultMode });
  }
  return path;
}

function addNetwork(number) {
  const name = `pod${number}`;
  const ip = (line) => execFileSync("ip", line.split(" "));
  const address = `10.9.0.${number}`;
  ip(`netns add ${name}`);
  ip(`link add ${name} master lan up type veth peer name eth0 netns ${name}`);
  for (const line of [`addr add ${address}/24 dev eth0`, "link set eth0 up", "link set lo up"])
    ip(`-n ${name} ${line}`);
  return { network: name, address };
}

async function start(pod, state) {
  const { metadata, spec } = pod;
  const [{ command, args = [], volumeMounts = [] }] = spec.containers;
  const env = await environmentOf(pod);
  const mounts = [`${home}/etc:/etc:ro`, `${home}/bin:/image/bin:ro`, `${clone}:/image/quorumfs:ro`];
  mounts.push(`${dirname(process.execPath)}:/image/node:ro`);
  for (const { name, mountPath, readOnly } of volumeMounts) {
    const volume = spec.volumes.find((one) => one.name === name);
    mounts.push(`${await volumeOf(pod, volume)}:${mountPath}:${readOnly ? "ro" : "rw"}`);
  }
  const { runAsUser, runAsGroup } = spec.securityContext;
  const log = fs.openSync(join(home, "logs", `${metadata.name}.log`), "a");
  const namespaces = ["netns", "exec", state.network, "unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child"];
  const container = [
    "bash",
    containerScript,
    directory("root"),
    metadata.name,
    `${runAsUser}:${runAsGroup}`,
    ...mounts,
  ];
  const words = [...command, ...args].map((word) => expand(word, env));
  state.child = spawn("ip", [...namespaces, ...container, "--", ...words], { env, stdio: ["ignore", log, log] });
  fs.closeSync(log);
  state.exitCode = undefined;
  state.child.on("exit", (code) => Object.assign(state, { child: undefined, ready: false, exitCode: code ?? 137 }));
}

/** Runs the preStop hook, sends SIGTERM to the container's first process, and kills it after the grace period. */
async function stop({ metadata, spec }, { child }) {
  const killing = setTimeout(() => child.kill("SIGKILL"), metadata.deletionGracePeriodSeconds * 1000);
  child.on("exit", () => clearTimeout(killing));
  const [hook, seconds] = spec.containers[0].lifecycle?.preStop.exec.command ?? [];
  if (hook === "sleep") await sleep(seconds * 1000);
  if (child.exitCode !== null || child.signalCode !== null) return;
  const first = fs.readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8");
  if (first !== "") process.kill(Number(first), "SIGTERM");
}

async function probe({ spec }, state) {
  const [{ readinessProbe, ports }] = spec.containers;
  if (!readinessProbe) return true;
  const { httpGet, timeoutSeconds, failureThreshold } = readinessProbe;
  const { containerPort } = ports.find(({ name }) => name === httpGet.port);
  const signal = AbortSignal.timeout(timeoutSeconds * 1000);
  const answer = await fetch(`http://${state.address}:${containerPort}${httpGet.path}`, { signal }).catch(() => {});
  await answer?.body?.cancel();
  state.failures = answer?.ok ? 0 : state.failures + 1;
  return state.failures === 0 || (state.ready && state.failures < failureThreshold);
}

async function report({ metadata, spec }, state) {
  const { address, exitCode, ready, restartCount } = state;
  const [{ name, image }] = spec.containers;
  const hasEnded = exitCode !== undefined && (spec.restartPolicy === "Never" || metadata.deletionTimestamp);
  const now = hasEnded ? { running: null, terminated: { exitCode } } : { running: {} };
  const status = {
    phase: hasEnded ? (exitCode === 0 ? "Succeeded" : "Failed") : "Running",
    podIP: address,
    podIPs: [{ ip: address }],
    conditions: [{ type: "Ready", status: ready ? "True" : "False" }],
    containerStatuses: [{ name, image, imageID: "", ready, restartCount, state: now }],
  };
  if (JSON.stringify(status) === state.reported) return;
  await api(`${core}/pods/${metadata.name}/status`, "PATCH", { metadata: { uid: metadata.uid }, status });
  state.reported = JSON.stringify(status);
}

async function sync(pod) {
  const { name, uid, deletionTimestamp } = pod.metadata;
  if (!pod.spec.nodeName) {
    if (deletionTimestamp) return;
    // The scheduler waits for the pod's claims.
    for (const { persistentVolumeClaim: claim } of pod.spec.volumes ?? []) {
      if (claim && (await api(`${core}/persistentvolumeclaims/${claim.claimName}`)).metadata.deletionTimestamp) return;
    }
    return api(`${core}/pods/${name}/binding`, "POST", { metadata: { name }, target: { name: "node" } });
  }
  if (!pods.has(uid)) pods.set(uid, { ...addNetwork(pods.size + 2), ready: false, failures: 0, restartCount: -1 });
  const state = pods.get(uid);
  if (deletionTimestamp && state.child) state.stopping ??= stop(pod, state);
  const isDue = state.restartCount < 0 || pod.spec.restartPolicy === "Always";
  if (!deletionTimestamp && !state.child && isDue) {
    await start(pod, state);
    state.restartCount += 1;
  }
  state.ready = state.child !== undefined && (await probe(pod, state));
  if (state.restartCount >= 0) await report(pod, state);
  if (!deletionTimestamp || state.child) return;
  await api(`${core}/pods/${name}`, "DELETE", { gracePeriodSeconds: 0, preconditions: { uid } });
  // Its address no longer answers, not even with a refusal.
  execFileSync("ip", ["link", "set", state.network, "down"]);
}

/** Without kube-proxy, a Service's name stands for the addresses of its ready pods. */
async function writeHosts() {
  const { items } = await api("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices");
  const lines = items.flatMap(({ metadata, endpoints }) => {
    const service = `${metadata.labels["kubernetes.io/service-name"]}.default.svc.cluster.local`;
    const ready = (endpoints ?? []).filter(({ conditions }) => conditions.ready);
    return ready.map(({ addresses: [ip], hostname }) => `${ip} ${hostname ? `${hostname}.${service} ` : ""}${service}`);
  });
  fs.writeFileSync(join(home, "hosts"), ["127.0.0.1 localhost", ...lines, ""].join("\n"));
  fs.renameSync(join(home, "hosts"), join(home, "etc/hosts"));
}

fs.writeFileSync(join(directory("etc"), "nsswitch.conf"), "hosts: files\n");
fs.writeFileSync(join(home, "etc/passwd"), "node:x:1000:1000::/home/node:/bin/sh\n");
for (const [name, path] of Object.entries(JSON.parse(fs.readFileSync(join(clone, "package.json"), "utf8")).bin)) {
  fs.symlinkSync(join("/image/quorumfs", path), join(directory("bin"), name));
}
await api("/api/v1/nodes", "POST", { metadata: { name: "node" } });
console.log("ready");
for (; ; await sleep(500)) {
  const { items } = await api(`${core}/pods`).catch(() => ({ items: [] }));
  // What fails, such as a pod whose Secret is missing, is tried again in the next round.
  await Promise.all(
    [writeHosts(), ...items.map(sync)].map((work) => work.catch((error) => console.error(error.message))),
  );
}
