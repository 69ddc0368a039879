import {
  assignmentsOf,
  CancelScope,
  type Channel,
  firstQuorumsOf,
  ignore,
  invalidArgument,
  isInternalBucket,
  isRecovering,
  membersOf,
  nameNodes,
  partitionsAtRisk,
  QuorumError,
  refused,
  unavailable,
} from "@quorumfs/core";
import {
  AdminServiceService,
  type Bucket,
  type Cluster,
  MaintenanceServiceService,
  NodeRole,
  NodeState,
  RecoveryServiceService,
} from "@quorumfs/proto";
import type { NodeChannels } from "../cluster/ask-nodes.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import { type LayoutChange, toLayoutChange } from "../model/layout.js";
import { type FileLoss, type Recovery, type RecoveryPlan, type RecoveryRisk, toFileLoss } from "../model/recovery.js";
import { required } from "../model/required.js";
import { toCallOptions } from "../operation/call-options.js";
import type { OperationOptions } from "../options.js";
import { ClusterConflicts } from "./conflicts.js";

// The timeout is long because a DataNode scans a whole bucket, or all of its chunks, in one call.
const scanTimeoutMs = 24 * 3_600_000;
// A DataNode waits for its running votes, or compares digests, which it may first have to compute.
const settleTimeoutMs = 120_000;

export class ClusterRecovery implements Recovery {
  readonly conflicts = new ClusterConflicts(async (options) =>
    this.#survivorChannels(await this.#fetchCluster(options)),
  );
  readonly #control: ControlPlane;
  readonly #nodes: NodeChannels;

  constructor(options: { readonly control: ControlPlane; readonly nodes: NodeChannels }) {
    this.#control = options.control;
    this.#nodes = options.nodes;
  }

  async plan(lost: readonly number[] = [], options: OperationOptions = {}): Promise<RecoveryPlan> {
    for (const id of lost) {
      if (!Number.isInteger(id) || id < 1 || id > 0xffff_ffff)
        throw invalidArgument(`${id} is not the id of a DataNode`);
    }
    const { plan } = await this.#control.ask(RecoveryServiceService.planRecovery, { lostNodes: [...lost] }, options);
    return required(plan, "plan");
  }

  async start({ lostNodes, baseLayout }: RecoveryPlan, options: OperationOptions = {}): Promise<LayoutChange> {
    const request = { lostNodes: [...lostNodes], baseLayout };
    const call = { ...options, title: "the recovery" };
    const { change } = await this.#control.command(RecoveryServiceService.startRecovery, request, call);
    try {
      await this.#reinstateVersions(await this.#fetchCluster(options), options);
    } catch (cause) {
      const { code, message } = QuorumError.from(cause);
      const summary =
        "the recovery has begun, but some versioned files may still be hidden; running its report restores them";
      throw new QuorumError({ code, message: `${summary} (${message})`, cause });
    }
    return toLayoutChange(required(change, "change"));
  }

  async status(options: OperationOptions = {}): Promise<RecoveryRisk | undefined> {
    const cluster = await this.#fetchCluster(options);
    const { layout, replicas } = cluster;
    if (!layout?.recovery || !isRecovering(layout)) return undefined;
    const buckets = userBuckets(cluster).map((bucket) => ({
      name: bucket.name,
      partitions: partitionsAtRisk(layout.recovery, firstQuorumsOf(bucket, replicas)).size,
    }));
    return { lostNodes: layout.recovery.lostNodes, partitions: assignmentsOf(layout).length, buckets };
  }

  async *report(options: OperationOptions = {}): AsyncGenerator<FileLoss> {
    const cluster = await this.#fetchCluster(options);
    // Repeat this step, since the caller of `start` may have died before reaching it.
    await this.#reinstateVersions(cluster, options);
    const layout = cluster.layout?.number ?? 0;
    const call = toCallOptions({ ...options, timeoutMs: scanTimeoutMs });
    const channels = this.#survivorChannels(cluster);
    // Files of which a survivor holds chunks of a lost version. Such a finding replaces a mere `possibly_old` below.
    const lostVersions = new Map<string, FileLoss>();
    const otherLosses = new Map<string, FileLoss>();
    const stranded = new Map<string, FileLoss>();
    for (const channel of channels) {
      for await (const { files } of channel.serverStream(RecoveryServiceService.listLostVersions, { layout }, call)) {
        for (const loss of files.map(toFileLoss)) {
          if (isStranded(loss)) stranded.set(JSON.stringify([loss.name, loss.versionId]), loss);
          else if (loss.versionId === undefined && !loss.range) lostVersions.set(loss.name, loss);
          else otherLosses.set(JSON.stringify(loss), loss);
        }
      }
    }
    // These come first, since the check of their buckets fails for lack of a quorum.
    yield* stranded.values();
    for (const { name: bucket } of userBuckets(cluster)) {
      for await (const { files } of channels[0].serverStream(
        RecoveryServiceService.checkFiles,
        { layout, bucket },
        call,
      )) {
        for (const loss of files.map(toFileLoss)) {
          const lostVersion = loss.versionId === undefined ? lostVersions.get(loss.name) : undefined;
          if (lostVersion) lostVersions.delete(loss.name);
          yield lostVersion && loss.kind === "possibly_old" ? lostVersion : loss;
        }
      }
    }
    yield* lostVersions.values();
    yield* otherLosses.values();
  }

  async finish({ dropUnproven, onOlderVersion, ...options }: Parameters<Recovery["finish"]>[0] = {}): Promise<void> {
    const cluster = await this.#fetchCluster(options);
    await this.#reinstateVersions(cluster, options);
    const damaged = cluster.nodes.filter(({ load }) => load?.damage?.lost);
    if (damaged.length > 0 && !dropUnproven) await this.#requireUnprovenCanReturn(cluster, options);
    for (const { id } of damaged) {
      const call = toCallOptions({ ...options, timeoutMs: scanTimeoutMs });
      const { channel } = required(this.#nodes().get(id), "DataNode");
      if (onOlderVersion) {
        const request = { layout: cluster.layout?.number ?? 0, onlyWithOlderVersion: true };
        for await (const { files } of channel.serverStream(RecoveryServiceService.listLostVersions, request, call))
          for (const file of files) if (file.hasOlderVersion) await onOlderVersion(toFileLoss(file));
      }
      await channel.unary(RecoveryServiceService.acceptLostRecords, { dropUnproven }, call);
    }
    await this.#control.command(
      RecoveryServiceService.finishRecovery,
      {},
      { ...options, title: "finishing the recovery" },
    );
  }

  async trustStore(node: number, options: OperationOptions = {}): Promise<boolean> {
    const peer = this.#nodes().get(node);
    if (!peer) throw invalidArgument(`there is no DataNode ${node}`);
    const { awaited } = await peer.channel.unary(MaintenanceServiceService.trustStore, {}, toCallOptions(options));
    return awaited !== undefined;
  }

  async settleEncryptedWrites(options: OperationOptions = {}): Promise<void> {
    const { followKeyRecord, settleBucket } = RecoveryServiceService;
    using signal = new CancelScope(options.signal);
    const call = toCallOptions({ signal, timeoutMs: settleTimeoutMs });
    await this.#askEveryNode(await this.#fetchCluster(options), (node) => node.unary(followKeyRecord, {}, call));
    // Until now, a write under an old version could still go to a new bucket or node.
    const cluster = await this.#fetchCluster(options);
    for (const { name: bucket } of cluster.buckets) {
      await this.#askEveryNode(cluster, (node) =>
        node.unary(settleBucket, { bucket }, call).catch(ignore("not_found")),
      );
    }
  }

  /** Asks all nodes before any accepts its loss, since that one would then vouch for the file's absence. */
  async #requireUnprovenCanReturn({ nodes, layout }: Cluster, options: OperationOptions): Promise<void> {
    if (assignmentsOf(layout).every((assignment) => membersOf(assignment).length <= 1)) return;
    const request = { layout: layout?.number ?? 0 };
    const call = toCallOptions({ ...options, timeoutMs: scanTimeoutMs });
    for (const { id, role, state } of nodes) {
      if (role === NodeRole.NODE_ROLE_LOST || state === NodeState.NODE_STATE_DOWN) continue;
      const { channel } = required(this.#nodes().get(id), "DataNode");
      for await (const { files } of channel.serverStream(RecoveryServiceService.listLostVersions, request, call)) {
        const file = files.map(toFileLoss).find(isStranded);
        if (!file) continue;
        throw refused(
          `${JSON.stringify(file.name)} is unproven, and no other replica has supplied it, so finishing would lose ` +
            'it; quorumfs recover report names all such files. Rescue them as RECOVERY.md says under "Several damaged ' +
            'stores", or give them up with --drop-unproven',
        );
      }
    }
  }

  /** Also those without partitions, since any DataNode can coordinate a write. */
  async #askEveryNode({ nodes }: Cluster, ask: (node: Channel) => Promise<unknown>): Promise<void> {
    const members = nodes.filter(({ role }) => role !== NodeRole.NODE_ROLE_LOST);
    await Promise.all(
      members.map(async ({ id, state }) => {
        const channel = state !== NodeState.NODE_STATE_DOWN && this.#nodes().get(id)?.channel;
        if (!channel) throw unavailable(`${nameNodes(nodes, id)} is down`);
        await ask(channel).catch((cause: unknown) => {
          const { code, message } = QuorumError.from(cause);
          throw new QuorumError({ code, message: `${nameNodes(nodes, id)}: ${message}`, cause });
        });
      }),
    );
  }

  /** Makes each file's newest surviving version current again, and finds what its snapshots show. Idempotent. */
  async #reinstateVersions(cluster: Cluster, options: OperationOptions): Promise<void> {
    if (!isRecovering(cluster.layout)) return;
    const layout = cluster.layout?.number ?? 0;
    const call = toCallOptions({ ...options, timeoutMs: scanTimeoutMs });
    for (const { name: bucket } of cluster.buckets.filter(({ versioning, snapshots }) => versioning || snapshots)) {
      await this.#survivorChannels(cluster)[0].unary(
        RecoveryServiceService.reinstateVersions,
        { layout, bucket },
        call,
      );
    }
  }

  async #fetchCluster(options: OperationOptions): Promise<Cluster> {
    const { cluster } = await this.#control.ask(AdminServiceService.getStatus, {}, options);
    return required(cluster, "cluster");
  }

  /** The DataNodes that can have chunks. @throws QuorumError `unavailable` */
  #survivorChannels({ nodes, layout }: Cluster): readonly [Channel, ...Channel[]] {
    const holders = new Set(assignmentsOf(layout).flatMap(membersOf));
    const [first, ...others] = nodes
      .filter(({ role }) => role !== NodeRole.NODE_ROLE_LOST)
      .filter(({ id, state }) => holders.has(id) || state === NodeState.NODE_STATE_UP)
      .map(({ id, state }) => {
        const channel = this.#nodes().get(id)?.channel;
        if (channel && state !== NodeState.NODE_STATE_DOWN) return channel;
        throw unavailable(`${nameNodes(nodes, id)} does not answer; start it, and try again`);
      });
    if (!first) throw unavailable("the cluster has no DataNode");
    return [first, ...others];
  }
}

/** Unproven on one of several replicas, and supplied by no other. */
function isStranded({ kind, isUnproven }: FileLoss): boolean {
  return isUnproven === true && kind === "unreadable";
}

function userBuckets({ buckets }: Cluster): readonly Bucket[] {
  return buckets.filter(({ name }) => !isInternalBucket(name));
}
