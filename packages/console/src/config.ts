import { invalidArgument, requireWholeNumber } from "@quorumfs/core";
import { isLoopback } from "@quorumfs/service/http";
import { checkToken } from "./server/token-authentication.js";

/** The console's settings. */
export interface ConsoleConfig {
  /** Default 127.0.0.1. */
  readonly host?: string;
  /** The port to listen on; if it is taken, the next free one is used. 0 picks any free port. */
  readonly port: number;
  /** The token that every request needs. Required on any address but loopback, unless access keys are in use. */
  readonly token?: string | undefined;
  /** Host names by which browsers reach the console, for example through a proxy, in addition to the loopback names. */
  readonly names?: readonly string[];
  /** With a certificate, also serves plain HTTP to other machines. Default false. */
  readonly allowsHttp?: boolean;
  /** Addresses or ranges of the proxies whose `X-Forwarded-For` the audit log believes. Default: none. */
  readonly trustedProxies?: readonly string[] | undefined;
  /** The login that the server's settings have created, which the login page names. Default: none. */
  readonly login?: "first-key" | "root-user" | undefined;
  /** How the command for a new machine begins, quoted for the shell. Default: `quorumfs-server`. */
  readonly joinCommand?: string | undefined;
}

/** The validated settings, with defaults filled in. */
export interface CheckedConsoleConfig {
  readonly host: string;
  readonly port: number;
  readonly token: string | undefined;
  readonly names: readonly string[];
}

/**
 * @param options.needsKey everybody has to log in with an access key, as in a cluster with TLS
 * @throws QuorumError `invalid_argument`
 */
export function checkConsoleConfig(config: ConsoleConfig, { needsKey = false } = {}): CheckedConsoleConfig {
  const { host = "127.0.0.1", port, token, names = [] } = config;
  requireWholeNumber("the console port", port, { min: 0, max: 65_535 });
  if (token === undefined && !needsKey && !isLoopback(host)) {
    throw invalidArgument(
      `the console on ${host} can be reached from other machines, which gives anyone full access to the files: ` +
        "set a token (--console-token-file or QUORUMFS_CONSOLE_TOKEN), give the cluster TLS (--tls optional), " +
        "or listen on 127.0.0.1",
    );
  }
  return { host, port, token: token === undefined ? undefined : checkToken(token), names };
}
