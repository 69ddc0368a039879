/** Warns if anyone who can reach the cluster may use it without authenticating, or if its authority ends soon. */
import { authorityEnding, isLoopback } from "@quorumfs/core";
import { sortedNamesText } from "../many-machines.js";
import { activeNodes, type Facts } from "./facts.js";
import { type CheckResult, error, faultsOrOk, ok, warning } from "./finding.js";

export function checkTls(facts: Facts): readonly CheckResult[] {
  const { status, endpoints } = facts;
  switch (status.tls) {
    case "off": {
      const addresses = [...endpoints, ...activeNodes(facts).map(({ address }) => address)];
      if (addresses.every(isOnThisMachine)) return [ok("off; only this machine reaches the cluster")];
      return [
        warning(
          "the cluster has no TLS: everybody who reaches it can read and change all files",
          "restart the SuperNode with --tls optional, then each DataNode with --join, then require it (docs/guides/SECURITY.md)",
        ),
      ];
    }
    case "optional":
      return [...endingAuthority(facts), ...plaintextUse(facts)];
    case "required": {
      const plain = plainGateways(facts);
      // An operator who names a proxy has chosen plain HTTP, and only they can tell who else reaches the port.
      const withoutProxy = plain.filter(({ settings }) => !settings?.["trusted-proxy"]).map(({ address }) => address);
      return faultsOrOk(
        [...endingAuthority(facts), ...plainHttpWarning(withoutProxy)],
        plain.length === 0 ? "required" : "required between the nodes; S3 takes plain HTTP, behind a proxy",
      );
    }
  }
}

function endingAuthority({ status: { authorityExpiresAt }, nowMs }: Facts): readonly CheckResult[] {
  const ending = authorityExpiresAt && authorityEnding({ expiresAtMs: authorityExpiresAt.getTime(), wallMs: nowMs });
  return ending ? [(ending.stage === "near" ? warning : error)(ending.message, ending.advice)] : [];
}

function plaintextUse({ plaintextCallers }: Facts): readonly CheckResult[] {
  const callers = [...new Set(plaintextCallers.map(({ address, node }) => callerText(address, node)))];
  if (callers.length === 0) {
    return [warning("plaintext is still accepted, but nobody uses it", "restart the SuperNode with --tls required")];
  }
  const advice = "log in there with `quorumfs login`, or restart the node with --join";
  return callers.map((caller) => warning(`${caller} does not use TLS yet`, advice));
}

function plainGateways({ gateways = [] }: Facts) {
  return gateways.filter(
    ({ address, settings, listensEverywhere }) =>
      settings?.["allow-http"] && (listensEverywhere || !isOnThisMachine(address)),
  );
}

function plainHttpWarning(addresses: readonly string[]): readonly CheckResult[] {
  if (addresses.length === 0) return [];
  return [
    warning(
      `required between the nodes, but S3 takes plain HTTP from other machines at ${sortedNamesText(addresses)}`,
      "if only a proxy reaches it, name that with --trusted-proxy; else, unless the network is trusted, leave out --allow-http, or give `server DIRECTORY` a --certs-dir",
    ),
  ];
}

export function checkPassword({ defaultPassword }: Facts): readonly CheckResult[] {
  if (!defaultPassword) return [];
  const { key, isRootUser } = defaultPassword;
  const advice = isRootUser
    ? "restart each machine with MINIO_ROOT_USER and MINIO_ROOT_PASSWORD"
    : `run quorumfs key rotate ${key} --grace 0s, and look for service accounts that you do not know in quorumfs key list`;
  return [warning("the user minioadmin has the default password, which everybody knows", advice)];
}

/** A start with another root user, or with a password in place of the default one, disables them. */
export function checkRootAccounts({ earlierRootAccounts = [] }: Facts): readonly CheckResult[] {
  if (earlierRootAccounts.length === 0) return [];
  return [
    warning(
      `service accounts from before root's new name or password are disabled: ${sortedNamesText(earlierRootAccounts)}`,
      "run quorumfs key enable NAME for each that you know, and delete the others",
    ),
  ];
}

/** Such a node gets files like any other, and only the owner can tell whose it is. */
export function checkSuspectNodes({ status }: Facts): readonly CheckResult[] {
  return (status.suspectNodes ?? []).map((id) => {
    const address = status.nodes.find((node) => node.id === id)?.address;
    return error(
      `node ${id} at ${address} may have joined through an access key that was revoked`,
      `if it is yours, run quorumfs node confirm ${id}; else quorumfs node remove ${id}`,
    );
  });
}

function isOnThisMachine(address: string): boolean {
  return isLoopback(address.replace(/:\d+$/, "").replace(/^\[(.*)\]$/, "$1"));
}

/** @param node the caller's DataNode id, or 0 for a client */
function callerText(address: string, node: number): string {
  return node === 0 ? `a client at ${address}` : `node ${node} at ${address}`;
}
