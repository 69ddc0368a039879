/** Checks a change of how a bucket stores its large files, and plans the shard tables that it needs. Pure. */
import {
  countText,
  firstQuorumsOf,
  invalidArgument,
  isInternalBucket,
  type Layout,
  parseScheme,
  type QuorumSettings,
  quorumsFor,
  refused,
  sameScheme,
  type Scheme,
  schemeName,
  schemesOf,
  shardSpread,
  tableOf,
  tablesInUse,
  widthOf,
} from "@quorumfs/core";
import type { BucketStore, BucketStoreChange, PlanBucketStoreResponse, SchemeUse, ShardTables } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import { protectionOf } from "../layout/protection.js";
import { roomBytesOf, sharesOf, sizedMembers } from "../layout/room.js";
import { currentTableOptions, planTable, type TableOptions, targetsOf, withTables } from "../layout/shard-tables.js";
import { requireRoomForClasses } from "./limits.js";

/** No scheme, so N copies. Once one is set, coding waits an hour, since many files are replaced or deleted by then. */
export const plainStore: BucketStore = { afterMs: 3_600_000, classes: [] };

const afterMsMax = 365 * 86_400_000;
/** About as many as S3 has. Bounded because DataNodes check each chunk against every class of its bucket. */
const classesMax = 8;
/** Every client gets all tables, which have 3 to 24 KiB each, and every layout change plans them again. */
const schemesInUseMax = 8;
const classPattern = /^[A-Z][A-Z0-9_]{0,31}$/;
/** Suggested in place of a scheme that does not fit. */
const usualSchemes = ["8+3", "4+2", "3+2", "2+1", "2x"].map(parseScheme);

export interface StoreRequest {
  readonly name: string;
  readonly change: BucketStoreChange;
}

export interface PlannedStore {
  readonly store: BucketStore;
  /** All tables, including those that the store needs. */
  readonly shardTables: ShardTables;
}

/**
 * Plans a change of a bucket's store; the bucket need not exist yet.
 *
 * @throws QuorumError `invalid_argument`,
 * `precondition_failed` if a scheme does not fit
 */
export function planStore(state: ClusterState, layout: Layout, { name, change }: StoreRequest): PlannedStore {
  if (isInternalBucket(name)) throw invalidArgument(`bucket ${name} is internal, and always keeps N copies`);
  const { defaultStore } = state;
  const before = storeOf(state, name);
  const store = changedStore(before ?? plainStore, change, defaultStore?.scheme);
  const others = state.buckets.filter((bucket) => bucket.name !== name).map((bucket) => bucket.store);
  requireFewSchemes([...others, store, defaultStore]);
  if (store.classes.length > (before?.classes.length ?? 0)) requireRoomForClasses([...others, store]);
  const tableOptions = currentTableOptions(state, layout);
  // The default is never refused, even in a cluster that has shrunk: its table has followed every layout change.
  const addedSchemes = schemesOf([store]).filter(
    (scheme) => !schemesOf([before, defaultStore]).some((oldScheme) => sameScheme(oldScheme, scheme)),
  );
  for (const scheme of addedSchemes) requireFit(scheme, tableOptions);
  const inUse = tablesInUse(state);
  const tables = addedSchemes
    .filter((scheme) => !tableOf(inUse, scheme))
    .map((scheme) => planTable(scheme, tableOf(state.shardTables?.tables ?? [], scheme), tableOptions));
  return { store, shardTables: withTables(state.shardTables, tables) };
}

/** @throws QuorumError `precondition_failed` */
export function requireFewSchemes(stores: readonly (BucketStore | undefined)[]): void {
  if (schemesOf(stores).length <= schemesInUseMax) return;
  throw refused(`a cluster can use at most ${schemesInUseMax} schemes at a time`);
}

/** A bucket that does not exist yet begins with the cluster's default. */
function storeOf(state: ClusterState, name: string): BucketStore | undefined {
  const bucket = state.bucket(name);
  return bucket ? bucket.store : state.defaultStore;
}

/** What a change would cost and protect against. @param quorums the bucket's, for the layout's N */
export async function previewStore(
  state: ClusterState,
  layout: Layout,
  request: StoreRequest & { readonly quorums: QuorumSettings; readonly heldBytes: () => Promise<number> },
): Promise<PlanBucketStoreResponse> {
  const { store, shardTables } = planStore(state, layout, request);
  const placement = { members: sizedMembers(state), targets: targetsOf(state, layout) };
  const spread = { ...placement, tables: shardTables.tables };
  const schemeBefore = storeOf(state, request.name)?.scheme;
  const [from, to] = [sharesOf(spread, schemeBefore), sharesOf(spread, store.scheme)];
  const bytes = sameScheme(schemeBefore, store.scheme) ? 0 : await request.heldBytes();
  const protectionUnder = (scheme: Scheme | undefined) =>
    protectionOf(placement, request.quorums, scheme && tableOf(shardTables.tables, scheme));
  const down = currentTableOptions(state, layout).nodes.filter(({ id }) => state.healthOf(id) === "down");
  const blockingNodes = schemesOf([store]).length > 0 ? down : [];
  return {
    store,
    before: { ...protectionUnder(schemeBefore), roomBytes: roomBytesOf(state, from) },
    after: { ...protectionUnder(store.scheme), roomBytes: roomBytesOf(state, to, [{ bytes, from, to }]) },
    copiesRoomBytes: roomBytesOf(state, sharesOf(spread, undefined)),
    classes: new Map(store.classes.map(({ name, scheme }) => [name, protectionUnder(scheme)])),
    warnings: blockingNodes.map(
      ({ id }) => `${state.nameOf(id)} is down: chunks that need it are not converted until it is back`,
    ),
  };
}

/** The protection of all buckets and their classes. Those with the same scheme and quorums share an entry. */
export function schemeUses(state: ClusterState, layout: Layout): readonly SchemeUse[] {
  const placement = { members: sizedMembers(state), targets: targetsOf(state, layout) };
  const uses = new Map<string, SchemeUse>();
  for (const bucket of state.buckets.filter(({ name }) => !isInternalBucket(name))) {
    const quorums = quorumsFor(firstQuorumsOf(bucket, state.replicas), layout.replicas);
    const store = bucket.store ?? plainStore;
    for (const { scheme } of [store, ...store.classes]) {
      const key = `${schemeText(scheme)} ${Math.max(quorums.read, quorums.write)}`;
      const table = scheme && tableOf(state.shardTables?.tables ?? [], scheme);
      const use = uses.get(key) ?? { protection: protectionOf(placement, quorums, table), buckets: [] };
      if (use.buckets.at(-1) !== bucket.name) use.buckets.push(bucket.name);
      uses.set(key, use);
    }
  }
  return [...uses.values()];
}

/** `4+2`, `4+2, STANDARD_IA=8+3`. */
export function storeText({ scheme, classes }: BucketStore): string {
  return [schemeText(scheme), ...classes.map((one) => `${one.name}=${schemeText(one.scheme)}`)].join(", ");
}

export function schemeText(scheme: Scheme | undefined): string {
  return scheme ? schemeName(scheme) : "default";
}

/** In a change, the scheme "default" means the cluster's, and an empty scheme removes its storage class. */
function changedStore(before: BucketStore, change: BucketStoreChange, defaultScheme: Scheme | undefined): BucketStore {
  const parse = (text: string) => (text === "default" ? defaultScheme : parseScheme(text));
  const { afterMs = before.afterMs } = change;
  if (afterMs > afterMsMax) throw invalidArgument("new files can remain copies for at most 365 days");
  const classes = before.classes.filter(({ name }) => !change.classes.has(name));
  for (const [name, text] of change.classes) {
    if (name === "STANDARD") throw invalidArgument("the class STANDARD always has the bucket's own scheme");
    if (!classPattern.test(name)) {
      const given = JSON.stringify(name.slice(0, 40));
      throw invalidArgument(`${given} is not a storage class; use up to 32 capitals, digits and _, as in STANDARD_IA`);
    }
    if (text !== "") classes.push({ name, scheme: parse(text) });
  }
  if (classes.length > classesMax) throw invalidArgument(`a bucket can have at most ${classesMax} storage classes`);
  return {
    scheme: change.scheme === undefined ? before.scheme : parse(change.scheme),
    afterMs,
    classes: classes.sort((a, b) => (a.name < b.name ? -1 : 1)),
  };
}

/** Whether each shard gets a DataNode of its own, and no machine more of them than the scheme has parity. */
export function fits(scheme: Scheme, { nodes, replicas }: TableOptions): boolean {
  if (widthOf(scheme) > nodes.length) return false;
  const { crowded, sharesNodes } = shardSpread(nodes, scheme, replicas);
  return !crowded && !sharesNodes;
}

/** @throws QuorumError `precondition_failed` */
export function requireFit(scheme: Scheme, options: TableOptions): void {
  if (fits(scheme, options)) return;
  const { nodes } = options;
  const [name, width] = [schemeName(scheme), widthOf(scheme)];
  const reason =
    width > nodes.length
      ? `${name} needs ${width} DataNodes that hold files, and the cluster has ${nodes.length}`
      : `${name} would put more than ${countText(scheme.parity, "shard")} of a chunk on one machine, ` +
        "so that losing the machine would lose files";
  const fitting = usualSchemes.filter((one) => fits(one, options)).map(schemeName);
  throw refused(`${reason}; ${fitting.length > 0 ? `these would fit: ${fitting.join(", ")}` : "add DataNodes first"}`);
}
