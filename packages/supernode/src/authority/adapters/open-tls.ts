import { hostname } from "node:os";
import { join } from "node:path";
import {
  addressOf,
  authorityEnding,
  type Clock,
  invalidArgument,
  isWildcard,
  type Log,
  type Random,
  unavailable,
} from "@quorumfs/core";
import { type DiskKey, doubledFile, privateFile, type PrivateFile } from "@quorumfs/platform";
import { grpcNetwork } from "@quorumfs/rpc";
import { certificateHosts, fetchSharedAuthority, formatLogin, type Login, validityOf } from "@quorumfs/security";
import { isLoopback } from "@quorumfs/service/http";
import { Secret } from "@quorumfs/service/settings";
import type { SuperNode } from "../../supernode.js";
import { type AuthorityFiles, SuperNodeTls } from "../supernode-tls.js";
import { type TlsSetting, tlsSettingFor, type TlsSettings } from "../tls-setting.js";
import { authorityFiles } from "./authority-files.js";

const adminLoginName = "admin-login.json";

export interface OpenTls {
  readonly tlsMode: TlsSetting;
  readonly tls: SuperNodeTls;
}

/** The TLS of a cluster that authenticates its callers. */
export interface DemandedTls extends OpenTls {
  readonly tlsMode: "optional" | "required";
}

export function demandedTls(open: OpenTls | undefined): DemandedTls | undefined {
  return open && open.tlsMode !== "off" ? { tlsMode: open.tlsMode, tls: open.tls } : undefined;
}

/** Decides whether the cluster has TLS, and prepares it. @returns undefined if it never had any */
export async function openTls(options: {
  readonly settings: TlsSettings;
  readonly host: string;
  /** The HOST:PORT under which others reach this SuperNode. If empty, the address that it listens on is used. */
  readonly advertise?: string | undefined;
  readonly isNewCluster: boolean;
  /**
   * Whether this SuperNode joins or has joined other SuperNodes. It must then use their authority, and cannot create
   * one.
   */
  readonly hasPeers?: boolean;
  readonly diskKey: DiskKey;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}): Promise<OpenTls | undefined> {
  const { settings, host, advertise = "", isNewCluster, clock, random, log } = options;
  const { flag, insecure, directory, names } = settings;
  const modeFile = doubledFile(join(directory, "tls-mode"), { log });
  const files = authorityFiles(directory, log, options.diskKey);
  // The mode file is written last, so it shows that an earlier start has already fetched the authority.
  if (settings.join !== undefined && (await modeFile.read()) === undefined) {
    const shared = await fetchSharedAuthority({
      join: settings.join,
      networkFor: (tls) => grpcNetwork({ log, tls }),
      log,
    });
    await files.write({ own: shared, clusterId: shared.clusterId });
    await modeFile.write(`${shared.tlsMode}\n`);
  }
  const storedMode = (await modeFile.read())?.trim();
  const remembered = (["off", "optional", "required"] as const).find((one) => one === storedMode);
  const tlsMode = tlsSettingFor({ flag, insecure, isLoopback: isLoopback(host), isNewCluster, remembered });
  if (insecure)
    log.warn("tls.off", { reason: "everybody who reaches this address can read and change all files", host });
  // Nodes and clients that have moved to TLS go on using it.
  if (tlsMode === "off" && remembered === undefined) return undefined;
  if (options.hasPeers && (await files.read())?.clusterId === undefined) {
    throw invalidArgument(
      "all SuperNodes must share one authority: turn TLS on while the cluster has a single SuperNode, " +
        "then add the others with a token from `quorumfs supernode token`",
    );
  }
  if (tlsMode === "required") await refuseEndedAuthority(files, clock.wallMs());
  if (remembered !== tlsMode) await modeFile.write(`${tlsMode}\n`);
  const hosts = certificateHosts([host, advertise.replace(/:\d+$/, ""), ...names]);
  return { tlsMode, tls: new SuperNodeTls({ files, hosts, clock, random, log }) };
}

/** Nobody could connect. The error is a temporary one, because the clock may be wrong. */
async function refuseEndedAuthority(files: AuthorityFiles, wallMs: number): Promise<void> {
  const stored = await files.read();
  const ending = stored && authorityEnding({ expiresAtMs: validityOf(stored.own.chain).toMs, wallMs });
  if (ending?.stage !== "ended") return;
  throw unavailable(`${files.directory}: ${ending.message}; ${ending.advice}, or correct this machine's clock`);
}

/** Writes the first administrator's login to a file that only its owner can read. */
export function keepAdminLogin(login: Login, dataDirectory: string, diskKey: DiskKey): Promise<void> {
  return adminLoginFile(dataDirectory, diskKey).write(
    formatLogin({ ...login, endpoints: login.endpoints.map(reachableAddress) }),
  );
}

/** The next commands for an operator who has just turned TLS on. */
export function nextSteps({ address, security }: SuperNode, dataDirectory: string): readonly (string | Secret)[] {
  // `operatorKey` is set only if this start had to create the administrator's key. After other starts, join tokens
  // come from `quorumfs token`.
  if (!security?.operatorKey) return [];
  return [
    new Secret(`join ${security.joinToken}@${reachableAddress(address)}`),
    `login ${join(dataDirectory, adminLoginName)}`,
  ];
}

export function adminLoginFile(dataDirectory: string, diskKey: DiskKey): PrivateFile {
  return diskKey.protect(privateFile(join(dataDirectory, adminLoginName)));
}

/** Turns the listening address into one that other machines can use. */
function reachableAddress(address: string): string {
  const port = Number(address.slice(address.lastIndexOf(":") + 1));
  const host = address.slice(0, address.lastIndexOf(":"));
  return addressOf(isWildcard(host) ? hostname() : host, port);
}
