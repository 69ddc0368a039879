/**
 * Keeps one copy up to date, with the engine of `replicate`. A run holds for one state of the rule, the roles and the
 * source's versioning. If any of them changes, it ends, and the next one continues from the stored progress.
 */
import { setMaxListeners } from "node:events";
import { isDeepStrictEqual } from "node:util";
import { type BucketInfo, isCursorExpired, type QuorumFs } from "@quorumfs/client";
import {
  type BucketSite,
  type Clock,
  copiedSettingKinds,
  countText,
  dayMs,
  type Log,
  mayCopy,
  noop,
  pause,
  QuorumError,
  type Random,
  type SiteLink,
} from "@quorumfs/core";
import { type Checkpoint, completeUntilMs, requireSameSource } from "../replicate/checkpoint.js";
import { ClusterBucket } from "../replicate/cluster-bucket.js";
import { Replicator } from "../replicate/replicator.js";
import { Retries } from "../replicate/retries.js";
import { StoredJson } from "../stored-json.js";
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
  /** @param confirm throws if the source has gone back */
  readonly copyUsers: (confirm: () => Promise<unknown>) => Promise<void>;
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

interface Run {
  readonly replicator: Replicator;
  readonly snapshots: SnapshotCopy;
  readonly there: QuorumFs;
  readonly first: BucketInfo;
  readonly confirm: () => Promise<unknown>;
  readonly save: () => Promise<void>;
}

export const timeoutMs = 30_000;
export const tickMs = 1000;
const parallel = 16;

/** Each confirmation that the source has not gone back also checks that this run still holds. */
class CheckedSource extends ClusterBucket {
  check: () => Promise<unknown> = async () => undefined;

  override async cursor(continues?: string): Promise<string> {
    return (await Promise.all([super.cursor(continues), this.check()]))[0];
  }
}

export class BucketCopy {
  readonly #options: BucketCopyOptions;
  readonly #call: { readonly timeoutMs: number; readonly signal: AbortSignal };
  readonly #file: StoredJson<Progress>;
  readonly #target: ClusterBucket;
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
    const {
      bucket: { name, site },
      here,
      link,
      stop,
      clock,
      random,
      log,
    } = this.#options;
    const stored = await this.#storedProgress();
    this.#report({
      completeUntilMs: stored ? completeUntilMs(stored.checkpoint) : 0,
      diverged: stored?.checkpoint.kept?.length ?? 0,
    });
    const there = await this.#options.there();
    const first = await this.#sourceInfo(there);
    const source = new CheckedSource(there, this.#target.place, this.#call);
    source.check = () => this.#sourceInfo(there, first);
    if (stored) requireSameSource(stored.checkpoint, await source.identify());
    const cursor = await source.cursor(stored?.checkpoint.seen);
    // The stamps vouch for the source's DataNodes, and this answer for its SuperNode.
    const confirmSince = (seen?: string) => source.cursor(seen).then(() => there.sites.snapshots(name, this.#call));
    await this.#copySettings(there, first, () => confirmSince(cursor));
    const siteTurn = (this.#turn = await link.takeTurn(name, site.since));

    const isVersioned = first.versioning !== undefined;
    const side = { name, random, state: isVersioned ? "versioned" : "unversioned" } as const;
    const writing = { ...this.#call, siteTurn };
    const sides = {
      source: new SiteBucket({ ...side, cluster: there, call: this.#call }),
      target: new SiteBucket({ ...side, cluster: here, call: writing }, this.#options.keys.record),
      clock,
    };
    const run = { since: site.since, sourceSince: first.site.since, isVersioned };
    const write = (checkpoint: Checkpoint) =>
      this.#file
        .write({ ...run, ownCursor: this.#ownCursor, checkpoint, uncheckedSnapshots: [...unchecked] })
        .catch((thrown: unknown) => {
          stop.abort(thrown);
          throw thrown;
        });
    const continues = stored?.sourceSince === run.sourceSince && stored.isVersioned === isVersioned;
    const start = continues ? stored.checkpoint : await this.#firstCheckpoint(source, sides.target, cursor);
    const unchecked = new Set(
      continues ? stored.uncheckedSnapshots : (await here.snapshots.list(name, this.#call)).map((one) => one.name),
    );
    const problem = ({ message }: QuorumError) => log.warn("site.failed", { bucket: name, reason: message });
    const common = { once: false, clock, random, signal: stop.signal, reporter: { note: noop, detail: noop, problem } };
    const save = (): Promise<void> => write(replicator.checkpoint);
    const replicator: Replicator = new Replicator(
      {
        ...common,
        ...{ source, stop, save, parallel, readsBack: false, passEveryMs: dayMs },
        target: this.#target,
        copier: new SiteHistories(sides),
        retries: new Retries(common),
      },
      start,
    );
    const confirm = () => confirmSince(replicator.checkpoint.seen);
    const own = link.snapshots(name, siteTurn);
    const snapshots = new SnapshotCopy({ ...sides, own, confirm, unchecked, parallel, random });
    const bringSnapshots = async () => {
      for (; !stop.signal.aborted; await pause(clock, tickMs / 4, stop.signal)) {
        const { checkpoint, errors } = replicator;
        // A file that keeps failing must not hold them up.
        await snapshots.step(completeUntilMs(errors.length > 0 ? { ...checkpoint, pending: [] } : checkpoint));
      }
    };
    await Promise.all([
      replicator.run(),
      bringSnapshots(),
      this.#accompany({ replicator, snapshots, there, first, confirm, save }),
    ]);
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

  async #firstCheckpoint(source: ClusterBucket, target: SiteBucket, cursor: string): Promise<Checkpoint> {
    const { done: isEmpty } = await target.versions("").next();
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

  /** Follows the settings, the users and the list of snapshots, saves the progress, and reports it. */
  async #accompany({ replicator, snapshots, there, first, confirm, save }: Run): Promise<void> {
    const { bucket, here, keys, copyUsers, clock, stop } = this.#options;
    let fence: { readonly turn: number; readonly seenAtMs: number } | undefined;
    for (; !stop.signal.aborted; await pause(clock, tickMs, stop.signal)) {
      const problems: string[] = [];
      // First, so that they hold for what follows too.
      const drainedTurn = fence && replicator.isDrainedAfter(fence.seenAtMs) ? fence.turn : undefined;
      const untilMs = completeUntilMs(replicator.checkpoint);
      try {
        const info = await this.#sourceInfo(there, first);
        if (info.site.isFenced && fence?.turn !== info.site.turn)
          fence = { turn: info.site.turn, seenAtMs: clock.nowMs() };
        if (info.snapshots ?? here.buckets.known().find(({ id }) => id === bucket.id)?.snapshots)
          await snapshots.follow(await there.sites.snapshots(bucket.name, this.#call));
        await this.#copySettings(there, info, confirm);
        if (info.site.withUsers) await copyUsers(confirm);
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
        problem: problems[0] ?? missingKey ?? "",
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
    const { settings: wanted } = await there.buckets.settings(name, this.#call);
    const { settings: present } = await here.buckets.settings(name, this.#call);
    const kinds = copiedSettingKinds(info).filter((kind) => !isDeepStrictEqual(wanted[kind], present[kind]));
    const set = (change: object) => link.setSettings(name, JSON.stringify(change));
    if (kinds.length > 0) {
      await confirm();
      const change = Object.fromEntries(kinds.map((kind) => [kind, wanted[kind] ?? null]));
      // A block refuses a new public policy or ACL, but the source may have one from before its block.
      const block = (change["policy"] ?? change["acl"]) && wanted.publicAccessBlock;
      await set({
        ...change,
        ...(block && { publicAccessBlock: { ...block, blockPublicAcls: false, blockPublicPolicy: false } }),
      });
      if (block) await set({ publicAccessBlock: block });
    }
    this.#equalSettings = revisions;
  }

  #report(progress: Parameters<SiteLink["report"]>[2]): void {
    const { link, bucket } = this.#options;
    link.report(bucket.name, bucket.site.since, progress);
  }
}

export function outdated(): QuorumError {
  return new QuorumError({ code: "cancelled", message: "the replication has changed" });
}
