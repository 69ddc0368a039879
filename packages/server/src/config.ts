import { isIP } from "node:net";
import { join, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { addressOf, checkBucketName, checkKeyPair, invalidArgument } from "@quorumfs/core";
import type { EncryptionSettings } from "@quorumfs/platform";
import { threadsOf } from "@quorumfs/s3-gateway/config";
import { isContainerId, parseTlsNames } from "@quorumfs/security";
import {
  type encryptionFlags,
  encryptionOf,
  type FlagValues,
  type KmsFlagValues,
  kmsSettingsOf,
  type LogConfig,
  logConfigOf,
  Secret,
} from "@quorumfs/service/flags";
import { environmentName, type Settings } from "@quorumfs/service/settings";
import { type FirstProtection, firstProtectionOf } from "./first-protection.js";
import { flags as allFlags, type ownFlags, passedFlags, type Role } from "./flags.js";
import type { RootUser } from "./minio/root-user.js";
import { type MinioSettings, urlOf } from "./minio/settings.js";
import { type MachineSettings, planMachine, usualFacts } from "./plan.js";
import { type Charter, chooseSuperNodes } from "./super-node-choice.js";

/** A machine of the cluster. */
export interface Peer {
  /** Without brackets. */
  readonly host: string;
  /** Its first port. */
  readonly port: number;
  /**
   * Set in a container that has no other name. The id changes when the container is recreated, so `host` is 127.0.0.1.
   * Only the DataNodes advertise the id, since clients in other containers must reach them.
   */
  readonly containerId?: string;
}

/** Where each service listens, relative to a machine's first port. Further DataNodes use the next ports. */
export const portOffsets = { supernode: 0, datanode: 1, console: 80, server: 90, dataNodeMetrics: 101, s3Metrics: 180 };

export function addressAt(
  { host, port, containerId = host }: Peer,
  service: keyof typeof portOffsets = "supernode",
): string {
  return addressOf(service === "datanode" ? containerId : host, port + portOffsets[service]);
}

/** HOST:PORT of the SuperNodes. */
export function endpointsOf({ superNodes }: ServerConfig): readonly string[] {
  return superNodes.map((peer) => addressAt(peer));
}

/** Settings whose SuperNodes follow the charter, which an empty machine learns only when it finds its cluster. */
export function withCharter(config: ServerConfig, source: { readonly charter: Charter | undefined }): ServerConfig {
  const superNodes = () => superNodesAmong(config.peers, source.charter, config.superNodeCount);
  return {
    ...config,
    get superNodes() {
      return superNodes();
    },
    get isSuperNode() {
      return superNodes().includes(config.self);
    },
  };
}

function superNodesAmong(peers: readonly Peer[], charter: Charter | undefined, count: number | undefined): Peer[] {
  const addresses = peers.map((peer) => addressAt(peer));
  return chooseSuperNodes(addresses, charter, count).flatMap((address) => peers[addresses.indexOf(address)] ?? []);
}

/** The settings of the process, as `--print-config` shows them. */
export interface ServerConfig extends LogConfig, MachineSettings, Summary {
  /** One of `peers`, unless this machine is not listed. */
  readonly self: Peer;
  readonly peers: readonly Peer[];
  /** The peers that run a SuperNode; see {@link withCharter}. */
  readonly superNodes: readonly Peer[];
  /** `--supernodes`, if it was given. */
  readonly superNodeCount?: number | undefined;
  readonly listen: string;
  readonly s3Port: number;
  /** `--public-url`, if it was given. */
  readonly publicUrl?: string | undefined;
  /** The number of copies that `--rebalance` raises a cluster to. */
  readonly replicas: number;
  readonly firstProtection: FirstProtection;
  readonly rebalances: boolean;
  /** Undefined: the machine keeps the secret in its data directory. */
  readonly secretFile: string | undefined;
  readonly encryption: EncryptionSettings;
  /** Set if the machines share no secret file: they pass the secret to those that know this root user. */
  readonly sharedRoot?: RootUser | undefined;
  readonly firstKey: { readonly accessKey: string; readonly secretKey: Secret } | undefined;
  readonly buckets: readonly string[];
  readonly tlsNames: readonly string[];
  /** In a container: why the data is not where the settings say, or is not safe there. */
  readonly volumeNotice?: string | undefined;
  /** Whether the server has chosen `dataDirectory` itself, beside MinIO's drives. It may be gone at the next start. */
  readonly hasWorkingDirectory: boolean;
  readonly areDisksDrives: boolean;
  /** Whether each disk gets a copy of the SuperNode's store, the secret and the authority. */
  readonly keepsCopiesOnDisks: boolean;
  /** Whether the SuperNode is to rebuild its store from the DataNodes. */
  readonly reseeds: boolean;
  /** A role's flags that do not have their default. A function, so that the secrets among them are never printed. */
  readonly givenFor: (role: Role) => Readonly<Record<string, unknown>>;
  /** Set if the server was started with MinIO's command. */
  readonly minio: MinioSettings | undefined;
}

/** For people to read, in `--print-config` and in the command for a further machine. No role starts from these. */
interface Summary {
  /** What the plan of a new machine has on the main thread, and on the second one. */
  readonly isOneProcess: boolean;
  readonly hostsGateway: boolean;
  readonly storageRoles: readonly Role[];
  /** `givenFor` as arguments, and its secrets as variables. */
  readonly passedOn: Readonly<Record<Role, readonly string[]>>;
  readonly gatewaySecrets: Readonly<Record<string, Secret>>;
}

/** This machine's host name and addresses, by which it finds itself in `--peers`. */
export interface Machine {
  readonly name: string;
  readonly addresses: readonly string[];
}

type Values = FlagValues<typeof ownFlags> &
  Partial<FlagValues<typeof encryptionFlags>> &
  KmsFlagValues &
  Readonly<Record<string, unknown>>;

/** @throws QuorumError `invalid_argument` */
export function serverConfigOf(values: Values, machine: Machine, minio?: MinioSettings): ServerConfig {
  requireTexts(allFlags, values);
  const port = checkPort("--port", values.port, portOffsets.s3Metrics);
  const listedPeers = listOf(values.peers).map((text) => parsePeer(text, port));
  const host = values.host?.replace(/^\[(.*)\]$/, "$1").toLowerCase();
  const listen = values.listen ?? (isWildcard(host) ? host : undefined);
  const explicitHost = isWildcard(host) ? undefined : host;
  if (explicitHost !== undefined && isIP(explicitHost) === 0 && !/^[\w.-]+$/.test(explicitHost)) {
    throw invalidArgument(`--host takes a name or an address without a port, got ${JSON.stringify(explicitHost)}`);
  }
  const name = machine.name.toLowerCase();
  const ownName = isContainerId(name) ? { host: "127.0.0.1", containerId: name } : { host: name };
  const usesOwnName = explicitHost === undefined && isWildcard(listen);
  const self =
    listedPeers.length === 0
      ? { ...(usesOwnName ? ownName : { host: explicitHost ?? listen ?? "127.0.0.1" }), port }
      : findSelf(listedPeers, { host: explicitHost, port }, machine);
  const peers = listedPeers.length === 0 ? [self] : listedPeers;
  const disks = listOf(values["disks"]).map((path) => resolve(path));
  const isAlone = peers.every((peer) => peer === self);
  // On a single machine, the disks stand in for machines.
  const [domains, unit] = isAlone && disks.length > 1 ? [disks.length, "disks"] : [peers.length, "machines"];
  const { supernodes, replicas = Math.min(3, domains), "secret-file": secretFile } = values;
  const duplicate = peers.map((peer) => addressAt(peer)).find((address, index, all) => all.indexOf(address) !== index);
  if (duplicate !== undefined) throw invalidArgument(`--peers lists ${duplicate} twice`);
  if (!isAlone && secretFile === undefined && !minio) {
    throw invalidArgument(
      "--peers needs --secret-file, with the same secret on all machines: to grow a single machine, copy the file " +
        "`secret` from its data directory; for a new cluster, run `quorumfs secret > secret`",
    );
  }
  if (supernodes !== undefined && ![1, 3, 5].includes(supernodes))
    throw invalidArgument(`--supernodes must be 1, 3 or 5, got ${supernodes}`);
  if (!Number.isInteger(replicas) || replicas < 1 || replicas > domains) {
    throw invalidArgument(`--replicas must be from 1 to the number of ${unit}, ${domains}; got ${replicas}`);
  }
  if (minio && values["access-key"] === minio.root.accessKey) {
    throw invalidArgument("--access-key must differ from MINIO_ROOT_USER");
  }
  // Refuses wrong flags before the cluster is founded.
  kmsSettingsOf(values);
  const dataDirectory = resolve(values["data-dir"]);
  const areDisksDrives = minio?.usesSeveralDrives === true;
  const hasWorkingDirectory = dataDirectory === minio?.workingDirectory;
  if (hasWorkingDirectory && !isAlone) {
    // Only a SuperNode that is alone copies its store to the disks.
    throw invalidArgument(
      "with several machines, each needs --data-dir: a lasting directory that is on none of its drives",
    );
  }
  const hasSeveralProcesses = disks.length > 0 || Boolean(values["processes"]) || values["s3-processes"] !== 1;
  if (values["one-process"] && hasSeveralProcesses) {
    throw invalidArgument(
      "--one-process cannot be combined with several drives, --disks, --processes or --s3-processes",
    );
  }
  const s3Threads = threadsOf((values["s3-threads"] as string | undefined) ?? "auto", values["s3-processes"]);
  if (values["one-process"] && s3Threads !== "auto" && s3Threads > 1)
    throw invalidArgument("--one-process runs all roles on one thread, and cannot be combined with --s3-threads");
  const s3Port = checkPort("--s3-port", values["s3-port"], 0);
  // The gateway's own default has the scheme https, and the host name, which nobody knows of a container.
  const publicUrl =
    values["public-url"] || (minio && urlOf(minio, { host: minio.s3Host, port: s3Port, machine: self.host }));
  const superNodes = superNodesAmong(peers, undefined, supernodes);
  const settings: MachineSettings = {
    isAlone,
    isSuperNode: superNodes.includes(self),
    oneProcess: values["one-process"],
    hasProcesses: Boolean(values["processes"]),
    s3Processes: values["s3-processes"],
    dataDirectory,
    metadataDirectory: values["metadata-dir"] as string | undefined,
    disks,
  };
  const givenFor = (role: Role) => givenOf(passedFlags[role], { ...values, "public-url": publicUrl });
  return {
    ...settings,
    self,
    peers,
    superNodes,
    superNodeCount: supernodes,
    listen: listen ?? (self.host === "localhost" ? "127.0.0.1" : isIP(self.host) === 0 ? "0.0.0.0" : self.host),
    s3Port,
    publicUrl: values["public-url"] as string | undefined,
    replicas,
    firstProtection: firstProtectionOf(values, { replicas, domains, unit }),
    rebalances: values.rebalance,
    secretFile: secretFile === undefined ? undefined : resolve(secretFile),
    encryption: encryptionOf(values),
    sharedRoot: isAlone || secretFile !== undefined ? undefined : minio?.root,
    firstKey: firstKeyOf(values),
    buckets: listOf(values.buckets).map((name) => (checkBucketName(name), name)),
    tlsNames: parseTlsNames(values["tls-name"]),
    hasWorkingDirectory,
    areDisksDrives,
    keepsCopiesOnDisks: areDisksDrives || (isAlone && disks.length > 1),
    reseeds: listOf(values["reseed-from"]).length > 0,
    givenFor,
    ...summaryOf(settings, givenFor),
    minio,
    ...logConfigOf({ ...values, "log-dir": values["log-dir"] ?? join(dataDirectory, "logs") }),
  };
}

function listOf(value: unknown): readonly string[] {
  return String(value)
    .split(",")
    .map((text) => text.trim())
    .filter((text) => text !== "");
}

export function isWildcard(host: string | undefined): boolean {
  return host === "0.0.0.0" || host === "::";
}

function checkPort(what: string, port: number, offsetMax: number): number {
  if (Number.isInteger(port) && port >= 1 && port + offsetMax <= 65_535) return port;
  throw invalidArgument(`${what} must be a whole number from 1 to ${65_535 - offsetMax}, got ${port}`);
}

function parsePeer(text: string, portDefault: number): Peer {
  const [, name, ipv6, port] =
    /^(?:([\w.-]+)|\[([\da-f:.]+)\])(?::(\d+))?$/i.exec(isIP(text) === 6 ? `[${text}]` : text) ?? [];
  const host = (name ?? ipv6)?.toLowerCase();
  if (host === undefined || isWildcard(host)) {
    throw invalidArgument(`--peers takes HOST or HOST:PORT for each machine, got ${JSON.stringify(text)}`);
  }
  return { host, port: checkPort(`the port of ${host}`, Number(port ?? portDefault), portOffsets.s3Metrics) };
}

/** This machine's entry in `--peers`. If `--host` names none of them, it is an unlisted machine, which only joins. */
function findSelf(peers: readonly Peer[], flags: { host: string | undefined; port: number }, machine: Machine): Peer {
  const firstLabel = (name: string) => name.toLowerCase().split(".")[0];
  const isThisMachine = (host: string): boolean =>
    isIP(host) === 0 ? firstLabel(host) === firstLabel(machine.name) : machine.addresses.includes(host);
  const [self, other] = peers.filter(
    ({ host, port }) => port === flags.port && (flags.host === undefined ? isThisMachine(host) : host === flags.host),
  );
  if (self && (!other || other.host === self.host)) return self;
  if (flags.host !== undefined) return { host: flags.host, port: flags.port };
  throw invalidArgument("cannot tell which of --peers is this machine; name it with --host");
}

function firstKeyOf({ "access-key": accessKey, "secret-key": secretKey }: Values): ServerConfig["firstKey"] {
  if (accessKey === undefined && secretKey === undefined) return undefined;
  if (accessKey === undefined || secretKey === undefined) {
    throw invalidArgument("--access-key and --secret-key must be given together");
  }
  checkKeyPair({ accessKey, secretKey });
  return { accessKey, secretKey: new Secret(secretKey) };
}

function givenOf(flags: Settings, values: Values): Readonly<Record<string, unknown>> {
  const isGiven = (name: string) =>
    values[name] !== undefined && !isDeepStrictEqual(values[name], flags[name]?.default);
  return Object.fromEntries(Object.keys(flags).flatMap((name) => (isGiven(name) ? [[name, values[name]]] : [])));
}

/** The parser lets `true` and `false` through for a text, from --no-FLAG or a file. */
function requireTexts(settings: Settings, values: Values): void {
  for (const [name, { type }] of Object.entries(settings)) {
    if (type === "string" && [values[name]].flat().some((value) => typeof value === "boolean"))
      throw invalidArgument(`--${name} takes a value, and is not a switch; see --help`);
  }
}

function summaryOf(settings: MachineSettings, givenFor: ServerConfig["givenFor"]): Summary {
  const plan = planMachine(settings, usualFacts);
  const argumentsOf = (role: Role) =>
    Object.entries(givenFor(role)).flatMap(([name, value]) =>
      passedFlags[role][name]?.secret ? [] : [value].flat().map((item) => `--${name}=${String(item)}`),
    );
  const secrets = Object.entries(givenFor("s3")).filter(([name]) => passedFlags.s3[name]?.secret);
  return {
    isOneProcess: plan.every(({ place }) => place === "here"),
    hostsGateway: plan.some(({ role, place }) => role === "s3" && place === "here"),
    storageRoles: plan.flatMap(({ role, place }) => (place === "thread" ? role : [])),
    passedOn: { supernode: argumentsOf("supernode"), datanode: argumentsOf("datanode"), s3: argumentsOf("s3") },
    gatewaySecrets: Object.fromEntries(
      secrets.map(([name, text]) => [environmentName(name), new Secret(String(text))]),
    ),
  };
}
