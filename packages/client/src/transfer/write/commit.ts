/** The last step of an upload: the vote on the version that references its chunks. */
import {
  backOffMs,
  type Extent,
  firstPageIndex,
  manifestBytesMax,
  type Clock,
  noop,
  pause,
  sameBytes,
  Semaphore,
  QuorumError,
} from "@quorumfs/core";
import type { Mutation, VersionLock } from "@quorumfs/proto";
import { encodeManifest } from "@quorumfs/rpc";
import type { PutCall } from "../../files/file-calls.js";
import type { PutResult } from "../../model/file.js";
import type { OperationTracer } from "../../tracing/operation-tracer.js";
import type { TransferContext, TransferScope } from "../context.js";
import type { Lifetime } from "../lifetime.js";
import { repairChunks } from "./repair.js";
import { freeUpload } from "./unfinished.js";
import type { Upload } from "./upload.js";

export interface CommitOptions extends Pick<PutCall, "hasUnusedChunks" | "keepEncryption" | "ifSameKey"> {
  readonly extents: readonly Extent[];
  readonly size: number;
  readonly etag: Uint8Array;
  /** The hash state saved for a later append; empty if unknown. */
  readonly hashState: Uint8Array;
  readonly attributes: Map<string, string>;
  readonly lock?: VersionLock | undefined;
  readonly keepModifiedAt?: boolean | undefined;
  readonly mutation: Mutation;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly tracer?: OperationTracer | undefined;
  /** The chunk index of the first manifest page, if there are pages. Default: the lowest allowed. */
  readonly firstPage?: number;
  /**
   * Called when chunks of this upload may be missing. Resolves to whether it repaired any. Default:
   * {@link repairChunks}.
   */
  readonly repair?: (ownExtents: readonly Extent[]) => Promise<boolean>;
}

/** @throws QuorumError the same errors as `put` */
export async function commit(context: TransferContext, upload: Upload, options: CommitOptions): Promise<PutResult> {
  const { extents, size, etag, hashState, attributes, lock, mutation, timeoutMs, signal, tracer } = options;
  const { firstPage = firstPageIndex, repair = (extentsToRepair) => repairChunks(context, upload, extentsToRepair) } =
    options;
  const { name, upload: id, lifetime } = upload.options;
  let bytes = encodeManifest({ extents, hashState });
  // The extents that this upload has stored share its id object. Any others come from the file's current version.
  const ownExtents = extents.filter((extent) => extent.upload === id);
  if (bytes.length > manifestBytesMax) {
    // A manifest that is too large for a record is stored as chunks.
    const pages = await upload.writeBytes(encodeManifest({ extents, hashState: new Uint8Array(0) }), firstPage);
    bytes = encodeManifest({ extents: [], pages, hashState });
    ownExtents.push(pages);
  }
  let mayBeUnused = false;
  const call: PutCall = {
    body: { kind: "manifest", bytes, size, etag },
    attributes,
    lock,
    keepModifiedAt: options.keepModifiedAt,
    keepEncryption: options.keepEncryption,
    ifSameKey: options.ifSameKey,
    receipts: upload.receipts,
    hasUnusedChunks: options.hasUnusedChunks,
    mutation: sameBytes(id, mutation.requestId) ? mutation : { ...mutation, upload: id },
    onUnusedUpload: () => (mayBeUnused = true),
    timeoutMs,
    signal,
    tracer,
    repair: () => repair(ownExtents),
  };
  const result = await context.commitTurns.run({ lifetime, timeoutMs }, () => context.calls.put(name, call));
  if (mayBeUnused) await freeUpload(context, upload.options);
  return result;
}

/** Well below the queue length at which the client starts refusing operations, so that reads still get in. */
const turnsMax = 64;
/** A vote that is stuck, or is repairing chunks, passes its turn on after this time. */
const turnMsMax = 5_000;

/**
 * Queues the votes that end a client's uploads. A thousand at once would time out or be refused as overload, and each
 * such failure wastes a whole upload. A vote's timeout starts with its turn.
 */
export class CommitTurns {
  readonly #clock: Clock;
  readonly #turns = new Semaphore({ unitsMax: turnsMax });
  #succeededAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @throws QuorumError what `vote` throws, or the error that ended the lifetime before it began */
  async run<Result>(scope: TransferScope, vote: () => Promise<Result>): Promise<Result> {
    const freeTurn = this.#turns.tryAcquire();
    const turn = freeTurn ? undefined : this.#turns.acquire();
    const passOn = freeTurn ?? ((): void => void turn?.then((release) => release()));
    let cancelTimer = noop;
    try {
      if (turn) await this.#wait(turn, scope);
      scope.lifetime.check();
      cancelTimer = this.#clock.after(turnMsMax, passOn);
      const result = await vote();
      this.#succeededAtMs = this.#clock.nowMs();
      return result;
    } finally {
      cancelTimer();
      passOn();
    }
  }

  /** Also ends once no vote has succeeded for `timeoutMs`, so that in an outage each upload soon gets its error. */
  async #wait(turn: Promise<unknown>, { lifetime, timeoutMs }: TransferScope): Promise<void> {
    let cancelTimer = noop;
    const stalled = new Promise<void>((resolve) => {
      const check = (): void => {
        const remainingMs = this.#succeededAtMs + timeoutMs - this.#clock.nowMs();
        if (remainingMs <= 0) resolve();
        else cancelTimer = this.#clock.after(Math.ceil(remainingMs), check);
      };
      cancelTimer = this.#clock.after(timeoutMs, check);
    });
    await lifetime.race(Promise.race([turn, stalled])).finally(() => cancelTimer());
  }
}

// The first pause averages one round trip; the longest gives twenty other writers time to finish one write each.
const conflictBackOff = { firstMs: 8, longestMs: 1000 };

/**
 * Lets other writers finish, after a conditional change has lost a race and must start again.
 * @param round how many races were lost, from 1
 */
export async function backOffAfterConflict(
  { clock, random }: Pick<TransferContext, "clock" | "random">,
  lifetime: Lifetime,
  round: number,
): Promise<void> {
  await lifetime.race(pause(clock, random.fraction() * backOffMs(round, conflictBackOff)));
}

export function contentionError(name: string, timeoutMs: number, cause: QuorumError): QuorumError {
  const message = `other clients kept changing ${name} for ${timeoutMs} ms; try again later`;
  return new QuorumError({ code: "unavailable", message, cause });
}
