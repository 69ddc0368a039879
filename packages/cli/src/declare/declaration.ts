/**
 * A file that declares buckets, keys and notification targets. All of it is read, and compared with the cluster, before
 * anything changes, so that a mistake near its end does not leave the cluster half changed.
 */
import { anonymousName, checkTargetName, isInternalBucket } from "@quorumfs/core";
import { stringify } from "yaml";
import { declaredBucket, type DeclaredBucket, planBucket, readBucket } from "./buckets.js";
import { Entry } from "./entry.js";
import {
  type DeclaredKey,
  declaredKey,
  isInternalKey,
  mayPrune,
  planAnonymousRules,
  planKey,
  readKey,
  type Sources,
} from "./keys.js";
import type { PlanContext, Step } from "./step.js";

interface NamedEntry {
  readonly entry: Entry;
  readonly name: string;
}

interface Section<Item extends NamedEntry> {
  readonly entry: Entry;
  readonly items: readonly Item[];
}

/** A section that the file lacks is undefined, and nothing of its kind is touched. */
export interface Declaration {
  readonly targets: Section<NamedEntry> | undefined;
  readonly buckets: Section<DeclaredBucket> | undefined;
  readonly keys: Section<DeclaredKey> | undefined;
}

/** @throws QuorumError `invalid_argument`, with the line of the mistake */
export async function readDeclaration(text: string, sources: Sources): Promise<Declaration> {
  const root = Entry.parse(text, sources.file === "-" ? "standard input" : sources.file);
  const { buckets, keys, notificationTargets } = root.fields(["buckets", "keys", "notificationTargets"]);
  return {
    targets: await readSection(notificationTargets, (entry) => {
      entry.check(() => checkTargetName(entry.value));
      return { entry, name: entry.text() };
    }),
    buckets: await readSection(buckets, readBucket),
    keys: await readSection(keys, (entry) => readKey(entry, sources)),
  };
}

async function readSection<Item extends NamedEntry>(
  entry: Entry | undefined,
  read: (item: Entry) => Item | Promise<Item>,
): Promise<Section<Item> | undefined> {
  if (!entry) return undefined;
  const items: Item[] = [];
  for (const itemEntry of entry.items()) {
    const item = await read(itemEntry);
    if (items.some(({ name }) => name === item.name)) throw itemEntry.error(`${item.name} is declared twice`);
    items.push(item);
  }
  return { entry, items };
}

/** The steps that make the cluster match, in the order in which they must run. Changes nothing. */
export async function plan({ targets, buckets, keys }: Declaration, planning: PlanContext): Promise<Step[]> {
  const { fs, options, prune } = planning;
  const current = {
    targets: targets ? (await fs.notificationTargets.list(options)).map((name) => ({ name })) : [],
    buckets: buckets ? await fs.buckets.list({ ...options, internal: true }) : [],
    keys: keys ? await fs.keys.list(options) : [],
  };
  const target = "notification target";
  const planTarget = ({ name, entry }: NamedEntry, existing: unknown): Step[] =>
    existing
      ? []
      : [{ action: "create", kind: target, name, entry, run: () => fs.notificationTargets.add(name, options) }];
  const steps = [
    ...(await planSection(targets, current.targets, planTarget)),
    ...(await planSection(buckets, current.buckets, (item, bucket) => planBucket(item, bucket, planning))),
    ...(await planSection(keys, current.keys, (item, key) => planKey(item, key, planning))),
  ];
  const anonymous = keys?.items.find(({ name }) => name === anonymousName);
  const closings = await planSection(buckets, [], (item) => planAnonymousRules(item, anonymous, planning));
  if (!prune) return [...steps, ...closings];
  const userBuckets = current.buckets.filter(({ name }) => !isInternalBucket(name));
  return [
    ...steps,
    ...deletions("key", keys, current.keys.filter(mayPrune), (name) => fs.keys.delete(name, options)),
    ...closings,
    ...deletions("bucket", buckets, userBuckets, (name) => fs.buckets.delete(name, options)),
    ...deletions(target, targets, current.targets, (name) => fs.notificationTargets.remove(name, options)),
  ];
}

async function planSection<Item extends NamedEntry, Existing extends { readonly name: string }>(
  section: Section<Item> | undefined,
  current: readonly Existing[],
  planOne: (item: Item, existing: Existing | undefined) => Step[] | Promise<Step[]>,
): Promise<Step[]> {
  const existing = new Map(current.map((item) => [item.name, item]));
  const steps: Step[] = [];
  for (const item of section?.items ?? []) {
    try {
      steps.push(...(await planOne(item, existing.get(item.name))));
    } catch (thrown) {
      throw item.entry.withLocation(thrown);
    }
  }
  return steps;
}

function deletions(
  kind: Step["kind"],
  section: Section<NamedEntry> | undefined,
  current: readonly { readonly name: string }[],
  remove: (name: string) => Promise<void>,
): Step[] {
  if (!section) return [];
  return current
    .filter(({ name }) => !section.items.some((item) => item.name === name))
    .map(({ name }) => ({ action: "delete", kind, name, entry: section.entry, run: () => remove(name) }));
}

/** Describes a cluster in the form that {@link readDeclaration} reads. It contains no secrets. */
export async function describe(
  { fs, options }: Omit<PlanContext, "prune">,
  { withKeys }: { readonly withKeys: boolean },
): Promise<{ readonly value: object; readonly yaml: string }> {
  const buckets = [];
  for (const bucket of await fs.buckets.list(options)) {
    buckets.push(declaredBucket(bucket, (await fs.buckets.settings(bucket.name, options)).settings));
  }
  const notificationTargets = await fs.notificationTargets.list(options);
  const keys = withKeys ? await fs.keys.list(options) : undefined;
  const value = {
    ...(notificationTargets.length > 0 && { notificationTargets }),
    buckets,
    ...(keys && { keys: keys.filter((key) => !isInternalKey(key)).map(declaredKey) }),
  };
  // With the quotes that YAML 1.1 needs, so that the result can be pasted into Helm's values.
  return { value, yaml: stringify(value, { compat: "yaml-1.1", aliasDuplicateObjects: false }).trimEnd() };
}
