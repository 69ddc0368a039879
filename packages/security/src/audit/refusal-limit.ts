/**
 * Limits how many refused requests get an audit entry. Otherwise anyone could flood the log with refusals until older
 * entries expire. Each access key has its own limit, which other callers cannot use up; all callers without a key share
 * one.
 */
import { type CancelTimer, type Clock, parseAuditName } from "@quorumfs/core";
import type { OmittedRefusals } from "@quorumfs/proto";

const windowMs = 60_000;
/** At about 200 bytes per entry, this allows 17 MB a day for each key. */
const entriesPerWindow = 60;
/** Keeps the entries of unauthenticated callers small. */
const anonymousPathCharsMax = 256;
/** No file has a longer path. */
const pathCharsMax = 1024;

export class RefusalLimit {
  readonly #clock: Clock;
  readonly #onOmitted: (omitted: OmittedRefusals) => void;
  /** The number of refusals in the current window, logged or not, by access key. */
  readonly #counts = new Map<string, number>();
  /** The refusals omitted in the current window, by bucket and access key. */
  readonly #omitted = new Map<string, OmittedRefusals>();
  #cancelTimer: CancelTimer | undefined;

  /** @param onOmitted called at the end of each minute with the refusals that were counted but not logged */
  constructor(clock: Clock, onOmitted: (omitted: OmittedRefusals) => void) {
    this.#clock = clock;
    this.#onOmitted = onOmitted;
  }

  /**
   * @param refusal a refusal in an audited bucket; `key` is empty if the caller is not authenticated
   * @returns the path to put in the audit entry; undefined if the refusal gets no entry
   */
  admit({ key: caller, bucket, path }: Readonly<Record<"key" | "bucket" | "path", string>>): string | undefined {
    // A key can have any number of sessions, so they share its limit.
    const { key } = parseAuditName(caller);
    this.#cancelTimer ??= this.#clock.after(windowMs, () => this.endWindow());
    const count = (this.#counts.get(key) ?? 0) + 1;
    this.#counts.set(key, count);
    if (count <= entriesPerWindow) return path.slice(0, key === "" ? anonymousPathCharsMax : pathCharsMax);
    const name = `${bucket}/${key}`;
    this.#omitted.set(name, { bucket, key, count: (this.#omitted.get(name)?.count ?? 0) + 1 });
    return undefined;
  }

  /** Reports what was omitted so far. Call this before the process ends, too. */
  endWindow(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    for (const omitted of this.#omitted.values()) this.#onOmitted(omitted);
    this.#omitted.clear();
    this.#counts.clear();
  }
}
