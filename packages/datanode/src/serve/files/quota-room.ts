/**
 * This node's share in keeping quotas (docs/design/protocol/content.md, "Quotas"). The leader keeps the account of each
 * bucket. So that small writes need no call to it, it gives each node a small allowance.
 */
import { CancelSource, type Clock, noop, pause, QuorumError } from "@quorumfs/core";
import type { ClaimQuotaRequest, ClaimQuotaResponse, QuotaClaim } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";

/** While no leader answers, this is how soon the node notices that one does again. */
const retryMs = 2000;

/** Outlasts a takeover or a restart. Later, what the node last knew says nothing, since it does not see what is freed. */
const knownRoomMsMax = 60_000;

export interface QuotaRoomOptions {
  readonly ask: (request: Omit<ClaimQuotaRequest, "nodeId">) => Promise<ClaimQuotaResponse>;
  readonly store: Pick<ClusterStore, "view">;
  readonly clock: Clock;
}

export interface CappedBucket {
  readonly id: number;
  readonly name: string;
  readonly quotaBytes: number;
}

/** Call once when the write has ended, with whatever outcome. */
export type EndWrite = () => void;

export class QuotaRoom {
  readonly #options: QuotaRoomOptions;
  /** By bucket id. */
  readonly #shares = new Map<number, QuotaShare>();
  readonly #closing = new CancelSource();

  constructor(options: QuotaRoomOptions) {
    this.#options = options;
  }

  of({ id, name, quotaBytes }: CappedBucket): QuotaShare {
    const { buckets } = this.#options.store.view;
    if (this.#shares.size > buckets.size) {
      const ids = new Set<number>(buckets.keys());
      for (const known of this.#shares.keys()) if (!ids.has(known)) this.#shares.delete(known);
    }
    const share = this.#shares.getOrInsertComputed(id, () => new QuotaShare(name, this.#options, this.#closing));
    share.setQuota(quotaBytes);
    return share;
  }

  close(): void {
    this.#closing.abort();
  }
}

interface Waiting extends QuotaClaim {
  readonly result: PromiseWithResolvers<EndWrite | "refused">;
}

/** Of one bucket. It has at most one call to the leader under way, so that the leader gets its reports in order. */
class QuotaShare {
  readonly #name: string;
  readonly #options: QuotaRoomOptions;
  readonly #closing: CancelSource;
  #quotaBytes = 0;
  /** As of the leader's last answer. */
  #usedBytes = 0;
  #allowanceBytes = 0;
  /** Of writes on the allowance, ended or not, that the leader does not know of. */
  #spentBytes = 0;
  /** Of the writes that the leader has granted, and that have not ended. */
  #runningBytes = 0;
  /** Of the writes that have ended, and that the next call reports. */
  readonly #ended = { spentBytes: 0, grantedBytes: 0 };
  readonly #waiting: Waiting[] = [];
  #isCalling = false;
  #isRetryDue = false;
  /** Undefined while the leader answers. */
  #aloneSinceMs: number | undefined;

  constructor(name: string, options: QuotaRoomOptions, closing: CancelSource) {
    this.#name = name;
    this.#options = options;
    this.#closing = closing;
  }

  setQuota(quotaBytes: number): void {
    if (quotaBytes !== this.#quotaBytes) this.#allowanceBytes = 0;
    this.#quotaBytes = quotaBytes;
  }

  /** Admits a write on the allowance. @returns undefined if that is too small */
  trySpend({ bytes, dryRun }: QuotaClaim): EndWrite | undefined {
    if (bytes === 0) return noop;
    if (bytes > this.#quotaBytes || this.#spentBytes + bytes > this.#allowanceBytes) return undefined;
    if (dryRun) return noop;
    this.#spentBytes += bytes;
    return () => void (this.#ended.spentBytes += bytes);
  }

  /** @throws QuorumError `unavailable` if no leader answers, and the room that this node last knew of is too small */
  async claim(claim: QuotaClaim): Promise<EndWrite | "refused"> {
    if (claim.bytes > this.#quotaBytes) return "refused";
    const end = this.trySpend(claim);
    if (end) return end;
    const result = Promise.withResolvers<EndWrite | "refused">();
    this.#waiting.push({ ...claim, result });
    void this.#call();
    return await result.promise;
  }

  /** Never rejects. */
  async #call(): Promise<void> {
    if (this.#isCalling) return;
    this.#isCalling = true;
    const claims = this.#waiting.splice(0);
    const reported = { ...this.#ended };
    const answer = await this.#options
      .ask({
        bucket: this.#name,
        writtenBytes: reported.spentBytes + reported.grantedBytes,
        runningBytes: this.#runningBytes,
        claims: claims.map(({ bytes, dryRun }) => ({ bytes, dryRun })),
      })
      .catch((thrown: unknown) => QuorumError.from(thrown));
    this.#isCalling = false;
    if (answer instanceof QuorumError) return this.#decideAlone([...claims, ...this.#waiting.splice(0)], answer);
    this.#aloneSinceMs = undefined;
    this.#spentBytes -= reported.spentBytes;
    this.#ended.spentBytes -= reported.spentBytes;
    this.#ended.grantedBytes -= reported.grantedBytes;
    this.#usedBytes = answer.usedBytes;
    this.#allowanceBytes = answer.allowanceBytes;
    for (const [index, claim] of claims.entries())
      claim.result.resolve(answer.fits[index] ? this.#begin(claim) : "refused");
    if (this.#waiting.length > 0 || this.#ended.grantedBytes > 0) void this.#call();
  }

  #begin({ bytes, dryRun }: QuotaClaim): EndWrite {
    if (dryRun) return noop;
    this.#runningBytes += bytes;
    return () => {
      this.#runningBytes -= bytes;
      this.#ended.grantedBytes += bytes;
      void this.#call();
    };
  }

  /** Files are served without a SuperNode. At first, all the room that was left is the allowance, and then there is no limit. */
  #decideAlone(claims: readonly Waiting[], cause: QuorumError): void {
    const nowMs = this.#options.clock.nowMs();
    this.#aloneSinceMs ??= nowMs;
    // A leader of 0.9.0 keeps no account, and only says when the bucket is full.
    const knowsRoom = cause.code !== "unimplemented" && nowMs - this.#aloneSinceMs < knownRoomMsMax;
    this.#allowanceBytes = knowsRoom ? this.#quotaBytes - this.#usedBytes : Infinity;
    const message = `cannot tell whether this write fits into the quota of bucket ${this.#name}: ${cause.message}`;
    for (const claim of claims) {
      const end = this.trySpend(claim);
      if (end) claim.result.resolve(end);
      else
        claim.result.reject(new QuorumError({ code: "unavailable", message, details: { mayHaveRun: false }, cause }));
    }
    if (this.#isRetryDue) return;
    this.#isRetryDue = true;
    void pause(this.#options.clock, retryMs, this.#closing).then(() => {
      this.#isRetryDue = false;
      return this.#closing.aborted ? undefined : this.#call();
    });
  }
}
