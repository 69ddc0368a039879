/**
 * The cluster's record of the versions of named keys (PROTOCOL.md, "Named keys"). It is a file, and not a row of the
 * SuperNode, so that it can be read whenever objects can be written, and outlives a reseed.
 */
import {
  type Clock,
  type Envelope,
  isKmsKeyName,
  jsonFieldsOf,
  keySourceOf,
  type KeyVersion,
  keyVersionOf,
  noop,
  pause,
  QuorumError,
  Semaphore,
} from "@quorumfs/core";
import type { OperationOptions } from "../options.js";
import type { QuorumFs } from "../quorumfs.js";

export interface RecordedVersion extends KeyVersion {
  /** Only the `current` one wraps. An operator has given up a `lost` one. */
  readonly state: "current" | "needed" | "unneeded" | "lost";
  /** Something that it has wrapped. Only for Vault, whose version numbers do not tell two keys apart. */
  readonly check?: { readonly wrapped: string; readonly context: string } | undefined;
  /** The rewrap that is counting its objects. A writer that stores another one clears this. */
  readonly retiringBy?: string | undefined;
  /** The buckets with a second site in which it was seen. */
  readonly siteBuckets?: readonly string[] | undefined;
}

export interface RecordedKeys {
  /** Whether all objects from before the record have been looked at. */
  readonly isComplete: boolean;
  readonly versions: readonly RecordedVersion[];
}

export interface KeyRecordOptions {
  readonly cluster: QuorumFs;
  readonly clock: Clock;
  readonly call?: OperationOptions;
}

const bucket = ".named-keys";
const fileName = `${bucket}/record`;
const format = 1;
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

  /** Records that an object has this envelope. Call it after the object is stored, and before that is acknowledged. */
  async note(envelope: Envelope | undefined, siteBucket?: string): Promise<void> {
    const used = envelope && versionIn(envelope);
    if (!used) return;
    const noting = (keys: RecordedKeys): RecordedKeys => {
      const known = findVersion(keys.versions, used);
      if (known ? known.state === "lost" : keys.versions.length >= notedMax) return keys;
      const isNewBucket = siteBucket !== undefined && !known?.siteBuckets?.includes(siteBucket);
      if (known && isNeeded(known) && !known.retiringBy && !isNewBucket) return keys;
      return withVersion(keys, {
        ...used,
        state: known?.state === "current" ? "current" : "needed",
        check: known?.check ?? checkOf(envelope),
        siteBuckets: isNewBucket ? [...(known?.siteBuckets ?? []), siteBucket] : known?.siteBuckets,
      });
    };
    const keys = await this.read();
    if (noting(keys) !== keys) await this.update(noting);
  }

  async #fetch(): Promise<{ readonly keys: RecordedKeys; readonly fileVersion?: number }> {
    const { cluster, call } = this.options;
    const found = await cluster.get(fileName, call).catch(ignore("not_found"));
    if (!found) return { keys: { isComplete: false, versions: [] } };
    const fields = jsonFieldsOf(Buffer.from(found.content).toString());
    if (fields["format"] !== format || !Array.isArray(fields["versions"])) {
      const message = `${fileName} is damaged, or from a later release; if you delete it, the gateways rebuild it`;
      throw new QuorumError({ code: "corrupt", message });
    }
    const keys = { isComplete: fields["isComplete"] === true, versions: fields["versions"] as RecordedVersion[] };
    return { keys, fileVersion: found.file.version };
  }

  /** @returns false if another process has changed it */
  async #store(keys: RecordedKeys, ifVersion: number | undefined): Promise<boolean> {
    const { cluster, call } = this.options;
    if (!hasKeyRecord(cluster)) await cluster.buckets.create(bucket, call).catch(ignore("precondition_failed"));
    const condition = ifVersion === undefined ? { ifAbsent: true } : { ifVersion };
    const stored = await cluster
      .put(fileName, JSON.stringify({ format, ...keys }), { ...call, ...condition })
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

export function findVersion<One extends KeyVersion>(
  all: readonly One[],
  { key, version }: KeyVersion,
): One | undefined {
  return all.find((one) => one.key === key && one.version === version);
}

export function withVersion(keys: RecordedKeys, wanted: RecordedVersion): RecordedKeys {
  const known = findVersion(keys.versions, wanted);
  const versions = known ? keys.versions.map((one) => (one === known ? wanted : one)) : [...keys.versions, wanted];
  return { ...keys, versions };
}

/** @returns undefined for a customer's key, and for what no key service can have made */
export function versionIn({ key, wrapped }: Envelope): KeyVersion | undefined {
  const isValid =
    key !== undefined && isKmsKeyName(key) && /^(local:[\da-f]{12}|vault:v\d{1,9}):.{1,200}$/.test(wrapped);
  return isValid ? { key, version: keyVersionOf(wrapped) } : undefined;
}

export function checkOf({ wrapped, context = "" }: Pick<Envelope, "wrapped" | "context">): RecordedVersion["check"] {
  return keySourceOf(keyVersionOf(wrapped)) === "vault" ? { wrapped, context } : undefined;
}

/** For `catch`: turns errors with these codes into undefined. */
export function ignore(...codes: readonly QuorumError["code"][]): (thrown: unknown) => undefined {
  return (thrown) => {
    if (!codes.includes(QuorumError.from(thrown).code)) throw thrown;
  };
}
