/**
 * Collects the evidence for `false-claims.ts` while the faults run. Every second, it writes through each gateway and
 * asks the health checks. It also writes a file with the SDK, and then reads each replica's record of it.
 */
import type { FileState, NodeInfo, QuorumFs } from "@quorumfs/client";
import { type Clock, noop, pause } from "@quorumfs/core";
import { isGreen } from "../adapters/health-check.js";
import { S3Api } from "../adapters/s3-api.js";
import { GreenWatch, type Lack, SyncWatch, toleratedMs } from "../audit/false-claims.js";
import type { ClusterHealth } from "../bed/health.js";
import type { TestBed } from "../bed/test-bed.js";

const everyMs = 1000;
const timeoutMs = 5000;
/** A write through a gateway has failed after `timeoutMs`, but goes on: its success shows that the machine is only slow. */
const slowWriteTimeoutMs = 30_000;
/** Each gateway writes these in turn, so that they are in several partitions, and no write waits for the one before. */
const filesPerGateway = 16;
/** More than a run has DataNodes, each of which may keep one from being written. */
const replicaFiles = 20;
const replicaPrefix = "claims/replicas/";

export interface ClaimProbesOptions {
  readonly bed: TestBed;
  readonly admin: QuorumFs;
  readonly bucket: string;
  readonly clock: Clock;
  readonly onFalseClaim: (what: string) => void;
}

export class ClaimProbes {
  readonly #options: ClaimProbesOptions;
  readonly #stop = new AbortController();
  readonly #loops: readonly Promise<void>[];
  readonly #sync = new SyncWatch();
  /** For each DataNode: its state `up`, against the votes that it stores. */
  readonly #ups = new Map<number, GreenWatch>();
  /** For each gateway, when the last write that it took began. */
  readonly #servedAtMs = new Map<string, number>();
  /** For each of the replicas' files whose last write has succeeded. */
  readonly #acknowledgedAtMs = new Map<string, number>();
  /** For each node that is said to be in sync and does not answer, the first write that it has not shown. */
  #unshown: readonly Lack[] = [];

  constructor(options: ClaimProbesOptions) {
    this.#options = options;
    const gateways = options.bed.s3Endpoints.map((endpoint) => this.#watchGateway(endpoint));
    this.#loops = [...gateways, this.#watchReplicas()];
  }

  /** Resolves when every gateway has taken a write that began after this call. */
  untilGatewaysServe(health: ClusterHealth): Promise<void> {
    const { bed, clock } = this.#options;
    const sinceMs = clock.nowMs();
    const isServing = ({ address }: { readonly address: string }) => (this.#servedAtMs.get(address) ?? 0) >= sinceMs;
    return health.until("every gateway takes writes", async () => bed.s3Endpoints.every(isServing));
  }

  /** Idempotent. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#loops);
  }

  async #watchGateway({ address, checks }: TestBed["s3Endpoints"][number]): Promise<void> {
    const { bed, bucket, clock, onFalseClaim } = this.#options;
    const { signal } = this.#stop;
    const { loadKey: key, tls } = bed.access;
    const api = new S3Api({ api: "s3", gateways: [address], key, authority: tls?.admin.authority }, () => 0);
    const watches = checks.map((url) => ({ url, watch: new GreenWatch() }));
    const noteWrite = (failure: string | undefined): void => {
      const others = bed.s3Endpoints.filter((other) => other.address !== address);
      const isServing = (other: string) => clock.nowMs() - (this.#servedAtMs.get(other) ?? -Infinity) < timeoutMs;
      const isShared = others.length > 0 && !others.some((other) => isServing(other.address));
      for (const { url, watch } of watches) {
        // Readiness says only that this gateway does no worse than the others.
        const isTrue = failure === undefined || (isShared && url.endsWith("/readyz"));
        if (signal.aborted || !watch.noteRequest(isTrue, clock.nowMs())) continue;
        onFalseClaim(`${url} answered 200 for ${toleratedMs / 1000} s while every write failed: ${failure}`);
      }
    };
    const write = async (round: number): Promise<void> => {
      const file = `${bucket}/claims/${address.replace(":", "-")}/${round % filesPerGateway}`;
      const beganAtMs = clock.nowMs();
      const cancelTimer = clock.after(timeoutMs, () => noteWrite("no answer"));
      const { failure } = await api.put({
        ...{ file, content: Buffer.from(`${round}`), condition: undefined, inParts: false },
        ...{ timeoutMs: slowWriteTimeoutMs, onAttempt: async () => undefined },
      });
      cancelTimer();
      if (!failure) this.#servedAtMs.set(address, beganAtMs);
      noteWrite(failure?.code);
    };
    const check = async ({ url, watch }: (typeof watches)[number]): Promise<void> =>
      watch.noteCheck(await isGreen(url, timeoutMs), clock.nowMs());
    for (let round = 0; !signal.aborted; round += 1) {
      // Neither rejects, and the end of a run does not wait for them.
      void Promise.all([write(round), ...watches.map(check)]);
      await pause(clock, everyMs, signal);
    }
    await api.close();
  }

  async #watchReplicas(): Promise<void> {
    const { admin, bucket, clock } = this.#options;
    const { signal } = this.#stop;
    const files = Array.from({ length: replicaFiles }, (_, index) => `${bucket}/${replicaPrefix}${index}`);
    const write = async (file: string): Promise<boolean> => {
      const result = await admin.put(file, `${clock.nowMs()}`, { timeoutMs, signal }).catch(noop);
      if (result) this.#acknowledgedAtMs.set(file, clock.nowMs());
      else this.#acknowledgedAtMs.delete(file);
      return result !== undefined;
    };
    await Promise.all(files.map(write));
    let lacks: readonly Lack[] = [];
    for (let round = 0; !signal.aborted; round += 1) {
      // The first file that a node lacks is not written again, since that would repair it.
      const kept = lacks.filter((lack) => lacks.find(({ node }) => node === lack.node) === lack);
      const free = files.filter((name) => !kept.some(({ file }) => file === name));
      const file = free[round % free.length] ?? "";
      const isWritten = await write(file);
      await pause(clock, everyMs, signal);
      lacks = (await this.#compare(isWritten ? file : undefined).catch(noop)) ?? lacks;
    }
  }

  /** @returns what the replicas lack, oldest first. @throws QuorumError if no SuperNode answers */
  async #compare(newestFile: string | undefined): Promise<readonly Lack[]> {
    const { admin, bucket, clock, onFalseClaim } = this.#options;
    const call = { timeoutMs, signal: this.#stop.signal };
    const claimedAtMs = clock.nowMs();
    const nodes = await admin.nodes(call);
    // This scans the records of every replica, and repairs nothing.
    const query = admin.state({ ...call, bucket, prefix: replicaPrefix });
    const lacks: Lack[] = [];
    let newest: FileState | undefined;
    for await (const state of query) {
      const { name: file, behind } = state;
      const acknowledgedAtMs = this.#acknowledgedAtMs.get(file);
      if (acknowledgedAtMs !== undefined) lacks.push(...behind.map((node) => ({ node, file, acknowledgedAtMs })));
      if (file === newestFile) newest = state;
    }
    const silent = query.summary?.unreachable ?? [];
    if (newestFile)
      this.#judgeUp(nodes, { holders: newest?.holders ?? [], behind: [...(newest?.behind ?? []), ...silent] });
    const inSync = nodes.filter(isSaidToBeInSync).map(({ id }) => id);
    // A node whose disk hangs cannot even show its records. It counts as lacking what was written when that began.
    const unshown = silent
      .filter((node) => inSync.includes(node))
      .flatMap((node) => {
        const first = newestFile === undefined ? undefined : { node, file: newestFile, acknowledgedAtMs: claimedAtMs };
        return this.#unshown.find((lack) => lack.node === node) ?? first ?? [];
      });
    this.#unshown = unshown;
    lacks.push(...unshown);
    lacks.sort((a, b) => a.acknowledgedAtMs - b.acknowledgedAtMs);
    for (const { node, file, acknowledgedAtMs } of this.#sync.noteRound({ inSync, claimedAtMs, lacks })) {
      const seconds = Math.round((claimedAtMs - acknowledgedAtMs) / 1000);
      onFalseClaim(`DataNode ${node} is said to be in sync, but cannot show ${file}, written ${seconds} s ago`);
    }
    return lacks;
  }

  /** @param replicas of the last write, a second after it was acknowledged */
  #judgeUp(nodes: readonly NodeInfo[], replicas: Pick<FileState, "holders" | "behind">): void {
    const { clock, onFalseClaim } = this.#options;
    for (const { id, state } of nodes) {
      const watch = this.#ups.getOrInsertComputed(id, () => new GreenWatch());
      watch.noteCheck(state === "up", clock.nowMs());
      const isStored = replicas.holders.includes(id);
      if ((isStored || replicas.behind.includes(id)) && watch.noteRequest(isStored, clock.nowMs())) {
        onFalseClaim(`DataNode ${id} was said to be up for ${toleratedMs / 1000} s while it stored no write`);
      }
    }
  }
}

/** As `quorumfs wait --in-sync` decides. */
function isSaidToBeInSync({ state, load }: NodeInfo): boolean {
  return state === "up" && load?.sync?.state === "in_sync" && load.sync.joiningPartitions === 0;
}
