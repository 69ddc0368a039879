import { hostname } from "node:os";
import { join } from "node:path";
import { Connection, NamedKeys } from "@quorumfs/console";
import { type KmsSettings, noop } from "@quorumfs/core";
import {
  DiskKey,
  doubledFile,
  closeSecretFile,
  installedVersion,
  ownDirectory,
  requireOwnData,
  systemRandom,
} from "@quorumfs/platform";
import { type FlagValues, kmsSettingsOf } from "@quorumfs/service/flags";
import { createLog } from "@quorumfs/service/log";
import { Metrics } from "@quorumfs/service/metrics";
import {
  hasParent,
  keepBallast,
  measureVolumes,
  processFacts,
  releaseBallastIfFull,
  type Binary,
} from "@quorumfs/service/process";
import { grpcNetwork, probePort } from "@quorumfs/rpc";
import { ClusterSecret, openKeyService } from "@quorumfs/security";
import { startSuperNode } from "@quorumfs/supernode";
import { type BinaryConfig, binaryConfigOf, flags } from "@quorumfs/supernode/config";
import {
  ControlStore,
  demandedTls,
  keepAdminLogin,
  lostError,
  nextSteps,
  openKeys,
  openStore,
  openTls,
  readVoter,
} from "@quorumfs/supernode/process";
import { consoleCertificate, consoleHosts, openConsole, reachable } from "./open-console.js";
import { consoleFlags } from "../console-flags.js";
import { consoleSettingsOf } from "../console-settings.js";
import { keyHolderOf } from "../key-holder.js";

const version = installedVersion();
const settings = { ...flags, ...consoleFlags };
const configOf = (
  values: FlagValues<typeof settings>,
): BinaryConfig & {
  readonly console: ReturnType<typeof consoleSettingsOf>;
  readonly namedKeys?: { readonly kms: KmsSettings; readonly encryptsByDefault: boolean };
} => {
  const kms = kmsSettingsOf(values);
  return {
    ...binaryConfigOf(values),
    console: consoleSettingsOf(values),
    ...(kms && { namedKeys: { kms, encryptsByDefault: values["kms-auto-encryption"] } }),
  };
};

export const superNodeRole: Binary<typeof settings, ReturnType<typeof configOf>> = {
  name: "quorumfs-supernode",
  storesData: true,
  description: "Keeps track of a cluster's DataNodes and buckets, and decides which DataNodes hold which files.",
  version,
  settings,
  examples: [
    ["$0", "Start a SuperNode on this machine, for three or more DataNodes"],
    ["$0 --port 7010 --data-dir data/supernode-2 --join 127.0.0.1:7000", "Add a SuperNode to a running cluster"],
    [
      "$0 --host 0.0.0.0 --replicas 5 --data-dir /var/lib/quorumfs",
      "Keep five copies of each file, and accept connections from other machines",
    ],
  ],
  configOf,
  storageOf: ({ dataDirectory }) => ({ directories: [dataDirectory] }),
  start: async (config, _mayServe, { isShared, clock, cleanup, locks, print }) => {
    const diskKey = await DiskKey.read(config.encryption);
    const secret = config.secretFile === undefined ? undefined : ClusterSecret.read(config.secretFile, diskKey);
    requireOwnData(config.dataDirectory, ["LOCK", "control", "control-copy", "authority"]);
    releaseBallastIfFull(config.dataDirectory);
    const releaseDirectory = ownDirectory(config.dataDirectory, { stores: [join(config.dataDirectory, "control")] });
    locks?.defer(releaseDirectory);
    const log = createLog({
      component: "supernode",
      id: config.superNode.port,
      directory: config.logDirectory,
      level: config.logLevel,
      console: config.logFormat,
    });
    cleanup.defer(() => log.close());
    // A parent keeps one ballast for all its processes.
    if (!hasParent() && !isShared) void keepBallast(config.dataDirectory, log);
    const exposure = config.secretFile && closeSecretFile(config.secretFile);
    if (exposure) log.warn("secret.exposed", { reason: exposure });
    const { promise: ended, resolve: leave, reject: fail } = Promise.withResolvers<void>();
    const system = { clock, random: systemRandom(), log };
    const { dataDirectory, copyDirectories: directories } = config;
    const keyRing = await openKeys(config, { diskKey, log });
    const knownId =
      directories.length > 0 ? await doubledFile(join(config.tls.directory, "cluster-id"), { log }).read() : undefined;
    const disks = { directories, clusterId: knownId?.trim() };
    const { disk, repair } = await openStore({
      ...system,
      dataDirectory,
      disks,
      diskKey,
      keyRing,
      onDamage: fail,
    });
    cleanup.defer(() => disk.close());
    // An error during startup fails the start itself, so this rejection may have no other handler.
    ended.catch(noop);
    // The SuperNodes that this one knows from its store. Without such a record, only `--join` tells of others.
    const { group } = readVoter(disk);
    const hasPeers = group ? group.members.length > 1 : (config.superNode.join ?? []).length > 0;
    const isNewCluster = ControlStore.identityOn(disk) === undefined && !hasPeers;
    const security = await openTls({
      ...system,
      settings: { ...config.tls, names: [...config.tls.names, ...consoleHosts(config.console)] },
      host: config.superNode.host,
      advertise: config.superNode.advertise,
      isNewCluster,
      hasPeers,
      diskKey,
    });
    cleanup.defer(() => security?.tls.close());
    // A new cluster stores its identity before its authority.
    if (isNewCluster && config.superNode.reseedFrom.length === 0 && (await security?.tls.openKnown())) {
      throw lostError(dataDirectory, "is missing");
    }
    if (!security && config.tls.names.length > 0) {
      log.warn("tls.name-unused", { reason: "--tls-name has no effect, because this cluster has no TLS" });
    }
    // Set in the modes `optional` and `required`. `security` is also set if TLS was once on and is now off.
    const activeTls = demandedTls(security);
    const certificate =
      config.console && (await consoleCertificate(config.console, { ...system, security: activeTls }));
    cleanup.defer(() => certificate?.close());
    const ports = { ...system, network: grpcNetwork({ log, tls: security?.tls }), version };
    const metrics = new Metrics();
    const connectionTo = ({ address, clusterId }: { readonly address: string; readonly clusterId: string }) => {
      const endpoints = [reachable(address)];
      // The network presents this SuperNode's certificate, so the login needs no key.
      const login = activeTls ? { endpoints, clusterId, authority: activeTls.tls.authority } : (false as const);
      return { ...ports, endpoints, login };
    };
    let namedKeys: NamedKeys | undefined;
    const superNode = await startSuperNode({
      ...ports,
      config: config.superNode,
      metrics,
      disk,
      repair,
      processFacts,
      probePort,
      measureVolumes: () => measureVolumes({ data: [dataDirectory], logs: config.logDirectory }),
      security: security && {
        tlsMode: security.tlsMode,
        open: (clusterId, clusterClock) => security.tls.open(clusterId, clusterClock),
        openKnown: (clusterClock) => security.tls.openKnown(clusterClock),
        keepLogin: (login) => keepAdminLogin(login, config.dataDirectory, diskKey),
        operatorKey: secret?.key,
      },
      runLifecycle: async (own, bucket, pass) =>
        (await import("@quorumfs/connectors")).runLifecycle(connectionTo(own), bucket, pass),
      runSite: async (own, link, signal) =>
        (await import("@quorumfs/connectors")).runSite({ ...system, here: connectionTo(own), link, signal }),
      keyHolder: config.namedKeys && keyHolderOf(() => namedKeys, config.namedKeys),
      insecure: config.tls.insecure,
      hostName: hostname(),
      onLeft: leave,
      onFatal: fail,
    });
    cleanup.defer(() => superNode.close());
    const { address, clusterId } = superNode;
    if (config.namedKeys && activeTls) {
      const { kms, encryptsByDefault } = config.namedKeys;
      const own = new Connection(connectionTo(superNode));
      cleanup.defer(() => own.close());
      namedKeys = new NamedKeys({ ...system, own, encryptsByDefault, open: () => openKeyService(kms, ports) });
      cleanup.defer(() => namedKeys?.close());
    } else if (config.namedKeys) {
      const reason = "without TLS, the SDK, the command line and mounts can neither encrypt nor decrypt";
      log.warn("kms.not-usable", { reason });
    }
    for (const line of nextSteps(superNode, config.dataDirectory)) print(line);
    const consoleServer =
      config.console &&
      (await openConsole(config.console, {
        ...ports,
        address,
        clusterId,
        security: activeTls,
        insecure: config.tls.insecure,
        secret,
        certificate,
        metrics,
        checkScraper: superNode.checkScraper,
        print,
      }));
    cleanup.defer(() => consoleServer?.close());
    return { ready: address, ended, log, close: () => cleanup.disposeAsync() };
  },
};
