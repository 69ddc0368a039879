/**
 * Keeps one copy up to date, with the engine of `replicate`. A run holds for one state of the rule, the roles and the
 * source's versioning. If any of them changes, it ends, and the next one continues from the stored progress.
 */
import { setMaxListeners } from "node:events";
import { isDeepStrictEqual } from "node:util";
import { type BucketInfo, isCursorExpired, type QuorumFs } from "@quorumfs/client";
import {
  accessSettingKinds,
  type BucketSite,
  type Clock,
  copiedSettingKinds,
  type CopiedSnapshots,
  countText,
  dayMs,
  invalidArgument,
  type Log,
  mayCopy,
  noop,
  pause,
  QuorumError,
  type Random,
  Semaphore,
  type SiteLink,
  type SourceSnapshots,
} from "@quorumfs/core";
import type { Copy } from "../history/version.js";
import { type Checkpoint, completeUntilMs, requireSameSource } from "../replicate/checkpoint.js";
import { ClusterBucket } from "../replicate/cluster-bucket.js";
import { Replicator } from "../replicate/replicator.js";
import { Retries } from "../replicate/retries.js";
import { StoredJson } from "../stored-json.js";
import { accessOfCopy, allowsMore, commonAccess } from "./access-settings.js";
import type { AppliedFileCopy } from "./applied-files.js";
import { SiteHistories } from "./histories.js";
import { progressBucket, SiteBucket } from "./site-bucket.js";
import type { SiteKeys } from "./site-keys.js";
import { SnapshotCopy } from "./snapshots.js";

export interface BucketCopyOptions {
  readonly bucket: ReturnType<SiteLink["buckets"]>[number];
  readonly here: QuorumFs;
  /** Rejects while the other site has not been reached. */
  readonly there: () => Promise<QuorumFs>;
  readonly clusterId: string;
  readonly link: SiteLink;
  readonly keys: SiteKeys;
  /** @param confirm throws if the source has gone back @returns a problem that holds up no handover */
  readonly copyUsers: (confirm: () => Promise<unknown>) => Promise<string | undefined>;
  readonly appliedFiles: AppliedFileCopy;
  readonly stop: AbortController;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

interface Progress {
  /** `BucketSite.since` of the copy, and of the source. */
  readonly since: number;
  readonly sourceSince: number;
  readonly isVersioned: boolean;
  /** A cursor of the copy's own feed, which expires if the copy loses writes. */
  readonly ownCursor: string;
  readonly checkpoint: Checkpoint;
  readonly uncheckedSnapshots: readonly string[];
}

interface Source {
  readonly there: QuorumFs;
  readonly bucket: ClusterBucket;
  /** The bucket's state and the end of its feed when the run began. */
  readonly first: BucketInfo & { readonly site: BucketSite };
  readonly cursor: string;
  /** Throws if the source has gone back behind this cursor. */
  readonly confirmSince: (cursor?: string) => Promise<SourceSnapshots>;
  /** Confirms the same before it changes any. */
  readonly copySettings: (info: BucketInfo, cursor: string | undefined) => Promise<void>;
}

interface Sides {
  readonly source: SiteBucket;
  readonly target: SiteBucket;
  readonly own: CopiedSnapshots;
}

interface Run {
  readonly replicator: Replicator;
  readonly snapshots: SnapshotCopy;
  readonly there: QuorumFs;
  readonly first: BucketInfo;
  readonly confirm: () => Promise<unknown>;
  readonly copySettings: Source["copySettings"];
  readonly save: () => Promise<void>;
}

export const timeoutMs = 30_000;
export const tickMs = 1000;
const parallel = 16;

/**
 * Each confirmation that the source has not gone back also checks that this run still holds, and brings the settings up
 * to date. So no file arrives before a Deny that is older than it.
 */
class CheckedSource extends ClusterBucket {
  check: (seen: string | undefined) => Promise<unknown> = async () => undefined;

  override async cursor(continues?: string): Promise<string> {
    return (await Promise.all([super.cursor(continues), this.check(continues)]))[0];
  }
}

export class BucketCopy {
  readonly #options: BucketCopyOptions;
  readonly #call: { readonly timeoutMs: number; readonly signal: AbortSignal };
  readonly #file: StoredJson<Progress>;
  readonly #target: ClusterBucket;
  readonly #settingsTurns = new Semaphore({ unitsMax: 1 });
  #turn: number | undefined;
  #ownCursor = "";
  /** The revisions of both sides' settings when they were last found equal. */
  #equalSettings = "";

  constructor(options: BucketCopyOptions) {
    const {
      here,
      bucket,
      stop: { signal },
    } = options;
    setMaxListeners(0, signal);
    this.#options = options;
    this.#call = { timeoutMs, signal };
    this.#file = new StoredJson({ cluster: here, call: this.#call }, `${progressBucket}/buckets/${bucket.id}`);
    this.#target = new ClusterBucket(here, { bucket: bucket.name, prefix: "" }, this.#call);
  }

  /** Runs until it fails or is outdated. Never rejects. */
  async run(): Promise<void> {
    const {
      bucket: { name },
      stop,
    } = this.#options;
    await this.#run().catch((thrown: unknown) => stop.abort(thrown));
    const { code, message, details } = QuorumError.from(stop.signal.reason);
    const wentBack =
      "the source was restored, recovered or replaced, so the copy may have the only versions of some files, and is left alone; " +
      `at the copy, run quorumfs site promote ${name} --force, or accept the source with quorumfs site follow ${name}`;
    const problem = (details.cursorExpired ?? details.wentBack) ? wentBack : message;
    this.#report({ handedOverAt: undefined, ...(code !== "cancelled" && { problem }) });
  }

  async #run(): Promise<void> {
    const { bucket, link } = this.#options;
    const stored = await this.#storedProgress();
    this.#report({
      completeUntilMs: stored ? completeUntilMs(stored.checkpoint) : 0,
      diverged: stored?.checkpoint.kept?.length ?? 0,
    });
    const source = await this.#openSource(stored);
    await source.copySettings(source.first, source.cursor);
    this.#turn = await link.takeTurn(bucket.name, bucket.site.since);
    const sides = this.#sidesOf(source, this.#turn);
    const start = await this.#startingPoint(stored, source, sides.target);
    const run = this.#assemble(source, sides, start);
    await Promise.all([run.replicator.run(), this.#bringSnapshots(run), this.#accompany(run)]);
  }

  /** If the copy has lost writes, only what the progress knows of the source's history still holds. */
  async #storedProgress(): Promise<Progress | undefined> {
    const found = await this.#file.read();
    const stored = found?.since === this.#options.bucket.site.since ? found : undefined;
    try {
      this.#ownCursor = await this.#target.cursor(stored?.ownCursor);
      return stored;
    } catch (thrown) {
      if (!stored || !isCursorExpired(thrown)) throw thrown;
      this.#ownCursor = await this.#target.cursor();
      return { ...stored, sourceSince: 0, checkpoint: { ...stored.checkpoint, readUntilMs: 0 } };
    }
  }

  /** Throws if the source is another bucket than the progress knows, or has gone back since. */
  async #openSource(stored: Progress | undefined): Promise<Source> {
    const there = await this.#options.there();
    const first = await this.#sourceInfo(there);
    const plain = new ClusterBucket(there, this.#target.scope, this.#call);
    if (stored) requireSameSource(stored.checkpoint, await plain.identify());
    else this.#requireEncryptingSource(there, first);
    const cursor = await plain.cursor(stored?.checkpoint.seen);
    // The stamps vouch for the source's DataNodes, and the list for its SuperNode.
    const confirmSince = async (seen?: string) => {
      await Promise.all([plain.cursor(seen), this.#sourceInfo(there, first)]);
      return there.sites.snapshots(first.name, this.#call);
    };
    const copySettings = (info: BucketInfo, seen: string | undefined) =>
      this.#settingsTurns.run(() => this.#copySettings(there, info, () => confirmSince(seen)));
    const bucket = new CheckedSource(there, this.#target.scope, this.#call);
    bucket.check = async (seen) => copySettings(await this.#sourceInfo(there, first), seen);
    return { there, first, bucket, cursor, confirmSince, copySettings };
  }

  /** Files arrive as they are stored. A copy that has begun goes on, since it may be all that a disaster leaves. */
  #requireEncryptingSource(there: QuorumFs, { name, encryption }: BucketInfo): void {
    if (!this.#options.here.buckets.autoEncryption().isOn || encryption || there.buckets.autoEncryption().isOn) return;
    throw invalidArgument(
      `the copy's site has auto-encryption, but would get plain text; at the source, run quorumfs bucket set ${name} --encryption aws:kms`,
    );
  }

  #sidesOf({ there, first, bucket }: Source, siteTurn: number): Sides {
    const { here, keys, link, random } = this.#options;
    const side = { name: first.name, random, state: first.versioning ? "versioned" : "unversioned" } as const;
    const writing = { ...this.#call, siteTurn };
    const beforeRead = (file: Copy): void => {
      if (here.buckets.areEncrypted() || !bucket.reliesOnDisks(file)) return;
      const message = `${file.key} has AES256 from the source's disks; start the copy's DataNodes with --encrypt-with too`;
      throw new QuorumError({ code: "permission_denied", message });
    };
    return {
      source: new SiteBucket({ ...side, cluster: there, call: this.#call, beforeRead }),
      target: new SiteBucket({ ...side, cluster: here, call: writing }, keys.record),
      own: link.snapshots(first.name, siteTurn),
    };
  }

  /** After a change of the rule or of versioning, all files and snapshots are compared again. */
  async #startingPoint(stored: Progress | undefined, source: Source, target: SiteBucket): Promise<Progress> {
    const { bucket, here } = this.#options;
    const run = { since: bucket.site.since, sourceSince: source.first.site.since, isVersioned: target.isVersioned };
    if (stored?.sourceSince === run.sourceSince && stored.isVersioned === run.isVersioned) return stored;
    const checkpoint = await this.#firstCheckpoint(source, target);
    const uncheckedSnapshots = (await here.snapshots.list(bucket.name, this.#call)).map(({ name }) => name);
    return { ...run, ownCursor: this.#ownCursor, checkpoint, uncheckedSnapshots };
  }

  async #firstCheckpoint({ bucket: source, cursor }: Source, target: SiteBucket): Promise<Checkpoint> {
    const { done: isEmpty } = await target.versions("", "", noop).next();
    return {
      format: 1,
      source: await source.identify(),
      target: await this.#target.identify(),
      cursor,
      seen: cursor,
      readUntilMs: 0,
      pass: { after: "", sinceMs: 0, proof: isEmpty ? "written" : "forked" },
      lastPassMs: this.#options.clock.wallMs(),
      pending: [],
    };
  }

  #assemble({ there, first, bucket: source, confirmSince, copySettings }: Source, sides: Sides, start: Progress): Run {
    const { stop, clock, random, log } = this.#options;
    const unchecked = new Set(start.uncheckedSnapshots);
    const save = (): Promise<void> =>
      this.#save({ ...start, checkpoint: replicator.checkpoint, uncheckedSnapshots: [...unchecked] });
    const problem = ({ message }: QuorumError) => log.warn("site.failed", { bucket: first.name, reason: message });
    const common = { once: false, clock, random, signal: stop.signal, reporter: { note: noop, detail: noop, problem } };
    const beforeRestore = async (atMs: number): Promise<void> => {
      // During a comparison, the copy may still lack most files of a snapshot.
      if (!replicator.checkpoint.pass) await snapshots.beginLastBefore(atMs);
    };
    const replicator = new Replicator(
      {
        ...common,
        source,
        target: this.#target,
        copier: new SiteHistories({ ...sides, beforeRestore, clock }),
        retries: new Retries(common),
        stop,
        save,
        parallel,
        readsBack: false,
        passEveryMs: dayMs,
      },
      start.checkpoint,
    );
    const confirm = () => confirmSince(replicator.checkpoint.seen);
    const snapshots = new SnapshotCopy({ ...sides, confirm, unchecked, parallel, clock, random });
    return { replicator, snapshots, there, first, confirm, copySettings, save };
  }

  /** A failure ends the run, since another one may have written the file. */
  async #save(progress: Progress): Promise<void> {
    try {
      await this.#file.write({ ...progress, ownCursor: this.#ownCursor });
    } catch (thrown) {
      this.#options.stop.abort(thrown);
      throw thrown;
    }
  }

  async #bringSnapshots({ replicator, snapshots }: Run): Promise<void> {
    const { clock, stop } = this.#options;
    for (; !stop.signal.aborted; await pause(clock, tickMs / 4, stop.signal)) {
      const { checkpoint, errors } = replicator;
      // A file that keeps failing must not hold them up.
      await snapshots.step(completeUntilMs(errors.length > 0 ? { ...checkpoint, pending: [] } : checkpoint));
    }
  }

  /** Follows the settings, the users and the list of snapshots, saves the progress, and reports it. */
  async #accompany({ replicator, snapshots, there, first, confirm, copySettings, save }: Run): Promise<void> {
    const { bucket, here, keys, copyUsers, appliedFiles, clock, stop } = this.#options;
    let fence: { readonly turn: number; readonly seenAtMs: number } | undefined;
    for (; !stop.signal.aborted; await pause(clock, tickMs, stop.signal)) {
      const problems: string[] = [];
      let revokedUser: string | undefined;
      // First, so that they hold for what follows too.
      const drainedTurn = fence && replicator.isDrainedAfter(fence.seenAtMs) ? fence.turn : undefined;
      const untilMs = completeUntilMs(replicator.checkpoint);
      try {
        const info = await this.#sourceInfo(there, first);
        if (info.site.isFenced && fence?.turn !== info.site.turn)
          fence = { turn: info.site.turn, seenAtMs: clock.nowMs() };
        if (info.snapshots ?? here.buckets.known().find(({ id }) => id === bucket.id)?.snapshots)
          await snapshots.follow(await there.sites.snapshots(bucket.name, this.#call));
        await copySettings(info, replicator.checkpoint.seen);
        if (info.site.withUsers) revokedUser = await copyUsers(confirm);
        if (info.site.withSettings) await appliedFiles.copy();
      } catch (thrown) {
        problems.push(QuorumError.from(thrown).message);
      }
      const { pending, failing, kept: diverged } = replicator.status;
      this.#ownCursor = await this.#target.cursor(this.#ownCursor).catch((thrown: unknown) => {
        throw isCursorExpired(thrown) ? outdated() : thrown;
      });
      await save();
      const { pendingSnapshots, problems: ofSnapshots } = snapshots.status;
      problems.push(...replicator.errors.slice(0, 1).map(({ message }) => message), ...ofSnapshots);
      if (diverged > 0) {
        const files = `${countText(diverged, "file")}, such as ${replicator.checkpoint.kept?.[0]}`;
        problems.push(
          `the copy differs in ${files}; unless they are locked, quorumfs site follow ${bucket.name} at the copy sets them aside`,
        );
      }
      // It does not hold up a handover: the objects have arrived, and the key can follow.
      const missingKey = await keys
        .problemOf(bucket.name, there)
        .catch((thrown: unknown) => QuorumError.from(thrown).message);
      this.#report({
        completeUntilMs: untilMs,
        pending,
        failing,
        diverged,
        pendingSnapshots,
        problem: problems[0] ?? revokedUser ?? missingKey ?? "",
        handedOverAt: problems.length + pendingSnapshots === 0 ? drainedTurn : undefined,
      });
    }
  }

  /** Asks the source's SuperNode, and ends the run unless all is as it was at `first`. */
  async #sourceInfo(there: QuorumFs, first?: BucketInfo): Promise<BucketInfo & { readonly site: BucketSite }> {
    const {
      bucket: { name },
      link,
      clusterId,
      stop,
    } = this.#options;
    const info = await there.buckets.info(name, this.#call);
    const { site } = info;
    const own = link.buckets().find((one) => one.name === name)?.site;
    const isOffered = own && site?.peerCluster === clusterId && mayCopy(own, site);
    const isSame = !first || (site?.since === first.site?.since && !info.versioning === !first.versioning);
    if (isOffered && isSame && own.turn === (this.#turn ?? own.turn)) return { ...info, site };
    stop.abort(outdated());
    throw outdated();
  }

  async #copySettings(there: QuorumFs, info: BucketInfo, confirm: () => Promise<unknown>): Promise<void> {
    const { here, link } = this.#options;
    const { name, site } = info;
    const own = here.buckets.known().find((one) => one.name === name);
    const revisions = `${info.settingsRevision} ${own?.settingsRevision} ${site?.withSettings}`;
    if (revisions === this.#equalSettings) return;
    const { settings: theirs } = await there.buckets.settings(name, this.#call);
    const { settings: present, revision } = await here.buckets.settings(name, this.#call);
    const offered = { ...theirs, ...accessOfCopy(present, theirs, site?.withSettings) };
    const keepsAccess = this.#keepsAccess && allowsMore(offered, present);
    const wanted = keepsAccess ? { ...offered, ...commonAccess(present, offered) } : offered;
    const kinds = [...new Set([...copiedSettingKinds(info), ...accessSettingKinds])].filter(
      (kind) => !isDeepStrictEqual(wanted[kind], present[kind]),
    );
    const set = (change: object, ifRevision?: number) => link.setSettings(name, JSON.stringify(change), ifRevision);
    if (kinds.length > 0) {
      await confirm();
      const change = Object.fromEntries(kinds.map((kind) => [kind, wanted[kind] ?? null]));
      // A block refuses a new public policy or ACL, but the source may have one from before its block.
      const block = (change["policy"] ?? change["acl"]) && wanted.publicAccessBlock;
      const unblocked = block && { publicAccessBlock: { ...block, blockPublicAcls: false, blockPublicPolicy: false } };
      await set({ ...change, ...unblocked }, revision);
      if (block) await set({ publicAccessBlock: block });
    }
    if (this.#keepsAccess && !keepsAccess) await link.acceptAccess(name);
    this.#equalSettings = revisions;
  }

  get #keepsAccess(): boolean {
    const { link, bucket } = this.#options;
    return link.buckets().some(({ id, site }) => id === bucket.id && site.keepsAccess);
  }

  #report(progress: Parameters<SiteLink["report"]>[2]): void {
    const { link, bucket } = this.#options;
    link.report(bucket.name, bucket.site.since, progress);
  }
}

export function outdated(): QuorumError {
  return new QuorumError({ code: "cancelled", message: "the replication has changed" });
}
