/**
 * The cluster's record of the versions of named keys (PROTOCOL.md, "Named keys"). It is a file, and not a row of the
 * SuperNode, so that it can be read whenever objects can be written, and outlives a reseed.
 */
import {
  type Clock,
  type Envelope,
  findVersion,
  ignore,
  keyRecordFile,
  keyRecordText,
  keySourceOf,
  keyVersionOf,
  noop,
  parseKeyRecord,
  pause,
  QuorumError,
  type RecordedKeys,
  type RecordedVersion,
  Semaphore,
  versionIn,
} from "@quorumfs/core";
import type { OperationOptions } from "../options.js";
import type { QuorumFs } from "../quorumfs.js";

export interface KeyRecordOptions {
  readonly cluster: QuorumFs;
  readonly clock: Clock;
  readonly call?: OperationOptions;
}

const { bucket, name: fileName } = keyRecordFile;
/** For how long after its start a read stands for the record. */
const leaseMs = 1000;
/** Anybody who may write can make up envelopes, and must not be able to grow the record without end. */
const notedMax = 4096;
/** An attempt fails only if another process has changed the record. */
const attemptsMax = 20;

export class KeyRecord {
  readonly options: KeyRecordOptions;
  readonly #updates = new Semaphore({ unitsMax: 1 });
  #lease: { readonly untilMs: number; readonly keys: Promise<RecordedKeys> } | undefined;

  constructor(options: KeyRecordOptions) {
    this.options = options;
  }

  /** At most a second old. */
  read(): Promise<RecordedKeys> {
    return this.#lease && this.options.clock.nowMs() < this.#lease.untilMs ? this.#lease.keys : this.readNow();
  }

  readNow(): Promise<RecordedKeys> {
    const untilMs = this.options.clock.nowMs() + leaseMs;
    this.#lease = { untilMs, keys: this.#fetch().then(({ keys }) => keys) };
    return this.#lease.keys;
  }

  /** Waits until every process's `read` shows the changes so far, even if its clock runs a third slower. */
  awaitReaders(): Promise<void> {
    return pause(this.options.clock, leaseMs * 1.5);
  }

  /** @param change may be called again. @returns the record after the change */
  update(change: (keys: RecordedKeys) => RecordedKeys | Promise<RecordedKeys>): Promise<RecordedKeys> {
    return this.#updates.run(async () => {
      for (let attempt = 1; attempt <= attemptsMax; attempt += 1) {
        const { keys, fileVersion } = await this.#fetch();
        const changed = await change(keys);
        if (JSON.stringify(changed) !== JSON.stringify(keys) && !(await this.#store(changed, fileVersion))) continue;
        this.#lease = undefined;
        return changed;
      }
      throw new QuorumError({ code: "unavailable", message: "the record of named keys changes too fast; try again" });
    });
  }

  /** Records that an object has this envelope, so that its version is needed, whatever a rewrap has said. */
  note(envelope: Envelope | undefined, siteBucket?: string): Promise<void> {
    return this.#note(envelope, siteBucket, asNeeded);
  }

  /** Like `note`, for an object that is about to arrive. A version that is already recorded keeps its state. */
  expect(envelope: Envelope | undefined, siteBucket: string): Promise<void> {
    return this.#note(envelope, siteBucket, (known) => known);
  }

  async #note(
    envelope: Envelope | undefined,
    siteBucket: string | undefined,
    change: (known: RecordedVersion) => RecordedVersion,
  ): Promise<void> {
    const used = envelope && versionIn(envelope);
    if (!used) return;
    const noting = (keys: RecordedKeys): RecordedKeys => {
      const known = findVersion(keys.versions, used);
      if (known ? known.state === "lost" : keys.versions.length >= notedMax) return keys;
      // An incomplete record cannot tell which versions have been current.
      const wasNeverCurrent = keys.isComplete || undefined;
      const added: RecordedVersion = { ...used, state: "needed", check: checkOf(envelope), wasNeverCurrent };
      const noted = known ? change(known) : added;
      const { siteBuckets = [] } = noted;
      if (siteBucket !== undefined && !siteBuckets.includes(siteBucket))
        return withVersion(keys, { ...noted, siteBuckets: [...siteBuckets, siteBucket] });
      return noted === known ? keys : withVersion(keys, noted);
    };
    const keys = await this.read();
    if (noting(keys) !== keys) await this.update(noting);
  }

  async #fetch(): Promise<{ readonly keys: RecordedKeys; readonly fileVersion?: number }> {
    const { cluster, call } = this.options;
    const found = await cluster.get(fileName, call).catch(ignore("not_found"));
    if (!found) return { keys: { isComplete: false, versions: [] } };
    return { keys: parseKeyRecord(Buffer.from(found.content).toString()), fileVersion: found.file.version };
  }

  /** @returns false if another process has changed it */
  async #store(keys: RecordedKeys, ifVersion: number | undefined): Promise<boolean> {
    const { cluster, call } = this.options;
    if (!hasKeyRecord(cluster)) await cluster.buckets.create(bucket, call).catch(ignore("precondition_failed"));
    const condition = ifVersion === undefined ? { ifAbsent: true } : { ifVersion };
    const stored = await cluster
      .put(fileName, keyRecordText(keys), { ...call, ...condition })
      .catch(ignore("precondition_failed", "unknown_outcome"));
    // Only so that the gateways' reports follow sooner.
    if (stored) void cluster.gateways.keys({ refresh: true, timeoutMs: leaseMs }).catch(noop);
    return stored !== undefined;
  }
}

/** According to the client's cached view. */
export function hasKeyRecord(cluster: QuorumFs): boolean {
  return cluster.buckets.known().some(({ name }) => name === bucket);
}

export function isNeeded({ state }: RecordedVersion): boolean {
  return state === "current" || state === "needed";
}

/** Takes back what a rewrap has said about a version, or is about to say. */
export function asNeeded(known: RecordedVersion): RecordedVersion {
  return isNeeded(known) && !known.retiringBy ? known : { ...known, state: "needed", retiringBy: undefined };
}

export function withVersion(keys: RecordedKeys, wanted: RecordedVersion): RecordedKeys {
  const known = findVersion(keys.versions, wanted);
  const versions = known ? keys.versions.map((one) => (one === known ? wanted : one)) : [...keys.versions, wanted];
  return { ...keys, versions };
}

export function checkOf({ wrapped, context = "" }: Pick<Envelope, "wrapped" | "context">): RecordedVersion["check"] {
  return keySourceOf(keyVersionOf(wrapped)) === "vault" ? { wrapped, context } : undefined;
}
