/**
 * The queue of chunks that this node has to review (PROTOCOL.md, "Keeping chunks in place"). The table `chunk-debts` is
 * part of the storage format:
 *
 *     lane (u8), time (f64, high byte first), chunk → the `TaskState`, as JSON, with a boolean for each cause
 *     "c", chunk                                    → its lane and time
 *
 * The rows need no checksum, since they only make this node look at the chunk.
 */
import { Buffer } from "node:buffer";
import { type BucketId, type Clock, comparePaths, noop } from "@quorumfs/core";
import type { ChunkIndex } from "../chunk-index.js";
import { type ChunkKey, chunkKeyBytes, chunkKeyOf, indexedPartOf, ownerKeyBytes, uploadPartOf } from "../chunk-key.js";
import type { ChunkContent } from "../chunk.js";
import type { IndexChange } from "../index-change.js";
import { pageOf, prefixRange, type RowEntry } from "../row-range.js";
import { isValidOwner } from "./task-row.js";

/** Their positions are stored. */
const lanes = ["no-spare", "new", "stuck", "young", "lost", "one-spare", "more-spare", "protected"] as const;
type Lane = (typeof lanes)[number];
/** Chunks in these lanes wait to be looked at. */
export const waitingLanes = ["new", "stuck", "young", "lost"] as const;
/** Chunks in these wait for work, by how many more pieces they can lose. */
export const workLanes: readonly Lane[] = ["no-spare", "one-spare", "more-spare", "protected"];

/** Why a chunk may be in the queue, and the field that says so in its row. */
const causeFields = [
  // A piece of it may belong here.
  ["missing", "isMissing"],
  // An old replica of a partition that this node is joining has it.
  ["listed", "isListed"],
  ["damaged", "isDamaged"],
  // Its copy is here, but its partition has moved away.
  ["foreign", "isForeign"],
  // No running node could deliver it, so this node does not wait for it.
  ["lost", "isLost"],
  // Its placement has changed, and nobody has looked at it yet, or its upload is open and lacks pieces.
  ["swept", "isSwept"],
  // Another holder wants it coded now.
  ["requested", "isRequested"],
] as const;
export type Cause = (typeof causeFields)[number][0];

/** Why a chunk is in the queue, and what it adds to this node's status. */
export interface TaskState {
  /** Empty if the chunk only has to be coded. */
  readonly causes: ReadonlySet<Cause>;
  /** The reviews in a row that have left it unfinished. */
  readonly attempts?: number | undefined;
  /** Since when there has been work to do, by the wall clock. */
  readonly sinceMs?: number | undefined;
  readonly waitingBytes?: number;
  readonly convertingBytes?: number;
  readonly leavingBytes?: number;
  /** Set if it has lost pieces, and this node is the one to report that. */
  readonly degraded?: { readonly spare: number; readonly bytes: number } | undefined;
  /** Changes with each new cause, so that a review that began earlier cannot end the task. */
  readonly stamp?: number | undefined;
}

/** Whether the task has any of these causes. */
export function hasCause({ causes }: TaskState, ...wanted: readonly Cause[]): boolean {
  return wanted.some((cause) => causes.has(cause));
}

interface TaskChange extends Pick<TaskState, "convertingBytes"> {
  readonly cause: Cause | undefined;
  readonly ends?: readonly Cause[];
}

export interface Filing {
  readonly lane: Lane;
  /** When it entered the lane; in `young`, when it leaves. */
  readonly atMs: number;
  readonly state: TaskState;
}

export interface ChunkTask extends Filing {
  readonly chunk: ChunkKey;
}

/** The paths of a bucket that begin with `prefix`, after `after`, up to and including `until` unless that is empty. */
export interface PathRange {
  readonly bucket: BucketId;
  readonly prefix: string;
  readonly after: string;
  readonly until: string;
}

/** A few milliseconds of work, and at most 256 KiB of paths. */
const examinedFilesMax = 256;

const positionBytes = 9;
const indexPrefix = Buffer.from("c");

/** Whether a piece is known to be missing here. Until its first review, it may be on its way, or not be needed. */
function isLacking({ lane, state }: Pick<Filing, "lane" | "state">): boolean {
  return (
    hasCause(state, "damaged", "lost") || (hasCause(state, "missing") && (lane !== "new" || (state.attempts ?? 0) > 0))
  );
}

/** What a task adds to the totals: for each counter, the amount and the group in which it counts. */
function amountsOf({ lane, state }: Filing, partition: number) {
  const { waitingBytes = 0, convertingBytes = 0, leavingBytes = 0, sinceMs = 0, degraded } = state;
  const isLost = hasCause(state, "lost");
  return [
    ["all", 1, 0],
    ["stuck", Number(lane === "stuck"), 0],
    ["retrying", Number((state.attempts ?? 0) > 0), 0],
    ["owed", Number(!isLost && hasCause(state, "missing", "damaged")), 0],
    ["listed", Number(!isLost && hasCause(state, "listed")), partition],
    ["foreign", Number(!isLost && hasCause(state, "foreign")), partition],
    ["lost", Number(isLost), 0],
    ["lacking", Number(isLacking({ lane, state })), 0],
    ["swept", Number(hasCause(state, "swept")), 0],
    ["waitingBytes", waitingBytes, 0],
    ["convertingBytes", convertingBytes, 0],
    ["leavingBytes", leavingBytes, 0],
    ["conversions", Number(convertingBytes + leavingBytes > 0), Math.floor(sinceMs / 1000)],
    ["degradedChunks", degraded ? 1 : 0, degraded?.spare ?? 0],
    ["degradedBytes", degraded?.bytes ?? 0, degraded?.spare ?? 0],
  ] as const;
}

type Counter = ReturnType<typeof amountsOf>[number][0];

export interface OwedChunksOptions {
  readonly index: ChunkIndex;
  readonly clock: Clock;
  readonly partitionOf: (upload: Uint8Array, index: number) => number;
  readonly belongsHere: (upload: Uint8Array, index: number) => boolean;
  readonly hasStore: (bucket: BucketId) => boolean;
  /** Whether this shard of a chunk of that size belongs on this node. */
  readonly holdsShard?: ((shard: ChunkKey, chunkBytes: number) => boolean) | undefined;
}

export class OwedChunks {
  readonly #options: OwedChunksOptions;
  /** Covers durable rows only. */
  readonly #totals = new Map<Counter, Map<number, number>>();
  #listener: (cause: Cause | undefined) => void = noop;

  constructor(options: OwedChunksOptions) {
    this.#options = options;
  }

  /** Call it once, before the first change. */
  async load(): Promise<void> {
    const { index } = this.#options;
    for await (const row of index.scan(index.tables.tasks, { start: Buffer.of(0), end: indexPrefix }))
      this.#count(decode(row), 1);
  }

  /** A counter's totals by group, without those that are 0. */
  groups(counter: Counter): ReadonlyMap<number, number> {
    return this.#totals.get(counter) ?? new Map();
  }

  count(counter: Counter): number {
    return [...this.groups(counter).values()].reduce((sum, amount) => sum + amount, 0);
  }

  /** Called when a new cause is durable. At most one listener. */
  onOwed(listener: (cause: Cause | undefined) => void): void {
    this.#listener = listener;
  }

  /** Adds a cause to these chunks' tasks, and ends their wait. Resolves when that is durable. */
  async owe(chunks: readonly ChunkKey[], cause: Cause): Promise<void> {
    if (chunks.length === 0) return;
    await this.#options.index.change((change) => {
      for (const chunk of chunks) this.#add(change, indexedPartOf(chunkKeyBytes(chunk)), { cause });
    });
  }

  /** A KEEP names a chunk that belongs here and is missing. */
  onMissing(change: IndexChange, chunkKey: Buffer): void {
    if (!this.#find(change, chunkKey)?.state.causes.has("missing")) this.#add(change, chunkKey, { cause: "missing" });
  }

  /** A piece was stored, or a KEEP has named it. Once it is kept, it may have to be coded or handed over. */
  onPiece(change: IndexChange, pieceKey: Buffer, bytes: number): void {
    const [piece, chunkKey] = [chunkKeyOf(pieceKey), indexedPartOf(pieceKey)];
    if (!piece || change.keptAtMs(uploadPartOf(pieceKey)) === undefined) return this.forgive(change, chunkKey);
    const isCoded = this.#options.hasStore(piece.owner.bucket);
    const isForeign = !piece.shard && !this.#options.belongsHere(piece.upload, piece.index);
    if (!isCoded && !isForeign) return this.forgive(change, chunkKey);
    const cause = isForeign ? "foreign" : undefined;
    this.#add(change, chunkKey, { cause, ends: ["missing", "listed"], ...(isCoded && { convertingBytes: bytes }) });
  }

  /** A piece was deleted. If it was damaged, a review ends the report of that now, and not at the next retry. */
  onDropped(change: IndexChange, pieceKey: Buffer): void {
    const chunkKey = indexedPartOf(pieceKey);
    if (this.#find(change, chunkKey)?.state.causes.has("damaged")) this.#add(change, chunkKey, { cause: "damaged" });
  }

  /** Whether a piece is a shard in its place, whose chunk has no task. */
  isSettledShard(change: IndexChange, pieceKey: Buffer, { whole }: ChunkContent): boolean {
    const piece = chunkKeyOf(pieceKey);
    if (!piece || !whole || !this.#options.holdsShard?.(piece, whole.size)) return false;
    return !this.#find(change, indexedPartOf(pieceKey));
  }

  /** Ends a task, unless a piece that is here still needs work. */
  forgive(change: IndexChange, chunkKey: Buffer): void {
    const before = this.#find(change, chunkKey);
    if (before && !hasCause(before.state, "damaged", "foreign", "swept"))
      this.#move(change, before.chunk, before, undefined);
  }

  /** The keys of a file's chunks that have a task. */
  chunksOf(change: IndexChange, ownerKey: Buffer): readonly Buffer[] {
    const range = prefixRange(Buffer.concat([indexPrefix, ownerKey]));
    return change.rows(this.#options.index.tables.tasks, range, Infinity).map(({ key }) => key.subarray(1));
  }

  /** The files of which this node lacks a piece. `lastPath` is set if the search stopped before the end of the range. */
  lackingFiles({ bucket, prefix, after, until }: PathRange): { readonly paths: string[]; readonly lastPath?: string } {
    const { tasks } = this.#options.index.tables;
    const keyOf = (path: string) => Buffer.concat([indexPrefix, ownerKeyBytes({ bucket, path })]);
    const keyAfter = (path: string) => prefixRange(keyOf(path)).end ?? keyOf(path);
    const range = prefixRange(keyOf(prefix).subarray(0, -1));
    const start = Buffer.compare(keyAfter(after), range.start) > 0 ? keyAfter(after) : range.start;
    const paths: string[] = [];
    if (this.count("lacking") === 0) return { paths };
    let [lastPath, files] = ["", 0];
    for (const row of tasks.range({ ...range, start })) {
      const chunkKey = row.key.subarray(indexPrefix.length);
      const path = chunkKeyOf(chunkKey)?.owner.path;
      if (path === undefined || path === paths.at(-1)) continue;
      if (until !== "" && comparePaths(path, until) > 0) break;
      if (path !== lastPath && (files += 1) > examinedFilesMax) return { paths, lastPath };
      lastPath = path;
      const key = Buffer.concat([row.value, chunkKey]);
      const value = tasks.get(key);
      const task = value && decode({ key, value: Buffer.from(value) });
      if (task && isLacking(task)) paths.push(path);
    }
    return { paths };
  }

  /** The first tasks of a lane whose time is at least `fromMs`, and below `untilMs`. */
  async first(
    lane: Lane,
    max: number,
    { fromMs = 0, untilMs = Infinity }: { fromMs?: number; untilMs?: number | undefined } = {},
  ): Promise<readonly ChunkTask[]> {
    const { index } = this.#options;
    const range = { start: positionOf(lane, fromMs), end: positionOf(lane, Math.max(fromMs, untilMs)) };
    const rows = pageOf(index.tables.tasks, range, max);
    const tasks = rows.map(decode);
    const invalidRows = rows.filter((_, at) => !tasks[at]);
    if (invalidRows.length > 0) await index.change((change) => invalidRows.map(({ key }) => change.setTaskRow(key)));
    return tasks.filter((task) => task !== undefined);
  }

  /** Files each task anew, or ends it. One with a new cause since {@link first} returned it can only go on to work. */
  settle(outcomes: ReadonlyMap<ChunkTask, Filing | undefined>): Promise<void> {
    return this.#options.index.change((change) => {
      for (const [before, next] of outcomes) {
        const key = queueKeyOf(before.chunk, before);
        const value = change.taskRow(key);
        const now = value && decode({ key, value });
        if (!now) continue;
        if (now.state.stamp === before.state.stamp) this.#move(change, before.chunk, before, next);
        // Work begins with another review. Without this, causes that keep coming would put it off for ever.
        else if (next && workLanes.includes(next.lane))
          this.#move(change, now.chunk, now, { ...next, state: now.state });
      }
    });
  }

  #add(change: IndexChange, chunkKey: Buffer, { cause, ends = [], ...amounts }: TaskChange): void {
    const [chunk, before] = [chunkKeyOf(chunkKey), this.#find(change, chunkKey)];
    if (!chunk) return;
    const nowMs = this.#options.clock.wallMs();
    const sinceMs = Math.min(nowMs, before?.state.sinceMs ?? nowMs);
    const causes = new Set(before?.state.causes);
    for (const ended of [...ends, "lost"] as const) causes.delete(ended);
    if (cause) causes.add(cause);
    const state = { ...before?.state, ...amounts, causes, sinceMs, stamp: (before?.state.stamp ?? 0) + 1 };
    const isWaiting = !before || before.lane === "stuck" || before.lane === "young" || before.lane === "lost";
    // Nothing that is on its way can mend damage, so it does not wait.
    const position = isWaiting ? ({ lane: "new", atMs: cause === "damaged" ? 0 : nowMs } as const) : before;
    this.#move(change, chunk, before, { ...position, state });
    change.effects.push(() => this.#listener(cause));
  }

  #find(change: IndexChange, chunkKey: Buffer): ChunkTask | undefined {
    const position = change.taskRow(Buffer.concat([indexPrefix, chunkKey]));
    const key = position && Buffer.concat([position, chunkKey]);
    const value = key && change.taskRow(key);
    return key && value && decode({ key, value });
  }

  #move(change: IndexChange, chunk: ChunkKey, before: ChunkTask | undefined, next: Filing | undefined): void {
    if (before) change.setTaskRow(queueKeyOf(chunk, before));
    if (next) change.setTaskRow(queueKeyOf(chunk, next), encode(next.state));
    change.setTaskRow(Buffer.concat([indexPrefix, chunkKeyBytes(chunk)]), next && positionOf(next.lane, next.atMs));
    change.effects.push(() => {
      this.#count(before, -1);
      this.#count(next && { ...next, chunk }, 1);
      // A row that was damaged after it had been counted leaves a rest.
      if (this.groups("all").size === 0) this.#totals.clear();
    });
  }

  #count(task: ChunkTask | undefined, sign: number): void {
    if (!task) return;
    const partition = this.#options.partitionOf(task.chunk.upload, task.chunk.index);
    for (const [counter, amount, group] of amountsOf(task, partition)) {
      const groups = this.#totals.get(counter) ?? new Map<number, number>();
      const total = (groups.get(group) ?? 0) + sign * amount;
      this.#totals.set(counter, groups);
      if (total > 0) groups.set(group, total);
      else groups.delete(group);
    }
  }
}

function positionOf(lane: Lane, atMs: number): Buffer {
  const position = Buffer.allocUnsafe(positionBytes);
  position.writeDoubleBE(atMs, position.writeUInt8(lanes.indexOf(lane)));
  return position;
}

function queueKeyOf(chunk: ChunkKey, { lane, atMs }: Filing): Buffer {
  return Buffer.concat([positionOf(lane, atMs), chunkKeyBytes(chunk)]);
}

function encode({ causes, ...amounts }: TaskState): Buffer {
  const row: Record<string, unknown> = amounts;
  for (const [cause, field] of causeFields) row[field] = causes.has(cause) || undefined;
  return Buffer.from(JSON.stringify(row));
}

/** A task whose value is damaged counts as missing. @returns undefined if the key is invalid */
function decode({ key, value }: RowEntry): ChunkTask | undefined {
  const [lane, chunk] = [lanes[key[0] ?? lanes.length], chunkKeyOf(key.subarray(positionBytes))];
  if (!lane || !chunk || !isValidOwner(chunk.owner)) return undefined;
  const filing = { lane, atMs: key.readDoubleBE(1), state: { causes: new Set<Cause>(["missing"]) } };
  if (!queueKeyOf(chunk, filing).equals(key)) return undefined;
  try {
    const row = JSON.parse(value.toString()) as Omit<TaskState, "causes"> & Record<string, unknown>;
    const causes = new Set(causeFields.filter(([, field]) => row[field]).map(([cause]) => cause));
    return { ...filing, chunk, state: { ...row, causes } };
  } catch {
    return { ...filing, chunk };
  }
}
