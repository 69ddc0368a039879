import { createHash } from "node:crypto";
import { gunzipSync, gzipSync } from "node:zlib";
import { corrupt, invalidArgument, noop, QuorumError, type Random, unlessThrown } from "@quorumfs/core";
import { isoTime } from "@quorumfs/platform";
import { dateOf } from "./adapters/host.js";
import {
  type BucketIndex,
  type Entry,
  formatVersion,
  markerName,
  type Page,
  type Snapshot,
  totalOf,
  envelopesFeature,
  hiddenFeature,
  policiesFeature,
  sealedFeature,
  versionsFeature,
} from "./format.js";
import type { Backend } from "./backend.js";

const checkpointName = "unfinished.json";
const snapshotPattern = /^(snapshots\/[\dT.-]+Z-([\da-f]{12})\.json)(?:\.done)?$/;
/** The temporary files that a backup in a directory writes and then renames. A crash may leave some behind. */
export const draftPattern = /^tmp\/[\da-f]{32}$/;

export interface SnapshotName {
  /** The first 12 digits of the snapshot's SHA-256. */
  readonly id: string;
  readonly name: string;
}

export const packName = (id: string): string => `packs/${id.slice(0, 2)}/${id}`;
export const pageName = (id: string): string => `index/${id.slice(0, 2)}/${id}.jsonl.gz`;

/**
 * The name of a snapshot's receipt: an empty object that is written after the snapshot and removed before it. A receipt
 * without its snapshot shows that the snapshot was lost.
 */
export const receiptName = (snapshot: string): string => `${snapshot}.done`;

export function sha256(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}

export function notFoundError(message: string): QuorumError {
  return new QuorumError({ code: "not_found", message });
}

/** For `catch`: returns a `corrupt` error, and rethrows any other error. */
export function rethrowUnlessCorrupt(thrown: unknown): QuorumError {
  if (thrown instanceof QuorumError && thrown.code === "corrupt") return thrown;
  throw thrown;
}

/**
 * Reads and writes the objects of a backup. A read fails with `corrupt` if an object is missing or does not match the
 * hash in its name.
 */
export class Repository {
  /** Tells this backup from another at the same path. Undefined until {@link identify} has given it one. */
  readonly id: string | undefined;
  readonly #backend: Backend;
  /** The ids of the intact pages that have been read, by the SHA-256 of their text. */
  readonly #readPages = new Map<string, string>();

  private constructor(backend: Backend, id?: string) {
    this.id = id;
    this.#backend = backend;
  }

  /** @throws QuorumError `not_found`, `corrupt`, `invalid_argument` for a newer format */
  static async open(backend: Backend): Promise<Repository> {
    const marker = await backend.read(markerName);
    if (!marker) {
      throw new QuorumError({ code: "not_found", message: `${backend.url} is not a backup: it has no ${markerName}` });
    }
    const { version, id } = tryParseJson<{ version?: unknown; id?: string }>(marker) ?? {};
    if (typeof version !== "number" || version < 1) throw corrupt(`${markerName} in ${backend.url} is damaged`);
    if (version > formatVersion) throw invalidArgument(`${backend.url} has format ${version}; use a newer quorumfs`);
    return new Repository(backend, id);
  }

  /** Initializes a new backup if the backend is empty. */
  static async openOrCreate(backend: Backend): Promise<Repository> {
    if (await backend.read(markerName)) return Repository.open(backend);
    for await (const { name } of backend.list("")) {
      if (draftPattern.test(name)) continue;
      // Another run may have just initialized it.
      if (await backend.read(markerName)) break;
      throw invalidArgument(`${backend.url} is neither empty nor a backup; choose a new directory or prefix`);
    }
    await backend.write(markerName, Buffer.from(JSON.stringify({ version: formatVersion })));
    return new Repository(backend);
  }

  /** @returns the backup's id, which it gets now if it has none */
  async identify(random: Random): Promise<string> {
    if (this.id !== undefined) return this.id;
    const id = random.bytes(16).toHex();
    await this.#backend.write(markerName, Buffer.from(JSON.stringify({ version: formatVersion, id })));
    return id;
  }

  /** Newest first: each comes before its parent. */
  async snapshots(): Promise<SnapshotName[]> {
    const snapshotsByName = new Map<string, SnapshotName>();
    for await (const object of this.#backend.list("snapshots/")) {
      const [, name, id] = snapshotPattern.exec(object.name) ?? [];
      if (name !== undefined && id !== undefined) snapshotsByName.set(name, { id, name });
    }
    return [...snapshotsByName.values()].sort((a, b) => (a.name < b.name ? 1 : -1));
  }

  /** `prune` removes a snapshot before its content, so what is missing of one that is still there is damage. */
  async isPruned(id: string): Promise<boolean> {
    return !(await this.snapshots()).some((snapshot) => snapshot.id === id);
  }

  /** @throws QuorumError `not_found` */
  async findSnapshot(id: string): Promise<SnapshotName> {
    const match = (await this.snapshots()).find((snapshot) => snapshot.id === id);
    if (match) return match;
    const message = `${this.#backend.url} has no snapshot ${id}; \`quorumfs backup list\` shows all`;
    throw new QuorumError({ code: "not_found", message });
  }

  /** @throws QuorumError also `invalid_argument` if it needs a newer release */
  async readSnapshot({ id, name }: SnapshotName): Promise<Snapshot> {
    const snapshot = JSON.parse((await this.#read(name, id)).toString()) as Snapshot;
    const unknownFeatures = snapshot.requires.filter(
      (feature) =>
        ![versionsFeature, policiesFeature, envelopesFeature, sealedFeature, hiddenFeature].includes(feature),
    );
    if (unknownFeatures.length === 0) return snapshot;
    throw invalidArgument(`snapshot ${id} has ${unknownFeatures.join(", ")}; use a newer quorumfs`);
  }

  /**
   * Names the snapshot so that it sorts after its parent, whatever the clocks said. Since the order is in the names, it
   * outlives pruned and damaged snapshots.
   *
   * @returns its id
   */
  async writeSnapshot(snapshot: Snapshot, parent: SnapshotName | undefined): Promise<string> {
    const bytes = Buffer.from(`${JSON.stringify(snapshot)}\n`);
    const id = sha256(bytes).slice(0, 12);
    const time = isoTime(Math.max(dateOf(snapshot.startedAt).getTime(), parent ? timeInName(parent) + 1 : 0));
    const name = `snapshots/${time.replaceAll(":", "-")}-${id}.json`;
    await this.#backend.write(name, bytes);
    await this.#backend.write(receiptName(name), Buffer.alloc(0));
    return id;
  }

  async readPage({ id }: Page): Promise<Entry[]> {
    const text = gunzipSync(await this.#read(pageName(id), id));
    this.#readPages.set(sha256(text), id);
    const lines = text.toString().split("\n");
    return lines.filter((line) => line !== "").map((line) => JSON.parse(line) as Entry);
  }

  /** A page that {@link readPage} has read is neither compressed nor written again. The caller must hold a lock. */
  async writePage(entries: readonly Entry[]): Promise<Page> {
    const text = Buffer.from(entries.map((entry) => `${JSON.stringify(entry)}\n`).join(""));
    let id = this.#readPages.get(sha256(text));
    if (id === undefined) {
      const compressed = gzipSync(text);
      id = sha256(compressed);
      await this.#backend.write(pageName(id), compressed);
    }
    const bytes = entries.reduce((sum, { size }) => sum + size, 0);
    return { id, first: entries[0]?.path ?? "", last: entries.at(-1)?.path ?? "", files: entries.length, bytes };
  }

  /** The size of each pack, by id. */
  async packs(): Promise<Map<string, number>> {
    const sizes = new Map<string, number>();
    for await (const { name, size } of this.#backend.list("packs/")) sizes.set(name.slice(-64), size);
    return sizes;
  }

  /** The index pages that unfinished runs have stored. Only a hint: the caller verifies the pages and packs. */
  async readCheckpoint(): Promise<readonly BucketIndex[]> {
    const buckets = tryParseJson<{ buckets?: BucketIndex[] }>(await this.#backend.read(checkpointName))?.buckets;
    return Array.isArray(buckets) ? buckets.filter(({ pages }) => Array.isArray(pages)) : [];
  }

  writeCheckpoint(buckets: readonly BucketIndex[]): Promise<void> {
    if (buckets.length === 0) return discard(this.#backend, checkpointName);
    return this.#backend.write(checkpointName, Buffer.from(JSON.stringify({ buckets })));
  }

  async #read(name: string, hash: string): Promise<Buffer> {
    const bytes = await this.#backend.read(name);
    if (bytes && sha256(bytes).startsWith(hash)) return bytes;
    throw corrupt(`${name} is ${bytes ? "damaged" : "missing"}`);
  }
}

/**
 * Ends a lock, a note or a checkpoint. A key that may not delete empties it instead, which readers take for the same.
 * Failures are ignored: a leftover only costs time.
 */
export async function discard(backend: Backend, name: string): Promise<void> {
  await backend.remove(name).catch(async (thrown: unknown) => {
    if (QuorumError.from(thrown).code === "permission_denied") await backend.write(name, Buffer.alloc(0)).catch(noop);
  });
}

/** The names in a folder that {@link discard} has not emptied. */
export async function* namesIn(backend: Backend, folder: string): AsyncGenerator<string> {
  for await (const { name, size } of backend.list(folder)) if (size > 0) yield name;
}

function timeInName({ name }: SnapshotName): number {
  return dateOf(name.replace(/^snapshots\/(.*T\d+)-(\d+)-(.*Z).*$/, "$1:$2:$3")).getTime();
}

/** @returns undefined if the bytes are not valid JSON */
export function tryParseJson<Value>(bytes: Buffer | undefined): Value | undefined {
  return unlessThrown(() => JSON.parse(bytes?.toString() ?? "") as Value);
}

export type SnapshotSummary = ReturnType<typeof summaryOf>;

export function summaryOf(id: string, { startedAt, clusterId, selection, unreadable, keys, buckets }: Snapshot) {
  const pages = buckets.flatMap((bucket) => bucket.pages);
  const totals = { files: totalOf(pages, "files"), bytes: totalOf(pages, "bytes"), unreadable };
  const secrets = keys?.secrets ?? ("no keys" as const);
  const live = buckets.flatMap((one) => (one.live ? { bucket: one.name, reason: one.live.reason } : []));
  return { id, startedAt, clusterId, selection, buckets: buckets.map(({ name }) => name), ...totals, secrets, live };
}

/** Newest first. @param onDamage called for each snapshot that cannot be read */
export async function listSnapshots(
  backend: Backend,
  onDamage: (error: QuorumError) => void,
): Promise<SnapshotSummary[]> {
  const repository = await Repository.open(backend);
  const summaries: SnapshotSummary[] = [];
  for (const name of await repository.snapshots()) {
    const snapshot = await repository.readSnapshot(name).catch(rethrowUnlessCorrupt);
    if (snapshot instanceof QuorumError) onDamage(snapshot);
    else summaries.push(summaryOf(name.id, snapshot));
  }
  return summaries;
}
