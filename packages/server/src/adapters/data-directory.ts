/**
 * The server's data directory: one directory for each of its processes, and the id of the cluster that it belongs to.
 */
import { accessSync, constants, existsSync, mkdirSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { invalidArgument, type LogFields, noop } from "@quorumfs/core";
import {
  DiskKey,
  doubledFile,
  localError,
  privateFile,
  type PrivateFile,
  requireOwnData,
  systemClock,
  systemRandom,
} from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { releaseBallastIfFull } from "@quorumfs/service/process";
import type { ServerConfig } from "../config.js";
import { DiskSet, removeCopies } from "../disks/adapters/disk-set.js";
import type { Role } from "../flags.js";
import { systemFiles } from "../minio/adapters/system-files.js";
import { refuseMinioData, storeName } from "../minio/drives.js";
import type { Charter } from "../super-node-choice.js";
import { checkKey } from "./key-check.js";
import { ownWhenFree } from "./own-when-free.js";

/** The SuperNode and the DataNodes check the rest of theirs, which may lie on disks that hang. */
const ownPaths = ["lock", "cluster-id", "sockets", "s3", "s3/tls", "supernode/control", "datanode/records"];

export class DataDirectory {
  readonly secretFile: string;
  readonly diskKey: DiskKey;
  /** Set if the disks have copies of this directory. */
  readonly disks: DiskSet | undefined;
  /** What there was to warn of before the log could be opened. */
  readonly warnings: (readonly [event: string, fields?: LogFields])[] = [];
  readonly #repairs = { log: { warn: (...warning: [string, LogFields?]) => void this.warnings.push(warning) } };
  readonly #config: ServerConfig;
  #clusterId = "";
  #charter: Charter | undefined;
  #isEmpty = false;
  #hasBegunFounding = false;
  #lacksSecret = false;

  private constructor(config: ServerConfig, diskKey: DiskKey) {
    this.#config = config;
    this.diskKey = diskKey;
    this.secretFile = config.secretFile ?? this.path("secret");
    this.disks = config.keepsCopiesOnDisks ? new DiskSet(config, systemClock(), diskKey) : undefined;
  }

  /** Locks the directory until this process ends, after waiting for another server to stop. @throws QuorumError */
  static async open(config: ServerConfig): Promise<DataDirectory> {
    const directory = new DataDirectory(config, await DiskKey.read(config.encryption));
    try {
      await directory.#open();
      return directory;
    } catch (cause) {
      throw localError(`cannot use ${config.dataDirectory}`, cause);
    }
  }

  /** Whether this machine has never been part of a cluster. */
  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  /** Empty until the machine has contacted its cluster. */
  get clusterId(): string {
    return this.#clusterId;
  }

  get charter(): Charter | undefined {
    return this.#charter;
  }

  async setCharter(charter: Charter): Promise<void> {
    await doubledFile(this.path("charter")).write(`${JSON.stringify(charter)}\n`);
    this.#charter = charter;
  }

  /** Whether the machine has yet to get the secret from its peers. */
  get lacksSecret(): boolean {
    return this.#lacksSecret;
  }

  /** The secret that the server keeps in this directory. */
  get storedSecret(): PrivateFile {
    return this.diskKey.protect(doubledFile(this.path("secret"), this.#repairs));
  }

  async storeSecret(text: string): Promise<void> {
    await this.storedSecret.write(`${text}\n`);
    this.#lacksSecret = false;
  }

  path(...names: readonly string[]): string {
    return join(this.#config.dataDirectory, ...names);
  }

  has(...names: readonly string[]): boolean {
    return existsSync(this.path(...names));
  }

  get hasSuperNodeStore(): boolean {
    return this.has("supernode", "control") || this.has("supernode", "control-copy", "rows");
  }

  /** Whether a process has what it needs to start without a join token. */
  isEnrolled(role: Role): boolean {
    // A joining SuperNode writes this file after it has stored the cluster's authority.
    if (role === "supernode") return this.has(role, "authority", "tls-mode");
    // Each disk has its own certificate, but reading a failed disk may hang, so check the roster of disks instead.
    return this.has(role, "tls", "certificate.json") || this.has(role, "disk-roster");
  }

  /** From now on, the machine no longer reports to its peers that it is empty. */
  beginFounding(): void {
    this.#isEmpty = false;
    this.#hasBegunFounding = true;
  }

  /**
   * True from {@link beginFounding} until the cluster's id is stored. It must end there: otherwise a SuperNode that
   * later loses its directory would found a second cluster.
   */
  get isFounding(): boolean {
    return this.#hasBegunFounding && this.#clusterId === "";
  }

  /** Records permanently which cluster this machine belongs to. */
  async setClusterId(clusterId: string): Promise<void> {
    if (clusterId === this.#clusterId) return;
    this.#isEmpty = false;
    await doubledFile(this.path("cluster-id")).write(`${clusterId}\n`);
    this.#clusterId = clusterId;
  }

  /** Whether the SuperNode has begun to join the others and not finished. Its store must not found a cluster then. */
  get isSuperNodeJoining(): boolean {
    return this.has("supernode", "joining");
  }

  setSuperNodeJoining(isJoining: boolean): Promise<void> {
    const path = this.path("supernode", "joining");
    return isJoining ? privateFile(path).write("") : rm(path, { force: true });
  }

  /** Renames the directory of a removed SuperNode, which would refuse to start on it. */
  async archiveSuperNode(): Promise<void> {
    await rm(this.path("supernode-removed"), { recursive: true, force: true });
    await rename(this.path("supernode"), this.path("supernode-removed"));
  }

  async #open(): Promise<void> {
    const { dataDirectory, disks, secretFile } = this.#config;
    if (!this.has("cluster-id")) {
      for (const path of [dataDirectory, ...disks]) refuseMinioData(path, systemFiles);
      if (this.has(storeName, "cluster-id")) {
        throw invalidArgument(`${dataDirectory} was used as MinIO's drive; pass --data-dir ${this.path(storeName)}`);
      }
    }
    makeDirectory(dataDirectory);
    requireOwnData(dataDirectory, ownPaths);
    releaseBallastIfFull(dataDirectory);
    await ownWhenFree(this.#config);
    await checkKey(this.#config, this.diskKey);
    // The DataNodes create it anew. Kubernetes may have opened it to a group, which would keep them from using it.
    await rm(this.path("sockets"), { recursive: true, force: true });
    // `records` is the store of a DataNode, and `control` that of a SuperNode.
    if (this.has("records") || this.has("control")) {
      throw invalidArgument(
        `${dataDirectory} holds the store of a single process; move it to datanode or supernode in there`,
      );
    }
    if ((await this.disks?.restore()) && !this.#config.hasWorkingDirectory) {
      this.warnings.push([
        "server.directory-rebuilt",
        { reason: `${dataDirectory} was empty, and was rebuilt from the disks` },
      ]);
    }
    this.#clusterId = (await doubledFile(this.path("cluster-id"), this.#repairs).read())?.trim() ?? "";
    const markerPaths = [["cluster-id"], ["datanode", "records"]];
    // The disks may have outlived this directory.
    this.#isEmpty =
      !this.hasSuperNodeStore &&
      !markerPaths.some((names) => this.has(...names)) &&
      !disks.some((disk) => existsSync(join(disk, "records")));
    const charter = this.#isEmpty ? undefined : await doubledFile(this.path("charter"), this.#repairs).read();
    if (charter !== undefined) this.#charter = JSON.parse(charter) as Charter;
    if (this.diskKey.current) await this.#clearUnusedSecrets();
    if (secretFile !== undefined || (await this.storedSecret.read()) !== undefined) return;
    if (!this.#isEmpty) throw invalidArgument("this machine belongs to a cluster; name its secret with --secret-file");
    if (this.#config.sharedRoot) this.#lacksSecret = true;
    else await this.storeSecret(ClusterSecret.generate(systemRandom()));
  }

  /** No role would encrypt what the machine has kept from before it grew, or from a SuperNode that was removed. */
  async #clearUnusedSecrets(): Promise<void> {
    if (this.#config.secretFile !== undefined) await this.storedSecret.read().catch(noop);
    await rm(this.path("supernode-removed"), { recursive: true, force: true });
    // Not awaited, since a disk may hang. What fails is tried again at the next start.
    if (!this.disks) void removeCopies(this.#config).catch(noop);
  }
}

function makeDirectory(path: string): void {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
  } catch (error) {
    // With `recursive`, Node.js reports a read-only volume as a missing file. This throws the real reason.
    let above = path;
    while (!existsSync(above)) above = dirname(above);
    accessSync(above, constants.W_OK);
    throw error;
  }
}
