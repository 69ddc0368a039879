import { checkConsoleConfig, type ConsoleConfig } from "@quorumfs/console";
import { invalidArgument, type KmsSettings, QuorumError } from "@quorumfs/core";
import { type FlagValues, kmsSettingsOf } from "@quorumfs/service/flags";
import { parseTrustedProxies } from "@quorumfs/service/http";
import { readTextFile, Secret } from "@quorumfs/service/settings";
import type { consoleFlags } from "./console-flags.js";

/** The console's settings, validated and with defaults filled in. */
export interface ConsoleSettings {
  readonly host: string;
  readonly port: number;
  readonly token: Secret | undefined;
  readonly names: readonly string[];
  readonly allowsHttp: boolean;
  readonly login: ConsoleConfig["login"];
  readonly joinCommand?: string | undefined;
  readonly trustedProxies?: readonly string[];
  /** Undefined: use the SuperNode's own certificate, if the cluster has TLS. */
  readonly certificate: CertificateSettings | undefined;
  readonly kms?: KmsSettings | undefined;
  readonly encryptsByDefault?: boolean;
}

export interface CertificateSettings {
  readonly certificateFile: string;
  readonly keyFile: string;
  /** With further certificates in its folders. */
  readonly directory?: string | undefined;
}

export interface ConsoleFlags {
  readonly host: string;
  /** A number, or `off`. */
  readonly port: string;
  readonly token: string | undefined;
  /** The contents of the token file. */
  readonly tokenFile: string | undefined;
  readonly names: readonly string[];
  readonly allowsHttp?: boolean;
  readonly login?: ConsoleConfig["login"];
  /** File paths. */
  readonly certificate: string | undefined;
  readonly key: string | undefined;
  readonly directory?: string | undefined;
}

/**
 * Whether a token is required depends on the cluster's TLS, and is checked later.
 *
 * @returns undefined: no console
 * @throws QuorumError `invalid_argument`
 */
export function consoleSettings(flags: ConsoleFlags): ConsoleSettings | undefined {
  if (flags.port === "off") return undefined;
  if (!/^\d{1,5}$/.test(flags.port)) throw invalidArgument(`--console-port must be a number or off, got ${flags.port}`);
  if (flags.token !== undefined && flags.tokenFile !== undefined) {
    throw invalidArgument("--console-token and --console-token-file cannot be used together");
  }
  const tokenText = flags.token ?? flags.tokenFile?.trim();
  const names = flags.names.map((name) => name.toLowerCase());
  const config = { host: flags.host, port: Number(flags.port), token: tokenText, names };
  // `needsKey` assumes a login by access key, which skips the check for a missing token for now.
  const { host, port, token } = checkConsoleConfig(config, { needsKey: true });
  const certificate = certificateSettings(flags);
  const { allowsHttp = false, login } = flags;
  return {
    host,
    port,
    token: token === undefined ? undefined : new Secret(token),
    names,
    allowsHttp,
    login,
    certificate,
  };
}

/** {@link consoleSettings} from the command line. Reads the token file. */
export function consoleSettingsOf(values: FlagValues<typeof consoleFlags>): ConsoleSettings | undefined {
  const trustedProxies = values["trusted-proxy"].map(String);
  // The console starts later, and would only log this mistake.
  parseTrustedProxies(trustedProxies);
  const settings = consoleSettings({
    host: values["console-host"],
    port: values["console-port"],
    token: values["console-token"],
    tokenFile: values["console-token-file"] === undefined ? undefined : readToken(values["console-token-file"]),
    names: values["console-name"].map(String),
    allowsHttp: values["console-allow-http"],
    login: values["console-login"] === "key" ? undefined : values["console-login"],
    certificate: values["console-cert"],
    key: values["console-key"],
    directory: values["console-cert-dir"],
  });
  return (
    settings && {
      ...settings,
      joinCommand: values["console-join-command"],
      ...(trustedProxies.length > 0 && { trustedProxies }),
      kms: kmsSettingsOf(values),
      ...(values["kms-auto-encryption"] && { encryptsByDefault: true }),
    }
  );
}

function readToken(path: string): string {
  try {
    return readTextFile(path);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new QuorumError({ code: "invalid_argument", message: `cannot read the console token: ${reason}`, cause });
  }
}

function certificateSettings({ certificate, key, directory }: ConsoleFlags): CertificateSettings | undefined {
  if (certificate !== undefined && key !== undefined) return { certificateFile: certificate, keyFile: key, directory };
  if (directory !== undefined) throw invalidArgument("--console-cert-dir needs --console-cert and --console-key");
  if (certificate === undefined && key === undefined) return undefined;
  throw invalidArgument("--console-cert and --console-key must be given together");
}

export function consoleConfig({
  host,
  port,
  names,
  token,
  allowsHttp,
  login,
  joinCommand,
  trustedProxies,
}: ConsoleSettings): ConsoleConfig {
  return { host, port, names, allowsHttp, login, joinCommand, trustedProxies, token: token?.reveal() };
}
