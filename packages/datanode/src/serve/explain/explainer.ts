/**
 * Reports the state of the vote on a file: queries every replica, and lets core work out what a read would return. It
 * changes nothing, and waits for all replicas so that it can report the unreachable ones.
 */
import {
  type CancelSignal,
  type Electorate,
  inlineBytesMax,
  isJoint,
  judge,
  type Judgement,
  type NodeId,
  QuorumError,
  quorumSize,
  readNeeds,
  reasonsOf,
  type Route,
  unaryRoute,
  unavailable,
  type Value,
  writeNeeds,
} from "@quorumfs/core";
import {
  CopyState,
  Durability,
  type ExplainRequest,
  type ExplainResponse,
  FileServiceService,
  ReplicaServiceService,
} from "@quorumfs/proto";
import { decodeManifest } from "@quorumfs/rpc";
import type { Buckets } from "../../cluster/buckets.js";
import type { BucketView } from "../../cluster/cluster-view.js";
import type { LocalNode } from "../../cluster/local-node.js";
import type { VoteLinks } from "../../vote/coordinator/vote-links.js";
import { callerOf } from "../../vote/replica/caller.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import { checkTarget } from "../../vote/replica/wire-check.js";
import { checkFile } from "../files/requests.js";
import type { TaggedReads } from "../files/tagged-reads.js";
import { type Census, type CensusOptions, type HeldChunks, takeChunkCensus } from "./chunk-census.js";
import { addressAndZoneOf, censusSentences, verdictToWire, versionOf, voteOf } from "./explain-response.js";
import type { Inspector } from "./inspector.js";
import { type InspectedFile, ReplicaInspection, type ReplicaInspectionOptions } from "./replica-inspection.js";

// A low limit, because explain is meant for people. A program should read the file instead.
const explainsMax = 16;
const retryAfterMs = 200;

export interface ExplainerOptions extends ReplicaInspectionOptions, CensusOptions {
  readonly self: LocalNode;
  readonly buckets: Buckets;
  readonly links: Pick<VoteLinks, "isLocal" | "ask">;
}

export class Explainer {
  readonly #options: ExplainerOptions;
  readonly #replicas: ReplicaInspection;
  #running = 0;

  constructor(options: ExplainerOptions) {
    this.#options = options;
    this.#replicas = new ReplicaInspection(options);
  }

  /**
   * An absent file or a missing quorum is reported in the response, not as an error.
   *
   * @throws QuorumError `invalid_argument`; `not_found`: there is no such bucket; `unavailable`: the cluster is
   * forming; `resource_exhausted`: too many concurrent explain requests
   */
  async explain(request: ExplainRequest, signal: CancelSignal): Promise<ExplainResponse> {
    checkFile(request);
    if (this.#running >= explainsMax) {
      throw new QuorumError({
        code: "resource_exhausted",
        message: `${explainsMax} explain requests are already running; try again shortly`,
        details: { retryAfterMs },
      });
    }
    this.#running += 1;
    try {
      const { buckets } = this.#options;
      const bucket = buckets.named(request.bucket) ?? (await buckets.lookUp(request.bucket));
      const file = await this.#replicas.inspect(bucket, request.path, signal);
      return await this.#answer(file, signal);
    } finally {
      this.#running -= 1;
    }
  }

  async #answer(file: InspectedFile, signal: CancelSignal): Promise<ExplainResponse> {
    const { store, self } = this.#options;
    const { bucket, placement, layoutNumber, inspected } = file;
    const { voters, partition } = placement;
    const testimonies = new Map([...inspected].map(([node, { testimony }]) => [node, testimony]));
    const judgement = judge(voters, testimonies);
    // A damaged copy that still reports a ballot has an intact record: only its content is damaged.
    const contentDamaged = [...inspected].flatMap(([node, { copy }]) =>
      copy?.accepted && copy.state === CopyState.COPY_STATE_DAMAGED ? [node] : [],
    );
    const findings = { voters, testimonies, judgement, contentDamaged };
    const census = await this.#census(file, judgement, signal);
    const nodes = new Map(store.cluster?.nodes.map((node) => [node.id, node]));
    const group = voters.groups[0];
    return {
      partition,
      layout: layoutNumber,
      coordinator: self.id,
      replicas: group?.members.length ?? 0,
      readQuorum: group?.read ?? 0,
      writeQuorum: group?.write ?? 0,
      promiseQuorum: group ? quorumSize(group, "promise") : 0,
      durability: bucket.durability === "memory" ? Durability.DURABILITY_MEMORY : Durability.DURABILITY_FSYNC,
      votes: voters.members.map((node) => voteOf({ node, file, judgement, census: census.heldChunks, nodes })),
      verdict: verdictToWire[judgement.verdict],
      reasons: [...reasonsOf(findings), ...census.reasons],
      version: versionOf(judgement, census.chunks),
      readNeeds: readNeeds(findings),
      writeNeeds: writeNeeds(findings),
      joint: isJoint(voters),
      chunkHolders: [...census.heldChunks].map(([node, { failure = "", ...counts }]) => ({
        node,
        ...addressAndZoneOf(nodes.get(node)),
        ...counts,
        failure,
      })),
      spareNodes: census.spareNodes,
    };
  }

  /** Finds out which nodes have the file's chunks. */
  async #census(
    { bucket, path, placement, inspected }: InspectedFile,
    { verdict, finding, holders }: Judgement,
    signal: CancelSignal,
  ): Promise<Census & { readonly spareNodes?: number | undefined; readonly reasons: readonly string[] }> {
    const { store } = this.#options;
    const { value } = finding;
    if (verdict === "no_quorum" || value?.kind !== "live" || value.size <= inlineBytesMax) return noChunks;
    try {
      const target = { bucket: bucket.id, path, layout: placement.layout, epoch: bucket.snapshots?.epoch };
      const bytes = await this.#manifestOf(value, holders, target);
      const unreachableNodes = new Map(
        [...inspected].flatMap(([node, { copy, failure }]) => (copy ? [] : [[node, failure] as const])),
      );
      const censusFile = {
        view: store.view,
        bucket,
        path,
        manifest: decodeManifest(bytes),
        size: value.size,
        unreachableNodes,
      };
      const census = await takeChunkCensus(this.#options, censusFile, signal);
      const spareNodes =
        census.protection && Math.min(census.protection.spareNodes, spareVotes(placement.voters, holders));
      return { ...census, spareNodes, reasons: censusSentences(census, spareNodes) };
    } catch (thrown) {
      const reason = `Could not find out which nodes have its chunks: ${QuorumError.from(thrown).message}.`;
      return { ...noChunks, reasons: [reason] };
    }
  }

  /** Fetches the manifest from a node that holds the version. */
  async #manifestOf(
    value: Value,
    holders: readonly NodeId[],
    target: { readonly bucket: BucketView["id"]; readonly path: string; readonly layout: number },
  ): Promise<Uint8Array> {
    const { links } = this.#options;
    const nearestFirst = [...holders].sort((a, b) => Number(links.isLocal(b)) - Number(links.isLocal(a)));
    for (const node of nearestFirst) {
      const bytes = await new Promise<Uint8Array | undefined>((resolve) => {
        const request = { kind: "read", withContent: true } as const;
        links.ask(node, { target, request, requestId: noBytes }, (reply) => {
          const content = reply?.kind === "state" ? reply.value?.content : undefined;
          resolve(content?.kind === "manifest" ? content.bytes : undefined);
        });
      });
      if (bytes) return bytes;
    }
    throw unavailable(`no replica could deliver the manifest of version ${value.version.counter}`);
  }
}

/** How many of a version's holders can fail while a read quorum of them remains. */
function spareVotes({ groups }: Electorate, holders: readonly NodeId[]): number {
  const sparePerGroup = groups.map(
    ({ members, read }) => members.filter((node) => holders.includes(node)).length - read,
  );
  return Math.max(0, Math.min(...sparePerGroup));
}

const noBytes = new Uint8Array(0);
const noChunks = { chunks: 0, heldChunks: new Map<NodeId, HeldChunks>(), reasons: [] } as const;

/** `FileService.Explain`, for clients; `ReplicaService.Inspect`, for members of the cluster. */
export function explainRoutes(options: {
  readonly explainer: Explainer;
  readonly tagged: TaggedReads;
  readonly inspector: Inspector;
  readonly context: ReplicaContext;
}): readonly Route[] {
  const { explainer, tagged, inspector, context } = options;
  return [
    unaryRoute(FileServiceService.explain, async (request, call) => {
      await tagged.admitExplain(request, call);
      return explainer.explain(request, call.signal);
    }),
    unaryRoute(ReplicaServiceService.inspect, async (request, call) => {
      // Throws unless the caller is a node of this cluster.
      callerOf(call, context);
      const target = { ...checkTarget(request.bucket, request.path), layout: request.layout };
      return { copy: await inspector.inspect(target) };
    }),
  ];
}
