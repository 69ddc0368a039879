import { resolve } from "node:path";
import type { ChunkCacheOptions } from "@quorumfs/client";
import { invalidArgument, type KmsSettings, parseBytes, parseKeepDuration, requireWholeNumber } from "@quorumfs/core";
import type { EncryptionSettings } from "@quorumfs/platform";
import { parseJoin, parseTlsNames } from "@quorumfs/security";
import {
  encryptionFlags,
  encryptionOf,
  type FlagValues,
  gatewayKmsFlags,
  kmsSettingsOf,
  type LogConfig,
  logConfigOf,
  logFlags,
  Secret,
} from "@quorumfs/service/flags";
import { parseGatewayUrl, parsePortOrOff, parseTrustedProxies } from "@quorumfs/service/http";
import type { GatewayTlsSettings } from "./adapters/gateway-tls.js";

/** The gateway's settings. */
export interface S3GatewayConfig {
  readonly host: string;
  /** S3 is also served on each of these addresses at which the port is free. */
  readonly otherHosts?: readonly string[];
  /** 0 takes any free port. */
  readonly port: number;
  /** The URL in share links and in the console. Default: made from the host and the port. */
  readonly publicUrl?: string | undefined;
  /** The host in the addresses of this machine's DataNodes. Default: not known. */
  readonly beside?: string | undefined;
  /** Where a browser that asks for `/` is sent: a URL, or `:PORT` on the same host. Default: nowhere. */
  readonly consoleUrl?: string;
  /** Base domains for virtual-hosted requests, as in `BUCKET.s3.example.com`. */
  readonly domains: readonly string[];
  /** A second port, which serves only websites. */
  readonly websitePort?: number;
  /** `BUCKET.DOMAIN` is that bucket's website, on both ports. */
  readonly websiteDomains?: readonly string[];
  /** The region that the gateway reports. Requests may be signed for any. Default: `us-east-1`. */
  readonly region?: string | undefined;
  /** Whether creating a bucket that exists gets 409 even in us-east-1, where S3 lets it succeed. */
  readonly refusesExistingBuckets?: boolean | undefined;
  /** Origins whose scripts may use the gateway. A `*` stands for any text, and alone allows all without credentials. */
  readonly corsOrigins: readonly string[];
  /** Address ranges whose `X-Forwarded-For` and `X-Forwarded-Proto` count in the conditions of policies. */
  readonly trustedProxies?: readonly string[];
  /** Whether ACLs such as `public-read` grant access, in buckets that have no public access block. */
  readonly publicAcls: "ignore" | "honor";
  /** Whether MinIO's page of metrics needs a token. Default: it does. */
  readonly minioMetrics?: "token" | "public";
  /** With TLS on, also serves plain HTTP to other machines, for use behind a proxy or on a trusted network. */
  readonly allowsHttp: boolean;
  /** A multipart upload is aborted if no part arrives for this long. */
  readonly uploadsAbandonedAfterMs: number;
  /** How many uploads may run at once, and how many downloads. Further ones get `SlowDown`. */
  readonly transfersMax: number;
  /** The memory that they may take together. Default: follows the memory limit. */
  readonly transferBytesMax?: number;
  /** The named keys for SSE-KMS and SSE-S3. Default: none. */
  readonly kms?: KmsSettings | undefined;
  /** Whether writes get SSE-KMS if neither they nor their bucket ask for encryption. Default: no. */
  readonly encryptsByDefault?: boolean;
}

const dayMs = 86_400_000;

/** MinIO's default port, so that existing scripts keep working. */
const portDefault = 9000;

/** A slow transfer holds 100 to 200 KiB of memory, and an upload also up to 4 MiB of disk. */
const transfersMaxDefault = 2000;

export function isDomain(text: string): boolean {
  return /^[a-z0-9]([\w.-]*[a-z0-9])?$/i.test(text);
}

export function isRegion(text: string): boolean {
  return /^[\w-]{1,64}$/.test(text);
}

/** An origin as browsers send it, or a pattern. */
export function isCorsOrigin(text: string): boolean {
  const isPattern = text.includes("*") && /^([a-z*][\w+.*-]*:\/\/)?[\w.:*[\]-]+$/i.test(text);
  return isPattern || URL.parse(text)?.origin === text;
}

/** Fills in the defaults and checks what was given, once. @throws QuorumError `invalid_argument` */
export function s3GatewayConfig(given: Partial<S3GatewayConfig> = {}): S3GatewayConfig {
  const config: S3GatewayConfig = {
    host: "127.0.0.1",
    port: 0,
    domains: [],
    corsOrigins: ["*"],
    publicAcls: "ignore",
    allowsHttp: false,
    uploadsAbandonedAfterMs: 7 * dayMs,
    transfersMax: transfersMaxDefault,
    ...given,
  };
  const { port, corsOrigins, transfersMax } = config;
  if (!Number.isInteger(transfersMax) || transfersMax < 1) {
    throw invalidArgument(`--max-transfers must be a whole number above 0, got ${transfersMax}`);
  }
  requireWholeNumber("the port", port, { min: 0, max: 65_535 });
  if (config.region !== undefined && !isRegion(config.region)) {
    throw invalidArgument(`region ${JSON.stringify(config.region)} is not valid; write it like eu-west-1`);
  }
  if (config.consoleUrl !== undefined && !/^(:\d{1,5}|https?:\/\/[!-~]+)$/.test(config.consoleUrl)) {
    throw invalidArgument("--console-url is not valid; write it like https://console.example.com, or :9001");
  }
  // Always include localhost: `BUCKET.localhost` resolves here when an SDK defaults to virtual-hosted requests.
  const domains = [...new Set([...config.domains.map(checkDomain), "localhost"])];
  const websiteDomains = config.websiteDomains?.map(checkDomain);
  const shared = websiteDomains?.find((domain) => domains.includes(domain));
  if (shared) throw invalidArgument(`${shared} is a domain for S3; give websites their own, such as web.${shared}`);
  if (config.websitePort === 0 || config.websitePort === port) {
    throw invalidArgument("--website-port must be neither 0 nor the S3 port; to share that, use --website-domain");
  }
  for (const origin of corsOrigins) {
    if (isCorsOrigin(origin)) continue;
    throw invalidArgument(`origin ${JSON.stringify(origin)} is not valid; write it like https://app.example.com, or *`);
  }
  parseTrustedProxies(config.trustedProxies);
  return { ...config, domains, ...(websiteDomains && { websiteDomains }) };
}

function checkDomain(domain: string): string {
  if (isDomain(domain)) return domain.toLowerCase();
  throw invalidArgument(`domain ${JSON.stringify(domain)} is not a host name; write it like s3.example.com`);
}

const superNodeDefault = "127.0.0.1:7000";
const threadsMax = 64;
/** Not 9100, which node_exporter uses on most machines and would be scraped instead. */
const metricsPortDefault = 7180;

/** The flags of the command line, which can also be set in the environment or a file. */
export const flags = {
  endpoint: {
    alias: "e",
    type: "string",
    array: true,
    default: [superNodeDefault],
    describe: "HOST:PORT,... of one or more SuperNodes; --join names one, too",
  },
  join: {
    type: "string",
    default: "",
    defaultDescription: "none",
    describe: "TOKEN@HOST:PORT from `quorumfs token`: join a cluster with TLS; needed at the first start",
  },
  "tls-cert": {
    type: "string",
    default: "",
    defaultDescription: "the certificate that the cluster gives",
    describe: "PEM file with a certificate that S3 clients know, and those above it; read again when it changes",
  },
  "tls-key": {
    type: "string",
    default: "",
    defaultDescription: "none",
    describe: "PEM file with the key of --tls-cert",
  },
  "tls-cert-dir": {
    type: "string",
    defaultDescription: "none",
    describe: "Directory whose folders have a public.crt and private.key each, for clients that ask for their names",
  },
  "tls-name": {
    type: "string",
    array: true,
    default: [],
    defaultDescription: "the host name, --host and --domain",
    describe: "Further names and addresses of this gateway, for the certificate that the cluster gives",
  },
  "allow-http": {
    type: "boolean",
    default: false,
    describe: "With TLS, also serve other machines over HTTP, for example behind a proxy",
  },
  host: { type: "string", default: "127.0.0.1", describe: "Address to listen on" },
  "also-host": {
    type: "string",
    array: true,
    default: [],
    defaultDescription: "none",
    describe: "Further address to listen on, if the port is free there",
  },
  port: { type: "number", default: portDefault, describe: "Port to listen on; 0: any free port" },
  "public-url": {
    type: "string",
    default: "",
    defaultDescription: "made from --host, or the first --tls-name or the host name if that is 0.0.0.0",
    describe: "URL under which clients reach this gateway, for share links and the console",
  },
  "console-url": {
    type: "string",
    default: "",
    defaultDescription: "none",
    describe: "URL or :PORT of the console, to which a browser that opens the S3 port is sent",
  },
  "s3-threads": {
    type: "string",
    default: "auto",
    describe: "Threads that serve S3; auto follows the load, within the cores and memory",
  },
  domain: {
    type: "string",
    array: true,
    default: [],
    defaultDescription: "localhost",
    describe: "Host name under which buckets are subdomains, for example s3.example.com",
  },
  "website-port": {
    type: "string",
    default: "off",
    describe: "Port for websites, at BUCKET.localhost, BUCKET.DOMAIN, or a host that is named like its bucket",
  },
  "website-domain": {
    type: "string",
    array: true,
    default: [],
    defaultDescription: "none",
    describe: "Host name whose subdomains are the websites of buckets, also on the S3 port",
  },
  region: {
    type: "string",
    default: "",
    defaultDescription: "us-east-1",
    describe: "Region that clients are told; requests may be signed for any",
  },
  "refuse-existing-buckets": {
    type: "boolean",
    default: false,
    describe: "Answer 409 to creating a bucket that exists, as MinIO does; always so outside us-east-1",
  },
  "cors-origin": {
    type: "string",
    array: true,
    default: ["*"],
    describe: "Origin or pattern of web pages that may use the gateway, or none; a bucket's CORS rules replace it",
  },
  "trusted-proxy": {
    type: "string",
    array: true,
    default: [],
    describe: "Address or range of a proxy whose X-Forwarded headers count in the audit log, and in policies over S3",
  },
  "public-acls": {
    choices: ["ignore", "honor"] as const,
    default: "ignore" as const,
    describe: "Whether ACLs such as public-read open objects, in buckets that have no public access block",
  },
  "abandon-uploads": {
    type: "string",
    default: "7d",
    describe: "Delete the parts of an unfinished multipart upload when no new part has arrived for this long",
  },
  "max-transfers": {
    type: "number",
    default: transfersMaxDefault,
    describe: "Uploads that each process serves at once, and as many downloads; further ones get SlowDown",
  },
  "pin-writes": {
    type: "boolean",
    default: true,
    describe: "Under load, send small writes to one DataNode; turn off if clients contend for the same files",
  },
  "cache-dir": {
    type: "string",
    default: "",
    describe: "Cache what is read of objects above 128 KiB in this directory, unencrypted; reads are never stale",
  },
  "cache-size": { type: "string", default: "", describe: "The limit of the cache in --cache-dir; 10GiB if not set" },
  "metrics-port": {
    type: "string",
    default: "",
    defaultDescription: `${metricsPortDefault}, or any if that is taken`,
    describe: "HTTP port of /metrics, /healthz and /readyz; 0: any free port, off: none",
  },
  "metrics-host": { type: "string", default: "127.0.0.1", describe: "Address of /metrics" },
  "minio-metrics": {
    choices: ["token", "public"] as const,
    default: "token" as const,
    describe: "Whether /minio/v2/metrics/cluster on the S3 port needs the token of `mc admin prometheus generate`",
  },
  beside: {
    type: "string",
    default: "",
    defaultDescription: "it answers whether any one machine may stop",
    describe: "Name or address of this machine, as in `quorumfs node list`, for /minio/health/cluster?maintenance=true",
  },
  "socket-dir": {
    type: "string",
    default: "",
    defaultDescription: "none",
    describe: "With TLS: the --socket-dir of this machine's DataNodes, which must run as the same user",
  },
  "data-dir": {
    type: "string",
    default: "data/s3",
    describe: "Directory for slow uploads, and for copies of keys, settings and layout to start without a SuperNode",
  },
  ...encryptionFlags,
  ...gatewayKmsFlags,
  ...logFlags,
} as const;

/** The settings of the process, as `--print-config` shows them. */
export interface BinaryConfig extends LogConfig {
  readonly gateway: S3GatewayConfig;
  readonly endpoints: readonly string[];
  readonly tls: GatewayTlsSettings;
  readonly threads: number | "auto";
  readonly pinWrites: boolean;
  readonly chunkCache: ChunkCacheOptions | undefined;
  /** `anyPortDoes` is set if the port is only the default; a free port is then used if it is taken. */
  readonly metrics: { readonly host: string; readonly port: number; readonly anyPortDoes: boolean } | undefined;
  readonly dataDirectory: string;
  readonly encryption: EncryptionSettings;
  readonly socketDirectory?: string | undefined;
}

/** @throws QuorumError `invalid_argument` */
export function binaryConfigOf(values: FlagValues<typeof flags>): BinaryConfig {
  const anyPortDoes = values["metrics-port"] === "";
  const metricsPort = anyPortDoes ? metricsPortDefault : parsePortOrOff("--metrics-port", values["metrics-port"]);
  const websitePort = parsePortOrOff("--website-port", values["website-port"]);
  return {
    gateway: s3GatewayConfig({
      host: values.host,
      ...(values["also-host"].length > 0 && { otherHosts: values["also-host"].map(String) }),
      port: values.port,
      ...(values.beside !== "" && { beside: values.beside }),
      ...(values["public-url"] !== "" && { publicUrl: parseGatewayUrl(values["public-url"]) }),
      ...(values["console-url"] !== "" && { consoleUrl: values["console-url"] }),
      ...(values.region !== "" && { region: values.region }),
      ...(values["refuse-existing-buckets"] && { refusesExistingBuckets: true }),
      domains: values.domain.map(String),
      ...(websitePort !== undefined && { websitePort }),
      ...(values["website-domain"].length > 0 && { websiteDomains: values["website-domain"].map(String) }),
      uploadsAbandonedAfterMs: parseKeepDuration(values["abandon-uploads"]),
      transfersMax: values["max-transfers"],
      publicAcls: values["public-acls"],
      ...(values["minio-metrics"] === "public" && { minioMetrics: "public" }),
      kms: kmsSettingsOf(values),
      ...(values["kms-auto-encryption"] && { encryptsByDefault: true }),
      allowsHttp: values["allow-http"],
      ...(values["trusted-proxy"].length > 0 && { trustedProxies: values["trusted-proxy"].map(String) }),
      corsOrigins: values["cors-origin"].map(String).filter((origin) => origin !== "none"),
    }),
    endpoints: endpointsOf(values),
    tls: {
      join: values.join === "" ? undefined : new Secret(values.join),
      certificateFile: values["tls-cert"],
      keyFile: values["tls-key"],
      directory: values["tls-cert-dir"],
      names: parseTlsNames(values["tls-name"]),
    },
    threads: threadsOf(values["s3-threads"]),
    pinWrites: values["pin-writes"],
    chunkCache: chunkCacheOf(values),
    metrics: metricsPort === undefined ? undefined : { host: values["metrics-host"], port: metricsPort, anyPortDoes },
    dataDirectory: resolve(values["data-dir"]),
    encryption: encryptionOf(values),
    socketDirectory: values["socket-dir"] ? resolve(values["socket-dir"]) : undefined,
    ...logConfigOf(values),
  };
}

/** @throws QuorumError `invalid_argument` */
export function threadsOf(text: string): number | "auto" {
  if (text === "auto") return text;
  const threads = Number(text);
  if (!Number.isInteger(threads) || threads < 1 || threads > threadsMax) {
    throw invalidArgument(`--s3-threads must be auto or a whole number from 1 to ${threadsMax}, got ${text}`);
  }
  return threads;
}

/** A join token also contains a SuperNode's address. */
function endpointsOf({ endpoint, join: joinToken }: { readonly endpoint: readonly string[]; readonly join: string }) {
  const isDefault = endpoint.length === 1 && String(endpoint[0]) === superNodeDefault;
  return joinToken === "" || !isDefault
    ? endpoint.flatMap((text) => String(text).split(","))
    : parseJoin(joinToken).address.split(",");
}

function chunkCacheOf(values: FlagValues<typeof flags>): ChunkCacheOptions | undefined {
  const { "cache-dir": directory, "cache-size": size } = values;
  if (directory !== "") return { directory: resolve(directory), bytesMax: parseBytes(size || "10GiB") };
  if (size !== "") throw invalidArgument("--cache-size needs --cache-dir");
  return undefined;
}
