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
  /** The operator lets everybody in without a key. */
  readonly insecure: boolean;
  /** Whether the SuperNode is reachable only from this machine. */
  readonly isLoopback: boolean;
  readonly isNewCluster: boolean;
  /** The cluster's previous setting; undefined if it never had TLS. */
  readonly remembered: TlsSetting | undefined;
}

/**
 * Decides whether a cluster has TLS. It keeps its previous setting unless a flag overrides that. A cluster that other
 * machines can reach must require TLS, unless it is `insecure`, and a new one does so by itself.
 *
 * @throws QuorumError `invalid_argument`
 */
export function tlsSettingFor({ flag, insecure, isLoopback, isNewCluster, remembered }: TlsFacts): TlsSetting {
  if (insecure && flag === "required") throw invalidArgument("--insecure and --tls required cannot be used together");
  if (insecure) return flag === "auto" ? "off" : flag;
  const setting = flag === "auto" ? (remembered ?? (isNewCluster && !isLoopback ? "required" : "off")) : flag;
  if (setting === "required" || isLoopback) return setting;
  throw invalidArgument(
    "this cluster does not require TLS, so everybody who reaches this address could read and change all files; " +
      "start with --tls required, and restart the other services with the token that this one then prints; " +
      "or add --insecure, if you trust everybody on the network",
  );
}
