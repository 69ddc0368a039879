/** Makes the copy's history of a key equal to the source's (PROTOCOL.md, "A second site"). */
import { canKeepVersionId, type Clock, type ListingGaps, noop, numberOfVersionId, QuorumError } from "@quorumfs/core";
import { requireAllAttributes } from "../hidden-attributes.js";
import { type Expected, expectedOf } from "../history/cluster-versions.js";
import {
  type Copy,
  findById,
  type Histories,
  isCopyOf,
  isSameLock,
  type Match,
  matchesOf,
} from "../history/version.js";
import { alignKey, pairedHistories } from "../history/walk.js";
import type { ComparedPath, Copier, Evidence, Outcome } from "../replicate/reconcile.js";
import type { Task } from "../replicate/target.js";
import { findHeld } from "./restored-content.js";
import { type Addition, copying, hasSameAttributes, type SiteBucket } from "./site-bucket.js";

interface Sides {
  readonly source: Pick<SiteBucket, "versions" | "history" | "versionOf" | "has" | "read" | "inSnapshot">;
  readonly target: SiteBucket;
  /** Called before the copy repeats a restore, which the source has made at this time. */
  readonly beforeRestore: (atMs: number) => Promise<void>;
  readonly clock: Clock;
}

interface Key extends Histories<Copy> {
  readonly proof: Task["proof"];
  readonly history: Evidence["history"];
  /** The source may have lost versions, so that none of the copy's may be purged. */
  readonly isIncomplete: boolean;
}

/** A round ends early if the source changes under it, or once it has made room. */
const roundsMax = 4;
/** A retention that has ended at the source may last this much longer by our clocks. */
const clockLeewayMs = 3_600_000;

export class SiteHistories implements Copier {
  readonly copiesHistory = true;
  readonly #sides: Sides;

  constructor(sides: Sides) {
    this.#sides = sides;
  }

  async *compare(after: string, gaps: ListingGaps): AsyncGenerator<ComparedPath> {
    // What the copy has lost differs, and then fails on its own.
    const rows = pairedHistories(
      this.#sides.source.versions("", after, gaps.add),
      this.#sides.target.versions("", after, noop),
    );
    for await (const [path, listed] of rows) {
      await using source = listed[0];
      await using copies = listed[1];
      if (!source && gaps.mayHide(path)) continue;
      const isSame = source && copies && (await differencesOf({ source, copies })).size === 0;
      yield { path, isEqual: isSame === true, isListed: copies !== undefined };
    }
  }

  async reconcile(task: Task, { history, wasKept }: Evidence): Promise<Outcome> {
    // A later write does not explain why the source lacks an older version.
    if (wasKept && task.proof && this.#sides.target.isVersioned) task.proof = "forked";
    const { path, proof } = task;
    let isIncomplete = false;
    const source = { history: (key: string) => this.#sides.source.history(key, () => (isIncomplete = true)) };
    const action = await alignKey<Copy, Outcome["action"]>({ ...this.#sides, source }, path, {
      roundsMax,
      mayPass: ({ code }) => code === "not_found" || code === "precondition_failed",
      align: (histories) => this.#align({ ...histories, proof, history, isIncomplete }),
    });
    // A busy key stays in the backlog, and would have all its later versions set aside.
    if (proof === "forked" && action !== "kept") task.proof = "deleted";
    return { action, bytes: 0 };
  }

  async #align(key: Key): Promise<Outcome["action"] | "again"> {
    const { source, target } = this.#sides;
    const differences = await differencesOf(key);
    if (differences.size === 0) return "unchanged";
    for await (const version of key.source.oldestFirst()) requireAllAttributes(version.key, version);
    if (!key.proof && [...differences].some((kind) => kind !== "new")) return "kept";
    await key.history.confirm();
    const room = await this.#makeRoom(key);
    if (room === "kept" || room === "again") return room;
    // Add before purging, so that an interrupted copy never lacks both the old version and the new one.
    const hasNewNull = await this.#addNew(key);
    let action: Outcome["action"] = room === "gap stays" ? "kept" : "copied";
    for await (const match of matchesOf(key)) {
      if (match.kind === "both" && target.isVersioned && !isEqual(match)) await target.amend(match.copy, match.version);
      if (match.kind !== "extra" || (match.copy.id === "null" && hasNewNull)) continue;
      if (key.isIncomplete || this.#isRetained(match.copy) || (await source.has(match.copy))) action = "kept";
      else await target.purge(match.copy);
    }
    return action;
  }

  /**
   * Sets aside what may be the only copy, and removes the versions that have the place or the id of a missing one.
   *
   * @returns `gap stays` if a retained version lies above a missing one. That must not hold up later changes
   */
  async #makeRoom(key: Key): Promise<"kept" | "again" | "gap stays" | undefined> {
    const { target } = this.#sides;
    let inTheWay: Copy[] = [];
    let [hasGap, gapStays, isIdTaken] = [false, false, false];
    for await (const match of matchesOf(key)) {
      hasGap ||= match.kind === "passed";
      if (!("copy" in match)) continue;
      const { copy } = match;
      if (key.proof === "forked" && !isEqual(match)) await target.setAside(copy);
      const takesId = match.kind === "extra" && copy.id !== "null" && (await findById(key.source, copy)) !== undefined;
      isIdTaken ||= takesId;
      if (hasGap && !isIdTaken && this.#isRetained(copy)) {
        // Nothing can go below this version, so only the gaps above it can be filled.
        [inTheWay, hasGap, gapStays] = [[], false, true];
      } else if (hasGap || takesId) inTheWay.push(copy);
    }
    if (inTheWay.length === 0) return gapStays ? "gap stays" : undefined;
    if (key.isIncomplete || inTheWay.some((copy) => this.#isRetained(copy))) return "kept";
    for (const copy of inTheWay) await target.setAside(copy);
    for (const copy of inTheWay) await target.purge(copy);
    return "again";
  }

  /** @returns whether it has written a null version, which replaces the last one */
  async #addNew(key: Key): Promise<boolean> {
    let expected = expectedOf(key.copies);
    let [reservedIds, hasNewNull] = [0, false];
    for await (const { id } of key.source.oldestFirst())
      if (canKeepVersionId(id)) reservedIds = Math.max(reservedIds, numberOfVersionId(id) ?? 0);
    for await (const match of matchesOf(key)) {
      if (match.kind === "extra" || match.kind === "passed") continue;
      if (match.kind === "both" && (isEqual(match) || this.#sides.target.isVersioned)) continue;
      const { version } = match;
      const add = (keepsNumber: boolean) => this.#add(key, version, { expected, reservedIds, keepsNumber });
      expected = await add(true).catch((thrown: unknown) => {
        // Only the first version of a history can reserve numbers.
        const { code, details } = QuorumError.from(thrown);
        if (code !== "precondition_failed" || details.currentVersion !== undefined || !numberOfVersionId(version.id))
          throw thrown;
        return add(false);
      });
      hasNewNull ||= version.id === "null";
    }
    return hasNewNull;
  }

  async #add(key: Key, listed: Copy, options: Addition): Promise<Expected> {
    const { source, target } = this.#sides;
    if (listed.isMarker) return target.add(listed, undefined, options);
    const held = listed.isRestored && (await findHeld(this.#sides, listed, key.source));
    if (held) {
      await this.#sides.beforeRestore(listed.modifiedMs);
      const expected = await target.addHeld(listed, held, options);
      if (expected) return expected;
    }
    const download = await source.read(listed);
    return copying(download, async (content) => {
      const found = source.versionOf(download.file);
      if (isCopyOf({ ...found, id: listed.id }, listed)) return target.add(listed, content, options);
      if (target.isVersioned)
        throw new QuorumError({ code: "not_found", message: `version ${listed.id} was replaced` });
      requireAllAttributes(found.key, found);
      // Starting over could go on forever with a busy file.
      await key.history.confirm();
      return target.add(found, content, options);
    });
  }

  #isRetained({ lock: { retention } }: Copy): boolean {
    return retention?.mode === "compliance" && retention.untilMs > this.#sides.clock.wallMs() + clockLeewayMs;
  }
}

function isEqual(match: Match<Copy>): boolean {
  return (
    match.kind === "both" &&
    !match.version.hasHiddenAttributes &&
    isSameLock(match.copy.lock, match.version.lock) &&
    hasSameAttributes(match.copy, match.version)
  );
}

async function differencesOf(histories: Histories<Copy>): Promise<ReadonlySet<Match["kind"]>> {
  const kinds = new Set<Match["kind"]>();
  for await (const match of matchesOf(histories)) if (!isEqual(match)) kinds.add(match.kind);
  return kinds;
}
