/**
 * What a gateway's main thread and its further threads say to each other.
 *
 * A further thread has its own connections, SDK and cache of bucket settings. Whatever must exist once stays on the main
 * thread: ports, files, log, metrics, health, the audit of refusals, named keys, and the watches of keys and
 * certificates. So the cluster sees one gateway, and a plain request needs no message to the main thread.
 */
import type { Socket } from "node:net";
import type { MessagePort } from "node:worker_threads";
import type { AcceptedKeys } from "@quorumfs/client/keys";
import type { AccessKeySet, LogFields, RoleTrust, TlsSource } from "@quorumfs/core";
import type { RefusalAudit, TokenVerifier } from "@quorumfs/security";
import type { LogLevel } from "@quorumfs/service/log";
import type { ClusterSettings } from "../../adapters/cluster-client.js";
import type { MetricsScope } from "../../admin/metrics-request.js";
import type { BucketChange } from "../../buckets/bucket-names.js";
import type { S3GatewayConfig } from "../../config.js";
import type { Fault, Outage, Verdict } from "../../health.js";
import type { Objections } from "../../maintenance.js";
import type { CountedRequests, InProgress } from "../../request-counts.js";
import type { PortKind, Traffic } from "../../http/adapters/s3-server.js";
import type { Load } from "../scaling.js";
import type { PackedError } from "./remote.js";

export type Certificate = Pick<TlsSource, "authority" | "own" | "further">;

/** Sent whole, whenever a part of it changes. */
export interface Secrets {
  readonly keys: AccessKeySet;
  readonly revokedAtMs: ReadonlyMap<string, number>;
  readonly forCluster: Certificate | undefined;
  readonly forClients: Certificate | undefined;
}

export interface ThreadSettings {
  /** That of the main thread. The thread of a later release reads this too, so it must keep its name. */
  readonly version: string;
  readonly config: S3GatewayConfig;
  readonly cluster: ClusterSettings;
  readonly tlsNames: readonly string[];
  readonly logLevel: LogLevel;
}

/** A thread's `workerData`. */
export interface ThreadStart extends ThreadSettings {
  /** From 1. It is also the thread's row in `limitCells`. */
  readonly number: number;
  readonly limitCells: Int32Array;
  readonly secrets: Secrets;
  /** Undefined if the gateway has no named keys. */
  readonly defaultKeyName: string | undefined;
  /** To the threads on which a DataNode may run. */
  readonly links: readonly MessagePort[];
}

/** What has happened on a thread since it was last asked, and what is in progress now. */
export interface News {
  readonly requests: CountedRequests;
  readonly traffic: Traffic;
  readonly inProgress: InProgress;
  readonly usedKeys: ReadonlySet<string>;
  /** Names of operations. */
  readonly successes: ReadonlySet<string>;
  readonly outages: readonly Outage[];
}

export interface MainApi extends Pick<AcceptedKeys, "wrap" | "unwrap" | "currentVersion" | "renew"> {
  log(level: LogLevel, event: string, fields: LogFields, errors: ReadonlyMap<string, PackedError>): void;
  readonly recordRefusal: RefusalAudit["record"];
  checkMaintenance(): Promise<Objections>;
  checkHealth(): Promise<Verdict>;
  checkReadiness(): Promise<Fault | undefined>;
  metricsPage(scope: MetricsScope): Promise<string>;
  /** An error's class does not cross threads, so an expired token is a result. */
  verifyToken(
    token: string,
    trust: RoleTrust,
  ): Promise<Awaited<ReturnType<TokenVerifier["verify"]>> | { readonly expired: string }>;
  spread(change: BucketChange): Promise<void>;
}

export interface ThreadApi {
  /** Resolves when the thread can serve. */
  ready(): Promise<void>;
  /** Resolves when the connection has closed. */
  serve(socket: Socket, port: PortKind): Promise<void>;
  install(secrets: Secrets): void;
  catchUp(change: BucketChange): Promise<boolean>;
  sampleLoad(): Promise<Load>;
  takeNews(): Promise<News>;
  shed(connections: number): Promise<void>;
  /** Gives running requests a few seconds. */
  close(): Promise<void>;
}
