/**
 * Starts the console inside the SuperNode's process. `security` is set if the cluster's TLS mode is `optional` or
 * `required`. People then log in to the console with an access key instead of the console token.
 */
import { hostname } from "node:os";
import { checkConsoleConfig, type Console, type ConsoleOptions, startConsole } from "@quorumfs/console";
import { addressOf, type Clock, isWildcard, type Log, splitAddress } from "@quorumfs/core";
import { type CertificateFromFiles, servedCertificates } from "@quorumfs/platform";
import { type ClusterSecret, openKeyService, vouchForAddress } from "@quorumfs/security";
import { isLoopback } from "@quorumfs/service/http";
import { type Metrics, processMetrics } from "@quorumfs/service/metrics";
import type { DemandedTls } from "@quorumfs/supernode/process";
import { consoleConfig, type ConsoleSettings } from "../console-settings.js";

/**
 * Validates the settings that depend on the cluster's TLS, and loads the console's certificate. Call before serving.
 */
export async function consoleCertificate(
  settings: ConsoleSettings,
  { security, clock, log }: { readonly security: DemandedTls | undefined; readonly clock: Clock; readonly log: Log },
): Promise<CertificateFromFiles | undefined> {
  checkConsoleConfig(consoleConfig(settings), { needsKey: security !== undefined });
  return settings.certificate && servedCertificates({ ...settings.certificate, clock, log });
}

/** The host names under which browsers may reach the console, for the SuperNode's certificate. */
export function consoleHosts(settings: ConsoleSettings | undefined): readonly string[] {
  if (!settings) return [];
  const { host, names } = settings;
  return isWildcard(host) || isLoopback(host) ? names : [host, ...names];
}

/** What the console needs from the SuperNode's process: ports as in `core/src/ports`, not TCP ports. */
export interface ConsolePorts extends Pick<
  ConsoleOptions,
  "network" | "clock" | "random" | "log" | "version" | "checkScraper"
> {
  /** The SuperNode's address. */
  readonly address: string;
  readonly clusterId: string;
  readonly security: DemandedTls | undefined;
  readonly insecure: boolean;
  readonly secret: ClusterSecret | undefined;
  readonly certificate: CertificateFromFiles | undefined;
  readonly metrics: Metrics;
  readonly print: (line: string) => void;
}

/**
 * A console that fails to start is only logged: the cluster works without it, and its settings were validated earlier.
 */
export async function openConsole(settings: ConsoleSettings, ports: ConsolePorts): Promise<Console | undefined> {
  const { address, clusterId, security, secret, certificate, metrics, print, ...rest } = ports;
  processMetrics(metrics, { process: "quorumfs-supernode", version: rest.version });
  const { kms, encryptsByDefault } = settings;
  const { host, port } = splitAddress(address);
  const options = {
    ...rest,
    config: consoleConfig(settings),
    endpoints: [reachable(address)],
    superNodePort: isWildcard(settings.host) || settings.host === host ? port : undefined,
    security: security && {
      clusterId,
      hasSecret: secret !== undefined,
      machinesAccessKey: secret?.key.accessKey,
      cookieKey: secret && Buffer.from(secret.sign("console cookies"), "hex"),
      linkKey: secret && Buffer.from(secret.sign("console links"), "hex"),
      vouchFor: (browser: string) => security.tls.own && vouchForAddress(browser, security.tls.own),
      tlsMode: security.tlsMode,
      authority: () => security.tls.authority,
    },
    tls: certificate ?? security?.tls,
    openNamedKeys: kms && (() => openKeyService(kms, rest)),
    encryptsByDefault,
    metrics: () => [metrics],
  };
  try {
    const consoleServer = await startConsole(options);
    // Programs that start the SuperNode look for this line, since the port may differ from the requested one.
    print(`console ${consoleServer.url}`);
    if (options.tls && isWildcard(settings.host)) {
      const port = Number(new URL(consoleServer.url).port);
      print(`console https://${addressOf(settings.names[0] ?? hostname(), port)}`);
    }
    return consoleServer;
  } catch (error) {
    rest.log.error("console.not-started", { error });
    return undefined;
  }
}

/** A wildcard address can be reached on loopback. */
export function reachable(address: string): string {
  return address.replace(/^(0\.0\.0\.0|\[::\]|::)(?=:\d+$)/, "127.0.0.1");
}
