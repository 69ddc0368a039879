import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { resolve } from "node:path";
import { addressOf, isLoopback } from "@quorumfs/core";
import {
  closeSecretFile,
  imageVolumesVariable,
  installedVersion,
  outerAddress,
  systemClock,
  systemRandom,
} from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { askGateway, healthRoute, serveHttp } from "@quorumfs/service/http";
import { createLog } from "@quorumfs/service/log";
import { closeTimeoutMsFor, keepBallast, runBinary, type Running } from "@quorumfs/service/process";
import { environmentName } from "@quorumfs/service/settings";
import { DataDirectory } from "./adapters/data-directory.js";
import { anyFreePort, onFreePorts } from "./adapters/free-ports.js";
import { askPeer, handshakePath, handshakeRoute } from "./adapters/handshake.js";
import { leaveHealthCheckNote } from "./adapters/health-check-note.js";
import { watchLateDrives } from "./adapters/late-drive.js";
import { lookUpOwnNames, thisMachine, withAddresses } from "./adapters/look-up-names.js";
import { readyRoute } from "./adapters/ready-route.js";
import { onMountedVolume } from "./adapters/mounted-volume.js";
import { systemStarter } from "./adapters/role-starter.js";
import { checkRoles } from "./check-roles.js";
import { ClusterAccess } from "./cluster-access.js";
import {
  addressAt,
  endpointsOf,
  type Peer,
  portOffsets,
  type ServerConfig,
  serverConfigOf,
  withCharter,
} from "./config.js";
import { flags } from "./flags.js";
import { quoted } from "./join-command.js";
import { FolderBuckets } from "./minio/adapters/folder-buckets.js";
import { SecretExchange } from "./minio/adapters/secret-exchange.js";
import { systemFiles } from "./minio/adapters/system-files.js";
import { parseMinioCommand } from "./minio/command.js";
import { type MinioSettings, translateMinio, urlOf } from "./minio/settings.js";
import { Server } from "./server.js";

let machine = thisMachine();
let minioSettings: MinioSettings | undefined;

await runBinary({
  name: "quorumfs-server",
  storesData: true,
  description: "Runs everything that one machine of a cluster needs: SuperNode, DataNodes, S3 gateway and console.",
  version: installedVersion(),
  settings: flags,
  examples: [
    ["$0 --peers 10.0.0.11,10.0.0.12,10.0.0.13 --secret-file secret", "The same command on each of three machines"],
    ["$0 --host 10.0.0.11", "A store on one machine, which can grow later"],
    ["$0 server /data --console-address :9001", "MinIO's command, with its MINIO_* variables"],
  ],
  translate: async ({ args, environment }) => {
    const command = parseMinioCommand(args);
    if (!command) return { args, environment };
    if (command.ourArgs.some((arg) => /^(--help|-h|--version|-V)$/.test(arg)))
      return { args: command.ourArgs, environment };
    const anyHost = machine.addresses.includes("::1") ? "::" : "0.0.0.0";
    const translated = translateMinio(command, {
      environment: withDroppedVariables(environment),
      files: systemFiles,
      homeDirectory: homeDirectory(),
      anyHost,
    });
    minioSettings = await withAddresses(translated.minio);
    const s3Port = environmentName("s3-port");
    const chosen = translated.environment[s3Port] === "0" && { [s3Port]: String(await anyFreePort()) };
    const ours = { ...translated.environment, ...chosen };
    return { args: command.ourArgs, environment: ours, translated: translated.origins };
  },
  prepare: async (values) => void (machine = await lookUpOwnNames(values)),
  configOf: (values) => checkRoles(onMountedVolume(serverConfigOf(values, machine, minioSettings))),
  storageOf: ({ dataDirectory, metadataDirectory, disks, minio }) => ({
    directories: [dataDirectory, metadataDirectory],
    disks: [...new Set([...disks, ...(minio?.drives ?? [])])],
  }),
  start,
});

/** Some shells drop a name like `MINIO_NOTIFY_WEBHOOK_ENABLE_my-hook`, so the script in `bin/` passes those as lines. */
function withDroppedVariables({ MINIO_DROPPED_BY_SHELL: lines = "", ...kept }: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const dropped = Array.from(lines.matchAll(/^(.+?)=(.*)$/gm), ([, name = "", value]) => [name, value] as const);
  return { ...Object.fromEntries(dropped), ...kept };
}

/** A container may run as a user who has no entry in /etc/passwd. */
function homeDirectory(): string {
  try {
    return homedir();
  } catch {
    return "/";
  }
}

/**
 * Does not wait until the machine is ready, so that a signal stops it gracefully while it still waits for its peers.
 */
async function start(given: ServerConfig): Promise<Running> {
  const directory = await DataDirectory.open(given);
  const config = withCharter(await onFreePorts(given, directory), directory);
  const { self, listen, logDirectory, logLevel, logFormat } = config;
  const log = createLog({ component: "server", directory: logDirectory, level: logLevel, console: logFormat });
  for (const warning of directory.warnings) log.warn(...warning);
  for (const reason of config.minio?.notices ?? []) log.warn("server.minio-setting", { reason });
  if (config.volumeNotice) log.warn("server.volume", { reason: config.volumeNotice });
  if (config.nameNotice) log.warn("server.name-unknown", { reason: config.nameNotice });
  if (self.port !== given.self.port) log.info("server.ports-moved", { from: given.self.port, to: self.port });
  const exchange = config.sharedRoot && new SecretExchange(config.sharedRoot, { config, directory, log });
  if (directory.lacksSecret) await exchange?.obtain();
  const secret = ClusterSecret.read(directory.secretFile, directory.diskKey);
  const exposure = closeSecretFile(directory.secretFile);
  if (exposure) log.warn("secret.exposed", { reason: exposure });
  void keepBallast(config.dataDirectory, log);
  const onReady = (disks: string | undefined) => {
    const lines = overview(config, directory);
    // Test containers that were written for MinIO wait for this line, some on each of the two streams.
    const apiLine = /^API: .*\n/m.exec(lines)?.[0];
    if (apiLine && logFormat !== "json" && !process.stderr.isTTY) process.stderr.write(apiLine);
    process.stdout.write(`${disks ? `storage ${disks}\n` : ""}${outsideAddressLine(config)}${lines}`);
  };
  const system = { clock: systemClock(), random: systemRandom(), log };
  const access = new ClusterAccess({ endpoints: () => endpointsOf(config), key: secret.key, directory });
  const drive = config.minio?.bucketDirectory;
  // With --data-dir on the drive itself, the directories there are the server's own.
  const folders = drive === undefined || drive === config.dataDirectory ? undefined : new FolderBuckets(drive, system);
  const starter = systemStarter(config, directory);
  const askPeers = () => Promise.all(config.peers.filter((peer) => peer !== self).map((peer) => askPeer(peer, secret)));
  const server = new Server({ ...system, config, directory, access, folders, starter, askPeers, askGateway, onReady });
  // On loopback, other names in the Host header are refused unless listed. Elsewhere, an empty list allows any name.
  const http = await serveHttp({
    host: listen,
    port: self.port + portOffsets.server,
    names: isLoopback(listen) ? [self.host] : [],
    routes: {
      "/healthz": healthRoute(() => "serving"),
      "/readyz": readyRoute(() => server.waitingFor()),
      [handshakePath]: handshakeRoute(secret, () => server.state),
      ...exchange?.routes((root) => access.admitsRoot(root)),
    },
    log,
  });
  const mayGetSuperNode = directory.clusterId === "" && !config.isSuperNode;
  leaveHealthCheckNote(listen, http.port, log);
  return {
    ended: Promise.race([server.run(), watchLateDrives(config, directory)]),
    log,
    closeTimeoutMs: closeTimeoutMsFor(starter.plan.length + (mayGetSuperNode ? 1 : 0)),
    close: async () => {
      await server.close();
      await access.close();
      await http.close();
      await log.close();
    },
  };
}

/** A container knows neither its host's address nor the ports under which it is published. */
function outsideAddressLine({ publicUrl, peers }: ServerConfig): string {
  if (publicUrl) return `public-url ${publicUrl}\n`;
  if (peers.length > 1 || process.env[imageVolumesVariable] === undefined) return "";
  return (
    "note these addresses hold inside the container; outside, use its host's address and the published ports, " +
    "and for share links, put that S3 URL into QUORUMFS_PUBLIC_URL\n"
  );
}

/** The flag that opens the stored secret. A command is not printed, since it may have a token among its arguments. */
function keyFlagOf({ encryption: { encryptWith }, secretFile }: ServerConfig, directory: DataDirectory): string {
  if (encryptWith === "" || (secretFile ?? directory.path("secret")) !== directory.path("secret")) return "";
  return ` --encrypt-with ${existsSync(encryptWith) ? quoted(resolve(encryptWith)) : "KEY_COMMAND"}`;
}

function overview(config: ServerConfig, directory: DataDirectory): string {
  const { self, listen, superNodes, s3Port, minio } = config;
  const scheme = isLoopback(self.host) && isLoopback(listen) ? "http" : "https";
  const [first = self] = superNodes;
  const consolePeer = superNodes.includes(self) ? self : first;
  const login = `login quorumfs login ${addressAt(consolePeer)} --secret-file ${directory.secretFile}${keyFlagOf(config, directory)}`;
  if (minio) {
    // A certificate is unlikely to have the outer address.
    const nameOf = (peer: Peer) => (isLoopback(peer.host) && minio.scheme === "http" && outerAddress()) || peer.host;
    const { host, port = self.port + portOffsets.console } = minio.console;
    const s3Url = urlOf(minio, { host: minio.s3Host, port: s3Port, machine: nameOf(self) });
    return [
      `s3 ${s3Url}`,
      ...(port === "off" ? [] : [`console ${urlOf(minio, { host, port, machine: nameOf(consolePeer) })}`]),
      login,
      `API: ${s3Url}`,
      `ready ${addressAt(self)}\n`,
    ].join("\n");
  }
  return [
    `s3 ${scheme}://${addressOf(self.host, s3Port)}`,
    `authority ${directory.path("s3", "tls", "authority.pem")}`,
    `console ${scheme}://${addressAt(consolePeer, "console")}`,
    login,
    `ready ${addressAt(self)}\n`,
  ].join("\n");
}
