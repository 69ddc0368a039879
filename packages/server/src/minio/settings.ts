/** Turns MinIO's command and its `MINIO_*` variables into the server's settings, and into what has no flag here. */
import { join, normalize } from "node:path";
import { addressOf, invalidArgument, isLoopback, withMinutesSpelledOut } from "@quorumfs/core";
import { isRegion } from "@quorumfs/s3-gateway/config";
import { parseLocalKeys } from "@quorumfs/security";
import { environmentName } from "@quorumfs/service/settings";
import { addressesOf } from "./addresses.js";
import { expandRanges, type MinioCommand } from "./command.js";
import { type DefaultBucket, parseDefaultBuckets } from "./default-buckets.js";
import { drivesOf, peersToRebuildMin } from "./drives.js";
import { twoFailures } from "../first-protection.js";
import { flags as serverFlags } from "../flags.js";
import type { LocalFiles } from "./local-files.js";
import { mentionsOpenId, openIdNotices, type OpenIdRole, openIdRolesOf } from "./openid.js";
import { originsOf, readFrom, variablesOf } from "./origins.js";
import { type RootUser, rootUserOf } from "./root-user.js";
import { checkUnsupported } from "./unsupported.js";
import { type Environment, isOff, Variables } from "./variables.js";
import { corsOriginsOf, domainsOf } from "./web-names.js";
import { type WebhookTarget, webhookTargetsOf } from "./webhooks.js";

export interface MinioSettings {
  /** The address on which S3 is served. The cluster's own ports follow `--listen`. */
  readonly s3Host: string;
  /** Set if `s3Host` is a name that has been looked up. S3 is served on all its addresses. */
  readonly s3Addresses?: readonly string[] | undefined;
  /** Without a port, the console has its usual one. */
  readonly console: { readonly host: string; readonly port: number | "off" | undefined };
  /** Where browsers at the S3 port are sent, if not to the console's port. Empty: nowhere. */
  readonly redirectUrl: string | undefined;
  readonly scheme: "http" | "https";
  readonly root: RootUser;
  readonly buckets: readonly DefaultBucket[];
  /** Directories that are made in it become buckets. */
  readonly bucketDirectory: string | undefined;
  readonly webhooks: readonly WebhookTarget[];
  readonly roles: readonly OpenIdRole[];
  /** One machine of several that lacks the variables must not end the logins of the whole cluster. */
  readonly keepsRoles: boolean;
  /** The paths of this machine's drives. */
  readonly drives: readonly string[];
  /** Those that were not mounted when the data directory was chosen. */
  readonly unmountedDrives: readonly string[];
  /** The n of `EC:n`. */
  readonly parity: number | undefined;
  readonly usesSeveralDrives: boolean;
  /** Set if a single machine uses several drives: the data directory unless `--data-dir` names one. */
  readonly workingDirectory: string | undefined;
  /** Warnings for the start. */
  readonly notices: readonly string[];
}

export interface MinioContext {
  readonly environment: Environment;
  readonly files: LocalFiles;
  readonly homeDirectory: string;
  /** What `:9000` listens on: `::` if the machine has IPv6. */
  readonly anyHost: string;
}

/**
 * @returns `environment` has our variables for those of MinIO's settings that have one, so our flags override them;
 *   `origins` says what each was made from
 * @throws QuorumError `invalid_argument`
 */
export function translateMinio(
  command: MinioCommand,
  context: MinioContext,
): {
  readonly environment: Environment;
  readonly origins: Readonly<Record<string, string>>;
  readonly minio: MinioSettings;
} {
  const { flags } = command;
  const { files, anyHost } = context;
  const variables = new Variables(context.environment, files);
  const environment = { ...context.environment };
  for (const [name, { value }] of variables.ours) environment[name] = value;
  if (flags.config ?? variables.take("CONFIG")) {
    const origin = flags.config ? "--config" : "MINIO_CONFIG";
    throw invalidArgument(
      `${origin} names a YAML file, which cannot be read; put its drives and addresses in the command`,
    );
  }
  const { patterns, origin: drivesOrigin } = givenDrives(command, variables);
  const drives = readFrom(drivesOrigin, () => drivesOf(patterns, files, context.homeDirectory));
  const { s3, page } = addressesOf(command, variables, anyHost);
  const [s3Host, s3Port] = [s3?.host ?? anyHost, s3?.port ?? Number(drives.port ?? 9000)];
  if (page?.port && page.port === s3Port)
    throw invalidArgument(`${page.origin} needs another port than ${s3?.origin ?? "S3"}, which has ${s3Port}`);
  const consoleHost = page?.host ?? s3Host;
  const certificates = certificatesOf(command, context);
  if ((variables.take("SCHEME") === "https" || drives.needsTls) && !certificates.pair) {
    const origin = drives.needsTls ? "the drives' URLs" : "MINIO_SCHEME";
    throw invalidArgument(`HTTPS needs public.crt and private.key in ${certificates.directory} (from ${origin})`);
  }
  const [certificate, key] = certificates.pair ?? [];
  const [domains, corsOrigins] = [domainsOf(variables), corsOriginsOf(variables, environment)];
  const consoleUrl = consoleUrlOf(variables);
  const metricsAuth = variables.take("PROMETHEUS_AUTH_TYPE")?.toLowerCase();
  const protectsMetrics = metricsAuth !== undefined && metricsAuth !== "public";
  const encryptsByDefault = variables.peek("KMS_AUTO_ENCRYPTION") && variables.takeSwitch("KMS_AUTO_ENCRYPTION");
  const parity = parityOf(variables);
  const expiry = variables.takeIfValid(variablesOf["abandon-uploads"], isDuration);
  const ours = {
    "data-dir": drives.dataDirectory,
    disks: drives.disks.join(","),
    peers: drives.peers.join(","),
    "first-bucket": "false",
    // MinIO writes to a new pool at once.
    rebalance: environment[environmentName("rebalance")] ?? "true",
    "s3-port": String(s3Port),
    ...(certificate
      ? { "tls-cert": certificate, "tls-key": key, "console-cert": certificate, "console-key": key }
      : { "allow-http": "true", "console-allow-http": "true" }),
    "tls-cert-dir": certificates.furtherIn,
    "console-cert-dir": certificates.furtherIn,
    "public-url": variables.take("SERVER_URL"),
    // Elsewhere, the console answers to every name unless some are listed.
    "console-name": isLoopback(consoleHost) ? consoleUrl?.hostname : undefined,
    domain: domains.names.join(","),
    "cors-origin": corsOrigins.names.join(","),
    region: variables.takeIfValid(variablesOf.region, isRegion),
    "refuse-existing-buckets": "true",
    "abandon-uploads": expiry && withMinutesSpelledOut(expiry),
    "minio-metrics": protectsMetrics ? "token" : metricsAuth,
    ...namedKeysOf(variables),
    "kms-auto-encryption": encryptsByDefault ? "true" : undefined,
    "log-level": flags.quiet === "true" ? "warn" : undefined,
    "log-format": flags.json === "true" ? "json" : undefined,
  };
  const hasPeers =
    drives.peers.length > 0 ||
    command.ourArgs.some((arg) => /^--peers(=|$)/.test(arg)) ||
    Boolean(environment[environmentName("peers")]);
  const root = rootUserOf(variables, { hasPeers });
  const [roles, webhooks] = [openIdRolesOf(variables), webhookTargetsOf(variables)];
  const buckets = parseDefaultBuckets([...drives.buckets, variables.take("DEFAULT_BUCKETS") ?? ""].join(","));
  const consolePort = variables.takeSwitch("BROWSER") ? page?.port || undefined : "off";
  const redirectUrl = variables.takeSwitch("BROWSER_REDIRECT") && consolePort !== "off" ? consoleUrl?.origin : "";
  const notices = [
    ...(root.isDefault && root.isEnabled ? [defaultUserNotice] : []),
    ...(protectsMetrics && metricsAuth !== "jwt" ? [unknownAuthNotice] : []),
    ...(protectsMetrics && consolePort !== "off" ? [ownMetricsNotice] : []),
    ...variables.notices,
    ...drives.notices,
    ...(drives.hasParity && !parity && drives.peers.length < twoFailures.machinesMin ? [copiesNotice] : []),
    ...certificates.notices,
    ...domains.notices,
    ...corsOrigins.notices,
    ...roles.flatMap(openIdNotices),
    ...checkUnsupported(variables, command),
  ];
  const given = Object.entries(ours).flatMap(([flag, value]) => (value ? [[flag, value] as const] : []));
  const added = given.map(([flag, value]) => [environmentName(flag), value] as const);
  const otherOrigins = { "s3-port": s3?.origin, "data-dir": drivesOrigin, disks: drivesOrigin, peers: drivesOrigin };
  requireEffect(variables, new Map(added));
  const scheme = certificate ? "https" : "http";
  return {
    environment: { ...environment, ...Object.fromEntries(added) },
    origins: originsOf(
      given.map(([flag]) => flag),
      variables,
      otherOrigins,
    ),
    minio: {
      s3Host,
      console: { host: consoleHost, port: consolePort },
      redirectUrl,
      scheme,
      root,
      buckets,
      bucketDirectory: drives.bucketDirectory,
      webhooks,
      roles,
      keepsRoles: hasPeers && !mentionsOpenId(variables),
      drives: drives.paths,
      unmountedDrives: drives.unmounted,
      parity,
      usesSeveralDrives: drives.disks.length > 0,
      workingDirectory:
        drives.disks.length > 0 && drives.peers.length < peersToRebuildMin ? drives.dataDirectory : undefined,
      notices,
    },
  };
}

const defaultUserNotice =
  "the default user minioadmin works only from loopback; for other addresses, set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD";

const copiesNotice = "objects are stored as full copies; see `quorumfs protect` for parity";

const unknownAuthNotice = "MINIO_PROMETHEUS_AUTH_TYPE is neither jwt nor public, so the metrics need a token";

const ownMetricsNotice =
  "MINIO_PROMETHEUS_AUTH_TYPE protects only the S3 port; /metrics on the console's port needs no token";

/** How many drives may fail. `EC:0` asks for nothing, and is left untaken, so that it is named as ignored. */
function parityOf(variables: Variables): number | undefined {
  const name = "STORAGE_CLASS_STANDARD";
  const text = variables.peek(name);
  if (text === undefined || text === "EC:0" || isOff(text)) return undefined;
  variables.take(name);
  const [, parity] = /^EC:(\d+)$/.exec(text) ?? [];
  if (parity === undefined) throw invalidArgument(`MINIO_${name} must be EC: and a number, such as EC:2`);
  return Number(parity);
}

function isDuration(text: string): boolean {
  return /^(\d+(\.\d+)?(ms|s|m|h|d))+$/.test(text);
}

function namedKeysOf(variables: Variables) {
  const [given, inFile] = [variables.take("KMS_SECRET_KEY"), variables.findFile("KMS_SECRET_KEY_FILE")];
  if (given && inFile?.text) throw invalidArgument("set MINIO_KMS_SECRET_KEY or MINIO_KMS_SECRET_KEY_FILE, not both");
  const keys = given ?? inFile?.text;
  if (keys !== undefined) parseLocalKeys(keys, `MINIO_KMS_SECRET_KEY${given ? "" : "_FILE"}`);
  return { "kms-secret-key": given, "kms-secret-key-file": given ? undefined : inFile?.path };
}

/** The URL of a service that listens on `host`, for clients that reach this machine as `machine`. */
export function urlOf({ scheme }: MinioSettings, at: { host: string; port: number; machine: string }): string {
  return `${scheme}://${addressOf(at.host === "0.0.0.0" || at.host === "::" ? at.machine : at.host, at.port)}`;
}

/** MinIO prefers the variables to its command, and 0.8.0 the command. To take the wrong one would hide a store. */
function givenDrives({ drives }: MinioCommand, variables: Variables) {
  const names = ["ARGS", "VOLUMES", "ENDPOINTS"];
  const [volumes, origin] = [variables.take(...names)?.match(/\S+/g), variables.originOf(...names)];
  if (!volumes) return { patterns: drives, origin };
  const textOf = (patterns: readonly string[]) =>
    patterns
      .flatMap(expandRanges)
      .map((drive) => normalize(`${drive}/`))
      .join(" ");
  if (drives.length > 0 && textOf(drives) !== textOf(volumes))
    throw invalidArgument(
      `${origin} and the command name different drives; remove one of the two (MinIO uses ${origin})`,
    );
  return { patterns: volumes, origin };
}

/** Leaves a URL with a path untaken, so that it is named as ignored. */
function consoleUrlOf(variables: Variables): URL | undefined {
  const text = variables.peek("BROWSER_REDIRECT_URL") ?? "";
  if (!/^https?:/i.test(text) || !URL.canParse(text) || new URL(text).pathname !== "/") return undefined;
  variables.take("BROWSER_REDIRECT_URL");
  return new URL(text);
}

function certificatesOf({ flags }: MinioCommand, { files, homeDirectory }: MinioContext) {
  // Newer releases of MinIO ignore --config-dir, so it must not hide the certificates in the home directory.
  const inConfig = flags["config-dir"] && join(flags["config-dir"], "certs");
  const isInConfig = inConfig && files.list(inConfig)?.some((name) => name === "public.crt" || name === "private.key");
  const directory = flags["certs-dir"] || (isInConfig ? inConfig : join(homeDirectory, ".minio", "certs"));
  const names = files.list(directory) ?? [];
  const pair = ["public.crt", "private.key"].map((name) => join(directory, name));
  // Reading fails if a directory that was asked for is closed to this user, which must not end in plain HTTP.
  const found = names.length > 0 || flags["certs-dir"] ? pair.filter((path) => files.read(path) !== undefined) : [];
  if (found.length === 1) throw invalidArgument(`${directory} needs both public.crt and private.key`);
  // Kubernetes keeps the files of a secret in directories such as `..data`.
  const folders = names.filter((name) => !name.startsWith(".") && (files.list(join(directory, name))?.length ?? 0) > 0);
  const isServed = (name: string) =>
    found.length > 0 && name !== "CAs" && files.list(join(directory, name))?.includes("public.crt") === true;
  const notices = folders
    .filter((name) => !isServed(name))
    .map((name) => {
      const lack = found.length > 0 ? "it has no public.crt" : "HTTPS also needs public.crt and private.key beside it";
      return `${join(directory, name)} is ignored: ${name === "CAs" ? "name its file in NODE_EXTRA_CA_CERTS" : lack}`;
    });
  if (found.length === 0 && flags["certs-dir"]) notices.push(`${directory} has no public.crt, so S3 uses plain HTTP`);
  const furtherIn = folders.some(isServed) ? directory : undefined;
  return { directory, pair: found.length > 0 ? pair : undefined, furtherIn, notices };
}

/** @throws QuorumError `invalid_argument` if one of our variables in the environment file would change nothing */
function requireEffect({ ours }: Variables, translated: ReadonlyMap<string, string>): void {
  const known = new Set([...Object.keys(serverFlags), "config"].map(environmentName));
  for (const [name, { value, origin }] of ours) {
    if (!known.has(name)) throw invalidArgument(`${origin} sets ${name}, which is no setting of quorumfs-server`);
    if ((translated.get(name) ?? value) === value) continue;
    throw invalidArgument(`${origin} sets ${name}, which MinIO's command and variables decide; use those, or a flag`);
  }
}
