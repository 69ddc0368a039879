/**
 * The DNS names and IP addresses in a certificate. Nodes ignore them; browsers, S3 clients and Prometheus check them.
 */
import { isIP } from "node:net";
import { hostname } from "node:os";
import { invalidArgument } from "@quorumfs/core";

const hostsMax = 32;
const hostPattern =
  /^(?=.{1,253}$)(\*\.)?[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?(\.[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?)*$/;
const wildcardAddresses: ReadonlySet<string> = new Set(["", "0.0.0.0", "::"]);

/** What the certificate of a process should name: this machine, and the hosts in its settings. */
export function certificateHosts(configured: readonly string[]): readonly string[] {
  const hosts = configured.map(withoutBrackets).filter((host) => !wildcardAddresses.has(host));
  // With a container's id, the certificate would be outdated each time the container is recreated.
  const own = [hostname()].filter((name) => isHost(name) && !(isContainerId(name) && hosts.length > 0));
  return [...new Set([...own, "localhost", "127.0.0.1", "::1", ...hosts])];
}

/** Whether a host name is one that Docker or podman has made up, and that lasts only as long as the container. */
export function isContainerId(name: string): boolean {
  return /^[\da-f]{12}$/.test(name);
}

/** Reads the values of `--tls-name`, each of which may be a list with commas. @throws QuorumError `invalid_argument` */
export function parseTlsNames(values: readonly (string | number)[]): readonly string[] {
  const names = values.flatMap((value) => String(value).split(",")).filter((name) => name !== "");
  const invalidHost = names.find((name) => !isHost(withoutBrackets(name)));
  if (invalidHost === undefined) return names;
  throw invalidArgument(`--tls-name ${invalidHostMessage(invalidHost)}; leave out any scheme and port`);
}

/** @throws QuorumError `invalid_argument` */
export function checkHosts(hosts: readonly string[]): readonly string[] {
  if (hosts.length > hostsMax) throw invalidArgument(`a certificate can name at most ${hostsMax} hosts`);
  const invalidHost = hosts.find((host) => !isHost(host));
  if (invalidHost === undefined) return hosts;
  throw invalidArgument(invalidHostMessage(invalidHost));
}

function isHost(host: string): boolean {
  return isIP(host) !== 0 || hostPattern.test(host);
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, "$1");
}

function invalidHostMessage(text: string): string {
  return `${JSON.stringify(text.slice(0, 80))} is neither a host name nor an IP address`;
}
