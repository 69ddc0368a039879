import { isIP } from "node:net";
import { join, resolve } from "node:path";
import { addressOf, checkBucketName, checkKeyPair, invalidArgument } from "@quorumfs/core";
import type { EncryptionSettings } from "@quorumfs/platform";
import { threadsOf } from "@quorumfs/s3-gateway/config";
import { parseTlsNames } from "@quorumfs/security";
import {
  changedValues,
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
import { firstPortDefault, flags as allFlags, type ownFlags, passedFlags, type Role } from "./flags.js";
import type { RootUser } from "./minio/root-user.js";
import { type MinioSettings, urlOf } from "./minio/settings.js";
import { listenAddressFor, type Machine, ownHostsAmong, ownNameOf, unusedNameNotice } from "./own-name.js";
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
  /** Whether `self.port` is only a first choice; see `adapters/free-ports.ts`. */
  readonly mayMovePorts: boolean;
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
  /** Why a single machine does not go by its host name. */
  readonly nameNotice?: string | undefined;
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

export type ServerValues = FlagValues<typeof ownFlags> &
  Partial<FlagValues<typeof encryptionFlags>> &
  KmsFlagValues &
  Readonly<Record<string, unknown>>;

/** @throws QuorumError `invalid_argument` */
export function serverConfigOf(values: ServerValues, machine: Machine, minio?: MinioSettings): ServerConfig {
  const { port, listedPeers, host, listen } = namesOf(values);
  const ownName = host === undefined && listen !== undefined && isWildcard(listen) && ownNameOf(machine, listen);
  const self =
    listedPeers.length === 0
      ? { ...(ownName || { host: host ?? listen ?? "127.0.0.1" }), port }
      : findSelf(listedPeers, { host, port }, machine);
  const peers = listedPeers.length === 0 ? [self] : listedPeers;
  const disks = listOf(values["disks"]).map((path) => resolve(path));
  const isAlone = peers.every((peer) => peer === self);
  // On a single machine, the disks stand in for machines.
  const [domains, unit] = isAlone && disks.length > 1 ? [disks.length, "disks"] : [peers.length, "machines"];
  const drives = peers.length * Math.max(1, disks.length, minio?.drives.length ?? 0);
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
  const hasSeveralProcesses = disks.length > 0 || Boolean(values["processes"]);
  if (values["one-process"] && hasSeveralProcesses) {
    throw invalidArgument("--one-process cannot be combined with several drives, --disks or --processes");
  }
  const s3Threads = threadsOf((values["s3-threads"] as string | undefined) ?? "auto");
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
    dataDirectory,
    metadataDirectory: values["metadata-dir"] as string | undefined,
    disks,
  };
  const givenFor = (role: Role) => changedValues(passedFlags[role], { ...values, "public-url": publicUrl });
  return {
    ...settings,
    self,
    peers,
    superNodes,
    superNodeCount: supernodes,
    listen: listen ?? listenAddressFor(self.host, machine),
    mayMovePorts: minio !== undefined && listedPeers.length === 0 && values.port === undefined,
    s3Port,
    publicUrl: values["public-url"] as string | undefined,
    replicas,
    firstProtection: firstProtectionOf({ ...values, parity: minio?.parity }, { replicas, domains, unit, drives }),
    rebalances: values.rebalance,
    secretFile: secretFile === undefined ? undefined : resolve(secretFile),
    encryption: encryptionOf(values),
    sharedRoot: isAlone || secretFile !== undefined ? undefined : minio?.root,
    firstKey: firstKeyOf(values),
    buckets: listOf(values.buckets).map((name) => (checkBucketName(name), name)),
    tlsNames: parseTlsNames(values["tls-name"]),
    nameNotice: listedPeers.length === 0 && ownName ? unusedNameNotice(ownName, machine) : undefined,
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

/** What `--port`, `--peers`, `--host` and `--listen` say by themselves. @throws QuorumError `invalid_argument` */
export function namesOf(values: ServerValues) {
  requireTexts(allFlags, values);
  const port = checkPort("--port", values.port ?? firstPortDefault, portOffsets.s3Metrics);
  const listedPeers = listOf(values.peers).map((text) => parsePeer(text, port));
  const host = values.host?.replace(/^\[(.*)\]$/, "$1").toLowerCase();
  if (isWildcard(host)) return { port, listedPeers, host: undefined, listen: values.listen ?? host };
  if (host !== undefined && isIP(host) === 0 && !/^[\w.-]+$/.test(host))
    throw invalidArgument(`--host takes a name or an address without a port, got ${JSON.stringify(host)}`);
  return { port, listedPeers, host, listen: values.listen };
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
  const { host, port } = flags;
  const atPort = peers.filter((peer) => peer.port === port);
  const hosts = [...new Set(atPort.map((peer) => peer.host))];
  const own = host === undefined ? ownHostsAmong(hosts, machine) : [host];
  const self = own.length === 1 ? atPort.find((peer) => own.includes(peer.host)) : undefined;
  if (self) return self;
  if (host !== undefined) return { host, port };
  const reason = own.length > 1 ? `${own.join(" and ")} could each be` : "none has one of its addresses, and its port";
  throw invalidArgument(`cannot tell which of --peers is this machine, since ${reason}; name it with --host`);
}

function firstKeyOf({ "access-key": accessKey, "secret-key": secretKey }: ServerValues): ServerConfig["firstKey"] {
  if (accessKey === undefined && secretKey === undefined) return undefined;
  if (accessKey === undefined || secretKey === undefined) {
    throw invalidArgument("--access-key and --secret-key must be given together");
  }
  checkKeyPair({ accessKey, secretKey });
  return { accessKey, secretKey: new Secret(secretKey) };
}

/** The parser lets `true` and `false` through for a text, from --no-FLAG or a file. */
function requireTexts(settings: Settings, values: ServerValues): void {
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
    isOneProcess: plan.every(({ isolation }) => isolation === "here"),
    hostsGateway: plan.some(({ role, isolation }) => role === "s3" && isolation === "here"),
    storageRoles: plan.flatMap(({ role, isolation }) => (isolation === "thread" ? role : [])),
    passedOn: { supernode: argumentsOf("supernode"), datanode: argumentsOf("datanode"), s3: argumentsOf("s3") },
    gatewaySecrets: Object.fromEntries(
      secrets.map(([name, text]) => [environmentName(name), new Secret(String(text))]),
    ),
  };
}
