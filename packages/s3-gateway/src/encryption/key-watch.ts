/**
 * Compares the gateway's named keys with the cluster's record, for its reports and its log. No write depends on this.
 * It reads the record when the SuperNode says so, and otherwise rarely, since each read ends an unused server's rest.
 */
import type { HeldKeys } from "@quorumfs/client";
import { type AcceptedKeys, hasKeyRecord, isNeeded, type KeyRecord, withVersion } from "@quorumfs/client/keys";
import {
  type Clock,
  findVersion,
  type KeyService,
  keyVersionText,
  type Log,
  pause,
  QuorumError,
  type RecordedVersion,
} from "@quorumfs/core";

interface KeyWatchOptions {
  readonly record: KeyRecord;
  /** Both are undefined if the gateway has no named keys. */
  readonly service: KeyService | undefined;
  readonly accepted: AcceptedKeys | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

/** In case the SuperNode has not heard of a change. */
const rereadMs = 10 * 60_000;
const askVaultEveryMs = 60_000;
const scanAgainMs = 30_000;
/** A report does not wait longer for DataNodes or Vault. */
const waitMsMax = 1000;

export class KeyWatch {
  readonly #options: KeyWatchOptions;
  #recorded: readonly RecordedVersion[] = [];
  #readDueMs = 0;
  #last: HeldKeys | undefined;
  #looking: Promise<void> | undefined;

  constructor(options: KeyWatchOptions) {
    this.#options = options;
  }

  /** Never rejects. @param round the SuperNode's latest. @returns an earlier result if this one takes too long */
  async look(round: number): Promise<HeldKeys | undefined> {
    const { clock, log } = this.#options;
    this.#looking ??= this.#look(round)
      .catch((thrown: unknown) => log.debug("kms.not-compared", { reason: QuorumError.from(thrown).message }))
      .finally(() => (this.#looking = undefined));
    const waiting = new AbortController();
    await Promise.race([this.#looking, pause(clock, waitMsMax, waiting.signal)]);
    waiting.abort();
    return this.#last;
  }

  async #look(round: number): Promise<void> {
    const { record, service, clock, log } = this.#options;
    const isAsked = round !== this.#last?.round;
    if ((isAsked || clock.nowMs() >= this.#readDueMs) && (service || hasKeyRecord(record.options.cluster)))
      await this.#read();
    const lines = await service?.versions?.();
    const unrecorded = lines?.filter((line) => !findVersion(this.#recorded, line)) ?? [];
    const versions = unrecorded.map((line) => ({ ...line, isHeld: true, isNeeded: false }));
    // An outage says nothing about the keys, and each further question would wait for its timeout.
    let isVaultSilent = false;
    for (const recorded of this.#recorded) {
      const { key, version } = recorded;
      const before = findVersion(this.#last?.versions ?? [], recorded);
      const ageMsMax = isAsked ? 0 : isNeeded(recorded) ? askVaultEveryMs : Infinity;
      const answer: boolean | undefined = isVaultSilent ? undefined : await this.#holds(recorded, ageMsMax);
      isVaultSilent = answer === undefined;
      const isHeld = answer ?? before?.isHeld;
      if (isHeld === undefined) continue;
      if (answer && recorded.state === "lost") await this.#noteFound(recorded);
      versions.push({ key, version, isHeld, isNeeded: isNeeded(recorded) });
      if (isHeld || !isNeeded(recorded) || (before?.isNeeded && !before.isHeld)) continue;
      const advice = `objects need ${keyVersionText(recorded)}; give it to this gateway, or see quorumfs kms status`;
      log.error("kms.key-missing", { name: key, version, advice });
    }
    this.#last = { round, source: lines ? "file" : service ? "vault" : "none", versions };
  }

  /** Otherwise a rewrap would pass over its objects, and nobody would be told to keep it. */
  async #noteFound(found: RecordedVersion): Promise<void> {
    const { versions } = await this.#options.record.update((keys) => {
      const known = findVersion(keys.versions, found);
      return known?.state === "lost" ? withVersion(keys, { ...known, state: "needed" }) : keys;
    });
    this.#recorded = versions;
  }

  async #holds(recorded: RecordedVersion, ageMsMax: number): Promise<boolean | undefined> {
    return this.#options.accepted?.holds(recorded, { ageMsMax }).catch(() => undefined) ?? false;
  }

  async #read(): Promise<void> {
    const { record, accepted, clock, log } = this.#options;
    const { versions, isComplete } = await record.readNow();
    this.#recorded = versions;
    this.#readDueMs = clock.nowMs() + (isComplete || !accepted ? rereadMs : scanAgainMs);
    if (isComplete) return;
    accepted?.completeRecord().catch((thrown: unknown) => {
      const error = QuorumError.from(thrown);
      if (error.code !== "cancelled") log.warn("kms.scan-failed", { error });
    });
  }
}
