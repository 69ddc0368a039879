/**
 * Reads a byte range of one chunk from any of its replicas, or from the holders of its shards. If one dies, stalls or
 * sends corrupt data, another takes over after the last verified byte.
 */
import { assert, type CancelTimer, type ChunkRef, type NodeFailure, QuorumError } from "@quorumfs/core";
import type { ShardRoute } from "../../cluster/shard-route.js";
import { backoffMs } from "../../retry/backoff.js";
import type { Target } from "../../routing/target.js";
import type { ChunkOwner, TransferContext } from "../context.js";
import { type ChunkSpan, ChunkStream } from "./stream.js";
import { pickHolder } from "./holders.js";

// After this many rounds in which all replicas lack the chunk, it counts as lost.
const missingRoundsMax = 3;
// A refusal is final after this many rounds, about half a second. Until then, a new key may be on its way to the nodes.
const refusedRoundsMax = 5;
// After this long without bytes, another replica is asked as well, and the first to answer wins. No request is
// cancelled for stalling, since our own link may be slow; for the same reason the delay doubles for each further
// replica.
export const stallMs = 2_000;

export interface SpanReadOptions {
  /** For messages: `files/x`. */
  readonly name: string;
  readonly owner: ChunkOwner;
  /** Describes the whole chunk; `span` is the part of it to read. */
  readonly chunkRef: ChunkRef;
  readonly span: ChunkSpan;
  /**
   * For a chunk stored as shards: which nodes hold the span (`direct`), and which would have to rebuild it
   * (`assembling`). Undefined means that the chunk is probably stored as N copies.
   */
  readonly route: ShardRoute | undefined;
  /** The longest time without a byte. */
  readonly timeoutMs: number;
  /** Called when {@link SpanRead.take} has more bytes, or the read has ended or failed. */
  readonly onChange: () => void;
}

export class SpanRead {
  readonly #context: TransferContext;
  readonly #options: SpanReadOptions;
  /** Verified bytes that have not been delivered yet. */
  readonly #readyFragments: Uint8Array[] = [];
  #position: number;
  readonly #streams = new Set<ChunkStream>();
  /** Replicas that were asked in this round. */
  #tried: number[] = [];
  #round = 1;
  readonly #failures = new Map<number, QuorumError>();
  #lastProgressAtMs: number;
  #cancelTimer: CancelTimer | undefined;
  #hasEnded = false;
  /** Whether a second replica was asked before the first one counted as stalled. */
  #hedgedEarly = false;
  error: QuorumError | undefined;

  constructor(context: TransferContext, options: SpanReadOptions) {
    const { chunkRef, span } = options;
    assert(span.offset < span.end && span.end <= chunkRef.bytes, "a span lies outside of its chunk");
    this.#context = context;
    this.#options = options;
    this.#position = span.offset;
    this.#lastProgressAtMs = context.clock.nowMs();
  }

  /** To be called once, after construction. */
  start(): void {
    this.#requestNext();
    this.#checkForStall();
  }

  /** The next verified bytes; undefined if there are none now. */
  take(): Uint8Array | undefined {
    return this.#readyFragments.shift();
  }

  /** Whether all bytes have been taken. */
  get done(): boolean {
    return this.#hasEnded && this.error === undefined && this.#readyFragments.length === 0;
  }

  /** Asks the best replica that was not asked in this round, or begins another round after a pause. */
  #requestNext(): void {
    try {
      const target = this.#pickHolder();
      if (target) this.#open(target);
      else if (this.#streams.size === 0) this.#nextRound();
    } catch (thrown) {
      this.#fail(QuorumError.from(thrown));
    }
  }

  /** The nodes that are not expected to have any part of the chunk. */
  get #nonHolders(): readonly number[] {
    const { chunkRef, route } = this.#options;
    const holders = route ? [route.direct, ...route.assembling].flat() : [];
    const { others } = this.#context.view().chunkReaders(chunkRef.upload, chunkRef.index);
    return others.filter((node) => !holders.includes(node));
  }

  #open({ bulk: peer }: Target): void {
    const { clock } = this.#context;
    const { owner, chunkRef, span } = this.#options;
    this.#tried.push(peer.id);
    const stream: ChunkStream = new ChunkStream({
      peer,
      owner,
      chunkRef,
      span: { offset: this.#position, end: span.end },
      clock,
      onBytes: (bytes) => this.#onBytes(stream, bytes),
      onEnd: (error) => this.#onEnd(stream, error),
    });
    this.#streams.add(stream);
  }

  #onBytes(stream: ChunkStream, bytes: Uint8Array): void {
    const { clock, hedging } = this.#context;
    const nowMs = clock.nowMs();
    // The time that a node takes to assemble a range says little about how fast it serves its own shards.
    const isDirect = ({ peer }: ChunkStream): boolean => this.#options.route?.direct.includes(peer.id) ?? true;
    if (!stream.hasBegun && isDirect(stream)) hedging.recordAnswer(stream.peer, nowMs - stream.sentAtMs, nowMs);
    stream.hasBegun = true;
    for (const other of [...this.#streams]) {
      if (other === stream) continue;
      if (!other.hasBegun && isDirect(other)) hedging.recordLostRace(other.peer, nowMs - other.sentAtMs, nowMs);
      this.#drop(other);
    }
    stream.peer.recordSuccess();
    this.#lastProgressAtMs = nowMs;
    this.#position += bytes.length;
    this.#readyFragments.push(bytes);
    this.#options.onChange();
  }

  #onEnd(stream: ChunkStream, error: QuorumError | undefined): void {
    this.#streams.delete(stream);
    if (error) this.#onFailure(stream, error);
    else this.#end();
  }

  #onFailure({ peer }: ChunkStream, error: QuorumError): void {
    const { clock, log } = this.#context;
    const { name, chunkRef } = this.#options;
    if (!this.#nonHolders.includes(peer.id)) this.#failures.set(peer.id, error);
    log.debug("chunk.read-failed", {
      file: name,
      chunk: chunkRef.index,
      node: peer.id,
      code: error.code,
      error: error.message,
    });
    // A missing or damaged chunk does not count against the node, which can still serve other chunks.
    if (error.code !== "not_found" && error.code !== "corrupt")
      peer.recordFailure(clock.nowMs(), error.details.retryAfterMs);
    if (this.#streams.size === 0) this.#requestNext();
  }

  #isGone(node: number): boolean {
    const waiter = { timeoutMs: this.#options.timeoutMs, hasFailed: (id: number) => this.#failures.has(id) };
    return this.#context.dataNodes.outages.isGone(node, waiter);
  }

  /** After a round: the error to end with, if some holders are gone and the others have said that they cannot help. */
  #outageError(): QuorumError | undefined {
    const { dataNodes, view } = this.#context;
    const { name, chunkRef, route } = this.#options;
    const holders = [
      ...view().chunkReaders(chunkRef.upload, chunkRef.index).replicas.flat(),
      ...(route?.holders ?? []),
    ];
    const gone = holders.filter((node) => this.#isGone(node));
    const lacksShards = route && route.holders.filter((node) => !gone.includes(node)).length < route.scheme.data;
    const cannotHelp = (node: number): boolean => {
      const code = this.#failures.get(node)?.code;
      // A node says `unavailable` if it reaches too few shards to assemble the range.
      return (
        code === "not_found" || (code === "unavailable" && lacksShards === true && dataNodes.target(node)?.tier === 0)
      );
    };
    if (gone.length === 0 || !holders.every((node) => gone.includes(node) || cannotHelp(node))) return undefined;
    const { text, details } = dataNodes.outages.describe(gone);
    const message = `no DataNode can deliver chunk ${chunkRef.index} of ${name}: ${text}`;
    return new QuorumError({ code: "unavailable", message, details });
  }

  #nextRound(): void {
    const { clock, random } = this.#context;
    const refusal = this.#round > refusedRoundsMax ? this.#refusal : undefined;
    const error = refusal ?? this.#outageError();
    if (error) return this.#fail(error);
    if (this.#round > missingRoundsMax && this.#isMissingEverywhere) return this.#fail(this.#giveUpError());
    this.#tried = [];
    this.#cancelTimer?.();
    const pauseMs = Math.min(backoffMs(this.#round, random), this.#remainingMs);
    this.#round += 1;
    this.#cancelTimer = clock.after(pauseMs, () => {
      if (this.#remainingMs <= 0) return this.#fail(this.#giveUpError());
      this.#requestNext();
      if (this.#streams.size > 0) this.#checkForStall();
    });
  }

  /** Watches the open streams for stalls. */
  #checkForStall(): void {
    if (this.#hasEnded || this.#streams.size === 0) return;
    const { clock } = this.#context;
    const nowMs = clock.nowMs();
    // On a slow link, one fragment can take longer than the timeout.
    for (const stream of this.#streams) if (stream.countPartialProgress()) this.#lastProgressAtMs = nowMs;
    if (this.#remainingMs <= 0) return this.#fail(this.#giveUpError());
    // A machine that is off may not refuse a call.
    for (const stream of [...this.#streams]) if (!stream.hasBegun && this.#isGone(stream.peer.id)) this.#drop(stream);
    if (this.#streams.size === 0) this.#requestNext();
    if (this.#streams.size === 0) return;
    let lastActivityMs = -Infinity;
    for (const { lastProgressAtMs } of this.#streams) lastActivityMs = Math.max(lastActivityMs, lastProgressAtMs);
    let hedgeDelayMs = this.#hedgeDelayMs;
    if (nowMs - lastActivityMs >= hedgeDelayMs) {
      this.#hedge(hedgeDelayMs >= stallMs);
      lastActivityMs = nowMs;
      hedgeDelayMs = this.#hedgeDelayMs;
    }
    this.#cancelTimer?.();
    this.#cancelTimer = clock.after(Math.min(lastActivityMs + hedgeDelayMs - nowMs, this.#remainingMs), () =>
      this.#checkForStall(),
    );
  }

  /** How long to wait without data before asking another replica. */
  get #hedgeDelayMs(): number {
    // The short delay applies only once, while a single replica has been asked and has sent nothing yet.
    const [first] = this.#streams;
    if (this.#streams.size > 1 || this.#hedgedEarly || first?.hasBegun !== false)
      return stallMs * 2 ** (this.#streams.size - 1);
    return this.#context.hedging.delayMs(stallMs);
  }

  /**
   * Asks one more replica, if any is left.
   *
   * @param isStalled the current replicas have been silent so long that other reads should avoid them
   */
  #hedge(isStalled: boolean): void {
    const { clock, hedging } = this.#context;
    if (!isStalled) {
      this.#hedgedEarly = true;
      hedging.recordHedge();
    }
    for (const { peer } of isStalled ? this.#streams : []) {
      const { id, address } = peer;
      const message = `DataNode ${id} at ${address} is not sending any data`;
      this.#failures.set(id, new QuorumError({ code: "unavailable", message }));
      peer.recordFailure(clock.nowMs());
    }
    // Exclude only the replicas with open streams, so that one that failed earlier can be asked again.
    this.#tried = [...this.#streams].map(({ peer }) => peer.id);
    const target = this.#pickHolder();
    if (target) this.#open(target);
  }

  /** Passes over the nodes that are gone. */
  #pickHolder(): Target | undefined {
    for (let excluded = this.#tried; ;) {
      const target = pickHolder(this.#context, this.#options, excluded);
      if (!target?.isDown || !this.#isGone(target.id)) return target;
      excluded = [...excluded, target.id];
    }
  }

  /** A replica's refusal of the caller, unless another one has admitted the caller and is only busy. */
  get #refusal(): QuorumError | undefined {
    const errors = [...this.#failures.values()];
    if (errors.some(({ code }) => code === "resource_exhausted")) return undefined;
    return errors.find(({ code }) => code === "permission_denied");
  }

  get #isMissingEverywhere(): boolean {
    const nonHolders = this.#nonHolders;
    const errorCodes = this.#tried
      .filter((node) => !nonHolders.includes(node))
      .map((node) => this.#failures.get(node)?.code);
    // A damaged copy is worth waiting for only if another one can repair it.
    const isOnlyCopy = errorCodes.length === 1 && !this.#options.route;
    const isGone = (code: string | undefined) => code === "not_found" || (isOnlyCopy && code === "corrupt");
    return errorCodes.length > 0 && errorCodes.every(isGone);
  }

  get #remainingMs(): number {
    return this.#lastProgressAtMs + this.#options.timeoutMs - this.#context.clock.nowMs();
  }

  #giveUpError(): QuorumError {
    const { name, chunkRef } = this.#options;
    const waitedMs = this.#context.clock.nowMs() - this.#lastProgressAtMs;
    const failures = [...this.#failures];
    // A node that has not answered yet may have the chunk, or reach shards that the others could not.
    const nonHolders = this.#nonHolders;
    const allHaveAnswered = [...this.#streams].every(
      ({ peer }) => this.#failures.has(peer.id) || nonHolders.includes(peer.id),
    );
    const isDamaged =
      allHaveAnswered &&
      failures.length > 0 &&
      failures.every(([, { code }]) => code === "corrupt" || code === "not_found");
    const nodes: NodeFailure[] = failures.map(([node, { message }]) => ({ node, reason: message }));
    const what = isDamaged ? "has an undamaged copy of" : "can deliver";
    const error = new QuorumError({
      code: isDamaged ? "corrupt" : "unavailable",
      message: `no DataNode ${what} chunk ${chunkRef.index} of ${name}; no progress for ${Math.round(waitedMs)} ms`,
      details: { nodes },
    });
    return this.#context.dataNodes.outages.withMachines(error);
  }

  #fail(error: QuorumError): void {
    this.error = error;
    this.#end();
  }

  #end(): void {
    this.cancel();
    this.#options.onChange();
  }

  #drop(stream: ChunkStream): void {
    this.#streams.delete(stream);
    stream.cancel();
  }

  /** Cancels all requests. Idempotent. */
  cancel(): void {
    this.#hasEnded = true;
    this.#cancelTimer?.();
    for (const stream of [...this.#streams]) this.#drop(stream);
  }
}
