/**
 * Wraps every object's data key with the current version of its named key (PROTOCOL.md, "Named keys"). The envelopes in
 * the listings tell what is left, so a run can be stopped and repeated.
 */
import {
  AcceptedKeys,
  freshlyReportedKeys,
  gatewaysBehind,
  holdsVersion,
  isNeeded,
  KeyRecord,
  replaceWrapping,
  reportedKeys,
  type WrappedObject,
  wrappedObjects,
} from "@quorumfs/client/keys";
import {
  findVersion,
  type KeyService,
  keySourceOf,
  type KeyVersion,
  keyVersionOf,
  keyVersionText,
  noop,
  QuorumError,
  type Random,
  type RecordedKeys,
  type RecordedVersion,
  refused,
} from "@quorumfs/core";
import { unwrapWithNamedKey } from "@quorumfs/platform";
import { inParallel } from "../in-parallel.js";
import { countKeyUse, type KeyVersionCount } from "./key-status.js";

export interface RewrapOptions {
  readonly record: KeyRecord;
  readonly kms: KeyService;
  /** Empty for all. */
  readonly buckets: readonly string[];
  readonly dryRun: boolean;
  readonly parallel: number;
  readonly call: { readonly timeoutMs: number; readonly signal: AbortSignal };
  readonly random: Random;
  readonly onFailure: (error: QuorumError) => void;
  /** Updated as the work goes on. */
  readonly progress: { listed: number; rewrapped: number; failed: number };
}

export interface KeyVersionUse extends KeyVersionCount {
  readonly isCurrent: boolean;
}

interface RewrapResult {
  /** How many still need an old version that is not lost. */
  readonly left: number;
  /** What a listing after the work has found in use. */
  readonly keys: readonly KeyVersionUse[];
  /** Nothing in the cluster needs these, and no gateway will use them again. */
  readonly unneeded: readonly KeyVersion[];
  readonly needed: readonly KeyVersion[];
  /** Other versions of the recorded keys that gateways hold. The operator may believe that the rewrap went to these. */
  readonly unused: readonly KeyVersion[];
}

const batchSize = 1000;

/** @throws QuorumError `precondition_failed` before any object has changed, if a gateway could not read the result */
export async function rewrapObjects(options: RewrapOptions): Promise<RewrapResult> {
  const { record, kms, buckets, dryRun, progress } = options;
  const search = { buckets, dryRun, onListed: () => void (progress.listed += 1) };
  if (!dryRun) await rewrapAll(await acceptTargets(options), options);
  const retires = !dryRun && buckets.length === 0 && progress.failed === 0;
  const counts = await (retires ? countAndRetire(options, search.onListed) : countKeyUse(record, search));
  const { versions } = await record.readNow();
  const keys: KeyVersionUse[] = [];
  const isLost = (one: KeyVersion) => findVersion(versions, one)?.state === "lost";
  for (const count of counts) {
    const preferred =
      !isLost(count) && (await kms.currentVersion(count.key).catch((thrown: unknown) => fail(options, "", thrown)));
    keys.push({ ...count, isCurrent: count.version === preferred });
  }
  const old = keys.filter((use) => !use.isCurrent && !isLost(use));
  const usedMeanwhile = versions.filter(
    (one) => retires && one.state === "needed" && !findVersion(counts, one)?.neededBy,
  );
  return {
    left: old.reduce((sum, { neededBy }) => sum + neededBy, usedMeanwhile.length),
    keys: keys.sort((a, b) => a.key.localeCompare(b.key) || Number(b.isCurrent) - Number(a.isCurrent)),
    unneeded: versions.flatMap(({ key, version, state }) => (retires && state === "unneeded" ? { key, version } : [])),
    needed: versions.filter(isNeeded).map(({ key, version }) => ({ key, version })),
    unused: await unusedVersions(record, versions),
  };
}

/** Marks the old versions, which fences them. The count unmarks each that it finds; the rest are unneeded. */
async function countAndRetire(
  { record, random }: RewrapOptions,
  onListed: () => void,
): Promise<readonly KeyVersionCount[]> {
  const { cluster, clock, call } = record.options;
  const run = random.bytes(8).toHex();
  const changingEach = (change: (one: RecordedVersion) => RecordedVersion) => (keys: RecordedKeys) => ({
    ...keys,
    versions: keys.versions.map(change),
  });
  const unmarking = (outcome: Partial<RecordedVersion>) =>
    changingEach((one) => (one.retiringBy === run ? { ...one, ...outcome, retiringBy: undefined } : one));
  try {
    const { versions } = await record.update(
      changingEach((one) => (one.state === "needed" ? { ...one, retiringBy: run } : one)),
    );
    const settle = async () => {
      if (versions.some(({ retiringBy }) => retiringBy))
        await cluster.recovery.settleEncryptedWrites(call).catch(rethrowUnsettled);
    };
    await settle();
    const counts = await countKeyUse(record, { onListed, awaitSnapshots: settle });
    await record.update(unmarking({ state: "unneeded", siteBuckets: undefined, wasNeverCurrent: undefined }));
    return counts;
  } catch (thrown) {
    // Without the caller's signal, which may be the reason.
    await new KeyRecord({ cluster, clock }).update(unmarking({})).catch(noop);
    throw thrown;
  }
}

function rethrowUnsettled(cause: unknown): never {
  const error = QuorumError.from(cause);
  if (error.code === "cancelled") throw error;
  const message = `keep the old keys, and repeat this later: to call one unneeded, all DataNodes must be running, and confirm it (${error.message})`;
  throw new QuorumError({ code: "unavailable", message, cause });
}

async function unusedVersions({ options }: KeyRecord, recorded: readonly KeyVersion[]): Promise<readonly KeyVersion[]> {
  const gateways = (await reportedKeys(options.cluster, options.call)) ?? [];
  const unused = gateways
    .flatMap(({ isUp, keys }) => (isUp && keys ? keys.versions : []))
    .filter((held) => recorded.some(({ key }) => key === held.key) && !findVersion(recorded, held));
  return unused.filter((one) => findVersion(unused, one) === one).map(({ key, version }) => ({ key, version }));
}

/** Makes the versions that this command prefers the current ones, and waits until all writers know. */
async function acceptTargets({ record, kms }: RewrapOptions): Promise<readonly KeyVersion[]> {
  const accepted = new AcceptedKeys(kms, record);
  await accepted.completeRecord();
  // A gateway that holds a lost version records it as needed before it reports.
  if ((await record.readNow()).versions.some(({ state }) => state === "lost"))
    await freshlyReportedKeys(record.options);
  const needed = (await record.readNow()).versions.filter(isNeeded);
  const targets: KeyVersion[] = [];
  for (const key of new Set(needed.map((one) => one.key))) {
    // An object that needs a key which this command lacks is reported later.
    const version = await kms.currentVersion(key).catch(rethrowOutage);
    if (version && needed.some((one) => one.key === key && keySourceOf(one.version) === keySourceOf(version)))
      targets.push({ key, version });
  }
  // Gateways can try a version in Vault only once the record has its check value.
  for (const target of targets) if (keySourceOf(target.version) === "vault") await accepted.makeCurrent(target);
  await requireHeldByAll(record, targets);
  for (const target of targets) await accepted.makeCurrent(target);
  if (targets.some((target) => findVersion(needed, target)?.state !== "current")) await record.awaitReaders();
  return targets;
}

async function requireHeldByAll(record: KeyRecord, targets: readonly KeyVersion[]): Promise<void> {
  const refusal = (reason: string) => refused(`nothing was rewrapped, because ${reason}`);
  const gateways = await freshlyReportedKeys(record.options);
  if (!gateways) throw refusal("the SuperNode does not say which keys the gateways hold; that needs the right observe");
  const silent = gateways.find(({ isUp, keys }) => isUp && !keys);
  if (silent) throw refusal(`the gateway at ${silent.address} does not report its keys; see its log`);
  for (const target of targets) {
    const [name, [behind]] = [keyVersionText(target), gatewaysBehind(gateways, target)];
    if (behind?.isUp) throw refusal(`the gateway at ${behind.address} lacks ${name}; give it to all gateways first`);
    if (behind) {
      throw refusal(
        `the gateway at ${behind.address} is down, and may lack ${name}; start it, or wait an hour until it is forgotten`,
      );
    }
    if (!gateways.some((one) => one.isUp && holdsVersion(one, target)))
      throw refusal(`no running gateway holds ${name}; start one with it`);
  }
}

async function rewrapAll(targets: readonly KeyVersion[], options: RewrapOptions): Promise<void> {
  const { record, buckets, progress } = options;
  const versionsByKey = new Map(targets.map(({ key, version }) => [key, version]));
  const batch: (WrappedObject & { readonly target: string })[] = [];
  const flush = () => inParallel(batch.splice(0), options, (object) => rewrap(object, object.target, options));
  const search = { buckets, snapshots: "none" as const, onListed: () => void (progress.listed += 1) };
  for await (const object of wrappedObjects(record.options, search)) {
    const [target, { wrapped, former }] = [versionsByKey.get(object.keyName), object.envelope];
    if (target !== undefined && (former || keyVersionOf(wrapped) !== target)) batch.push({ ...object, target });
    if (batch.length === batchSize) await flush();
  }
  await flush();
}

async function rewrap(object: WrappedObject, version: string, options: RewrapOptions): Promise<void> {
  const { file, envelope, keyName: key } = object;
  const { record, kms, progress } = options;
  const { versions } = await record.read();
  if (findVersion(versions, { key, version })?.state !== "current") {
    throw refused(`the key ${key} was rotated again meanwhile; keep all its versions, and repeat this with the newest`);
  }
  const before = keyVersionOf(envelope.wrapped);
  try {
    const use = { keyName: key, context: envelope.context ?? "" };
    const dataKey = await unwrapWithNamedKey(file, kms);
    const wrapped = await kms.wrap(dataKey, { ...use, version });
    // The cluster cannot check a wrapping that is added under a lock, so its label proves nothing.
    const isNeedless = async () => {
      const opened = before === version ? await kms.unwrap(envelope.wrapped, use).catch(() => undefined) : undefined;
      return opened !== undefined && Buffer.compare(opened, dataKey) === 0;
    };
    if (object.isReadOnly && (await isNeedless())) return;
    if (await replaceWrapping(record.options, object, { wrapped, isNeedless })) progress.rewrapped += 1;
  } catch (thrown) {
    const isLost = findVersion(versions, { key, version: before })?.state === "lost";
    if (isLost && QuorumError.from(thrown).code === "precondition_failed") return;
    fail(
      options,
      file.versionId === undefined ? `${file.name}: ` : `${file.name}, version ${file.versionId}: `,
      thrown,
    );
  }
}

function fail({ progress, onFailure }: RewrapOptions, subject: string, cause: unknown): undefined {
  const { code, message } = QuorumError.from(cause);
  const error = new QuorumError({ code, message: subject + message, cause });
  rethrowOutage(error);
  progress.failed += 1;
  onFailure(error);
}

/** An outage ends the run, since it would fail every other object too. */
function rethrowOutage(thrown: unknown): undefined {
  if (["unavailable", "cancelled"].includes(QuorumError.from(thrown).code)) throw thrown;
}
