/** Decides which writes fit into a quota (docs/design/protocol/content.md, "Quotas"). */
import { pause, QuorumError, type Route, unaryRoute, within } from "@quorumfs/core";
import { type Bucket, type ClaimQuotaRequest, type ClaimQuotaResponse, ClusterServiceService } from "@quorumfs/proto";
import { allowanceOf } from "./quota-ledger.js";
import { measureForLedger, type QuotasOptions } from "./quotas.js";

/** After this, a claim is decided by what is known. Shorter than the DataNodes' timeout. */
const waitMs = 2000;
/** A client that keeps writing to a full bucket makes the cluster measure for at most a fifth of the time. */
const pauseFactor = 4;

export class QuotaClaims {
  readonly #options: QuotasOptions;
  /** By bucket id: ends when the next measurement may begin. */
  readonly #pauses = new Map<number, Promise<void>>();
  /** By bucket id: the measurement that has not begun yet. */
  readonly #upcoming = new Map<number, Promise<unknown>>();
  readonly route: Route = unaryRoute(ClusterServiceService.claimQuota, (request) => this.#answer(request));

  constructor(options: QuotasOptions) {
    this.#options = options;
  }

  async #answer(request: ClaimQuotaRequest): Promise<ClaimQuotaResponse> {
    const { state, ledger, clock } = this.#options;
    const { nodeId, claims } = request;
    const bucket = state.bucket(request.bucket);
    if (bucket?.quotaBytes === undefined) return { fits: claims.map(() => true), allowanceBytes: 0, usedBytes: 0 };
    const { quotaBytes } = bucket;
    const account = ledger.of(bucket.id);
    account.addWritten(request.writtenBytes);
    account.setRunning(nodeId, { bytes: request.runningBytes, nowMs: clock.nowMs() });

    // Only a measurement shows what deletes and overwrites have freed.
    const wantedBytes = claims.reduce((sum, { bytes }) => sum + bytes, 0);
    const lacksRoom = () => (account.usedBytes(clock.nowMs()) ?? Infinity) + wantedBytes > quotaBytes;
    const measure = async () => {
      await this.#measure(bucket);
      if (lacksRoom() && !account.isSettled) await this.#measure(bucket);
    };
    if (!account.measured || (wantedBytes > 0 && lacksRoom())) await within(clock, waitMs, measure(), undefined);

    const nowMs = clock.nowMs();
    const usedBefore = account.usedBytes(nowMs);
    if (usedBefore === undefined)
      throw new QuorumError({ code: "unavailable", message: `bucket ${bucket.name} has not been measured yet` });
    let grantedBytes = 0;
    const fits = claims.map(({ bytes, dryRun }) => {
      const isFitting = usedBefore + grantedBytes + bytes <= quotaBytes;
      if (isFitting && !dryRun) grantedBytes += bytes;
      return isFitting;
    });
    account.setRunning(nodeId, { bytes: request.runningBytes + grantedBytes, nowMs });
    const usedBytes = usedBefore + grantedBytes;
    return { fits, usedBytes, allowanceBytes: allowanceOf({ quotaBytes, usedBytes, nodes: state.members.length }) };
  }

  /** Resolves after a measurement that began after this call. Callers that wait at the same time share it. */
  #measure(bucket: Bucket): Promise<unknown> {
    const { clock, stopping } = this.#options;
    const { id } = bucket;
    return this.#upcoming.getOrInsertComputed(id, () => {
      const measuring = Promise.resolve(this.#pauses.get(id)).then(async () => {
        this.#upcoming.delete(id);
        const beganMs = clock.nowMs();
        await measureForLedger(bucket, this.#options);
        return clock.nowMs() - beganMs;
      });
      const pausing = measuring.then(async (elapsedMs) => {
        await pause(clock, elapsedMs * pauseFactor, stopping);
        if (this.#pauses.get(id) === pausing) this.#pauses.delete(id);
      });
      this.#pauses.set(id, pausing);
      return measuring;
    });
  }
}
