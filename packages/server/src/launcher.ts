/** Decides how each role starts: whether it founds the cluster, joins with a token, or reopens its store. */
import { type Clock, invalidArgument, noop, pause } from "@quorumfs/core";
import type { Launch, Values } from "@quorumfs/service/process";
import type { DataDirectory } from "./adapters/data-directory.js";
import type { Changes } from "./changes.js";
import type { ClusterAccess } from "./cluster-access.js";
import { endpointsOf, type ServerConfig } from "./config.js";
import type { Role } from "./flags.js";
import { dataNodeSettings, gatewaySettings, superNodeSettings } from "./role-settings.js";

export interface LaunchOptions {
  readonly config: ServerConfig;
  readonly directory: DataDirectory;
  readonly access: ClusterAccess;
  /** Resolves when it is worth asking for a join token. */
  readonly mayJoin: Promise<void>;
  /** Resolves when the access key and the buckets in the settings exist. */
  readonly bootstrapped: Promise<void>;
  readonly changes: Changes;
  readonly clock: Clock;
}

const retryMs = 500;
/** An enrolled process needs a token only for a new disk or an expired certificate, so it waits no longer than this. */
const enrolledWaitMs = 10_000;

/** @param signal aborted when the role is about to be stopped, or has exited; it then gets no further settings */
export function prepareLaunch(role: Role, options: LaunchOptions, signal: AbortSignal): Launch {
  const { config, directory, clock } = options;
  const patience = directory.isEnrolled(role) ? [pause(clock, enrolledWaitMs, signal)] : [];
  const unlessAborted = <Value>(value: Value) => (signal.aborted ? new Promise<never>(noop) : value);
  const token = () => joinWithToken(role, options, { stopping: signal, patience }).then(unlessAborted);
  if (role === "supernode") return { values: superNodeValues(options, token) };
  return {
    values: token().then((join) => ({ ...(role === "s3" ? gatewaySettings : dataNodeSettings)(config), join })),
    // Scripts send their first request as soon as the gateway passes a health check.
    mayServe: Promise.race([options.bootstrapped, ...patience]).then(unlessAborted),
  };
}

async function superNodeValues({ config, directory }: LaunchOptions, token: () => Promise<string>): Promise<Values> {
  const role = "supernode";
  const { secretFile } = directory;
  // A single machine has nobody to join. With its authority, the SuperNode says how to rebuild a store that is gone.
  const hasStore = directory.hasSuperNodeStore || (config.peers.length === 1 && directory.isEnrolled(role));
  // The SuperNode joins nobody if it founds the cluster, rebuilds its store, or has a store to reopen.
  if (!directory.isSuperNodeJoining && (directory.isFounding || config.reseeds || hasStore)) {
    // A crash may have interrupted the founding. The founding is complete once the authority is stored.
    // A machine that knows its cluster has no authority because that is being replaced.
    const isFounding = !config.reseeds && directory.clusterId === "" && !directory.has(role, "authority", "cluster-id");
    return superNodeSettings(config, { isFounding, secretFile });
  }
  if (config.peers.length === 1 && !directory.isSuperNodeJoining) {
    throw invalidArgument(
      `${directory.path(role)} is missing or empty, although this machine has been in use. Restore it from a backup, ` +
        `or get the files with: quorumfs salvage ${config.dataDirectory} OUT. If the machine is one of several, set --peers`,
    );
  }
  // A SuperNode that already has the cluster's authority needs only the addresses of the others.
  const join = directory.isEnrolled(role) ? endpointsOf(config).join(",") : await token();
  await directory.setSuperNodeJoining(true);
  return { ...superNodeSettings(config, { isFounding: false, secretFile }), join };
}

/** @returns `TOKEN@HOST:PORT,...`; empty if no SuperNode has answered when `stopping` or `patience` ends the wait */
async function joinWithToken(
  role: Role,
  { access, mayJoin, changes, clock }: LaunchOptions,
  { stopping, patience }: { readonly stopping: AbortSignal; readonly patience: readonly Promise<void>[] },
): Promise<string> {
  const done = new AbortController();
  const signal = AbortSignal.any([stopping, done.signal]);
  const requestToken = async (): Promise<string> => {
    const cluster = await access.client();
    const { token } = await (role === "supernode" ? cluster.superNodes : cluster.security).createJoinToken({ signal });
    return `${token}@${cluster.superNodes.known().join(",")}`;
  };
  const requestWithRetries = async (): Promise<string> => {
    await mayJoin;
    while (!signal.aborted) {
      const changed = changes.next;
      // The readiness check gets the same error, and logs it.
      const join = await requestToken().catch(noop);
      if (join) return join;
      await pause(clock, retryMs, changed);
    }
    return "";
  };
  const join = await Promise.race([requestWithRetries(), ...patience]);
  done.abort();
  return join ?? "";
}
