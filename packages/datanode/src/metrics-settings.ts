import { addressOf, isWildcard } from "@quorumfs/core";
import { isLoopback, parsePortOrOff } from "@quorumfs/service/http";

/** The validated address at which this process serves its metrics. */
export interface MetricsSettings {
  readonly host: string;
  readonly port: number;
  /** Whether any free port may be used if this one is taken. False if the port was set explicitly. */
  readonly anyPortDoes: boolean;
}

export interface MetricsFlags {
  readonly host: string;
  /** A number, `off`, or empty for the default. */
  readonly port: string;
  /** Where the DataNode listens. */
  readonly nodePort: number;
}

/** The default metrics port's offset: large enough to avoid the ports of other DataNodes on this machine. */
const metricsPortOffset = 100;

/**
 * @returns undefined if metrics are off
 * @throws QuorumError `invalid_argument`
 */
export function metricsSettings({ host, port, nodePort }: MetricsFlags): MetricsSettings | undefined {
  if (port === "") {
    const defaultPort = nodePort + metricsPortOffset;
    return { host, port: nodePort === 0 || defaultPort > 65_535 ? 0 : defaultPort, anyPortDoes: true };
  }
  const explicitPort = parsePortOrOff("--metrics-port", port);
  return explicitPort === undefined ? undefined : { host, port: explicitPort, anyPortDoes: false };
}

/**
 * The metrics address (host:port) to advertise to the cluster; empty if others cannot reach it.
 *
 * @param options.nodeAddress the DataNode's advertised address
 */
export function metricsAddressFor(options: {
  readonly host: string;
  readonly port: number;
  readonly nodeAddress: string;
}): string {
  const { host, port, nodeAddress } = options;
  const nodeHost = nodeAddress.slice(0, nodeAddress.lastIndexOf(":"));
  if (isWildcard(host)) return `${nodeHost}:${port}`;
  if (isLoopback(host) && !isLoopback(nodeHost)) return "";
  return addressOf(host, port);
}
