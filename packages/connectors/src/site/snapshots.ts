/** Brings the source's snapshots to a copy, beside the files and without touching them (PROTOCOL.md, "A second site"). */
import {
  backOffMs,
  type Clock,
  type CopiedSnapshots,
  ListingGaps,
  noop,
  QuorumError,
  type Random,
  Semaphore,
  sideBySide,
  type SourceSnapshot,
  type SourceSnapshots,
} from "@quorumfs/core";
import { rethrowUnlessCorrupt } from "../backup/repository.js";
import { inParallel } from "../in-parallel.js";
import { type Copy, isCopyOf } from "../history/version.js";
import { copying, hasSameAttributes, type SiteBucket } from "./site-bucket.js";

interface SnapshotCopyOptions {
  readonly source: SiteBucket;
  readonly target: SiteBucket;
  readonly own: CopiedSnapshots;
  /** Throws if the source has gone back, or its rule has changed. */
  readonly confirm: () => Promise<SourceSnapshots>;
  /** The names of the snapshots that the copy has had before its last resync. Each goes once it has been compared. */
  readonly unchecked: Set<string>;
  readonly parallel: number;
  readonly clock: Clock;
  readonly random: Random;
}

/** Each attempt lists all files. */
const backOff = { firstMs: 2000, longestMs: 5 * 60_000 };

export class SnapshotCopy {
  readonly #options: SnapshotCopyOptions;
  readonly #beginning = new Semaphore({ unitsMax: 1 });
  #wanted: readonly SourceSnapshot[] = [];
  /** By the snapshot's id. */
  #attempts = new Map<number, { dueMs: number; failures: number; problem?: string | undefined }>();

  constructor(options: SnapshotCopyOptions) {
    this.#options = options;
  }

  get status(): { readonly pendingSnapshots: number; readonly problems: readonly string[] } {
    const { own, unchecked } = this.#options;
    return {
      pendingSnapshots: this.#wanted.filter((one) => !own.has(one) || unchecked.has(one.name)).length,
      problems: [...this.#attempts.values()].flatMap(({ problem }) => problem ?? []),
    };
  }

  async follow(theirs: SourceSnapshots): Promise<void> {
    const dueMs = this.#options.clock.wallMs();
    this.#wanted = theirs.list;
    this.#attempts = new Map(theirs.list.map(({ id }) => [id, this.#attempts.get(id) ?? { dueMs, failures: 0 }]));
    await this.#options.own.follow(theirs);
  }

  /**
   * Works on the newest snapshot that needs it. Never rejects.
   *
   * @param filesUntilMs how far the files have arrived. A snapshot waits for them, or they would travel twice
   */
  async step(filesUntilMs: number): Promise<void> {
    const { own, unchecked, clock, random } = this.#options;
    const due = this.#wanted.filter(({ id }) => (this.#attempts.get(id)?.dueMs ?? 0) <= filesUntilMs);
    const original = due.findLast((one) => !own.has(one)) ?? due.findLast(({ name }) => unchecked.has(name));
    const attempt = original && this.#attempts.get(original.id);
    if (!attempt) return;
    try {
      await (own.has(original) ? this.#check(original, original.name) : this.#bring(original));
      unchecked.delete(original.name);
      attempt.problem = undefined;
    } catch (thrown) {
      attempt.problem = `cannot replicate snapshot ${original.name}: ${QuorumError.from(thrown).message}`;
      attempt.dueMs = clock.wallMs() + backOffMs((attempt.failures += 1), backOff, random);
    }
  }

  /**
   * A restore at the source first takes a snapshot of what it replaces. If that begins here in time, it keeps those
   * files, and they need not travel again. Never rejects: `step` makes up for it.
   */
  async beginLastBefore(atMs: number): Promise<void> {
    const { own, confirm } = this.#options;
    const begin = async () => {
      const original = (await confirm()).list.findLast(({ createdAtMs }) => createdAtMs <= atMs);
      if (original) await this.#beginning.run(async () => own.has(original) || (await own.begin(original)));
    };
    await begin().catch(noop);
  }

  async #bring(original: SourceSnapshot): Promise<void> {
    const { source, target, own, parallel } = this.#options;
    const hidden = await this.#beginning.run(() => own.begin(original));
    // The nearest snapshot that is here has most files that have changed since, and can share their chunks.
    const arrived = this.#wanted.filter((one) => own.has(one));
    const from = (arrived.find(({ createdAtMs }) => createdAtMs > original.createdAtMs) ?? arrived.at(-1))?.name;
    const differences = this.#differences(original.name, from ? [hidden, from] : [hidden]);
    await inParallel(differences, { parallel }, async ([path, [file, , nearest]]) => {
      if (!file) await target.graft(hidden, path);
      else if (from && isSame(file, nearest)) await target.graft(hidden, path, { file, from });
      else {
        const download = await source.read(file, original.name);
        await copying(download, (content) => target.graft(hidden, path, { file, from: content }));
      }
    }).catch((thrown: unknown) => {
      // A file can be grafted only once. If that went wrong, the check has the snapshot start over.
      if (QuorumError.from(thrown).code !== "precondition_failed") throw thrown;
    });
    await own.finish(hidden, await this.#check(original, hidden));
  }

  /** Throws unless the snapshot `name` here equals the original. @returns that with its present lock */
  async #check(original: SourceSnapshot, name: string): Promise<SourceSnapshot> {
    const { own, confirm } = this.#options;
    // One that has arrived may have the only copy of what the source has lost since. A new one can never change, so it
    // waits until that loss is accepted.
    const gaps = own.has(original) ? new ListingGaps() : undefined;
    const first = await this.#differences(original.name, [name], gaps).next();
    // Files are read by the snapshot's name, which another one may have by now.
    const same = (await confirm()).list.find((one) => one.id === original.id && one.name === original.name);
    if (!same) throw new QuorumError({ code: "not_found", message: "it was deleted meanwhile" });
    if (first.done) return same;
    if (own.has(original)) await this.#setAsideDifferences(name);
    await own.reject(name);
    throw new QuorumError({ code: "corrupt", message: `its copy differs in ${first.value[0]}, and is made again` });
  }

  /** A source that has given up a lost head no longer knows that its snapshot had the file, so it names no gap. */
  async #setAsideDifferences(name: string): Promise<void> {
    const { target, parallel } = this.#options;
    await inParallel(this.#differences(name, [name]), { parallel }, async ([, [, copy]]) => {
      if (copy) await target.setAside(copy, name).catch(rethrowUnlessCorrupt);
    });
  }

  /** The paths in which the first of `copies` differs from the original. With `gaps`, not the lost ones. */
  async *#differences(original: string, copies: readonly string[], gaps?: ListingGaps) {
    const { source, target } = this.#options;
    const listings = [source.filesOf(original, gaps?.add), ...copies.map((name) => target.filesOf(name))];
    for await (const row of sideBySide<Copy[]>(listings, ({ key }) => key)) {
      const [path, [file, copy]] = row;
      if (!isSame(file, copy) && (file || !gaps?.mayHide(path))) yield row;
    }
  }
}

function isSame(a: Copy | undefined, b: Copy | undefined): boolean {
  return a && b ? isCopyOf(b, a) && hasSameAttributes(a, b) : a === b;
}
