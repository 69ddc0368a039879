/** Audits the healed cluster after the load has stopped. */
import type { QuorumFs } from "@quorumfs/client";
import { type Clock, inlineBytesMax, QuorumError } from "@quorumfs/core";
import type { Operation } from "@quorumfs/workload-generator";
import type { ClusterHealth } from "../bed/health.js";
import { valueOf } from "../load/file-api.js";
import { versionedBucket } from "../load/version-load.js";

const readTimeoutMs = 30_000;

/** Reads every file in full, as one more client. Unreadable files are returned with their errors. */
export async function readAll(options: {
  client: QuorumFs;
  files: readonly string[];
  clock: Clock;
}): Promise<{ readonly reads: readonly Operation[]; readonly unreadable: readonly { file: string; why: string }[] }> {
  const { client, files, clock } = options;
  const reads: Operation[] = [];
  const unreadable: { file: string; why: string }[] = [];
  for (const file of files) {
    const base = { kind: "read" as const, file, client: "audit", startedAt: clock.nowMs() };
    try {
      const { content, file: info } = await client.get(file, { timeoutMs: readTimeoutMs });
      const outcome = { kind: "found", value: valueOf(content), version: info.version } as const;
      reads.push({ ...base, endedAt: clock.nowMs(), outcome });
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      if (code === "not_found") reads.push({ ...base, endedAt: clock.nowMs(), outcome: { kind: "absent" } });
      else unreadable.push({ file, why: `${code}: ${message}` });
    }
  }
  return { reads, unreadable };
}

/** The totals of the final comparison of all replicas. */
export interface Copies {
  /** The number of files, and of their records on all replicas. */
  readonly files: number;
  readonly records: number;
  /** The number of chunk copies and shards, and how many of those are shards. */
  readonly chunks: number;
  readonly shards: number;
}

/**
 * Resolves when all replicas of every file hold its newest version, and every copy or shard of a chunk is on its
 * holder. That includes the internal bucket in which gateways record multipart uploads.
 *
 * @throws QuorumError `unavailable`, naming a file that lacks a copy
 */
export async function compareReplicas(options: { client: QuorumFs; health: ClusterHealth }): Promise<Copies> {
  const { client, health } = options;
  let copies: Copies = { files: 0, records: 0, chunks: 0, shards: 0 };
  await health.until("all replicas hold the same records and chunks", async () => {
    copies = await countCopies(client);
    return true;
  });
  return copies;
}

async function countCopies(client: QuorumFs): Promise<Copies> {
  const { replicas } = await client.status();
  const missingCopyError = (message: string) => new QuorumError({ code: "unavailable", message });
  const copies = { files: 0, records: 0, chunks: 0, shards: 0 };
  for await (const { name, version, size, holders, behind } of client.state({ internal: true })) {
    if (holders.length < replicas || behind.length > 0) {
      throw missingCopyError(`version ${version} of ${name} is only on DataNodes ${holders.join(", ")}`);
    }
    copies.files += 1;
    copies.records += holders.length;
    // Versions share chunks, so their chunks are counted from the version listing instead.
    if (size <= inlineBytesMax || name.startsWith(`${versionedBucket}/`)) continue;
    for (const { node, wanted, held, shardsHeld = 0 } of (await client.explain(name)).chunkHolders) {
      if (held < wanted) throw missingCopyError(`DataNode ${node} holds ${held} of its ${wanted} chunks of ${name}`);
      copies.chunks += held;
      copies.shards += shardsHeld;
    }
  }
  return copies;
}

/** Resolves when the DataNodes hold only the chunks of existing files and versions. */
export async function untilNoOrphanedChunks(options: {
  client: QuorumFs;
  health: ClusterHealth;
  /** The number of chunk copies in the versioned bucket. */
  versionChunks: number;
  timeoutMs: number;
}): Promise<void> {
  const { client, health, versionChunks, timeoutMs } = options;
  let summary = "";
  const holdsOnlyNeededChunks = async (): Promise<boolean> => {
    const neededChunks = (await countCopies(client)).chunks + versionChunks;
    const loads = (await health.nodes()).map(({ load }) => load);
    const sum = (field: "chunks" | "uploadingBytes" | "reclaimableBytes") =>
      loads.reduce((total, load) => total + (load?.[field] ?? 0), 0);
    summary = `${sum("chunks")} chunks held, ${neededChunks} needed, ${sum("uploadingBytes")} bytes of uploads, ${sum("reclaimableBytes")} reclaimable bytes`;
    return sum("chunks") === neededChunks && sum("uploadingBytes") === 0 && sum("reclaimableBytes") === 0;
  };
  try {
    await health.until("the nodes hold exactly the chunks of existing files", holdsOnlyNeededChunks, timeoutMs);
  } catch (thrown) {
    const { code, message } = QuorumError.from(thrown);
    throw new QuorumError({ code, message: `${message}: ${summary}`, cause: thrown });
  }
}
