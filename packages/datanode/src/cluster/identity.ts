import { corrupt, type Disk, type NodeId, nodeId, QuorumError, type Random, type StoreFault } from "@quorumfs/core";
import { StoreHistory, type StorePosition } from "@quorumfs/proto";
import { hasLostCommits, lostCommitsWrite, SealedTable } from "@quorumfs/storage";

/** The identity of this DataNode, stored on its disk: a different disk is a different node. */
export interface Identity {
  /** 16 random bytes, generated when the store is created. */
  readonly storeId: Uint8Array;
  /** How many times a process has started on this store, including this time. Part of every ballot. */
  readonly incarnation: number;
  /**
   * 16 random bytes that identify this run. Unlike the incarnation, they do not repeat after a rollback of the store.
   */
  readonly runId: Uint8Array;
  /** Totals, digests and indexes that were stored before this incarnation may be outdated, as after a loss of records. */
  readonly summarizedSince: number;
  /** Where the last runs of this store began, oldest first. */
  readonly starts: readonly StorePosition[];
  /** Whether an earlier run has voted although peers that could expose the store as an old copy never answered. */
  readonly isUnchecked: boolean;
  /** Whether the store is an old copy that was forgiven, and no SuperNode has accepted it since. */
  readonly isForgiven: boolean;
  /** Assigned by the SuperNode at the first Join; undefined before it. */
  readonly member: Member | undefined;
  /**
   * Why the cluster has permanently refused this store, if it has. Such a store must never vote again, although after a
   * few starts its incarnation would reach the one that the cluster remembers.
   */
  readonly fault: RememberedFault | undefined;
}

/**
 * `given_up` means that the cluster has recovered without this node. Such a store is refused too, but it is never set
 * aside and replaced by an empty one, because it may hold files that the cluster has lost.
 */
type RememberedFault = FinalFault | "given_up";

/**
 * The faults that make a store permanently unusable. `rolled_back`: it is older than what the cluster has seen of it.
 * `retired`: its node has left the cluster.
 */
export type FinalFault = Extract<StoreFault, "rolled_back" | "retired">;

export function isFinalFault(fault: StoreFault | undefined): fault is FinalFault {
  return fault === "rolled_back" || fault === "retired";
}

export interface Member {
  readonly clusterId: string;
  readonly nodeId: NodeId;
}

const storeIdBytes = 16;
const runIdBytes = 16;
/** An old copy is recognized until it has started this often. Each start adds 30 bytes to a Join. */
const startsMax = 256;
const incarnationMax = 0xffff_ffff;

const encoder = new TextEncoder();
const keys = {
  storeId: encoder.encode("store-id"),
  incarnation: encoder.encode("incarnation"),
  member: encoder.encode("member"),
  fault: encoder.encode("fault"),
  history: encoder.encode("history"),
  unchecked: encoder.encode("unchecked"),
  forgiven: encoder.encode("forgiven"),
  summarized: encoder.encode("summarized"),
};

/** The format of the stored totals and digests. After a run with another one, or none, they are counted anew. */
const summariesFormat = 2;

/**
 * Opens the identity for one run, durably incrementing the incarnation before it is used. Two runs with the same
 * incarnation would share ballots, and two values could be accepted under one ballot.
 *
 * A permanently refused store is left unchanged: each run would make it look newer, until the cluster accepted it.
 *
 * @throws QuorumError `corrupt` if the stored identity is invalid
 */
export async function openIdentity(options: {
  readonly disk: Disk;
  readonly random: Random;
  /** Clears a recorded refusal, so that the cluster is asked again. Default: false. */
  readonly forgive?: boolean;
}): Promise<Identity> {
  const { disk, random, forgive = false } = options;
  const table = new SealedTable(disk.table("node"));
  const storeId = table.get(keys.storeId) ?? random.bytes(storeIdBytes);
  if (storeId.length !== storeIdBytes) throw corruptError("store id");
  const member = readMember(table);
  const areCommitsLost = hasLostCommits(disk);
  const fault = forgive ? undefined : (readFault(table) ?? (member && areCommitsLost ? "rolled_back" : undefined));
  const runId = random.bytes(runIdBytes);
  const isUnchecked = table.get(keys.unchecked) !== undefined;
  const identity = { storeId, runId, member, fault, isUnchecked, isForgiven: table.get(keys.forgiven) !== undefined };
  const earlierStarts = StoreHistory.decode(table.get(keys.history) ?? new Uint8Array()).starts;
  const lastRun = readIncarnation(table);
  const [format, since, until] = new TextDecoder().decode(table.get(keys.summarized)).split(",").map(Number);
  const summarizedSince = format === summariesFormat && since !== undefined && until === lastRun ? since : lastRun + 1;
  if (fault !== undefined) return { ...identity, incarnation: lastRun, summarizedSince, starts: earlierStarts };
  const incarnation = lastRun + 1;
  const starts = [...earlierStarts, { incarnation, runId, commits: disk.commits }].slice(-startsMax);
  await disk.commit([
    table.write(keys.storeId, storeId),
    table.write(keys.incarnation, encoder.encode(String(incarnation))),
    table.write(keys.summarized, encoder.encode([summariesFormat, summarizedSince, incarnation].join(","))),
    table.write(keys.history, StoreHistory.encode({ starts }).finish()),
    ...(areCommitsLost ? [lostCommitsWrite(disk, false)] : []),
    ...(forgive ? [table.write(keys.fault, undefined)] : []),
  ]);
  return { ...identity, incarnation, summarizedSince, starts };
}

/**
 * Lets a store that was restored from its spare continue the history of the lost one. Nobody knows how many commits
 * that had made, so its last run ends with the highest number. The node reports the loss itself, and where no other
 * node has voted with it, none has to be protected from it. A spare that has missed a whole run is still refused.
 */
export async function closeLostRun(disk: Disk, random: Random): Promise<void> {
  const table = new SealedTable(disk.table("node"));
  const incarnation = readIncarnation(table) + 1;
  const { starts } = StoreHistory.decode(table.get(keys.history) ?? new Uint8Array());
  const end = { incarnation, runId: random.bytes(runIdBytes), commits: Number.MAX_SAFE_INTEGER };
  await disk.commit([
    table.write(keys.incarnation, encoder.encode(String(incarnation))),
    table.write(keys.history, StoreHistory.encode({ starts: [...starts, end] }).finish()),
  ]);
}

/** Durably records that the cluster has permanently refused this store. */
export async function rememberFault(disk: Disk, fault: RememberedFault): Promise<void> {
  const table = new SealedTable(disk.table("node"));
  await disk.commit([table.write(keys.fault, encoder.encode(fault)), table.write(keys.forgiven, undefined)]);
}

/**
 * Durably lifts the refusal of an old store, from its next start on.
 *
 * @param incarnation the highest that this node is known to have had. Its peers may hold ballots of that one
 */
export async function forgiveStore(disk: Disk, incarnation: number): Promise<void> {
  const table = new SealedTable(disk.table("node"));
  await disk.commit([
    table.write(keys.incarnation, encoder.encode(String(incarnation))),
    table.write(keys.fault, undefined),
    table.write(keys.forgiven, Uint8Array.of(1)),
    lostCommitsWrite(disk, false),
  ]);
}

/** Durably clears {@link Identity.isForgiven}, so that the next start is checked again. */
export async function endForgiveness(disk: Disk): Promise<void> {
  await disk.commit([new SealedTable(disk.table("node")).write(keys.forgiven, undefined)]);
}

/** Durably records {@link Identity.isUnchecked}. */
export async function rememberUnchecked(disk: Disk, isUnchecked: boolean): Promise<void> {
  const table = new SealedTable(disk.table("node"));
  await disk.commit([table.write(keys.unchecked, isUnchecked ? Uint8Array.of(1) : undefined)]);
}

/** Durably records the membership that the SuperNode assigned. */
export async function storeMember(disk: Disk, member: Member): Promise<void> {
  const table = new SealedTable(disk.table("node"));
  await disk.commit([table.write(keys.member, encoder.encode(`${member.nodeId} ${member.clusterId}`))]);
}

function readIncarnation(table: SealedTable): number {
  const stored = table.get(keys.incarnation);
  if (!stored) return 0;
  const incarnation = Number(new TextDecoder().decode(stored));
  if (!Number.isInteger(incarnation) || incarnation < 1 || incarnation >= incarnationMax)
    throw corruptError("incarnation");
  return incarnation;
}

function readMember(table: SealedTable): Member | undefined {
  const stored = table.get(keys.member);
  return stored && decodeMember(stored);
}

/** @throws QuorumError `corrupt` */
export function decodeMember(stored: Uint8Array): Member {
  const [, id, clusterId] = /^([1-9]\d*) (\S+)$/.exec(new TextDecoder().decode(stored)) ?? [];
  if (id === undefined || clusterId === undefined) throw corruptError("membership");
  return { clusterId, nodeId: nodeId(Number(id)) };
}

function readFault(table: SealedTable): RememberedFault | undefined {
  const stored = table.get(keys.fault);
  if (!stored) return undefined;
  const fault = new TextDecoder().decode(stored);
  if (fault === "rolled_back" || fault === "retired" || fault === "given_up") return fault;
  throw corruptError("record of the cluster's refusal");
}

function corruptError(what: string): QuorumError {
  return corrupt(`the ${what} in this DataNode's store is damaged`);
}

/**
 * Whether a DataNode failed to start because its store is permanently unusable and no longer needed. If so, set the
 * store aside and start with an empty one, which joins as a new node. A SuperNode that is outdated or belongs to
 * another cluster never causes this.
 *
 * @param thrown by `startDataNode`
 */
export function isStoreUseless(thrown: unknown): boolean {
  return thrown instanceof QuorumError && isFinalFault(thrown.details.storeFault);
}
