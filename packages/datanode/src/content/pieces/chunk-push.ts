import {
  bulkFragmentBytesMax,
  type CancelSignal,
  type Channel,
  type Clock,
  noop,
  fragmentBytesMax,
  QuorumError,
} from "@quorumfs/core";
import { ChunkServiceService } from "@quorumfs/proto";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import type { ChunkContent } from "../../store/chunks/chunk.js";
import { ProgressWatch } from "./progress-watch.js";

// Generous: a healthy node accepts a chunk within 100 ms, but one that is out of buffer space makes callers wait.
const stallMs = 20_000;

/** A copy or a shard in memory. Its bytes must not change. */
export interface BuiltPiece {
  readonly content: ChunkContent;
  readonly bytes: Uint8Array;
  /** See `ChunkHeader.frees_space`. */
  readonly freesSpace?: boolean;
}

export interface ChunkPushOptions extends BuiltPiece {
  /** The peer's bulk channel. */
  readonly channel: Channel;
  readonly key: ChunkKey;
  readonly clock: Clock;
  readonly signal: CancelSignal;
}

/**
 * Uploads a chunk or a shard to another node, as a client would. Resolves when it is durable there.
 *
 * @throws QuorumError the other node's error: `unavailable` if its layout does not make it a replica, or
 * `resource_exhausted`; `cancelled` by `signal`
 */
export async function pushChunk(options: ChunkPushOptions): Promise<void> {
  const { channel, key, content, bytes, freesSpace, clock, signal } = options;
  const stream = channel.duplex(ChunkServiceService.writeChunk, { signal });
  const steps: ("proceed" | "stored")[] = [];
  let failure: QuorumError | undefined;
  let [isWritable, wake] = [true, noop];
  const fail = (error: QuorumError): void => {
    failure ??= error;
    wake();
  };
  const onStall = () => fail(peerError(`accepted no data for ${stallMs / 1000} s`));
  const watch = new ProgressWatch({ clock, limitMs: stallMs, onStall });
  const until = async (isReached: () => boolean): Promise<void> => {
    watch.wait();
    while (!isReached()) {
      if (failure) throw failure;
      await new Promise<void>((resolve) => (wake = resolve));
    }
  };
  stream.onMessage(({ step }) => {
    if (step) steps.push(step.$case);
    wake();
  });
  stream.onDrain(() => {
    isWritable = true;
    wake();
  });
  stream.onEnd((error) =>
    fail(QuorumError.from(error ?? peerError("closed the transfer before the chunk was stored"))),
  );
  try {
    const { size, checksum: crc32c } = content;
    // Only a shard has `whole`: the size and block checksums of the chunk that it belongs to.
    const whole = content.whole && { size: content.whole.size, blockCrc32c: [...content.whole.blocks] };
    const fragmentBytes = stream.isBulk ? bulkFragmentBytesMax : fragmentBytesMax;
    stream.write({ part: { $case: "header", value: { ...key, size, crc32c, whole, freesSpace } } });
    await until(() => steps.length > 0);
    if (steps.shift() === "stored") return stream.end();
    for (let at = 0; at < bytes.length; at += fragmentBytes) {
      isWritable = stream.write({ part: { $case: "data", value: bytes.subarray(at, at + fragmentBytes) } });
      if (!isWritable) await until(() => isWritable);
    }
    stream.end();
    await until(() => steps.length > 0);
  } catch (thrown) {
    // Only after a failure: cancelling sends a reset, and Node.js closes a connection after many resets.
    stream.cancel();
    throw thrown;
  } finally {
    watch.end();
  }
}

function peerError(what: string): QuorumError {
  return new QuorumError({ code: "unavailable", message: `the other DataNode ${what}` });
}
