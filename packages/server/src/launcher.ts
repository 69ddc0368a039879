/** Decides how each process starts: whether it founds the cluster, joins with a token, or reopens its store. */
import { type Clock, noop, pause } from "@quorumfs/core";
import type { DataDirectory } from "./adapters/data-directory.js";
import type { Launch } from "./adapters/role-process.js";
import type { ClusterAccess } from "./cluster-access.js";
import { commandLine } from "./command-lines.js";
import { endpointsOf, type ServerConfig } from "./config.js";
import type { Role } from "./flags.js";

export interface LaunchOptions {
  readonly config: ServerConfig;
  readonly directory: DataDirectory;
  readonly access: ClusterAccess;
  /** Whether the access key and the buckets in the settings exist. */
  readonly isBootstrapped: () => boolean;
  readonly clock: Clock;
}

const retryMs = 500;
/** An enrolled process needs a token only for a new disk or an expired certificate, so it waits no longer than this. */
const optionalTokenWaitMs = 10_000;

/** Waits for a join token if the process cannot start without one. @throws if the signal is aborted meanwhile */
export async function prepareLaunch(role: Role, options: LaunchOptions, signal: AbortSignal): Promise<Launch> {
  const { config, directory } = options;
  const { secretFile } = directory;
  const args = commandLine(role, config, { isFounding: false, secretFile });
  if (role !== "supernode") return { args, join: await joinWithToken(role, options, signal) };
  // The SuperNode joins nobody if it founds the cluster, rebuilds its store, or has a store (`control`) to reopen.
  if (!directory.isSuperNodeJoining && (directory.isFounding || config.reseeds || directory.has(role, "control"))) {
    // A crash may have interrupted the founding. The founding is complete once the authority is stored.
    const isFounding = !config.reseeds && !directory.has(role, "authority", "cluster-id");
    return { args: commandLine(role, config, { isFounding, secretFile }), join: "" };
  }
  // A SuperNode that already has the cluster's authority needs only the addresses of the others.
  const join = directory.isEnrolled(role) ? endpointsOf(config).join(",") : await joinWithToken(role, options, signal);
  await directory.setSuperNodeJoining(true);
  return { args, join };
}

/** @returns `TOKEN@HOST:PORT,...`; empty if the process has joined before and no SuperNode answers */
async function joinWithToken(role: Role, options: LaunchOptions, stopping: AbortSignal): Promise<string> {
  const { directory, access, clock } = options;
  const done = new AbortController();
  const signal = AbortSignal.any([stopping, done.signal]);
  const requestToken = async (): Promise<string> => {
    const cluster = await access.client();
    // Scripts send their first request as soon as the gateway passes a health check.
    if (role === "s3" && !options.isBootstrapped()) return "";
    const { token } = await (role === "supernode" ? cluster.superNodes : cluster.security).createJoinToken({ signal });
    return `${token}@${cluster.superNodes.known().join(",")}`;
  };
  const requestWithRetries = async (): Promise<string> => {
    for (; !signal.aborted; await pause(clock, retryMs, signal)) {
      // The readiness check gets the same error, and logs it.
      const join = await requestToken().catch(noop);
      if (join) return join;
    }
    return "";
  };
  const timeout = directory.isEnrolled(role) ? [pause(clock, optionalTokenWaitMs, signal).then(() => "")] : [];
  const join = await Promise.race([requestWithRetries(), ...timeout]);
  done.abort();
  stopping.throwIfAborted();
  return join;
}
