import { join } from "node:path";
import { assert, noop, type TlsSource } from "@quorumfs/core";
import {
  closeDataDirectory,
  DiskKey,
  installedVersion,
  memoryLimitBytes,
  processClock,
  systemRandom,
  usableCores,
} from "@quorumfs/platform";
import { CachedAccessKeys, privateFile } from "@quorumfs/service/access";
import {
  allowsPlaintextDefault,
  answerScrape,
  askGateway,
  healthRoute,
  type HttpServing,
  sendJson,
  serveHttp,
  SharedCheck,
} from "@quorumfs/service/http";
import { createLog, type ProcessLog } from "@quorumfs/service/log";
import { Metrics, metricsText, processMetrics } from "@quorumfs/service/metrics";
import { type Binary, type Host, keepHeapHeadroom, type Running } from "@quorumfs/service/process";
import { openTracing } from "@quorumfs/service/tracing";
import { connectToCluster } from "./cluster-client.js";
import { openGatewayTls } from "./gateway-tls.js";
import { followRevocations } from "../auth/revocations.js";
import { followClusterTime } from "../cluster-time.js";
import { type BinaryConfig, binaryConfigOf, flags } from "../config.js";
import { startS3Gateway } from "../gateway.js";
import { planThreads } from "../threads/scaling.js";
import type { Certificate } from "../threads/adapters/contract.js";
import { ThreadGroup } from "../threads/adapters/thread-group.js";

const version = installedVersion();

export const gatewayRole: Binary<typeof flags, BinaryConfig> = {
  name: "quorumfs-s3",
  storesData: true,
  description: "Serves a QuorumFS cluster to S3 clients. Run as many as you like: they are stateless.",
  version,
  settings: flags,
  examples: [
    ["$0", "Serve the cluster of this machine at http://127.0.0.1:9000"],
    ["$0 -e s1:7000 --host 0.0.0.0", "Serve other machines too"],
  ],
  configOf: binaryConfigOf,
  start: async (config, mayServe, host) => {
    const log = createLog({
      component: "s3",
      id: config.gateway.port,
      directory: config.logDirectory,
      level: config.logLevel,
      console: config.logFormat,
    });
    return serve(config, log, mayServe, host);
  },
};

async function serve(config: BinaryConfig, log: ProcessLog, mayServe: Promise<void>, host: Host): Promise<Running> {
  const { cleanup } = host;
  cleanup.defer(() => log.close());
  const { dataDirectory, socketDirectory, endpoints, pinWrites, chunkCache } = config;
  closeDataDirectory(dataDirectory);
  const tracing = await openTracing({ environment: process.env, serviceName: "quorumfs-s3", version, log });
  cleanup.defer(() => tracing.close());
  const metrics = new Metrics({ log });
  processMetrics(metrics, { process: "quorumfs-s3", version });
  const started: { port?: number; threads?: ThreadGroup } = {};
  const text = async (): Promise<string> => {
    await started.threads?.collect();
    return metricsText([metrics]);
  };
  let status: "starting" | "serving" | "closing" = "starting";
  const diskKey = await openDiskKey(config);
  const tls = await openGatewayTls(config, { diskKey, log });
  cleanup.defer(() => tls.close());
  const page = await openMetricsPage(config, log, {
    tls: tls.forMetrics,
    text,
    status: () => status,
    s3Port: () => started.port,
  });
  cleanup.defer(() => page?.close());
  const cacheFile = join(dataDirectory, "cluster.json");
  const certificate = tls.forCluster;
  const clusterId = certificate?.clusterId;
  const cluster = {
    endpoints,
    clusterId,
    dataDirectory,
    socketDirectory,
    inProcess: host.isShared,
    pinWrites,
    chunkCache,
  };
  const fs = await connectToCluster(cluster, { certificate, tracer: tracing.tracer, cacheFile, log });
  cleanup.defer(() => fs.close());
  tls.renewAt(() => fs.superNodes.known());
  // The keys are fetched after this, so they include those that the parent has created.
  await mayServe;
  const closing = new AbortController();
  cleanup.defer(() => closing.abort());
  const clock = followClusterTime({ time: fs.time, machine: host.clock, log, signal: closing.signal });
  const random = systemRandom();
  let sharing: Promise<void> | undefined;
  const shareSecrets = () => void (sharing = started.threads?.shareSecrets());
  const keys = new CachedAccessKeys({
    async *watch(signal) {
      for await (const set of fs.keys.watch({ signal, confirms: true })) {
        yield set;
        // Asking for the next set confirms this one, so every thread must have it first.
        await sharing;
      }
    },
    onChange: shareSecrets,
    file: diskKey.protect(privateFile(join(dataDirectory, "access-keys"))),
    clock,
    random,
    log,
  });
  cleanup.defer(() => keys.close());
  await keys.ready;
  const revocations = await followRevocations({ fs, keys, clock });
  cleanup.defer(() => revocations.close());
  const machine = { cores: usableCores(), memoryBytes: memoryLimitBytes };
  const range = planThreads(config.threads, machine);
  if (range.max > 1) {
    started.threads = new ThreadGroup({
      range,
      settings: () => ({
        version,
        config: { ...config.gateway, kms: undefined },
        cluster: { ...cluster, endpoints: fs.superNodes.known() },
        tlsNames: config.tls.names,
        logLevel: config.logLevel,
      }),
      secrets: () => {
        assert(keys.set !== undefined, "a gateway starts only once it has keys");
        const { revokedAtMs } = revocations;
        return { keys: keys.set, revokedAtMs, forCluster: copyOf(certificate), forClients: copyOf(tls.forClients) };
      },
      clock,
      random,
      log,
    });
    for (const source of new Set([certificate, tls.forClients]))
      if (source) cleanup.defer(source.onChange(shareSecrets));
  }
  const gateway = await startS3Gateway({
    threads: started.threads,
    config: config.gateway,
    fs,
    credentials: keys,
    settingsFile: diskKey.protect(privateFile(join(dataDirectory, "bucket-settings"))),
    issuerKeysFile: privateFile(join(dataDirectory, "issuer-keys")),
    tls: tls.forClients,
    tlsNames: config.tls.names,
    clock,
    random,
    log,
    metrics,
  });
  cleanup.defer(() => gateway.close());
  status = "serving";
  cleanup.defer(() => void (status = "closing"));
  started.port = Number(gateway.address.slice(gateway.address.lastIndexOf(":") + 1));
  // The setting is for the whole process, so a DataNode beside the gateway makes it.
  if (!host.isShared) keepHeapHeadroom();
  return { ready: gateway.address, log, close: () => cleanup.disposeAsync() };
}

/**
 * Checks the key, and encrypts the cached secrets with it. That cannot wait until they are needed: the cluster may be
 * out of reach.
 */
async function openDiskKey({ encryption, dataDirectory }: BinaryConfig): Promise<DiskKey> {
  const diskKey = await DiskKey.read(encryption);
  const caches = ["access-keys", "bucket-settings"].map((name) => join(dataDirectory, name));
  await diskKey.requireOpens([...caches, join(dataDirectory, "tls", "certificate.json")]);
  // The later read reports a failure.
  for (const path of diskKey.current ? caches : []) await diskKey.protect(privateFile(path)).read().catch(noop);
  return diskKey;
}

function copyOf(source: TlsSource | undefined): Certificate | undefined {
  if (!source) return undefined;
  const { authority, own, further } = source;
  return { authority, own: own && { chain: own.chain, privateKey: own.privateKey }, further };
}

async function openMetricsPage(
  { metrics, gateway }: BinaryConfig,
  log: ProcessLog,
  {
    tls,
    text,
    status,
    s3Port,
  }: {
    readonly tls: TlsSource | undefined;
    readonly text: () => Promise<string>;
    readonly status: () => "starting" | "serving" | "closing";
    /** Undefined until the gateway listens. */
    readonly s3Port: () => number | undefined;
  },
): Promise<HttpServing | undefined> {
  if (!metrics) return undefined;
  const { host, port, anyPortDoes } = metrics;
  const readiness = new SharedCheck(async () => {
    const listening = s3Port();
    return listening === undefined
      ? { code: "starting", reason: "it is starting" }
      : askGateway({ host: gateway.host, port: listening });
  }, processClock());
  const serving = await serveHttp({
    host,
    port,
    whenTaken: anyPortDoes ? "any" : "fail",
    routes: {
      "/metrics": async (request, response) => answerScrape(request, response, { page: await text() }),
      "/healthz": healthRoute(status),
      "/readyz": async (_request, response) => {
        const fault = await readiness.verdict();
        sendJson(response, fault ? { status: "failing", ...fault } : { status: "ready" }, fault ? 503 : 200);
      },
    },
    tls,
    allowsPlaintext: (request) => gateway.allowsHttp || allowsPlaintextDefault(request),
    log,
  });
  log.info("metrics.serving", { url: `${serving.url}/metrics` });
  return serving;
}
