import { type CancelSignal, type NodeId, QuorumError } from "@quorumfs/core";
import { crc32c } from "@quorumfs/platform";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import type { ChunkContent, ChunkWrite } from "../../store/chunks/chunk.js";
import type { ChunkAssembler } from "./chunk-assembler.js";
import { buildPieces } from "./build-pieces.js";
import type { ChunkPeers } from "./chunk-peers.js";
import type { ChunkPlaces } from "./chunk-places.js";
import { uploadName } from "./upload-name.js";

/**
 * Where the bytes go: `ChunkStore.begin` for a chunk that is not there, `ChunkStore.replace` for a damaged one.
 *
 * @returns "held" if the chunk is already durable here, so that nothing has to be written
 */
export type FetchTarget = (content: ChunkContent, signal: CancelSignal) => Promise<"held" | FetchWrite>;
type FetchWrite = Omit<ChunkWrite, "gather" | "flush">;

export interface FetchOptions {
  readonly into: FetchTarget;
  /** The expected size and checksum. If omitted, the other replicas' reports are used. */
  readonly expected?: ChunkContent;
  /** A node that has just reported `expected`: it is read first, without asking it again. */
  readonly from?: NodeId;
  readonly signal: CancelSignal;
}

type Assembler = Pick<ChunkAssembler, "mayHaveShards" | "whole">;

interface Source {
  readonly node: NodeId;
  readonly content: ChunkContent;
}

/** Why a node could not be reached, if any failed. */
interface FirstFailure {
  reason: unknown;
}

/** Copies a chunk from another replica that has it intact, or else from any node that does. */
export class ChunkFetch {
  readonly #peers: Pick<ChunkPeers, "stat" | "read">;
  readonly #places: Pick<ChunkPlaces, "nearestFirst" | "elsewhere">;
  readonly #isLocal: (node: NodeId) => boolean;
  readonly #assembler: Assembler | undefined;

  constructor(options: {
    readonly peers: Pick<ChunkPeers, "stat" | "read">;
    readonly places: Pick<ChunkPlaces, "nearestFirst" | "elsewhere">;
    readonly isLocal: (node: NodeId) => boolean;
    readonly assembler?: Assembler;
  }) {
    this.#assembler = options.assembler;
    this.#peers = options.peers;
    this.#places = options.places;
    this.#isLocal = options.isLocal;
  }

  /**
   * Resolves when the chunk is durable here.
   *
   * @throws QuorumError `not_found`: no other replica has it; `unavailable`: none could be read; what `into` throws;
   *   `cancelled` by `signal`
   */
  async fetch(key: ChunkKey, options: FetchOptions): Promise<void> {
    const { signal } = options;
    let failure: QuorumError | undefined;
    const firstFailure: FirstFailure = { reason: undefined };
    for await (const source of this.#sources(key, options, firstFailure)) {
      try {
        await this.#fetchFrom(source, key, options);
        return;
      } catch (thrown) {
        failure = QuorumError.from(thrown);
        if (signal.aborted || failure.code === "resource_exhausted") throw failure;
      }
    }
    if (failure) throw failure;
    // A node that did not answer may have the chunk.
    if (firstFailure.reason !== undefined) throw unreachableError(key, firstFailure.reason);
    throw new QuorumError({ code: "not_found", message: `no other DataNode has ${nameOf(key)}` });
  }

  /**
   * Like {@link restore}, for an `into` that stores the chunk under another key. Tries the nearest replica first, which
   * may be this node.
   */
  copy(key: ChunkKey, options: Required<Omit<FetchOptions, "from">>): Promise<void> {
    const [from] = this.#places.nearestFirst(key);
    return this.restore(key, from === undefined ? options : { ...options, from });
  }

  /** Like {@link fetch}, but the chunk may exist only as shards, and `key` may be that of a shard. */
  async restore(key: ChunkKey, options: FetchOptions): Promise<void> {
    if (!this.#assembler?.mayHaveShards(key)) return this.fetch(key, options);
    const { into, expected, signal } = options;
    const whole = await this.#assembler.whole({ ...key, shard: undefined }, { expected, signal });
    for (const { content, bytes } of buildPieces(whole, [key.shard])) {
      const write = await into(content, signal);
      if (write === "held") return;
      await write.write(bytes);
      await write.commit();
    }
  }

  /** Yields the nodes that have the chunk, with what each reports. Queries more nodes only if earlier ones fail. */
  async *#sources(
    key: ChunkKey,
    { expected, from, signal }: FetchOptions,
    firstFailure: FirstFailure,
  ): AsyncGenerator<Source> {
    if (from !== undefined && expected) yield { node: from, content: expected };
    const remoteNodes = (nodes: readonly NodeId[]) => nodes.filter((node) => !this.#isLocal(node) && node !== from);
    for (const nodes of [this.#places.nearestFirst(key), this.#places.elsewhere(key)]) {
      const { sources, failure } = await this.#findSources(remoteNodes(nodes), key, signal);
      firstFailure.reason ??= failure;
      for (const source of sources) if (!expected || isSame(source.content, expected)) yield source;
    }
  }

  async #findSources(
    nodes: readonly NodeId[],
    { owner, upload, index }: ChunkKey,
    signal: CancelSignal,
  ): Promise<{ readonly sources: readonly Source[]; readonly failure: unknown }> {
    const ranges = [{ upload, first: index, count: 1 }];
    const answers = await Promise.allSettled(
      nodes.map(async (node) => {
        const [content] = await this.#peers.stat(node, owner, ranges, { renew: false, signal });
        return content && { node, content };
      }),
    );
    return {
      sources: answers.flatMap((answer) => (answer.status === "fulfilled" && answer.value ? [answer.value] : [])),
      failure: answers.find((answer) => answer.status === "rejected")?.reason,
    };
  }

  async #fetchFrom({ node, content }: Source, key: ChunkKey, { into, signal }: FetchOptions): Promise<void> {
    const write = await into(content, signal);
    if (write === "held") return;
    try {
      await this.#copy(key, { node, content, write, signal });
      await write.commit();
    } catch (thrown) {
      await write.discard();
      throw thrown;
    }
  }

  async #copy(
    key: ChunkKey,
    source: {
      readonly node: NodeId;
      readonly content: ChunkContent;
      readonly write: FetchWrite;
      readonly signal: CancelSignal;
    },
  ): Promise<void> {
    const { node, content, write, signal } = source;
    let checksum = 0;
    for await (const bytes of this.#peers.read(node, key, { offset: 0, length: content.size }, signal)) {
      checksum = crc32c(bytes, checksum);
      await write.write(bytes);
    }
    if (checksum === content.checksum) return;
    throw new QuorumError({ code: "corrupt", message: `DataNode ${node} sent the wrong bytes for ${nameOf(key)}` });
  }
}

function isSame(a: ChunkContent, b: ChunkContent): boolean {
  return a.size === b.size && a.checksum === b.checksum;
}

function nameOf({ upload, index }: ChunkKey): string {
  return `chunk ${index} of upload ${uploadName(upload)}`;
}

function unreachableError(key: ChunkKey, thrown: unknown): QuorumError {
  const { message } = QuorumError.from(thrown);
  return new QuorumError({
    code: "unavailable",
    message: `no replica could deliver ${nameOf(key)}: ${message}`,
    cause: thrown,
  });
}
