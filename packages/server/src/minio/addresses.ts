/** Where S3 and the console listen. */
import { isIPv6, SocketAddress } from "node:net";
import { invalidArgument } from "@quorumfs/core";
import type { MinioCommand } from "./command.js";
import type { Variables } from "./variables.js";

export interface GivenAddress {
  readonly host: string;
  /** 0: any free one. */
  readonly port: number;
  /** The flag or variable that has it. */
  readonly origin: string;
}

/**
 * @param anyHost what `:9000` listens on
 * @throws QuorumError `invalid_argument`; as in MinIO, not for the address of a console that is turned off
 */
export function addressesOf({ flags }: MinioCommand, variables: Variables, anyHost: string) {
  const given = (flag: "address" | "console-address", name: string, portName: string) => {
    const [text, port] = [variables.take(name), variables.take(portName)];
    if (flags[flag]) return parseAddress(`--${flag}`, flags[flag], anyHost);
    if (text) return parseAddress(`MINIO_${name}`, text, anyHost);
    return port ? parseAddress(`MINIO_${portName}`, `:${port}`, anyHost) : undefined;
  };
  return {
    s3: given("address", "ADDRESS", "API_PORT_NUMBER"),
    page: variables.takeSwitch("BROWSER")
      ? given("console-address", "CONSOLE_ADDRESS", "CONSOLE_PORT_NUMBER")
      : undefined,
  };
}

function parseAddress(origin: string, text: string, anyHost: string): GivenAddress {
  const [, name, ipv6, port] = /^(?:([\w.-]*)|\[([\da-f:.]+)\]):(\d+)$/i.exec(text) ?? [];
  if (port === undefined || Number(port) > 65_535 || (ipv6 !== undefined && !isIPv6(ipv6)))
    throw invalidArgument(`${origin} must give HOST:PORT or :PORT, got ${JSON.stringify(text)}`);
  // An IPv6 address has many spellings, and a wildcard must be recognized in each.
  const host = ipv6 ? new SocketAddress({ address: ipv6, family: "ipv6" }).address : name?.toLowerCase();
  if (!host || host === "::") return { host: anyHost, port: Number(port), origin };
  return { host: host === "localhost" ? "127.0.0.1" : host, port: Number(port), origin };
}
