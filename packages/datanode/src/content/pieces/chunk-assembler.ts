/**
 * Reads chunks, wherever their copies and shards are. A node that has the wanted blocks serves them from its disk. Any
 * other node fetches them, and decodes those of a missing shard.
 */
import {
  assert,
  blockBytes,
  type CancelSignal,
  checksumOfBlocks,
  dataShardSpan,
  invalidArgument,
  type NodeId,
  type PieceLocation,
  QuorumError,
  sameScheme,
  type Scheme,
  Semaphore,
  shardBytes,
  type ShardId,
  shardsByScheme,
  sizeOfShard,
} from "@quorumfs/core";
import { computeShards, crc32c, encodeShards, plainBuffers, withinMemoryLimit } from "@quorumfs/platform";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import type { ChunkContent, ChunkDigest, ChunkWrite, StoredFragment } from "../../store/chunks/chunk.js";
import type { ChunkLocations } from "./chunk-locations.js";
import type { BuiltPiece } from "./chunk-push.js";
import { mayHaveShards, shardLocationsOf, targetsOf } from "./chunk-targets.js";
import { copyAt, type PiecePeers, type PiecePeersOptions, type ReportedPiece } from "./piece-peers.js";
import { isReadable, searchPieces } from "./piece-search.js";

/** The most chunks assembled at once. Each takes up to 8 MiB. */
const assembliesMax = withinMemoryLimit(8);

/** The search is repeated, because pieces may move or turn out to be damaged before they are read. */
const searchesMax = 3;

/** A chunk in memory, verified. */
export interface WholeChunk {
  readonly bytes: Uint8Array;
  readonly checksum: number;
  readonly blocks: readonly number[];
}

export interface ChunkAssemblerOptions extends Pick<PiecePeersOptions, "chunks" | "store" | "isLocal" | "clock"> {
  readonly pieces: Pick<PiecePeers, "find" | "sources" | "read">;
  readonly locations: Pick<ChunkLocations, "nearestFirst">;
}

/** A range of a chunk. A length of 0 extends to the end of the chunk. */
interface Range {
  readonly offset: number;
  readonly length: number;
}

const wholeRange: Range = { offset: 0, length: 0 };

interface AssemblyOptions {
  /** The chunk's size and checksum, if known. A search ignores pieces that differ. */
  readonly expected?: ChunkContent | undefined;
  /** Pieces that are probably there, which make a search unnecessary. */
  readonly known?: readonly ReportedPiece[];
  readonly signal: CancelSignal;
}

export interface RestoreOptions extends AssemblyOptions {
  /** Opens the write: `ChunkStore.begin` for a piece that is not there, `ChunkStore.replace` for a damaged one. */
  readonly into: (content: ChunkContent) => Promise<"held" | ChunkWrite>;
}

/** Whole blocks of a chunk. */
interface Blocks {
  readonly offset: number;
  readonly data: Uint8Array;
  readonly digest: ChunkDigest;
}

/** One attempt to fill `data` with a chunk's bytes from `offset` on. */
interface Attempt extends Omit<Blocks, "digest"> {
  readonly size: number;
  /** Reads from a piece. */
  readonly read: (piece: ReportedPiece, offset: number, target: Uint8Array) => Promise<readonly number[]>;
}

export class ChunkAssembler {
  readonly #options: ChunkAssemblerOptions;
  readonly #assemblies = new Semaphore({ unitsMax: assembliesMax });

  constructor(options: ChunkAssemblerOptions) {
    this.#options = options;
  }

  /** Works like `ChunkStore.read`. @throws QuorumError as {@link searchPieces} */
  async *read(
    chunk: ChunkKey,
    range: Range,
    { fragmentBytes, signal }: { readonly fragmentBytes: number; readonly signal: CancelSignal },
  ): AsyncGenerator<StoredFragment, void, undefined> {
    let { offset } = range;
    const localRead = this.#readStored(chunk, range, fragmentBytes);
    try {
      for await (const fragment of localRead ?? []) {
        offset = fragment.offset + fragment.data.length;
        yield fragment;
      }
      if (localRead) return;
    } catch (thrown) {
      // The local copy or shard was dropped while it was being read, or is damaged. The rest is assembled below.
      if (QuorumError.from(thrown).code === "invalid_argument") throw thrown;
    }
    const remainingRange = { offset, length: range.length && range.offset + range.length - offset };
    const assemble = () => this.#assemble(chunk, remainingRange, { known: this.#guessPieces(chunk), signal });
    const { offset: start, data, digest } = await this.#assemblies.run(assemble, signal);
    const chunkChecksums = Uint32Array.from(digest.blocks);
    let unsentFragments = Math.ceil(data.length / fragmentBytes);
    const release = (): void => {
      unsentFragments -= 1;
      if (unsentFragments === 0) plainBuffers.giveBack(data);
    };
    for (let at = 0; at < data.length; at += fragmentBytes) {
      const fragment = data.subarray(at, at + fragmentBytes);
      const first = (start + at) / blockBytes;
      const checksums = digest.blocks.slice(first, first + Math.ceil(fragment.length / blockBytes));
      yield { offset: start + at, data: fragment, checksums, chunkChecksums, release };
    }
  }

  /** Assembles the whole chunk in memory. @throws QuorumError as {@link searchPieces} */
  async whole(chunk: ChunkKey, assemblyOptions: AssemblyOptions): Promise<WholeChunk> {
    const assemble = () => this.#assemble(chunk, wholeRange, assemblyOptions);
    const { data, digest } = await this.#assemblies.run(assemble, assemblyOptions.signal);
    return { bytes: data, checksum: checksumOfBlocks(digest), blocks: digest.blocks };
  }

  /**
   * Stores a copy or a shard here, from whichever pieces of its chunk are left. Resolves when it is durable.
   *
   * @throws QuorumError as {@link searchPieces}; what `into` throws; `cancelled` by `signal`
   */
  async restore(key: ChunkKey, options: RestoreOptions): Promise<void> {
    const chunk = { ...key, shard: undefined };
    if (key.shard) {
      for (const { content, bytes } of buildPieces(await this.whole(chunk, options), [key.shard]))
        await complete(await options.into(content), async () => bytes);
      return;
    }
    const known = options.known && isReadable(options.known) ? options.known : await this.#search(chunk, options);
    assert(known[0] !== undefined, "a readable chunk has a piece");
    const expected = { size: known[0].size, checksum: known[0].crc32c };
    // The write comes first: it reserves the memory, and nothing is transferred if the copy is here already.
    const write = await options.into(expected);
    await complete(write, async () => (await this.#assemble(chunk, wholeRange, { ...options, known, expected })).data);
  }

  /** Like {@link restore}, for an `into` that stores the chunk under another key. Tries the nearest replica first. */
  copy(chunk: ChunkKey, options: RestoreOptions & { readonly expected: ChunkContent }): Promise<void> {
    const { store, locations } = this.#options;
    const nearest = mayHaveShards(store.view, chunk) ? [] : locations.nearestFirst(chunk).slice(0, 1);
    return this.restore(chunk, { ...options, known: nearest.map((node) => copyAt(node, options.expected)) });
  }

  /** The shards of the chunk on the holders that are up. */
  async findShards(chunk: ChunkKey, signal: CancelSignal): Promise<readonly ReportedPiece[]> {
    const pieces = await this.#findAt(shardLocationsOf(this.#options.store.view, chunk), chunk, signal);
    return pieces.filter(({ shard }) => shard);
  }

  /** The copies and shards of the chunk on the replicas and holders that are up. */
  findPieces(chunk: ChunkKey, signal: CancelSignal): Promise<readonly ReportedPiece[]> {
    const { view } = this.#options.store;
    return this.#findAt([...targetsOf(view, chunk, 0).copies, ...shardLocationsOf(view, chunk)], chunk, signal);
  }

  async #findAt(locations: readonly PieceLocation<NodeId>[], chunk: ChunkKey, signal: CancelSignal) {
    const { pieces, store } = this.#options;
    const holders = new Set(locations.map(({ node }) => node));
    const answers = await Promise.allSettled(
      [...holders]
        .filter((node) => store.view.nodes.get(node)?.state === "up")
        .map((node) => pieces.find(node, [chunk], { signal })),
    );
    return answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value.pieces : []));
  }

  /** Undefined unless this node has a copy, or a data shard with all blocks of the range. */
  #readStored(chunk: ChunkKey, range: Range, fragmentBytes: number): AsyncIterable<StoredFragment> | undefined {
    const { chunks, store, isLocal } = this.#options;
    if (chunks.pieces.readable(chunk)) return chunks.read(chunk, range, fragmentBytes);
    for (const { node, shard } of shardLocationsOf(store.view, chunk)) {
      const key = { ...chunk, shard };
      // Each shard is stored with the size and the block checksums of its whole chunk.
      const whole = isLocal(node) ? chunks.pieces.readable(key)?.whole : undefined;
      if (!shard || !whole) continue;
      // With one data shard, every shard is a full copy. Other parity shards get a span beyond the chunk's end.
      const span = dataShardSpan(shard.data === 1 ? { ...shard, number: 0 } : shard, whole.size);
      const { start, end } = blocksOf(range, whole.size);
      if (span.offset % blockBytes !== 0 || start < span.offset || end > span.end) continue;
      const fragments = chunks.read(key, { offset: start - span.offset, length: end - start }, fragmentBytes);
      return asPartOfChunk(fragments, span.offset, whole);
    }
    return undefined;
  }

  /** If this node has its shard, the other holders that are up most likely have theirs, and need not be asked first. */
  #guessPieces(chunk: ChunkKey): readonly ReportedPiece[] {
    const { chunks, store, isLocal } = this.#options;
    const locations = shardLocationsOf(store.view, chunk);
    for (const localLocation of locations.filter(({ node }) => isLocal(node))) {
      const whole = chunks.pieces.readable({ ...chunk, shard: localLocation.shard })?.whole;
      if (!whole) continue;
      const content = { size: whole.size, checksum: checksumOfBlocks(whole) };
      const blockCrc32c = [...whole.blocks];
      return locations
        .filter(
          ({ node, shard }) => sameScheme(shard, localLocation.shard) && store.view.nodes.get(node)?.state === "up",
        )
        .map(({ node, shard }) => ({ ...copyAt(node, content), shard, blockCrc32c, kept: true }));
    }
    return [];
  }

  #search(chunk: ChunkKey, { expected, signal }: AssemblyOptions, isThorough = false) {
    return searchPieces({ ...this.#options, view: this.#options.store.view, chunk, expected, isThorough, signal });
  }

  async #assemble(chunk: ChunkKey, range: Range, assemblyOptions: AssemblyOptions): Promise<Blocks> {
    const { pieces, isLocal } = this.#options;
    const { signal } = assemblyOptions;
    let usablePieces = assemblyOptions.known ?? [];
    const read: Attempt["read"] = async (piece, offset, target) => {
      try {
        return await pieces.read(piece.node, { ...chunk, shard: piece.shard }, { offset, target }, signal);
      } catch (thrown) {
        usablePieces = usablePieces.filter((other) => other !== piece);
        throw thrown;
      }
    };
    for (let searches = 0; ;) {
      if (!isReadable(usablePieces)) {
        searches += 1;
        usablePieces = await this.#search(chunk, assemblyOptions, searches > 1);
      }
      const triedPieces = usablePieces.toSorted((a, b) => Number(isLocal(b.node)) - Number(isLocal(a.node)));
      try {
        return await this.#assembleFrom(triedPieces, range, read);
      } catch (thrown) {
        // If no read has failed, the result is wrong. That rules out its copy; of shards, any may be at fault.
        const copy = triedPieces.find(({ shard }) => !shard);
        if (usablePieces.length === triedPieces.length)
          usablePieces = copy ? usablePieces.filter((other) => other !== copy) : [];
        if (signal.aborted || (searches >= searchesMax && !isReadable(usablePieces))) throw thrown;
      }
    }
  }

  async #assembleFrom(pieces: readonly ReportedPiece[], range: Range, read: Attempt["read"]): Promise<Blocks> {
    const copy = pieces.find(({ shard }) => !shard);
    const group = shardsByScheme(pieces).find(({ scheme, shards }) => shards.size >= scheme.data);
    const source = copy ?? group?.shards.values().next().value;
    assert(source !== undefined, "the pieces must suffice to read their chunk");
    const { size } = source;
    const { start, end } = blocksOf(range, size);
    const attempt = { offset: start, data: plainBuffers.take(end - start), size, read };
    if (!copy && group) await fillFromShards(attempt, group.scheme, group.shards);
    const digest = { size, blocks: copy ? await read(copy, start, attempt.data) : source.blockCrc32c };
    const blocks = { offset: start, data: attempt.data, digest };
    if (checksumOfBlocks(digest) === source.crc32c && isIntact(blocks)) return blocks;
    throw new QuorumError({ code: "corrupt", message: "the assembled chunk does not match its checksums" });
  }
}

/**
 * Makes pieces of a chunk whose bytes have been verified.
 *
 * @param shardIds the shards to build, all of one scheme; undefined stands for a copy
 * @throws QuorumError `corrupt`: the parity that was computed does not restore the chunk
 */
export function buildPieces(chunk: WholeChunk, shardIds: readonly (ShardId | undefined)[]): readonly BuiltPiece[] {
  const { bytes, checksum, blocks } = chunk;
  const scheme = shardIds.find((shard) => shard);
  const numbers = shardIds.flatMap((shard) => shard?.number ?? []);
  const shards = scheme && encodeShards(bytes, scheme, numbers);
  return shardIds.map((shard) => {
    if (!shard) return { bytes, content: { size: bytes.length, checksum } };
    const shardData = shards?.get(shard.number);
    assert(shardData !== undefined && sameScheme(shard, scheme), "the wanted shards must have one scheme");
    return {
      bytes: shardData,
      content: { size: shardData.length, checksum: crc32c(shardData), whole: { size: bytes.length, blocks } },
    };
  });
}

/** @param read returns bytes that nothing else uses, so that their memory can be reused */
async function complete(write: "held" | ChunkWrite, read: () => Promise<Uint8Array>): Promise<void> {
  if (write === "held") return;
  try {
    const bytes = await read();
    write.gather(bytes, () => plainBuffers.giveBack(bytes));
    await write.commit();
  } finally {
    await write.discard();
  }
}

/** The whole blocks that overlap a range. @throws QuorumError `invalid_argument` */
function blocksOf({ offset, length }: Range, size: number): { readonly start: number; readonly end: number } {
  if (offset >= size) throw invalidArgument(`the chunk has ${size} bytes, so it has none at offset ${offset}`);
  const end = length === 0 ? size : Math.min(size, Math.ceil((offset + length) / blockBytes) * blockBytes);
  return { start: offset - (offset % blockBytes), end };
}

async function* asPartOfChunk(fragments: AsyncIterable<StoredFragment>, offset: number, { blocks }: ChunkDigest) {
  const chunkChecksums = Uint32Array.from(blocks);
  for await (const fragment of fragments) yield { ...fragment, offset: offset + fragment.offset, chunkChecksums };
}

/**
 * Reads the range from the data shards, and decodes the parts whose shard is missing.
 *
 * @param shards by number, the nearest first; at least as many as the scheme has data shards
 */
async function fillFromShards(
  { offset, data, size, read }: Attempt,
  scheme: Scheme,
  shards: ReadonlyMap<number, ReportedPiece>,
): Promise<void> {
  const bytesPerShard = shardBytes(scheme, size);
  const parts: { readonly number: number; readonly from: number; readonly target: Uint8Array }[] = [];
  for (let at = offset; at < offset + data.length;) {
    const from = at % bytesPerShard;
    const target = data.subarray(at - offset, at - offset + bytesPerShard - from);
    parts.push({ number: Math.floor(at / bytesPerShard), from, target });
    at += target.length;
  }
  const lostParts = parts.filter(({ number }) => !shards.has(number));
  // The range of each shard that decoding needs.
  const from = Math.min(...lostParts.map((part) => part.from));
  const to = Math.max(...lostParts.map((part) => part.from + part.target.length));
  const lengthIn = (number: number) => Math.max(0, Math.min(to, sizeOfShard({ ...scheme, number }, size)) - from);
  const inputs = new Map<number, Uint8Array>();
  const borrowedBuffers: Uint8Array[] = [];
  const reads: Promise<unknown>[] = [];
  const fetch = (number: number, start: number, target: Uint8Array): void => {
    const piece = shards.get(number);
    if (piece && target.length > 0) reads.push(read(piece, start, target));
  };
  for (const part of parts) {
    fetch(part.number, part.from, part.target);
    const isInput = shards.has(part.number) && part.from === from && part.target.length >= lengthIn(part.number);
    if (isInput) inputs.set(part.number, part.target.subarray(0, lengthIn(part.number)));
  }
  for (const number of lostParts.length > 0 ? shards.keys() : []) {
    if (inputs.size >= scheme.data || inputs.has(number)) continue;
    const input = plainBuffers.take(lengthIn(number));
    borrowedBuffers.push(input);
    inputs.set(number, input);
    fetch(number, from, input);
  }
  // Wait for all, so that the next attempt knows of every piece that has failed.
  const failedRead = (await Promise.allSettled(reads)).find((result) => result.status === "rejected");
  if (failedRead) throw failedRead.reason;
  for (const part of lostParts) {
    const alignedInputs = [...inputs].map(([number, input]) => [number, input.subarray(part.from - from)] as const);
    computeShards(scheme, new Map(alignedInputs), new Map([[part.number, part.target]]));
  }
  for (const input of borrowedBuffers) plainBuffers.giveBack(input);
}

function isIntact({ offset, data, digest }: Blocks): boolean {
  for (let at = 0; at < data.length; at += blockBytes) {
    if (crc32c(data.subarray(at, at + blockBytes)) !== digest.blocks[(offset + at) / blockBytes]) return false;
  }
  return true;
}
