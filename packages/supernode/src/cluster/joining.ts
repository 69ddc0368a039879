/**
 * Decides whether a node may join, and under which number; the caller stores the result.
 *
 * A node's number is bound to the 16-byte id of its store, because a node that votes under a number must remember every
 * promise made under it. A store that was lost, copied or rolled back is refused, and so is one whose node has left:
 * numbers are never reused.
 */
import {
  checkMachineName,
  displacedAddress,
  type NodeId,
  nodeId,
  QuorumError,
  quote,
  rollbackEvidence,
  sameBytes,
  type StoreFault,
  whereText,
} from "@quorumfs/core";
import type { JoinRequest } from "@quorumfs/proto";
import { isContainerId } from "@quorumfs/security";
import { nodesMax } from "../config.js";
import type { Claim } from "../membership/copies.js";
import type { Health } from "../membership/membership.js";
import { outdatedMessage } from "./identity.js";
import { type FormerNode, type Member, memberOf } from "./member.js";

const storeIdBytes = 16;
const runIdBytes = 16;
const addressPattern = /^(?:\[[0-9a-fA-F:.]+\]|[^:\s/]{1,255}):(\d{1,5})$/;
const zonePattern = /^[A-Za-z0-9._-]{1,64}$/;
const diskPattern = /^\P{Cc}{1,4096}$/u;
const versionPattern = /^[\w.+-]{0,64}$/;

/** The cluster state that decides whether a node may join. */
export interface JoinView {
  readonly clusterId: string;
  /** The number of the newest layout that the SuperNode knows; 0 if there is none. */
  readonly layout: number;
  readonly revision: number;
  /** Whether the SuperNode's store is known to be an old copy, or lacks what this node knows. */
  readonly isOutdated?: boolean;
  readonly members: readonly Member[];
  readonly formers: readonly FormerNode[];
  readonly healthOf: (id: NodeId) => Health;
  /** Why the joining run may not take this member's place yet, as in `whyTaken`; undefined if it may. */
  readonly whyTaken: (member: Member, claim: Claim) => string | undefined;
}

/** The changes to the member list that result from a successful Join. */
export interface Admission {
  readonly member: Member;
  /**
   * Members whose address or certificate now belongs to the joining node. It is taken from them, so that no two members
   * share one.
   */
  readonly displaced: readonly Member[];
}

/**
 * @param certificateId the id in the node's certificate; empty if it has none
 * @throws QuorumError `invalid_argument`, `permission_denied`, `unavailable`, `resource_exhausted`
 */
export function admit(view: JoinView, request: JoinRequest, certificateId = ""): Admission {
  checkRequest(request);
  checkCluster(view, request);
  checkNotFormer(view, request);
  const id = idFor(view, request);
  const existing = view.members.find((member) => member.id === id);
  if (existing) checkSameNode(view, existing, request);
  const predecessor = checkCertificate(view, id, certificateId);
  const member = memberOf({ ...request, nodeId: id }, { role: existing?.role ?? "active", certificateId });
  const membersAtAddress = view.members.filter((other) => other.id !== id && isAtAddressOf(member, other));
  const runningMember = membersAtAddress.find((other) => view.healthOf(other.id) === "up");
  if (runningMember) {
    // This refusal is temporary: a replacement may try to join before its predecessor is known to be down.
    throw refuse("unavailable", `address ${request.address} is in use by node ${runningMember.id}, which is up`);
  }
  const displaced = view.members
    .filter((other) => other === predecessor || membersAtAddress.includes(other))
    .map((other) => ({
      ...other,
      ...(membersAtAddress.includes(other) && { address: displacedAddress(other.id), displacedBy: id }),
      ...(other === predecessor && { certificateId: "" }),
    }));
  return { member, displaced };
}

/** A container gets a new id when it is recreated, as it is for the swap of a disk. It stays the same machine. */
function isAtAddressOf(member: Member, other: Member): boolean {
  const withoutId = ({ address }: Member) => address.replace(/^\w+(?=:)/, (host) => (isContainerId(host) ? "" : host));
  const isSameDisk = Boolean(member.disk) && member.disk === other.disk && member.machine === other.machine;
  return isSameDisk ? withoutId(member) === withoutId(other) : member.address === other.address;
}

/**
 * The member that has sent a Join, with its own store, and with its own certificate or a new one. Only such a Join can
 * prove that the SuperNode's store is an old copy. That of a lost node cannot: it may know a history that a recovery
 * has given up.
 */
export function senderOf(view: JoinView, request: JoinRequest, certificateId: string): Member | undefined {
  const member = view.members.find(({ id, storeId }) =>
    storeId.length > 0 ? sameBytes(storeId, request.storeId) : id === request.nodeId,
  );
  if (!member || member.role === "lost" || request.clusterId !== view.clusterId) return undefined;
  if (member.certificateId === "" || member.certificateId === certificateId) return member;
  // An old copy does not know a certificate that the node has got since, as all do when the authority is renewed.
  const isUnknown =
    view.members.every((other) => other.certificateId !== certificateId) &&
    view.formers.every((former) => former.lostCertificateId !== certificateId);
  return isUnknown && certificateId !== "" && member.storeId.length > 0 ? member : undefined;
}

function checkRequest(request: JoinRequest): void {
  const { storeId, runId, address, zone, version, incarnation, metricsAddress } = request;
  if (storeId.length !== storeIdBytes) {
    throw refuse("invalid_argument", `a store id must be ${storeIdBytes} bytes long, got ${storeId.length}`);
  }
  if (runId.length !== runIdBytes) {
    throw refuse("invalid_argument", `a run id must be ${runIdBytes} bytes long, got ${runId.length}`);
  }
  checkAddress(address);
  if (metricsAddress !== "") checkAddress(metricsAddress);
  if (!zonePattern.test(zone)) {
    throw refuse(
      "invalid_argument",
      `a zone must be 1 to 64 letters, digits, dots, hyphens or underscores, got ${quote(zone)}`,
    );
  }
  if (request.machine !== undefined) checkMachineName(request.machine);
  if (request.disk !== undefined && !diskPattern.test(request.disk)) {
    throw refuse("invalid_argument", `${quote(request.disk)} is not the path of a disk`);
  }
  if (!versionPattern.test(version)) throw refuse("invalid_argument", `${quote(version)} is not a version`);
  if (incarnation < 1) throw refuse("invalid_argument", "a DataNode's incarnation starts at 1");
}

function checkAddress(address: string): void {
  const port = Number(addressPattern.exec(address)?.[1]);
  if (port >= 1 && port <= 65_535) return;
  throw refuse("invalid_argument", `an address must be HOST:PORT, got ${JSON.stringify(address.slice(0, 300))}`);
}

function checkCluster(view: JoinView, request: JoinRequest): void {
  if (request.clusterId !== "" && request.clusterId !== view.clusterId) {
    throw refuse(
      "permission_denied",
      `this is cluster ${view.clusterId}, but the DataNode's store belongs to cluster ${quote(request.clusterId)}; ` +
        "start it with the address of its own SuperNode, or with an empty data directory",
      "foreign",
    );
  }
  if (request.layout > view.layout || request.revision > view.revision) {
    const newerState = request.layout > view.layout ? `layout ${request.layout}` : `revision ${request.revision}`;
    // The refusal is temporary, because the DataNode has the newer state. It keeps serving, and retries until the
    // SuperNode's store has been restored.
    throw refuse("unavailable", `the DataNode knows ${newerState}, but this SuperNode does not: ${outdatedMessage}`);
  }
  if (view.isOutdated) throw refuse("unavailable", outdatedMessage);
}

function checkNotFormer(view: JoinView, request: JoinRequest): void {
  const requestedId = request.nodeId;
  const sameStore = view.formers.find((former) => sameBytes(former.storeId, request.storeId));
  const sameNumber = view.formers.find((former) => former.id === requestedId);
  // If a former node's store id is unknown, a store that claims its number is taken to be its store.
  const formerNode = sameStore ?? (sameNumber?.storeId.length === 0 ? sameNumber : undefined);
  if (formerNode) {
    throw refuse("permission_denied", `node ${formerNode.id} has left the cluster and can be stopped`, "retired");
  }
  if (sameNumber) {
    const message = `node ${requestedId} has left the cluster, and its id cannot be used again; start the node without --node-id`;
    throw refuse("permission_denied", message, "number_taken");
  }
}

function idFor(view: JoinView, request: JoinRequest): NodeId {
  const sameStore = view.members.find((member) => sameBytes(member.storeId, request.storeId));
  // 0 means that the node leaves the choice of its number to the SuperNode.
  if (request.nodeId !== 0) {
    const requestedId = nodeId(request.nodeId);
    if (sameStore && sameStore.id !== requestedId) {
      throw refuse(
        "permission_denied",
        `this store belongs to ${named(sameStore)}, so it cannot join as node ${requestedId}`,
      );
    }
    if (!sameStore) checkMemberLimit(view);
    return requestedId;
  }
  // The answer to an earlier Join may have been lost.
  if (sameStore) return sameStore.id;
  checkMemberLimit(view);
  const taken = new Set([...view.members, ...view.formers].map((node) => node.id));
  let candidate = 1;
  while (taken.has(nodeId(candidate))) candidate += 1;
  return nodeId(candidate);
}

function checkMemberLimit(view: JoinView): void {
  if (view.members.length < nodesMax) return;
  throw refuse("resource_exhausted", `a cluster can have at most ${nodesMax} DataNodes`);
}

function checkSameNode(view: JoinView, existing: Member, request: JoinRequest): void {
  const { id } = existing;
  // The store id is unknown after a reseed. The first store that claims the node's number then gets it.
  const isStoreKnown = existing.storeId.length > 0;
  if (isStoreKnown && !sameBytes(existing.storeId, request.storeId)) {
    throw refuse(
      "permission_denied",
      `${named(existing)} has a different store; to join as a new node after losing a store, start it without --node-id`,
      "number_taken",
    );
  }
  if (existing.role === "lost") {
    throw refuse("permission_denied", `node ${id} was declared lost and cannot join again; stop it`, "retired");
  }
  const evidence = request.wentBack
    ? "has found that its store went back"
    : rollbackEvidence({ starts: request.history?.starts ?? [], now: request }, existing);
  // This comes first: that a copy is old says nothing about the store of its original.
  checkNoCopy(view, existing, { request, isOld: evidence !== undefined });
  // Its ballots are new only if its incarnation is. The answer to this run's first Join may have been lost.
  const isNewRun = request.incarnation > existing.incarnation || sameBytes(request.runId, existing.runId);
  if (evidence === undefined || (request.forgiven && !request.wentBack && isNewRun)) return;
  throw refuse(
    "permission_denied",
    `node ${id} ${evidence}: it was restored from an older copy and may have lost votes; it joins anew by itself once other nodes have its files; leave records/ and chunks/ in place, which may hold last copies`,
    "rolled_back",
  );
}

function checkNoCopy(
  view: JoinView,
  existing: Member,
  { request, isOld }: { readonly request: JoinRequest; readonly isOld: boolean },
): void {
  // A displaced node has no address that it could have moved from.
  const hasMoved = request.address !== existing.address && existing.displacedBy === 0;
  const isSameRun = existing.runId.length === 0 || sameBytes(existing.runId, request.runId);
  const reason = isSameRun && !hasMoved ? undefined : view.whyTaken(existing, { hasMoved, isOld });
  if (reason !== undefined)
    throw refuse("unavailable", `node ${existing.id} at ${existing.address} ${reason}`, "in_use");
}

/**
 * A certificate identifies one node; otherwise a member could join repeatedly under new ids. It passes to a new store
 * only if the cluster has refused the old one as rolled back, and never once its node was declared lost, because the
 * disk may have been stolen.
 *
 * @returns the member that loses the certificate to this one
 */
function checkCertificate(view: JoinView, id: NodeId, certificateId: string): Member | undefined {
  if (certificateId === "") return undefined;
  const owners = view.members.filter((member) => member.certificateId === certificateId);
  if (owners.some((owner) => owner.id === id)) return undefined;
  const [owner] = owners;
  const advice =
    "to join as a new node, delete tls/ in its data directory, and start it with --join and a token from `quorumfs token`";
  const lost =
    owner?.role === "lost" ? owner : view.formers.find((former) => former.lostCertificateId === certificateId);
  if (lost) {
    throw refuse(
      "permission_denied",
      `this DataNode has the certificate of node ${lost.id}, which was declared lost; ${advice}`,
    );
  }
  if (!owner) return undefined;
  if (!owner.isRolledBack) {
    throw refuse(
      "permission_denied",
      `this DataNode has the certificate of ${named(owner)}, but another store; if no other node has its files, ` +
        `first save them with \`quorumfs salvage\`; ${advice}`,
    );
  }
  if (view.healthOf(owner.id) === "up") {
    throw refuse("unavailable", `this DataNode has the certificate of ${named(owner)}, which is up`);
  }
  return owner;
}

function refuse(
  code: "invalid_argument" | "permission_denied" | "unavailable" | "resource_exhausted",
  message: string,
  storeFault?: StoreFault,
): QuorumError {
  return new QuorumError({ code, message, details: storeFault === undefined ? {} : { storeFault } });
}

/** Such as `node 2 on n3`. */
function named(member: Member): string {
  return `node ${member.id}${whereText([member])}`;
}
