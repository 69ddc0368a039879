/** What a bucket of the source has lost of the versions that were imported, as the listings show it. */
import { countText } from "@quorumfs/core";
import type { Tally } from "./continuity.js";
import { type Copy, findById, hasNewId, type Histories, type Match, weakensLock } from "../history/version.js";

/** `rewound`: the source has an older version in its place. `unlocked`: it has the version, with a weaker lock. */
type Loss = "gone" | "rewound" | "unlocked";

/** A restore loses the newest versions. So does an application that takes back an upload or two. */
const newestLostMin = 3;
/** Several, since each may be deleted before it is needed. */
const witnessesMax = 8;
/** More are reached only with `--accept-losses`, and then all of the bucket's losses are followed. */
const rememberedMax = 100_000;

/** @returns `replaced` if the source has a newer version under the same id, and `kept` if nothing is lost */
export async function fateOf(source: Histories["source"], match: Match & { copy: Copy }) {
  const { copy } = match;
  if (match.kind === "both")
    return match.version.extras && weakensLock(copy.lock, match.version.extras.lock) ? "unlocked" : "kept";
  const namesake = await findById(source, copy);
  if (!namesake) return "gone";
  return namesake.modifiedMs < copy.modifiedMs ? "rewound" : "replaced";
}

export class SourceLosses {
  /** Versions that both sides have. */
  readonly witnesses: Copy[] = [];
  readonly #bucket: string;
  readonly #counts = { kept: 0, replaced: 0, gone: 0, rewound: 0, unlocked: 0 };
  readonly #lost = new Set<string>();
  #goneUnderHold = 0;
  #newestKeptMs = -Infinity;
  /** The times of the newest versions that are gone, newest first. */
  #newestGoneMs: readonly number[] = [];

  constructor(bucket: string) {
    this.#bucket = bucket;
  }

  get tally(): Tally {
    const { kept, replaced, gone, rewound, unlocked } = this.#counts;
    const lost = gone + rewound + unlocked;
    const what = `versions or locks of bucket ${this.#bucket}`;
    return { what, imported: kept + replaced + lost, lost, replaced, oddity: this.#oddity() };
  }

  async add(source: Histories["source"], match: Match & { copy: Copy }): Promise<void> {
    const { copy } = match;
    // Such a version is never purged.
    if (match.kind === "extra" && hasNewId(copy)) return;
    const fate = await fateOf(source, match);
    this.#counts[fate] += 1;
    if (isLoss(fate) && this.#lost.size < rememberedMax) this.#lost.add(nameOf(copy));
    if (match.kind === "both") {
      this.#newestKeptMs = Math.max(this.#newestKeptMs, copy.modifiedMs);
      if (this.witnesses.length < witnessesMax) this.witnesses.push(copy);
    } else if (fate === "gone") {
      if (copy.lock.legalHold) this.#goneUnderHold += 1;
      this.#newestGoneMs = [...this.#newestGoneMs, copy.modifiedMs].sort((a, b) => b - a).slice(0, newestLostMin);
    }
  }

  /** Whether the loss of this version has been counted. The source may have been exchanged since. */
  has(copy: Copy): boolean {
    return this.#lost.size === rememberedMax || this.#lost.has(nameOf(copy));
  }

  #oddity(): string | undefined {
    const [{ rewound }, where] = [this.#counts, `in bucket ${this.#bucket}`];
    if (rewound > 0) return `has ${countText(rewound, "object")} ${where} in an older state than was imported`;
    if (this.#goneUnderHold > 0) return `lacks ${countText(this.#goneUnderHold, "version")} under legal hold ${where}`;
    const lacksNewest = (this.#newestGoneMs[newestLostMin - 1] ?? -Infinity) > this.#newestKeptMs;
    return lacksNewest ? `lacks the newest versions that were imported ${where}` : undefined;
  }
}

export function isLoss(fate: Awaited<ReturnType<typeof fateOf>>): fate is Loss {
  return fate !== "kept" && fate !== "replaced";
}

function nameOf({ key, sequence }: Copy): string {
  return `${sequence} ${key}`;
}
