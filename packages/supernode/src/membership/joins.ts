/** Admits DataNodes one at a time, and creates the first layout once enough have joined. */
import {
  type Clock,
  continues,
  isDataNodeTooOld,
  isSingleMachine,
  type Log,
  minioSettings,
  type NodeId,
  ownClusterVersion,
  QuorumError,
  type Semaphore,
  tooOldError,
} from "@quorumfs/core";
import type { JoinRequest, JoinResponse } from "@quorumfs/proto";
import { withSettings } from "../buckets/published-settings.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import { defaultBucket, layoutIfDue } from "../cluster/forming.js";
import { outdatedMessage } from "../cluster/identity.js";
import { admit, senderOf } from "../cluster/joining.js";
import { layoutToWire } from "../cluster/layout-wire.js";
import { isUnchanged, type Member } from "../cluster/member.js";
import type { Notice } from "../events/event-log.js";
import type { SuperNodeInstruments } from "../metrics.js";
import { firstCoding } from "../protection/default-store.js";
import { type Claim, type Silences, whyTaken } from "./copies.js";
import type { Heartbeats } from "./heartbeats.js";

export interface JoinsOptions {
  readonly state: ClusterState;
  readonly heartbeats: Heartbeats;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly initialNodes: number;
  readonly hasFirstBucket: boolean;
  /** As in `SuperNodeConfig`. */
  readonly survives: number;
  readonly hasMinioRules?: boolean | undefined;
  /** The number of partitions in the first layout. */
  readonly partitions: number;
  readonly silences: Silences;
  readonly notice: Notice;
  /** Called once the store is marked as outdated. */
  readonly onOutdated: () => void;
  readonly instruments: Pick<SuperNodeInstruments, "joins">;
  readonly clock: Clock;
  readonly log: Log;
}

export class Joins {
  readonly #options: JoinsOptions;

  constructor(options: JoinsOptions) {
    this.#options = options;
  }

  /** @param certificateId the id in the node's certificate; empty if it has none */
  join(request: JoinRequest, certificateId = ""): Promise<JoinResponse> {
    return this.#options.changes.run(() => this.#join(request, certificateId));
  }

  async #join(request: JoinRequest, certificateId: string): Promise<JoinResponse> {
    const { state, heartbeats, instruments, log } = this.#options;
    const { clusterId, members, formers, revision, storedView } = state;
    const layout = state.layout?.number ?? 0;
    const { address, incarnation } = request;
    // `admit` refuses a node whose address or id is used by one that is up. A mere presumption must not cause that.
    const healthOf = (id: NodeId) => (heartbeats.isPresumedUp(id) ? "suspect" : state.healthOf(id));
    // A later leader cannot be the reason: a majority has confirmed this one since the request was sent.
    const knowsMore = request.layout > layout || !continues(storedView, request);
    const isOutdated = state.isOutdated || knowsMore;
    const view = {
      ...{ clusterId, layout, revision, isOutdated, members, formers, healthOf },
      whyTaken: (member: Member, claim: Claim) => this.#whyTaken(member, request, claim),
    };
    try {
      if (isDataNodeTooOld(request)) throw tooOldError("this DataNode", "permission_denied");
      const sender = senderOf(view, request, certificateId);
      if (sender && isOutdated) await this.#markOutdated(sender.id, address);
      if (sender && knowsMore) state.noteDissent(sender.id);
      const { member, displaced } = admit(view, request, certificateId);
      // The node has a bucket that this store lacks. That proves something only now that its own store has passed.
      if (sender && request.refusedEpoch !== undefined && request.refusedEpoch === storedView.lineage?.epoch) {
        await this.#markOutdated(sender.id, address);
        throw new QuorumError({ code: "unavailable", message: outdatedMessage });
      }
      const before = members.find(({ id }) => id === member.id);
      if (!before && layout > 0) requireSameEncryption(request, members);
      // All DataNodes join a new leader at once. A commit for each would hold up every other change.
      if (before && displaced.length === 0 && isUnchanged(before, member)) state.noteCommits(member.id, member.commits);
      else await state.apply({ members: [member, ...displaced] });
      state.foreignNodes.noteAdmitted(address);
      const isSameRun = before?.incarnation === member.incarnation;
      const outcome = before ? (isSameRun ? "again" : "restarted") : "new";
      instruments.joins.of({ outcome }).add();
      heartbeats.joined(member.id, outcome);
      log.info("node.joined", { node: member.id, address, incarnation, zone: member.zone, version: member.version });
      await this.#formIfDue();
      const cannotVouch = !heartbeats.hasHeardFrom(member.id);
      return { clusterId, nodeId: member.id, cluster: state.cluster, cannotVouch, leaderVersion: ownClusterVersion };
    } catch (thrown) {
      const { code, message, details } = QuorumError.from(thrown);
      if (details.storeFault === "foreign") state.foreignNodes.noteRefused(address, request.clusterId);
      if (details.storeFault === "rolled_back") await this.#noteRollback(request, certificateId);
      log.warn("node.refused", { node: request.nodeId, address, incarnation, code, reason: message });
      instruments.joins.of({ outcome: "refused" }).add();
      if (code === "permission_denied") this.#recordRefusal(request, message);
      throw thrown;
    }
  }

  #whyTaken({ id }: Member, { runId }: JoinRequest, claim: Claim): string | undefined {
    const { state, heartbeats, silences } = this.#options;
    // A single machine moves together with its SuperNode, and nobody else could serve while it waits.
    if (isSingleMachine(state.cluster) && !heartbeats.hasHeardFrom(id)) return undefined;
    return whyTaken(heartbeats.noteClaim(id, runId.toHex()), claim, silences);
  }

  async #markOutdated(node: NodeId, address: string): Promise<void> {
    const { state, notice, log } = this.#options;
    state.refusedAddresses.set(node, address);
    if (state.isOutdated) return;
    await state.markOutdated();
    log.error("supernode.outdated", { node, reason: outdatedMessage });
    notice("supernode.outdated", `DataNode ${node} has shown that ${outdatedMessage}`, { node });
    this.#options.onOutdated();
  }

  /** The node will set its store aside, and come back with a new one and the same certificate. */
  async #noteRollback({ storeId }: JoinRequest, certificateId: string): Promise<void> {
    const { state } = this.#options;
    const member = certificateId === "" ? undefined : state.memberWithCertificate(certificateId);
    if (!member || member.isRolledBack || Buffer.compare(member.storeId, storeId) !== 0) return;
    await state.apply({ members: [{ ...member, isRolledBack: true }] });
  }

  /** Records an event, because an operator has to look into this refusal even if the node is admitted later. */
  #recordRefusal({ nodeId: requestedId, address, incarnation }: JoinRequest, reason: string): void {
    const { state, notice } = this.#options;
    const node = state.members.find(({ id }) => id === requestedId)?.id ?? 0;
    const from = address.slice(0, 300);
    notice("node.refused", `the DataNode at ${from} could not join: ${reason}`, {
      node,
      fields: { address: from, incarnation, wanted_node: requestedId },
    });
  }

  async #formIfDue(): Promise<void> {
    const { state, initialNodes, hasFirstBucket, survives, partitions, notice, clock, log } = this.#options;
    const layout = layoutIfDue(state, { initialNodes, partitions });
    if (!layout) return;
    const coding = firstCoding(state, layout, survives);
    const bucket = {
      ...defaultBucket({ id: state.nextBucketId, replicas: state.replicas, wallMs: clock.wallMs() }),
      ...(coding && { store: coding.defaultStore }),
    };
    const first = this.#options.hasMinioRules
      ? withSettings(bucket, minioSettings, clock.wallMs())
      : { buckets: [bucket] };
    await state.apply({ layout: layoutToWire(layout), ...coding, ...(hasFirstBucket && first) });
    log.info("layout.formed", { layout: layout.number, replicas: layout.replicas, nodes: state.members.length });
    notice(
      "cluster.formed",
      `the cluster has formed: ${state.members.length} DataNodes, ${layout.replicas} replicas of each file`,
      {
        fields: { nodes: state.members.length, replicas: layout.replicas, bucket: hasFirstBucket ? bucket.name : "" },
      },
    );
  }
}

/** A forgotten flag must not put the files of encrypted disks on a plain one. @throws QuorumError `permission_denied` */
function requireSameEncryption({ encrypts, allowsPlaintext }: JoinRequest, members: readonly Member[]): void {
  if (encrypts || allowsPlaintext) return;
  const holders = members.filter(({ role }) => role !== "lost");
  if (holders.length === 0 || !holders.every((member) => member.encrypts)) return;
  const message =
    "all DataNodes of this cluster encrypt their disks, and this one would not; " +
    "start it with --encrypt-with, or with --allow-plaintext if that is meant";
  throw new QuorumError({ code: "permission_denied", message });
}
