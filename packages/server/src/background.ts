/** What a server does in the background once it is ready. */
import type { QuorumFs } from "@quorumfs/client";
import { noop } from "@quorumfs/core";
import { type ConsoleRedirectOptions, redirectToConsole } from "./adapters/console-redirect.js";
import { reportUnmetProtection } from "./first-protection.js";
import type { PeerAnswer } from "./founding.js";
import type { FolderBuckets } from "./minio/adapters/folder-buckets.js";
import { deliverEvents } from "./minio/webhooks.js";
import { rebalanceIfNew } from "./rebalance.js";

export interface BackgroundOptions extends ConsoleRedirectOptions {
  /** Asks all other peers for their state. Never rejects. */
  readonly askPeers: () => Promise<readonly PeerAnswer[]>;
  readonly folders: FolderBuckets | undefined;
}

/** All end with the signal. Resolves when the webhooks have stopped, which must come before the roles stop. */
export async function runBackgroundWork(
  cluster: QuorumFs,
  options: BackgroundOptions & { readonly hasConsole: boolean },
): Promise<void> {
  const { config, directory, folders, hasConsole, signal, clock, log } = options;
  if (!hasConsole) void redirectToConsole(cluster, options);
  void reportForeignPeers(options);
  void folders?.follow(cluster, signal);
  void rebalanceIfNew(cluster, options);
  void reportUnmetProtection(cluster, config.firstProtection, log).catch(noop);
  // Only the first machine posts to the webhooks, or each event would arrive once from every machine.
  const targets = config.self === config.peers[0] ? (config.minio?.webhooks ?? []) : [];
  const shared = { cluster, clock, log, signal };
  await Promise.all(
    targets.map((one) => deliverEvents(one, { ...shared, cursorFile: directory.path("webhooks", one.name) })),
  );
}

/** Logs peers that belong to another cluster. That happens if several were first started without `--peers`. */
async function reportForeignPeers({ askPeers, directory, log }: BackgroundOptions): Promise<void> {
  for (const answer of await askPeers()) {
    if (!("clusterId" in answer) || [directory.clusterId, ""].includes(answer.clusterId)) continue;
    const reason = "two clusters cannot be merged; start one of the machines with an empty data directory";
    log.error("server.peer-in-other-cluster", { peer: answer.address, cluster: answer.clusterId, reason });
  }
}
