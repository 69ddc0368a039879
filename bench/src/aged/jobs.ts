/** The work that goes through a whole store, or might. The jobs run in this order, and change the store for good. */
import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { noop } from "@quorumfs/core";
import { retry } from "../peer-processes.js";
import { bucket, S3Client } from "../s3/client.js";
import { namespaceHosts } from "../s3/namespace.js";
import { run } from "../s3/workload.js";
import type { Machine } from "./machine.js";
import { contentOf, keyOf } from "./objects.js";
import { keyFileIn, loginFlagsIn, secretIn } from "./server.js";
import { forgetDigests, markDamaged, objectInLeaf, spoilLeaf } from "./stopped-store.js";

export interface Job {
  /** Not measured. */
  readonly prepare?: (machine: Machine) => Promise<unknown>;
  /** Resolves when the job is under way, and the server serves. */
  readonly begin?: (machine: Machine) => Promise<unknown>;
  /** Runs beside the GETs, and is interrupted when they end. */
  readonly command?: string;
  /** Checks the outcome, or keeps the job from disturbing the next. */
  readonly end?: (machine: Machine) => Promise<unknown>;
}

const changedObjects = 200;
const sampledObjects = 1000;
/** Of two leaves, in an encrypted store. */
const lostObjectsMax = 100;
const retryForMs = 600_000;

export const jobs: Readonly<Record<string, Job>> = {
  none: {},
  start: { prepare: (machine) => machine.stop(), begin: (machine) => machine.start() },
  kill: {
    prepare: async (machine) => {
      await addObjects(machine);
      for (const pid of machine.options.limit.pids) process.kill(pid, "SIGKILL");
      await machine.stop();
    },
    begin: (machine) => machine.start(),
  },
  df: { command: "df" },
  doctor: { command: "doctor" },
  quota: { command: `bucket set ${bucket} --quota 1TiB` },
  scrub: { begin: (machine) => machine.quorumfs("scrub start"), end: (machine) => machine.quorumfs("scrub pause") },
  backup: { command: "backup create ./backup --no-keys --allow-plaintext --quiet" },
  "snapshot-list": { command: "snapshot list history --space" },
  "snapshot-delete": { begin: (machine) => machine.quorumfs("snapshot delete history first") },
  "snapshot-restore": {
    prepare: async (machine) => {
      await machine.quorumfs(`snapshot create ${bucket} before`);
      await addObjects(machine);
    },
    command: `snapshot restore ${bucket} before --yes --quiet`,
  },
  lifecycle: {
    begin: (machine) => machine.quorumfs(`lifecycle add ${bucket} --expire 36500000d`),
    end: (machine) => machine.quorumfs(`lifecycle remove ${bucket} rule-1`),
  },
  site: {
    prepare: async (machine) => {
      const volume = await machine.startOther("127.0.0.1:9500", ["--port=8000"]);
      await machine.quorumfs(["login", "127.0.0.1:8000", ...loginFlagsIn(volume), "--no-use"]);
      await machine.quorumfs("context add second 127.0.0.1:8000");
    },
    begin: (machine) => machine.quorumfs(`site replicate ${bucket} second`),
    end: (machine) => machine.stopOthers(),
  },
  upgrade: {
    prepare: async (machine) => {
      await machine.stop();
      await forgetDigests(machine.options.volume);
    },
    begin: (machine) => machine.start(),
  },
  leaf: {
    prepare: async (machine) => {
      await machine.stop();
      await spoilLeaf(machine.options.volume, objectInLeaf(machine.options.objects - 1));
    },
    begin: async (machine) => {
      await machine.start();
      await get(machine, objectInLeaf(machine.options.objects - 1)).catch(noop);
      await retry(() => requireLogged(machine, "store.mended").then(() => get(machine, 0)), 500, retryForMs);
    },
    end: requireObjects,
  },
  rebuild: {
    prepare: async (machine) => {
      await machine.stop();
      await spoilLeaf(machine.options.volume, objectInLeaf(Math.floor(machine.options.objects / 2)));
      markDamaged(machine.options.volume);
    },
    begin: (machine) => machine.start(),
    end: (machine) => requireLogged(machine, "store.rebuilding").then(() => requireObjects(machine)),
  },
  grow: {
    prepare: async (machine) => {
      await machine.stop();
      const [own, ...others] = namespaceHosts;
      const { volume } = machine.options;
      const secret = await machine.quorumfs(["decrypt", secretIn(volume), "--encrypt-with", keyFileIn(volume)]);
      writeFileSync(join(volume, "secret"), secret, { mode: 0o600 });
      const cluster = ["--peers", namespaceHosts.join(), "--secret-file", join(volume, "secret")];
      const flagsOf = (host: string) => [...cluster, "--host", host, "--machine", host];
      await Promise.all([
        machine.start(flagsOf(own)),
        ...others.map((host) => machine.startOther(`${host}:9400`, flagsOf(host))),
      ]);
      await machine.logIn(own);
    },
    begin: (machine) => retry(() => machine.quorumfs("layout apply --replicas 3 --yes --detach"), 1000, retryForMs),
  },
};

async function get({ server }: Machine, object: number): Promise<void> {
  for (const endpoint of server.endpoints) {
    using client = new S3Client(endpoint, server.credentials);
    await client.verify(keyOf(object), contentOf(object));
  }
}

async function requireLogged({ server }: Machine, event: string): Promise<void> {
  if (!server.events.has(event)) throw new Error(`the server has not logged ${event}`);
}

async function addObjects({ server, options }: Machine): Promise<void> {
  const put = (client: S3Client) => client.put(keyOf(randomInt(options.objects, 2 ** 47)), contentOf(0));
  const { firstError } = await run(server, put, {
    kib: 0,
    inFlight: 8,
    durationMs: Infinity,
    requestsMax: changedObjects,
  });
  if (firstError !== undefined) throw new Error(firstError);
}

/** Reads random objects. No more may fail than the damage explains. */
async function requireObjects({ server, options: { objects } }: Machine): Promise<void> {
  const verify = (client: S3Client, object = randomInt(objects)) => client.verify(keyOf(object), contentOf(object));
  const load = { kib: 0, inFlight: 8, durationMs: Infinity, requestsMax: sampledObjects };
  const { failed, firstError } = await run(server, verify, load);
  if (failed > 1 + (sampledObjects * lostObjectsMax) / objects)
    throw new Error(`${failed} of ${sampledObjects} objects cannot be read: ${firstError}`);
}
