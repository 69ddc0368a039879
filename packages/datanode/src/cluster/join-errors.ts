/** Errors that keep a node from joining its cluster. */
import { QuorumError } from "@quorumfs/core";
import type { FinalFault } from "./identity.js";

export function stoppedError(): QuorumError {
  return new QuorumError({ code: "cancelled", message: "the DataNode was stopped before it could join" });
}

/** The SuperNode belongs to another cluster. */
export function foreignClusterError(cause: QuorumError, address: string): QuorumError {
  return new QuorumError({
    code: cause.code,
    message:
      `${cause.message}; the data directory was not changed. Set --supernode to the SuperNode of its own cluster, or use another ` +
      "--data-dir. If the SuperNode lost its store and was started with an empty one, rebuild it with " +
      `quorumfs-supernode --reseed-from ${address}`,
    details: cause.details,
    cause,
  });
}

/** The cluster refused this store in an earlier run. */
export function refusedEarlierError(storeFault: FinalFault): QuorumError {
  const why =
    storeFault === "retired"
      ? "its node has left the cluster"
      : "it is older than what the cluster has seen of it, or has lost its journal";
  return new QuorumError({
    code: "permission_denied",
    message: `the cluster has permanently refused this store: ${why}`,
    details: { storeFault },
  });
}

/** This store is an old copy. */
export function rolledBackError(evidence: string): QuorumError {
  return new QuorumError({
    code: "permission_denied",
    message: `${evidence}: it was restored from an older copy and may have lost votes`,
    details: { storeFault: "rolled_back" },
  });
}

/** This store is an old copy, and the next run goes on with it. */
export function forgivenError(cause: QuorumError): QuorumError {
  const message = "this DataNode goes on with an old copy of its store, since there is no better one; start it again";
  return new QuorumError({ code: "unavailable", message, details: { storeForgiven: true }, cause });
}

/** Whether retrying is pointless. */
export function isFinalRefusal(error: QuorumError): boolean {
  return (
    error.code === "permission_denied" || error.code === "invalid_argument" || error.code === "precondition_failed"
  );
}
