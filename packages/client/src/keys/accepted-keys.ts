/** A key service that wraps only under the versions that the cluster has accepted (PROTOCOL.md, "Named keys"). */
import {
  type Envelope,
  findVersion,
  ignore,
  type KeyService,
  keySourceOf,
  type KeyUse,
  type KeyVersion,
  keyVersionOf,
  keyVersionText,
  noop,
  QuorumError,
  type RecordedKeys,
  type RecordedVersion,
  versionIn,
  within,
} from "@quorumfs/core";
import { gatewaysBehind } from "./holders.js";
import { checkOf, isNeeded, type KeyRecord, withVersion } from "./key-record.js";
import { completeRecord } from "./wrapped-objects.js";

/** For how long Vault's answer about a version holds. */
const checkedMs = 10_000;
/** How long one write waits for the SuperNode to say who holds a new version, and the pause before the next one asks. */
const askMs = 1000;
/** How long the first write under a key waits for the scan of earlier objects. */
const scanWaitMs = 3000;
/** Check values wrap no secret. */
const checkedBytes = new Uint8Array(32);

export class AcceptedKeys implements KeyService {
  readonly defaultKeyName: string;
  readonly record: KeyRecord;
  /** Set by a gateway, whose own last report may be older than its file. */
  ownAddress: string | undefined;
  readonly #service: KeyService;
  /** By check value. */
  readonly #checks = new Map<string, { readonly atMs: number; readonly opens: Promise<boolean> }>();
  /** By the key's name. */
  readonly #askDueMs = new Map<string, number>();
  #scan: Promise<void> | undefined;

  constructor(service: KeyService, record: KeyRecord) {
    this.#service = service;
    this.record = record;
    this.defaultKeyName = service.defaultKeyName;
  }

  /** @throws QuorumError as `KeyService` does; `precondition_failed` also if the keys contradict the record */
  async wrap(dataKey: Uint8Array, use: KeyUse): Promise<string> {
    // Wrapping tells which version the service prefers, without another call to Vault.
    const wrapped = await this.#service.wrap(dataKey, use);
    const preferred = { key: use.keyName, version: keyVersionOf(wrapped) };
    const version = await this.#versionFor(preferred);
    return version === preferred.version ? wrapped : this.#service.wrap(dataKey, { ...use, version });
  }

  unwrap(wrapped: string, use: KeyUse): Promise<Uint8Array> {
    return this.#service.unwrap(wrapped, use);
  }

  /** The version that the service prefers, which the cluster may not have accepted yet. */
  currentVersion(keyName: string): Promise<string> {
    return this.#service.currentVersion(keyName);
  }

  close(): void {
    this.#service.close();
  }

  /** Call this right before the vote on an object, since its key may have been rotated while its content arrived. */
  async renew(envelope: Envelope, dataKey: Uint8Array): Promise<Envelope> {
    const used = versionIn(envelope);
    if (!used || findVersion((await this.record.read()).versions, used)?.state === "current") return envelope;
    return { ...envelope, wrapped: await this.wrap(dataKey, { keyName: used.key, context: envelope.context ?? "" }) };
  }

  /** Like `completeRecord`, but callers share one scan. */
  completeRecord(): Promise<void> {
    return (this.#scan ??= completeRecord(this.record).finally(() => (this.#scan = undefined)));
  }

  /** @throws QuorumError if Vault does not say */
  async holds(recorded: RecordedVersion, { ageMsMax = checkedMs } = {}): Promise<boolean> {
    const lines = await this.#service.versions?.();
    if (lines) return findVersion(lines, recorded) !== undefined;
    const { key: keyName, check } = recorded;
    if (!check) return false;
    const [known, atMs] = [this.#checks.get(check.wrapped), this.record.options.clock.nowMs()];
    if (known && atMs - known.atMs < ageMsMax) return known.opens;
    const opens = this.#service
      .unwrap(check.wrapped, { keyName, context: check.context })
      .catch(ignore("not_found", "precondition_failed", "corrupt"))
      .then((opened) => opened !== undefined);
    this.#checks.set(check.wrapped, { atMs, opens });
    opens.catch(() => this.#checks.delete(check.wrapped));
    return opens;
  }

  /** For a rewrap, which has asked the gateways itself. @throws QuorumError `precondition_failed` */
  async makeCurrent(wanted: KeyVersion): Promise<void> {
    await this.record.update(async (keys) => {
      await this.#requireAgreement(keys, wanted);
      const known = findVersion(keys.versions, wanted);
      if (known?.state !== "unneeded" || !(await this.holds(known))) return this.#withCurrent(keys, wanted);
      const message = `${keyVersionText(wanted)} has been declared unneeded, so its copies may be gone; put the current or a new version first`;
      throw new QuorumError({ code: "precondition_failed", message });
    });
  }

  async #versionFor(preferred: KeyVersion): Promise<string> {
    let keys = await this.record.read();
    if (!keys.isComplete && neededVersions(keys, preferred).length === 0) {
      await within(this.record.options.clock, scanWaitMs, this.completeRecord().catch(noop), undefined);
      keys = await this.record.read();
    }
    const agreed = await this.#requireAgreement(keys, preferred);
    const movesOn = agreed && (await this.#isNew(keys, preferred)) && (await this.#isHeldByAll(preferred));
    if (agreed?.state === "current" && !movesOn) return agreed.version;
    let chosen = preferred;
    await this.record.update(async (latest) => {
      const held = await this.#requireAgreement(latest, preferred);
      chosen = !held || (movesOn && (await this.#isNew(latest, preferred))) ? preferred : held;
      return this.#withCurrent(latest, chosen);
    });
    return chosen.version;
  }

  /**
   * The service must hold the key's current version or, if there is none, one that objects need.
   *
   * @returns that version; undefined if the key has neither
   */
  async #requireAgreement(keys: RecordedKeys, preferred: KeyVersion): Promise<RecordedVersion | undefined> {
    const needed = neededVersions(keys, preferred);
    const required = needed.find(({ state }) => state === "current") ?? findVersion(needed, preferred);
    const candidates = required ? [required] : needed;
    for (const one of candidates) if (await this.holds(one)) return one;
    if (candidates[0]) throw contradiction(candidates[0]);
    return undefined;
  }

  async #isNew(keys: RecordedKeys, version: KeyVersion): Promise<boolean> {
    const known = findVersion(keys.versions, version);
    if (!known) return true;
    if (isNeeded(known)) return known.wasNeverCurrent === true && this.holds(known);
    // A key that was made again in Vault repeats the numbers of the lost one.
    return !(await this.holds(known));
  }

  async #isHeldByAll(wanted: KeyVersion): Promise<boolean> {
    // A gateway that has one version of a key in Vault has the later ones too.
    if (keySourceOf(wanted.version) === "vault") return true;
    const { cluster, clock } = this.record.options;
    if (clock.nowMs() < (this.#askDueMs.get(wanted.key) ?? 0)) return false;
    this.#askDueMs.set(wanted.key, Infinity);
    const gateways = await cluster.gateways.keys({ timeoutMs: askMs }).catch(() => undefined);
    this.#askDueMs.set(wanted.key, clock.nowMs() + askMs);
    return (
      gateways !== undefined && gatewaysBehind(gateways, wanted).every(({ address }) => address === this.ownAddress)
    );
  }

  async #withCurrent(keys: RecordedKeys, { key, version }: KeyVersion): Promise<RecordedKeys> {
    const known = findVersion(keys.versions, { key, version });
    if (known?.state === "current") return keys;
    if (known && isNeeded(known) && !(await this.holds(known))) throw contradiction(known);
    const check = checkOf({ wrapped: await this.#service.wrap(checkedBytes, { keyName: key, context: "", version }) });
    const before = neededVersions(keys, { key, version }).find(({ state }) => state === "current");
    const others = before ? withVersion(keys, { ...before, state: "needed" }) : keys;
    return withVersion(others, { key, version, state: "current", check, siteBuckets: known?.siteBuckets });
  }
}

/** A file and Vault can each have a key of the same name, while objects are copied from one to the other. */
function neededVersions({ versions }: RecordedKeys, { key, version }: KeyVersion): readonly RecordedVersion[] {
  return versions.filter(
    (one) => one.key === key && keySourceOf(one.version) === keySourceOf(version) && isNeeded(one),
  );
}

function contradiction(needed: KeyVersion): QuorumError {
  return new QuorumError({
    code: "precondition_failed",
    message:
      `the cluster needs ${keyVersionText(needed)}, but a different key has that name here; put that version back ` +
      `or, if it is lost for good, run: quorumfs kms forget ${needed.key} ${needed.version}`,
  });
}
