/** The calls of `mc admin info` and `mc quota`. */
import type { NodeInfo, QuorumFs } from "@quorumfs/client";
import { isInternalBucket, Semaphore } from "@quorumfs/core";
import type { Answer } from "../http/answer.js";
import { S3Error } from "../s3-error.js";
import { type AdminCall, type AdminOperation, jsonAnswer } from "./admin-call.js";

/** The SuperNode counts each bucket when it is asked, so a cluster with more buckets reports no totals. */
const countedBucketsMax = 256;
const countsAtOnceMax = 16;

export const clusterOperations: Readonly<Record<string, AdminOperation>> = {
  "GET info": describeCluster,
  async "GET get-bucket-quota"(call) {
    const { quotaBytes } = await call.ask({ task: "get-quota", name: call.parameter("bucket") });
    return jsonAnswer({ quota: quotaBytes, size: quotaBytes, ...(quotaBytes > 0 && { quotatype: "hard" }) });
  },
  async "PUT set-bucket-quota"(call) {
    const fields = await call.json();
    if ((fields.text("quotatype") ?? "hard") !== "hard" || fields.count("rate") + fields.count("requests") > 0) {
      throw new S3Error("NotImplemented", "A quota can only be a hard limit of the size.");
    }
    const quotaBytes = fields.count("size") || fields.count("quota");
    return call.change({ task: "set-quota", name: call.parameter("bucket"), quotaBytes });
  },
};

/** A machine is shown as a server, and a DataNode as one of its drives. */
async function describeCluster(call: AdminCall): Promise<Answer> {
  const { fs, clock } = call.context;
  await call.ask({ task: "info" });
  const status = await fs.status();
  const nodes = status.nodes.filter(({ role }) => role !== "lost");
  const servers = [...new Set(nodes.map(machineOf))].map((endpoint) => {
    const own = nodes.filter((node) => machineOf(node) === endpoint);
    const up = own.find(({ state }) => state !== "down");
    const drives = own.map((node) => driveOf(node, nodes.indexOf(node)));
    const uptime = up ? Math.max(0, Math.floor((clock.wallMs() - up.stateSince.getTime()) / 1000)) : 0;
    return { state: up ? "online" : "offline", endpoint, uptime, version: up?.version, drives, poolNumber: 1 };
  });
  const buckets = status.buckets.map(({ name }) => name).filter((name) => !isInternalBucket(name));
  const onlineDisks = nodes.filter(({ state }) => state !== "down").length;
  return jsonAnswer({
    mode: status.ready ? "online" : "initializing",
    deploymentID: status.clusterId,
    buckets: { count: buckets.length },
    ...(await totalsOf(fs, buckets)),
    backend: {
      backendType: "Erasure",
      onlineDisks,
      offlineDisks: nodes.length - onlineDisks,
      totalSets: [1],
      totalDrivesPerSet: [nodes.length],
    },
    servers,
  });
}

export function machineOf({ machine, address }: NodeInfo): string {
  return machine || address;
}

function driveOf({ address, state, load }: NodeInfo, index: number): object {
  const { diskUsedBytes: usedspace = 0, diskFreeBytes: availspace = 0 } = load ?? {};
  const space = { totalspace: usedspace + availspace, usedspace, availspace };
  const place = { pool_index: 0, set_index: 0, disk_index: index };
  return { endpoint: address, state: state === "down" ? "offline" : "ok", ...space, ...place };
}

export interface Totals {
  readonly objects: { readonly count: number };
  readonly versions: { readonly count: number };
  readonly usage: { readonly size: number };
}

/** @returns undefined if there are too many buckets */
export async function totalsOf(fs: QuorumFs, buckets: readonly string[]): Promise<Totals | undefined> {
  if (buckets.length > countedBucketsMax) return undefined;
  const turns = new Semaphore({ unitsMax: countsAtOnceMax });
  // A bucket may have been deleted meanwhile.
  const histories = await Promise.allSettled(buckets.map((name) => turns.run(() => fs.buckets.usage(name))));
  const latest = histories.flatMap((history) => (history.status === "fulfilled" ? history.value.slice(-1) : []));
  const sum = (field: "files" | "bytes" | "olderVersions" | "olderBytes") =>
    latest.reduce((total, usage) => total + usage[field], 0);
  return {
    objects: { count: sum("files") },
    versions: { count: sum("files") + sum("olderVersions") },
    usage: { size: sum("bytes") + sum("olderBytes") },
  };
}
