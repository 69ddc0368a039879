/**
 * A further thread of a gateway. It reads none of the gateway's files, which may be older than what the main thread
 * knows. So it needs a SuperNode to start, though not to go on.
 */
import { parentPort, workerData } from "node:worker_threads";
import { assert, denied, noop, refused } from "@quorumfs/core";
import { installedVersion, systemClock, systemRandom } from "@quorumfs/platform";
import { callOtherThread } from "@quorumfs/rpc";
import { conserveMemory } from "@quorumfs/service/process";
import { openTracing } from "@quorumfs/service/tracing";
import { connectToCluster } from "../../adapters/cluster-client.js";
import { followRevocations } from "../../auth/revocations.js";
import { followClusterTime } from "../../cluster-time.js";
import { RequestCounts } from "../../request-counts.js";
import { type Serving, servingOf } from "../../serving.js";
import { LimitTable } from "../limit-table.js";
import type { MainApi, ThreadApi, ThreadStart } from "./contract.js";
import { CopiedSecrets } from "./copied-secrets.js";
import { Remote } from "./remote.js";
import { remoteLogOf, remotePartsOf } from "./shared-parts.js";

assert(parentPort !== null, "only a gateway starts this");
const given = workerData as ThreadStart;
const version = installedVersion();
// An upgrade replaces the files before it restarts the service. What the threads tell each other may change with them.
if (version !== given.version) {
  throw refused(`version ${version} has been installed, but ${given.version} is still running; restart the service`);
}
conserveMemory();
for (const link of given.links) callOtherThread(link);

const secrets = new CopiedSecrets(given.secrets);
const counts = new RequestCounts();
const main: Remote<ThreadApi, MainApi> = new Remote<ThreadApi, MainApi>(parentPort, {
  ready: () => started.then(noop),
  install: (next) => secrets.install(next),
  serve: async (socket, port) => (await started).server.serve(socket, port),
  catchUp: async (change) => (await started).catchUp(change),
  sampleLoad: async () => (await started).server.sampleLoad(),
  shed: async (connections) => (await started).server.shed(connections),
  takeNews: async () => {
    const traffic = (await started).server.takeTraffic();
    return { ...shared.takeNotes(), traffic, requests: counts.take(), inProgress: counts.inProgress };
  },
  close: async () => (await started).close(),
});
const log = remoteLogOf(main, given.logLevel, { thread: given.number });
const shared = remotePartsOf(main, given.defaultKeyName);
const started = start();

async function start(): Promise<Serving & { close(): Promise<void> }> {
  const tracing = await openTracing({ environment: process.env, serviceName: "quorumfs-s3", version, log });
  const fs = await connectToCluster(given.cluster, { certificate: secrets.forCluster, tracer: tracing.tracer, log });
  // A SuperNode that has lost its store runs a new cluster, in which this thread would find none of the buckets.
  const { clusterId } = await fs.status();
  if (clusterId !== given.secrets.keys.clusterId) {
    const message = `the SuperNode now belongs to a different cluster: ${clusterId} instead of ${given.secrets.keys.clusterId}`;
    throw denied(message);
  }
  const closing = new AbortController();
  const clock = followClusterTime({ time: fs.time, machine: systemClock(), log, signal: closing.signal });
  const limits = new LimitTable(given.limitCells);
  const serving = servingOf({
    config: given.config,
    fs,
    credentials: secrets.keys,
    tls: secrets.forClients,
    tlsNames: given.tlsNames,
    shared,
    instruments: counts,
    limitCounts: (limit) => limits.countsOf(limit, given.number),
    clock,
    random: systemRandom(),
    log,
  });
  // It takes over from a thread that has all this, and must not refuse what that one would serve.
  await clock.asked;
  await serving.settings.fetchAll();
  serving.settings.start();
  // Rights come through the main thread, so this one never asks for them.
  const keys = {
    revoke: secrets.keys.revoke.bind(secrets.keys),
    rightsRevision: Infinity,
    adopt: async () => undefined,
  };
  const revocations = await followRevocations({ fs, keys, clock });
  const close = async (): Promise<void> => {
    await serving.server.close();
    await Promise.all([serving.settings.close(), revocations.close()]);
    closing.abort();
    await fs.close();
    await tracing.close();
  };
  return { ...serving, close };
}
