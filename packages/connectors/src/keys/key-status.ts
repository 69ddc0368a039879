/** What needs each version of a named key, and who holds it. */
import {
  asNeeded,
  freshlyReportedKeys,
  gatewaysLacking,
  holdsVersion,
  type KeyRecord,
  withVersion,
  wrappedObjects,
} from "@quorumfs/client/keys";
import {
  findVersion,
  type KeyVersion,
  keyVersionOf,
  keyVersionText,
  notFound,
  type RecordedVersion,
  refused,
} from "@quorumfs/core";

export interface KeyVersionCount extends KeyVersion {
  /** The versions of objects, their copies in snapshots and the open uploads that cannot be read without it. */
  neededBy: number;
  /** The part of `neededBy` that no rewrap can change. */
  inSnapshots: number;
  /** Those that were rewrapped under a lock, and that it can still open. */
  alsoOpens: number;
}

interface KeyVersionStatus extends KeyVersionCount {
  /** An `unused` one is not in the record. */
  readonly state: RecordedVersion["state"] | "unused";
  /** Addresses of running gateways. */
  readonly heldBy: readonly string[];
  readonly lackedBy: readonly string[];
}

const noUse = { neededBy: 0, inSnapshots: 0, alsoOpens: 0 };

/** Lists all objects. Unless it is a dry run, the record learns of each version that they need. */
export async function countKeyUse(
  record: KeyRecord,
  options: {
    readonly buckets?: readonly string[];
    readonly dryRun?: boolean;
    readonly onListed: () => void;
    readonly awaitSnapshots?: () => Promise<void>;
  },
): Promise<readonly KeyVersionCount[]> {
  const counts = new Map<string, KeyVersionCount>();
  const countOf = (key: string, wrapped: string): KeyVersionCount => {
    const version = keyVersionOf(wrapped);
    return counts.getOrInsertComputed(`${key} ${version}`, () => ({ key, version, ...noUse }));
  };
  const objects = wrappedObjects(record.options, { ...options, snapshots: "first" });
  for await (const { envelope, keyName, isInSnapshot, siteBucket } of objects) {
    const count = countOf(keyName, envelope.wrapped);
    count.neededBy += 1;
    if (isInSnapshot) count.inSnapshots += 1;
    for (const wrapped of envelope.former ?? []) countOf(keyName, wrapped).alsoOpens += 1;
    if (!options.dryRun) await record.note(envelope, siteBucket);
  }
  return [...counts.values()];
}

/** @returns `unknown` has the addresses of the gateways that are down, or do not report their keys */
export async function keyStatus(
  record: KeyRecord,
  onListed: () => void,
): Promise<{ readonly keys: readonly KeyVersionStatus[]; readonly unknown: readonly string[] }> {
  const counts = await countKeyUse(record, { onListed });
  const gateways = (await freshlyReportedKeys(record.options)) ?? [];
  const running = gateways.filter(({ isUp, keys }) => isUp && keys);
  const { versions } = await record.readNow();
  const all = [...versions, ...counts, ...running.flatMap(({ keys }) => keys?.versions ?? [])];
  const distinct = new Map(all.map(({ key, version }) => [`${key} ${version}`, { key, version }]));
  const keys = [...distinct.values()].map((one): KeyVersionStatus => ({
    ...one,
    state: findVersion(versions, one)?.state ?? "unused",
    ...(findVersion(counts, one) ?? noUse),
    heldBy: running.filter((gateway) => holdsVersion(gateway, one)).map(({ address }) => address),
    lackedBy: gatewaysLacking(running, one),
  }));
  const unknown = gateways.filter((one) => !running.includes(one)).map(({ address }) => address);
  return { keys: keys.sort((a, b) => a.key.localeCompare(b.key)), unknown };
}

/** Marks a version as lost. It changes no object. @throws QuorumError `not_found`, `precondition_failed` */
export async function forgetKey(record: KeyRecord, lost: KeyVersion): Promise<void> {
  const holder = (await freshlyReportedKeys(record.options))?.find((one) => one.isUp && holdsVersion(one, lost));
  if (holder) {
    throw refused(`${keyVersionText(lost)} is not lost: the gateway at ${holder.address} holds it`);
  }
  await changeVersion(record, lost, (known) => ({ ...known, state: "lost", retiringBy: undefined }));
  await record.awaitReaders();
}

/** Lets objects be stored under a version again, until the next rewrap. @throws QuorumError `not_found` */
export function keepKey(record: KeyRecord, kept: KeyVersion): Promise<void> {
  return changeVersion(record, kept, asNeeded);
}

async function changeVersion(
  record: KeyRecord,
  wanted: KeyVersion,
  change: (known: RecordedVersion) => RecordedVersion,
): Promise<void> {
  await record.update((keys) => {
    const known = findVersion(keys.versions, wanted);
    if (known) return withVersion(keys, change(known));
    throw notFound(`the cluster knows no ${keyVersionText(wanted)}; see quorumfs kms status`);
  });
}
