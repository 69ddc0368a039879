/**
 * Reads a PostgreSQL URL as libpq does. The library `pg` supports only one host, and treats most values of `sslmode` as
 * `verify-full`.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { ConnectionOptions } from "node:tls";
import { invalidArgument } from "@quorumfs/core";
import { localError, readSmallFileSync } from "@quorumfs/platform";

export interface PostgresServer {
  /** The server's name, for messages. */
  readonly name: string;
  /** A URL with a single host and no TLS parameters. */
  readonly url: string;
  /** The TLS options to try, in order; false means no TLS. */
  readonly transports: readonly (ConnectionOptions | false)[];
  /** `direct`: TLS begins without asking the server first. */
  readonly sslNegotiation: "postgres" | "direct";
  readonly connectTimeoutMs: number;
}

type Environment = Readonly<Record<string, string | undefined>>;
type UrlParameters = ReadonlyMap<string, string>;
/** Looks a parameter up in the URL, then in its environment variable. */
type SettingLookup = (name: string) => string | undefined;

const defaultConnectTimeoutSeconds = "10";

/** The parameters that this file honors, and those that `pg` does. It would silently ignore any other. */
const readHere =
  /^(host|port|connect_timeout|target_session_attrs|ssl(mode|negotiation|rootcert|crl|cert|key|password)?)$/;
const readByPg = /^(user|password|options|application_name|(statement|lock|idle_in_transaction_session)_timeout)$/;
/** The variables with which libpq chooses a server or demands more of it, and which nothing here honors. */
const unsupportedVariable =
  /^PG(CHANNELBINDING|GSSENCMODE|HOSTADDR|REQUIRE(AUTH|PEER|SSL)|SERVICE|SSL(CERTMODE|CRLDIR|MINPROTOCOLVERSION))$/;
/** Settings that hold although the catalog never binds a channel or uses GSSAPI. */
const demandsNothing = /^(channel_binding|gssencmode|PGCHANNELBINDING|PGGSSENCMODE)=(disable|prefer)$/;

/**
 * Also reads the certificates that the URL names.
 *
 * @returns the servers, in the order in which to try them
 * @throws QuorumError `invalid_argument`; `not_found` or `permission_denied` for a certificate
 */
export function serversOf(url: string, environment: Environment): readonly PostgresServer[] {
  const [, scheme, user = "", authority = "", database = "", query] =
    /^(\w+:\/\/)([^/?#]*@)?([^/?#]*)([^?#]*)(?:\?([^#]*))?/.exec(url) ?? [];
  // Of a parameter that is given twice, the last value counts.
  const parameters = new Map(new URLSearchParams(query));
  refuseUnsupported(parameters, environment);
  const setting: SettingLookup = (name) => parameters.get(name) || environment[`PG${name.toUpperCase()}`] || undefined;
  if (!["any", "read-write", "primary"].includes(parameters.get("target_session_attrs") ?? "any"))
    throw invalidArgument("the catalog writes, so target_session_attrs must be read-write, primary or any");
  const seconds = Number(setting("connect_timeout") ?? defaultConnectTimeoutSeconds);
  if (!Number.isInteger(seconds)) throw invalidArgument("connect_timeout must be a whole number of seconds");
  const connectTimeoutMs = seconds > 0 ? seconds * 1000 : Infinity;

  const addresses = authority.split(",").map((address) => /^\[?(.*?)\]?(?::(\d*))?$/.exec(address) ?? []);
  // As in libpq, a query parameter overrides the hosts or ports before the path, and those override the environment.
  const listSetting = (name: string, inAuthority: string): string[] =>
    (parameters.get(name) || (/[^,]/.test(inAuthority) ? inAuthority : setting(name)) || "").split(",");
  const hosts = listSetting("host", addresses.map(([, host = ""]) => host.replace(/%2F/gi, "/")).join());
  const ports = listSetting("port", addresses.map(([, , port = ""]) => port).join());
  if (ports.length !== 1 && ports.length !== hosts.length)
    throw invalidArgument(`--postgres names ${hosts.length} hosts but ${ports.length} ports`);

  const transports = transportsOf(sslModeOf(parameters, setting), setting, environment["HOME"]);
  const sslNegotiation = setting("sslnegotiation") ?? "postgres";
  if (sslNegotiation !== "postgres" && (sslNegotiation !== "direct" || transports.includes(false)))
    throw invalidArgument("sslnegotiation must be postgres, or direct with sslmode=require or stricter");
  const otherParameters = [...parameters].filter(([name]) => readByPg.test(name));
  // `localhost` in each URL is a placeholder, which the parameter `host` overrides. A path is a Unix socket: no TLS.
  return hosts.map((listedHost, index) => {
    const [host, port] = [listedHost || "localhost", (ports[index] ?? ports[0]) || "5432"];
    // Leave `/` and `:` unescaped: `pg` escapes the whole URL again if the password has a space or a bare percent sign.
    const search = new URLSearchParams([...otherParameters, ["host", host], ["port", port]])
      .toString()
      .replace(/%2F|%3A/g, decodeURIComponent);
    return {
      name: `${host}:${port}`,
      url: `${scheme}${user}localhost${database}?${search}`,
      transports: host.startsWith("/") ? [false] : transports,
      sslNegotiation,
      connectTimeoutMs,
    };
  });
}

function refuseUnsupported(parameters: UrlParameters, environment: Environment): void {
  const [name] =
    [
      ...[...parameters].filter(([name]) => !readHere.test(name) && !readByPg.test(name)),
      ...Object.entries(environment).filter(([name, value]) => value && unsupportedVariable.test(name)),
    ].find((setting) => !demandsNothing.test(setting.join("="))) ?? [];
  if (name === undefined) return;
  // After a raw `?` in the password, the name would be the rest of that password.
  if (/\W/.test(name)) throw invalidArgument("--postgres is not a valid URL; percent-encode its user and password");
  throw invalidArgument(
    `the catalog cannot honor ${name}; leave it out, and check the server with sslmode=verify-full`,
  );
}

/**
 * URLs that ask for TLS without naming a mode keep the meaning that `pg` gives them, which is stricter than libpq's.
 */
function sslModeOf(parameters: UrlParameters, setting: SettingLookup): string {
  const ssl = parameters.get("ssl");
  const impliedMode =
    ssl === undefined ? undefined : ssl === "0" ? "disable" : ssl === "no-verify" ? ssl : "verify-full";
  const asksForTls =
    ["sslrootcert", "sslcert", "sslkey"].some((name) => parameters.has(name)) ||
    setting("sslrootcert") === "system" ||
    setting("sslnegotiation") === "direct";
  return parameters.get("sslmode") ?? impliedMode ?? setting("sslmode") ?? (asksForTls ? "verify-full" : "prefer");
}

function transportsOf(mode: string, setting: SettingLookup, home: string | undefined): PostgresServer["transports"] {
  if (mode === "disable") return [false];
  const readFileSetting = (name: string, defaultName: string): Buffer | undefined => {
    const defaultPath = home && join(home, ".postgresql", defaultName);
    const path = setting(name) ?? (defaultPath && existsSync(defaultPath) ? defaultPath : undefined);
    try {
      return path === undefined ? undefined : readSmallFileSync(path);
    } catch (error) {
      throw localError(`cannot read ${name} ${path}`, error);
    }
  };
  const trustsSystem = setting("sslrootcert") === "system";
  if (trustsSystem && mode !== "verify-full") throw invalidArgument("sslrootcert=system needs sslmode=verify-full");
  const ca = trustsSystem ? undefined : readFileSetting("sslrootcert", "root.crt");
  const verified = {
    ca,
    crl: readFileSetting("sslcrl", "root.crl"),
    cert: readFileSetting("sslcert", "postgresql.crt"),
    key: readFileSetting("sslkey", "postgresql.key"),
    passphrase: setting("sslpassword"),
  };
  const unverified = { ...verified, rejectUnauthorized: false };
  // libpq checks the issuer in every mode, if it has a root certificate.
  const anyHostName = ca ? { ...verified, checkServerIdentity: () => undefined } : unverified;
  switch (mode) {
    case "allow":
      return [false, anyHostName];
    case "prefer":
      return [anyHostName, false];
    case "require":
      return [anyHostName];
    case "verify-ca":
      // A public CA issues certificates to anyone, so without a private root the host name must be checked too.
      return [ca ? anyHostName : verified];
    case "verify-full":
      return [verified];
    case "no-verify":
      return [unverified];
    default:
      throw invalidArgument("sslmode must be disable, allow, prefer, require, verify-ca or verify-full");
  }
}
