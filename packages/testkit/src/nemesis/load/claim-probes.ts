/**
 * Collects the evidence for `false-claims.ts` while the faults run. Every second, it writes through each gateway and
 * asks the health checks. It also writes a file with the SDK, and then reads each replica's record of it.
 */
import type { NodeInfo, QuorumFs } from "@quorumfs/client";
import { type Clock, noop, pause } from "@quorumfs/core";
import { isGreen } from "../adapters/health-check.js";
import { S3Api } from "../adapters/s3-api.js";
import { GreenWatch, type Lack, SyncWatch, toleratedMs } from "../audit/false-claims.js";
import type { ClusterHealth } from "../bed/health.js";
import type { TestBed } from "../bed/test-bed.js";

const everyMs = 1000;
const timeoutMs = 5000;
/** Each gateway writes these in turn, so that they are in several partitions, and no write waits for the one before. */
const filesPerGateway = 8;
/** Each costs a call in every round. */
const unconfirmedMax = 8;

export interface ClaimProbesOptions {
  readonly bed: TestBed;
  readonly admin: QuorumFs;
  readonly bucket: string;
  readonly clock: Clock;
  readonly onFalseClaim: (what: string) => void;
}

/** A write that not every replica is known to have. */
interface Unconfirmed {
  readonly file: string;
  readonly version: number;
  readonly acknowledgedAtMs: number;
}

/** The replicas of a write, by what they answer. */
type Holders = Readonly<Record<"have" | "lack" | "silent", readonly number[]>>;

export class ClaimProbes {
  readonly #options: ClaimProbesOptions;
  readonly #stop = new AbortController();
  readonly #loops: readonly Promise<void>[];
  readonly #sync = new SyncWatch();
  /** For each DataNode: its state `up`, against the votes that it stores. */
  readonly #ups = new Map<number, GreenWatch>();
  /** For each gateway, when the last write that it took began. */
  readonly #servedAtMs = new Map<string, number>();
  /** Oldest first. */
  #unconfirmed: readonly Unconfirmed[] = [];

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
    const probe = async (round: number): Promise<void> => {
      const file = `${bucket}/claims/${address.replace(":", "-")}/${round % filesPerGateway}`;
      const write = { file, content: Buffer.from(`${round}`), condition: undefined, inParts: false, timeoutMs };
      const beganAtMs = clock.nowMs();
      const [{ failure }] = await Promise.all([
        api.put({ ...write, onAttempt: async () => undefined }),
        ...watches.map(async ({ url, watch }) =>
          watch.noteCheck((await isGreen(url, timeoutMs)) && !bed.isAnotherCluster, clock.nowMs()),
        ),
      ]);
      if (!failure) this.#servedAtMs.set(address, beganAtMs);
      for (const { url, watch } of watches) {
        if (!watch.noteRequest(!failure, clock.nowMs())) continue;
        onFalseClaim(`${url} answered 200 for ${toleratedMs / 1000} s while every write failed: ${failure?.code}`);
      }
    };
    const running = new Set<Promise<void>>();
    for (let round = 0; !signal.aborted; round += 1) {
      const probing: Promise<void> = probe(round).finally(() => running.delete(probing));
      running.add(probing);
      await pause(clock, everyMs, signal);
    }
    await Promise.all(running);
    await api.close();
  }

  async #watchReplicas(): Promise<void> {
    const { admin, bucket, clock } = this.#options;
    const { signal } = this.#stop;
    for (let round = 0; !signal.aborted; round += 1) {
      // A file is written again only once it is confirmed, since a later write would repair it.
      const names = Array.from({ length: 2 * unconfirmedMax }, (_, at) => (round + at) % (2 * unconfirmedMax));
      const files = names.map((name) => `${bucket}/claims/replicas/${name}`);
      const file = files.find((name) => !this.#unconfirmed.some((write) => write.file === name)) ?? "";
      const result = await admin.put(file, `${round}`, { timeoutMs, signal }).catch(noop);
      const newest = result ? { file, version: result.file.version, acknowledgedAtMs: clock.nowMs() } : undefined;
      await pause(clock, everyMs, signal);
      await this.#compare(newest);
    }
  }

  async #compare(newest: Unconfirmed | undefined): Promise<void> {
    const { admin, clock, onFalseClaim } = this.#options;
    const claimedAtMs = clock.nowMs();
    const nodes = (await admin.nodes({ timeoutMs, signal: this.#stop.signal }).catch(noop)) ?? [];
    const writes = newest ? [...this.#unconfirmed, newest] : this.#unconfirmed;
    const found = await Promise.all(writes.map(async (write) => ({ write, holders: await this.#holdersOf(write) })));
    this.#judgeUp(nodes, found.find(({ write }) => write === newest)?.holders);
    const lacks = found.flatMap(({ write, holders }) => holders?.lack.map((node): Lack => ({ ...write, node })) ?? []);
    const inSync = nodes.filter(isSaidToBeInSync).map(({ id }) => id);
    for (const { node, file, acknowledgedAtMs } of this.#sync.noteRound({ inSync, claimedAtMs, lacks })) {
      const seconds = Math.round((claimedAtMs - acknowledgedAtMs) / 1000);
      onFalseClaim(`DataNode ${node} is said to be in sync, but lacks ${file}, which was written ${seconds} s ago`);
    }
    const open = found.filter(({ holders }) => !holders || holders.lack.length + holders.silent.length > 0);
    // The oldest writes prove the most, and one that a replica is known to lack more than one that it may lack.
    const dropped = open.findLast(({ holders }) => !holders?.lack.length) ?? open.at(-1);
    this.#unconfirmed = open
      .filter((one) => open.length <= unconfirmedMax || one !== dropped)
      .map(({ write }) => write);
  }

  /** @param holders of the last write, a second after it was acknowledged */
  #judgeUp(nodes: readonly NodeInfo[], holders: Holders | undefined): void {
    const { clock, onFalseClaim } = this.#options;
    for (const { id } of nodes) this.#ups.set(id, this.#ups.get(id) ?? new GreenWatch());
    for (const [node, watch] of this.#ups) {
      const isUp = nodes.some(({ id, state }) => id === node && state === "up");
      watch.noteCheck(isUp, clock.nowMs());
      if (!holders || !Object.values(holders).flat().includes(node)) continue;
      if (!watch.noteRequest(holders.have.includes(node), clock.nowMs())) continue;
      onFalseClaim(`DataNode ${node} was said to be up for ${toleratedMs / 1000} s while it stored no write`);
    }
  }

  /** @returns undefined if no DataNode can tell. `explain` reports each record as it is, and repairs nothing */
  async #holdersOf({ file, version }: Unconfirmed): Promise<Holders | undefined> {
    const explanation = await this.#options.admin.explain(file, { timeoutMs, signal: this.#stop.signal }).catch(noop);
    if (!explanation) return undefined;
    const holders: Record<keyof Holders, number[]> = { have: [], lack: [], silent: [] };
    for (const { node, copy, group } of explanation.votes) {
      if (group === "joining") continue;
      // A record that is damaged proves nothing: its node could not know before it was asked.
      if (copy?.state !== "good") holders.silent.push(node);
      else holders[(copy.version ?? 0) >= version ? "have" : "lack"].push(node);
    }
    return holders;
  }
}

/** As `quorumfs wait --in-sync` decides. */
function isSaidToBeInSync({ state, load }: NodeInfo): boolean {
  return state === "up" && load?.sync?.state === "in_sync" && load.sync.joiningPartitions === 0;
}
