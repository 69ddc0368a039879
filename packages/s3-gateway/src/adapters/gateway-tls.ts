import { hostname } from "node:os";
import { join } from "node:path";
import { addressOf, invalidArgument, type Log, type TlsSource } from "@quorumfs/core";
import { type DiskKey, servedCertificates, systemClock, systemRandom } from "@quorumfs/platform";
import { grpcNetwork } from "@quorumfs/rpc";
import { certificateFiles, certificateHosts, type CertificateKeeper, nodeCertificate } from "@quorumfs/security";
import type { Secret } from "@quorumfs/service/settings";

export interface GatewayTlsSettings {
  readonly join: Secret | undefined;
  /** If both are empty, the certificate issued by the cluster is used. */
  readonly certificateFile: string;
  readonly keyFile: string;
  /** With further certificates in its folders. */
  readonly directory?: string | undefined;
  readonly names: readonly string[];
}

export interface GatewayTls {
  /** The certificate presented to the cluster; undefined if that has no TLS. */
  readonly forCluster: CertificateKeeper | undefined;
  /** The certificate presented to S3 clients; undefined for plain HTTP only. */
  readonly forClients: TlsSource | undefined;
  /** The certificate presented to Prometheus, which trusts the cluster's CA here as for all other processes. */
  readonly forMetrics: TlsSource | undefined;
  /** Sets the SuperNodes that renew the certificate from now on, since the initial ones may be replaced. */
  renewAt(superNodes: () => readonly string[]): void;
  /** Idempotent. */
  close(): Promise<void>;
}

/**
 * Loads the cluster-issued certificate, and a separate one for S3 clients if configured.
 * @throws QuorumError
 */
export async function openGatewayTls(
  config: {
    readonly tls: GatewayTlsSettings;
    readonly endpoints: readonly string[];
    readonly dataDirectory: string;
    readonly gateway: {
      readonly host: string;
      readonly port: number;
      readonly domains: readonly string[];
      readonly websiteDomains?: readonly string[];
    };
    readonly metrics: { readonly host: string } | undefined;
  },
  { diskKey, log }: { readonly diskKey: DiskKey; readonly log: Log },
): Promise<GatewayTls> {
  const { tls, endpoints, dataDirectory, gateway, metrics } = config;
  const { certificateFile, keyFile, directory } = tls;
  if ((certificateFile === "") !== (keyFile === "")) throw invalidArgument("--tls-cert and --tls-key belong together");
  if (directory && certificateFile === "") throw invalidArgument("--tls-cert-dir needs --tls-cert and --tls-key");
  const clock = systemClock();
  const domains = [...gateway.domains, ...(gateway.websiteDomains ?? [])].flatMap((domain) => [domain, `*.${domain}`]);
  let superNodes = () => endpoints;
  // Undefined if the gateway has neither a certificate nor a join token. `place` identifies this gateway: when it
  // joins, the cluster disables the key of its predecessor in the same place.
  const clusterCertificate = await nodeCertificate({
    files: certificateFiles(join(dataDirectory, "tls"), log, diskKey),
    join: tls.join?.reveal(),
    kind: "gateway",
    hosts: certificateHosts([gateway.host, metrics?.host ?? gateway.host, ...domains, ...tls.names]),
    place: `${hostname()} ${gateway.port === 0 ? dataDirectory : addressOf(gateway.host, gateway.port)}`,
    superNodes: () => superNodes(),
    networkFor: (source) => grpcNetwork({ log, tls: source }),
    clock,
    random: systemRandom(),
    log,
  });
  if (!clusterCertificate && tls.names.length > 0) {
    log.warn("tls.name-unused", { reason: "--tls-name needs a certificate from the cluster; start once with --join" });
  }
  const fileCertificate =
    certificateFile === "" ? undefined : await servedCertificates({ certificateFile, keyFile, directory, clock, log });
  return {
    forCluster: clusterCertificate,
    forClients: fileCertificate ?? clusterCertificate,
    forMetrics: clusterCertificate ?? fileCertificate,
    renewAt: (currentSuperNodes) => (superNodes = currentSuperNodes),
    close: async () => {
      fileCertificate?.close();
      await clusterCertificate?.close();
    },
  };
}
