/** What one thread of a gateway needs to answer requests on the connections that it is given. */
import { hostname } from "node:os";
import type { QuorumFs } from "@quorumfs/client";
import { type Clock, type Log, noop, type Random, type TlsSource } from "@quorumfs/core";
import type { PrivateFile } from "@quorumfs/platform";
import type { RefusalAudit } from "@quorumfs/security";
import { parseTrustedProxies } from "@quorumfs/service/http";
import { refusalLogOf } from "./auth/refusal-log.js";
import { type BucketChange, BucketNames } from "./buckets/bucket-names.js";
import { SettingsCache } from "./buckets/settings-cache.js";
import type { S3GatewayConfig } from "./config.js";
import { S3Server } from "./http/adapters/s3-server.js";
import { UploadRecords } from "./multipart/upload-records.js";
import { type GatewayKeyService, withS3Errors } from "./named-keys.js";
import { FailureLog } from "./operations/failure-log.js";
import { FanOuts } from "./operations/fan-outs.js";
import { RequestHandler, type RequestHandlerOptions } from "./operations/request-handler.js";
import { SiteHosts } from "./website/site-hosts.js";

/** What a gateway has once, however many threads it has. */
export interface SharedParts extends Pick<
  RequestHandlerOptions,
  "health" | "maintenance" | "reports" | "tokens" | "metricsPage"
> {
  readonly refusals: Pick<RefusalAudit, "record">;
  readonly namedKeys: GatewayKeyService | undefined;
  /** Resolves when the other threads have seen a change too. */
  readonly spread: (change: BucketChange) => Promise<void>;
}

export interface ServingOptions extends Pick<RequestHandlerOptions, "credentials" | "instruments" | "limitCounts"> {
  readonly config: S3GatewayConfig;
  readonly fs: QuorumFs;
  readonly shared: SharedParts;
  readonly settingsFile?: PrivateFile;
  readonly tls?: TlsSource | undefined;
  readonly tlsNames?: readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** The caller starts `settings`, and closes it after `server`. */
export interface Serving {
  readonly server: S3Server;
  readonly buckets: BucketNames;
  readonly settings: SettingsCache;
  readonly uploads: UploadRecords;
  /** Waits until this thread goes by a change that another has made. @returns false if it has given up */
  readonly catchUp: (change: BucketChange) => Promise<boolean>;
}

export function servingOf(options: ServingOptions): Serving {
  const { config, fs, shared, credentials, instruments, limitCounts, tls, clock, random, log } = options;
  const { region, encryptsByDefault, refusesExistingBuckets } = config;
  const buckets = new BucketNames(fs, clock, shared.spread);
  const fanOuts = new FanOuts(limitCounts?.("batchKeys"));
  const uploads = new UploadRecords(fs);
  const honorsAcls = config.publicAcls === "honor";
  const settings = new SettingsCache({ fs, honorsAcls, file: options.settingsFile, clock, log });
  const parts = { fs, buckets, settings, uploads, fanOuts, clock, random, log };
  const kms = shared.namedKeys && withS3Errors(shared.namedKeys);
  const context = {
    ...parts,
    kms,
    encryptsByDefault,
    region,
    refusesExistingBuckets,
    credentials,
    refusalReasons: new FailureLog(parts),
  };
  const proxies = parseTrustedProxies(config.trustedProxies);
  const handler = new RequestHandler({
    ...shared,
    context,
    proxies,
    refusals: refusalLogOf(shared.refusals, new FailureLog(context), proxies),
    credentials,
    config,
    needsTls: tls !== undefined && !config.allowsHttp,
    instruments,
    limitCounts,
  });
  const sites = new SiteHosts(config, [hostname(), ...(options.tlsNames ?? [])]);
  const server = new S3Server({
    tls,
    log,
    handle: (exchange, port) => {
      const { host } = exchange.request.headers;
      return handler.handle(exchange, port === "s3" ? sites.onS3Port(host) : sites.onWebsitePort(host));
    },
  });
  const catchUp = async (change: BucketChange): Promise<boolean> => {
    const isSeen = await buckets.untilSeen(change);
    const bucket = buckets.find(change.name);
    if (bucket) await settings.of(bucket).catch(noop);
    return isSeen;
  };
  return { server, buckets, settings, uploads, catchUp };
}
