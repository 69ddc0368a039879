import { invalidArgument } from "@quorumfs/core";

export const tlsFlags = ["auto", "off", "optional", "required"] as const;

/** With `optional`, plaintext is still served, and plaintext callers may do everything. */
export type TlsSetting = "off" | "optional" | "required";

export interface TlsSettings {
  readonly flag: (typeof tlsFlags)[number];
  readonly insecure: boolean;
  /** Where the authority is stored. */
  readonly directory: string;
  /** Further names and addresses under which clients know this machine. */
  readonly names: readonly string[];
  /** `TOKEN@HOST:PORT` with which a new SuperNode gets the authority from the others. */
  readonly join?: string | undefined;
}

export interface TlsFacts {
  readonly flag: (typeof tlsFlags)[number];
  /** The operator accepts plaintext on a network that others can reach. */
  readonly insecure: boolean;
  /** Whether the SuperNode is reachable only from this machine. */
  readonly isLoopback: boolean;
  readonly isNewCluster: boolean;
  /** The cluster's previous setting; undefined if it never had TLS. */
  readonly remembered: TlsSetting | undefined;
}

/**
 * Decides whether a cluster has TLS. It keeps its previous setting unless a flag overrides that. A new cluster that
 * other machines can reach requires TLS from the start.
 *
 * @throws QuorumError `invalid_argument`
 */
export function tlsSettingFor({ flag, insecure, isLoopback, isNewCluster, remembered }: TlsFacts): TlsSetting {
  if (insecure && (flag === "optional" || flag === "required")) {
    throw invalidArgument(`--insecure and --tls ${flag} cannot be used together`);
  }
  if (flag === "off" && isNewCluster && !isLoopback && !insecure) {
    throw invalidArgument(
      "without TLS, everybody who reaches this address could read and change all files; " +
        "leave out --tls off, or add --insecure if the network is safe",
    );
  }
  if (flag !== "auto") return flag;
  if (insecure) return "off";
  return remembered ?? (isNewCluster && !isLoopback ? "required" : "off");
}
