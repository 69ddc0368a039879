/** Puts the questions of `readiness.ts` to the cluster and to this machine's roles. It only reads. */
import type { ClusterStatus } from "@quorumfs/client";
import { type Clock, noop, QuorumError } from "@quorumfs/core";
import { diskToleranceText } from "@quorumfs/diagnostics";
import type { askGateway } from "@quorumfs/service/http";
import type { ClusterAccess } from "./cluster-access.js";
import { endpointsOf, type ServerConfig } from "./config.js";
import type { Role } from "./flags.js";
import {
  type DataNodeTrouble,
  dataNodeTrouble,
  peerObstacle,
  readinessObstacle,
  runsOnMachine,
  shortTimeout,
} from "./readiness.js";
import type { Roles } from "./roles.js";

/**
 * A phrase that completes "waiting for ..."; undefined if there is nothing to wait for. Anybody may read it up to the first
 * colon or semicolon, so machines, buckets and files come after that.
 */
export type Obstacle = string | undefined;

export interface CheckOptions {
  readonly config: ServerConfig;
  readonly access: ClusterAccess;
  readonly askGateway: typeof askGateway;
  readonly clock: Clock;
}

export class MachineCheck {
  /** Whether the last {@link catchingUp} has found that the cluster refuses the gateway. */
  isGatewayLockedOut = false;
  readonly #options: CheckOptions;
  readonly #roles: Pick<Roles, "stateOf" | "obstacle">;
  /** Its DataNodes, as of the last time that it caught up. */
  #dataNodeIds: readonly number[] = [];

  constructor(options: CheckOptions, roles: Pick<Roles, "stateOf" | "obstacle">) {
    this.#options = options;
    this.#roles = roles;
  }

  /** @throws QuorumError if the cluster does not answer */
  async catchingUp(): Promise<Obstacle> {
    const { config, access, clock } = this.#options;
    this.isGatewayLockedOut = false;
    const cluster = await access.client();
    const status = await cluster.status(shortTimeout);
    this.#dataNodeIds = status.nodes.flatMap((node) => (runsOnMachine(config.self, node) ? node.id : []));
    const own = { self: config.self, hasSuperNode: this.#runs("supernode"), hasDataNode: this.#runs("datanode") };
    return (
      clusterObstacle(status) ??
      this.#roles.obstacle ??
      (await readinessObstacle(cluster, status, own)) ??
      peerObstacle(status, config.self, clock.wallMs()) ??
      (await this.gateway()) ??
      // A role may have failed in the meantime.
      this.#roles.obstacle
    );
  }

  /** Needs no SuperNode. Never rejects. */
  async dataNodes(): Promise<DataNodeTrouble | undefined> {
    const cluster = await this.#options.access.client().catch(noop);
    return cluster && this.#runs("datanode") ? dataNodeTrouble(cluster, this.#dataNodeIds) : undefined;
  }

  /** Never rejects. */
  async gateway(): Promise<Obstacle> {
    const { minio, listen, s3Port } = this.#options.config;
    const fault = await this.#options.askGateway({ host: minio?.s3Host ?? listen, port: s3Port });
    this.isGatewayLockedOut = fault?.code === "locked_out";
    return fault && `its S3 gateway: ${fault.reason}`;
  }

  /** How many of its disks may fail. */
  async diskTolerance(): Promise<string | undefined> {
    if (this.#options.config.disks.length < 2) return undefined;
    const cluster = await this.#options.access.client();
    const status = await cluster.status(shortTimeout);
    return diskToleranceText(status, await cluster.layout.placement(shortTimeout));
  }

  #runs(role: Role): boolean {
    return (this.#roles.stateOf(role) ?? "left") !== "left";
  }
}

export function clusterObstacle({ outdated, layout, condition }: ClusterStatus): Obstacle {
  if (outdated) return `an operator: ${condition}`;
  return layout === undefined ? `the first DataNodes: ${condition}` : undefined;
}

export function obstacleOfFailure(thrown: unknown, config: ServerConfig): string {
  const { code, message } = QuorumError.from(thrown);
  if (code !== "unavailable") return `the cluster: ${message}`;
  return `a majority of the SuperNodes: they are at ${endpointsOf(config).join(",")}`;
}
