/**
 * Whether this gateway can serve, by three kinds of evidence, none of which needs a SuperNode:
 *
 * - The DataNodes' answers over its own connections: they accept it, vote, and complete writes on their disks.
 * - A listing, which needs a coordinator that reaches a read quorum of every partition. It counts as a request, so it
 *   runs only for a health check of a cluster with several DataNodes, and after a read has failed.
 * - Its clients' writes. A probe that wrote would need a bucket of its own, and keep every disk busy. Overload counts
 *   like any other failure: only while no write at all succeeds.
 *
 * There are two verdicts. The strict one says whether all files can be served, by the same diagnosis as `status`. Load
 * balancers get the other: whether this gateway is of use. A failure that all gateways share must take none out, or it
 * would become a total one. So a gateway is measured against what the cluster can still serve, and a failed request
 * counts against it only while no partition lacks its quorum.
 *
 * A full cluster is healthy: a load balancer must let the deletes through that make room. So is a gateway whose key
 * service is down: all gateways share that, and plain objects do not need it.
 */
import type { BucketInfo, NodeHealth, QuorumFs, QuorumHealth } from "@quorumfs/client";
import { type Clock, type ErrorCode, isInternalBucket, type Log, QuorumError, within } from "@quorumfs/core";
import { SharedCheck } from "@quorumfs/service/http";
import { KeyServiceError } from "./named-keys.js";
import type { S3Error } from "./s3-error.js";

const probeTimeoutMs = 5000;
/** Load balancers wait a second or two, and nodes that hang delay a probe for longer. */
const readinessWaitMs = 500;
/** A failed request counts for this long, so that a gateway which has lost its clients gets another chance. */
const failureCountsMs = 10_000;
/** Writes fail if those of this many objects have, for this long and without a success. One object may be damaged. */
const failedObjectsMin = 3;
const failingForMsMin = 5000;

/** Overload, a full disk and damage to single objects are not among them. */
const outageCodes: readonly ErrorCode[] = ["unavailable", "quorum_unavailable", "unknown_outcome"];
const objectReads = new Set(["GetObject", "HeadObject"]);
const reads = new Set([...objectReads, "ListObjects", "ListObjectsV2"]);
const writes = new Set(["PutObject", "DeleteObject"]);
/** A part ends with a vote too, and under overload, parts may be all that gets through. */
const provingWrites = new Set([...writes, "UploadPart"]);

/** For anybody, so they name no node, address or path. */
const reasons = {
  locked_out: "the cluster refuses this gateway's certificate or key",
  no_quorum: "too few DataNodes answer",
  disk_fault: "too few DataNodes can write, because a disk hangs or fails",
  reads_fail: "the DataNodes answer, but reads fail",
  writes_fail: "the DataNodes answer, but writes fail",
} as const;

export interface Fault {
  readonly code: keyof typeof reasons;
  readonly reason: string;
  /** For the log and for operators. */
  readonly detail: string;
}

/** What keeps the gateway from serving each kind of request. Whatever stops reads stops writes too. */
export interface Verdict {
  readonly reads?: Fault | undefined;
  readonly writes?: Fault | undefined;
  /** Why requests had better go to another gateway. */
  readonly own?: Fault | undefined;
}

/** What one round of questions to the DataNodes has shown. */
interface Findings extends Verdict {
  /** The requests that were failing before it began. It has found all quorums, so the cause lies elsewhere. */
  readonly unexplained?: Verdict;
}

/** A failed request that counts as evidence. */
export interface Outage {
  readonly operation: string;
  readonly bucket: BucketInfo;
  readonly path: string;
  readonly code: ErrorCode;
}

/** @returns undefined if the failure says nothing about the gateway's health */
export function outageOf(
  operation: string,
  object: Pick<Outage, "bucket" | "path">,
  failure: S3Error,
): Outage | undefined {
  const { cause } = failure;
  if (failure instanceof KeyServiceError || !(cause instanceof QuorumError) || isLackOfSpace(cause)) return undefined;
  const { code } = cause;
  return code === "resource_exhausted" || outageCodes.includes(code) ? { operation, code, ...object } : undefined;
}

export interface HealthOptions {
  readonly fs: Pick<QuorumFs, "buckets" | "checkup" | "layout" | "list">;
  readonly clock: Clock;
  readonly log: Log;
}

export class Health {
  readonly #options: HealthOptions;
  readonly #closing = new AbortController();
  readonly #quorums: SharedCheck<Findings>;
  readonly #listing: SharedCheck<Fault | undefined>;
  #readFailedAtMs = -Infinity;
  /** No object has been read since. */
  #objectReadFailedAtMs = -Infinity;
  /** The writes that have failed since the last success. */
  #failedWrites:
    | { readonly objects: Set<string>; readonly sinceMs: number; lastMs: number; detail: string }
    | undefined;
  #last: Verdict | undefined;

  constructor(options: HealthOptions) {
    this.#options = options;
    this.#quorums = new SharedCheck(() => this.#askDataNodes(), options.clock);
    this.#listing = new SharedCheck(() => this.#list(), options.clock);
  }

  /** Undefined before the first {@link check}. */
  get last(): Verdict | undefined {
    return this.#last;
  }

  /** Cheap to call at any rate, and never rejects. @param isRoutine nobody has asked, so an idle cluster is left alone */
  async check({ isRoutine = false } = {}): Promise<Verdict> {
    const { fs, clock, log } = this.#options;
    const isSuspect = clock.nowMs() - this.#readFailedAtMs < failureCountsMs || this.#listing.last !== undefined;
    const lists = isSuspect || !(isRoutine || fs.layout.hasSingleNode());
    const [quorums, listing] = await Promise.all([
      this.#quorums.verdict(),
      lists ? this.#listing.verdict() : undefined,
    ]);
    const readFault = quorums.reads ?? listing;
    const writeFault = readFault ?? quorums.writes ?? this.#writeFault();
    const verdict = { reads: readFault, writes: writeFault, own: this.#ownFault(quorums) };
    if (verdict.writes?.code !== this.#last?.writes?.code && !this.#closing.signal.aborted) {
      if (verdict.writes) log.warn("s3.unhealthy", { reason: verdict.writes.reason, detail: verdict.writes.detail });
      else log.info("s3.healthy");
    }
    return (this.#last = verdict);
  }

  /** Why this gateway is of no use; undefined if it is. Answers within a second, by older probes if need be. */
  async readiness(): Promise<Fault | undefined> {
    await within(this.#options.clock, readinessWaitMs, this.check({ isRoutine: true }), undefined);
    const findings = this.#quorums.last;
    return findings ? this.#ownFault(findings) : faultOf("no_quorum", "the first probe has not ended");
  }

  noteSuccess(operation: string): void {
    if (objectReads.has(operation)) this.#objectReadFailedAtMs = -Infinity;
    if (this.#failedWrites && provingWrites.has(operation)) this.#failedWrites = undefined;
  }

  noteOutage({ operation, code, ...object }: Outage): void {
    const nowMs = this.#options.clock.nowMs();
    if (reads.has(operation) && code !== "resource_exhausted") {
      this.#readFailedAtMs = nowMs;
      if (objectReads.has(operation)) this.#objectReadFailedAtMs = nowMs;
    }
    if (!writes.has(operation) || this.#isStricterThanAnother(object.bucket)) return;
    const failed = (this.#failedWrites ??= { objects: new Set(), sinceMs: nowMs, lastMs: nowMs, detail: "" });
    if (failed.objects.size < failedObjectsMin) failed.objects.add(`${object.bucket.name}/${object.path}`);
    failed.lastMs = nowMs;
    failed.detail = code;
  }

  /** Ends the probes that are running. Idempotent. */
  close(): void {
    this.#closing.abort();
  }

  /** Such a bucket fails at all gateways at once, and a load balancer would take the other buckets down with it. */
  #isStricterThanAnother(bucket: BucketInfo): boolean {
    const nodesNeeded = ({ readQuorum, writeQuorum }: BucketInfo): number => Math.max(readQuorum, writeQuorum);
    const others = this.#options.fs.buckets.known();
    return others.some((other) => !isInternalBucket(other.name) && nodesNeeded(other) < nodesNeeded(bucket));
  }

  #ownFault(findings: Findings): Fault | undefined {
    const listing = this.#listing.last;
    // With one DataNode, no failure is partial.
    if (this.#options.fs.layout.hasSingleNode())
      return findings.reads ?? listing ?? findings.writes ?? this.#writeFault();
    if (listing?.code === "locked_out") return listing;
    const { own, unexplained } = findings;
    return own ?? (unexplained?.reads && this.#readFault()) ?? (unexplained?.writes && this.#writeFault());
  }

  /** A listing alone proves too little, since it fails if any one partition does. */
  #readFault(): Fault | undefined {
    const isRecent = this.#options.clock.nowMs() - this.#objectReadFailedAtMs < failureCountsMs;
    return isRecent ? this.#listing.last : undefined;
  }

  #writeFault(): Fault | undefined {
    if (!this.#failedWrites) return undefined;
    const { objects, sinceMs, lastMs, detail } = this.#failedWrites;
    const isRecent = this.#options.clock.nowMs() - lastMs < failureCountsMs;
    const isOutage = objects.size >= failedObjectsMin && lastMs - sinceMs >= failingForMsMin;
    return isRecent && isOutage ? faultOf("writes_fail", detail) : undefined;
  }

  async #askDataNodes(): Promise<Findings> {
    const failing = { reads: this.#readFault(), writes: this.#writeFault() };
    const call = { timeoutMs: probeTimeoutMs, signal: this.#closing.signal };
    const { canRead, canWrite, unhealthy, partitions } = await this.#options.fs.checkup.quorums(call);
    if (!canRead || !canWrite) {
      const fault = faultOfNodes(unhealthy, { canRead });
      return { reads: canRead ? undefined : fault, writes: fault, own: isOfUse(partitions) ? undefined : fault };
    }
    if (!this.#quorums.last?.writes) return { unexplained: failing };
    // The quorums are back. Their absence explains what has failed so far.
    this.#failedWrites = undefined;
    this.#objectReadFailedAtMs = -Infinity;
    return {};
  }

  async #list(): Promise<Fault | undefined> {
    const { fs } = this.#options;
    try {
      // Prefer a bucket that needs few DataNodes, and one without an audit log, which could record every probe.
      const buckets = fs.buckets.known().toSorted((a, b) => a.readQuorum - b.readQuorum);
      const bucket = buckets.find(({ audit }) => audit === "off") ?? buckets[0];
      if (!bucket) return undefined;
      const options = {
        prefix: ".health-check/",
        pageSize: 1,
        timeoutMs: probeTimeoutMs,
        signal: this.#closing.signal,
      };
      for await (const _entry of fs.list(bucket.name, options)) break;
      return undefined;
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      if (code === "permission_denied") return faultOf("locked_out", message);
      return outageCodes.includes(code) ? faultOf("reads_fail", message) : undefined;
    }
  }
}

/**
 * Whether it reaches at least half of what the cluster can still serve. It need not reach all: the SuperNodes take
 * seconds to notice a failure, and may have failed too. A gateway that is cut off learns of no failure, so it falls short.
 */
function isOfUse(partitions: QuorumHealth["partitions"]): boolean {
  if (!partitions || partitions.read.reaches === 0) return false;
  return Object.values(partitions).every(({ reaches, have }) => 2 * reaches >= have);
}

/** A refusal for lack of space names the nodes that lack it, also while they still expect to free some. */
function isLackOfSpace({ code, details, cause }: QuorumError): boolean {
  if (details.storageFull) return true;
  if (code === "unknown_outcome") return cause instanceof QuorumError && isLackOfSpace(cause);
  return code === "resource_exhausted" && Boolean(details.nodes?.length);
}

function faultOf(code: Fault["code"], detail: string): Fault {
  return { code, reason: reasons[code], detail };
}

function faultOfNodes(unhealthy: readonly NodeHealth[], { canRead }: { readonly canRead: boolean }): Fault {
  const refusal = unhealthy.find(({ error }) => error?.code === "permission_denied")?.error;
  if (refusal) return faultOf("locked_out", refusal.message);
  const detail = unhealthy.slice(0, 3).map(({ node, error, fault }) => `DataNode ${node}: ${fault ?? error?.message}`);
  const isDisk = canRead && unhealthy.some(({ fault }) => fault !== undefined);
  return faultOf(isDisk ? "disk_fault" : "no_quorum", detail.join("; ") || "the cluster is still forming");
}
