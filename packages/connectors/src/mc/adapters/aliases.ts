/** The aliases, from `MC_HOST_*` and from a `config.json` that MinIO's client can read too. */
import { accessSync, constants, existsSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { invalidArgument, isRecord } from "@quorumfs/core";
import { decodeText, privateFile } from "@quorumfs/platform";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface Alias {
  readonly url: string;
  readonly accessKey: string;
  readonly secretKey: string;
  readonly sessionToken?: string | undefined;
}

export class Aliases {
  readonly #environment: Environment;
  readonly #file: string;

  constructor(environment: Environment, directory = environment["MC_CONFIG_DIR"] || directoryIn(environment["HOME"])) {
    this.#environment = environment;
    this.#file = join(directory, "config.json");
  }

  get names(): readonly string[] {
    return [...new Set(["local", ...Object.keys(this.#stored())])].sort();
  }

  /** @throws QuorumError `invalid_argument` */
  find(name: string): Alias | undefined {
    const variable = this.#environment[`MC_HOST_${name}`];
    if (variable) return parseHost(name, variable);
    const stored = this.#stored()[name];
    if (!isRecord(stored)) return name === "local" ? this.#local() : undefined;
    const field = (key: string) => (typeof stored[key] === "string" ? stored[key] : "");
    const key = { accessKey: field("accessKey"), secretKey: field("secretKey"), sessionToken: field("sessionToken") };
    return { url: field("url"), ...key };
  }

  /** @param alias undefined removes it */
  async set(name: string, alias: Alias | undefined): Promise<void> {
    const aliases = { ...this.#stored(), [name]: alias && { ...alias, api: "s3v4", path: "auto" } };
    await privateFile(this.#file).write(`${JSON.stringify({ version: "10", aliases }, undefined, 2)}\n`);
  }

  #stored(): Readonly<Record<string, unknown>> {
    if (!existsSync(this.#file)) return {};
    const text = decodeText(readFileSync(this.#file), this.#file);
    try {
      const config: unknown = JSON.parse(text);
      return isRecord(config) && isRecord(config["aliases"]) ? config["aliases"] : {};
    } catch {
      // The parser's message may quote a secret.
      throw invalidArgument(`${this.#file} is not valid JSON`);
    }
  }

  /** As in Bitnami's image, this is the server of the container, with the root user of its variables. */
  #local(): Alias {
    const read = (name: string): string | undefined => {
      const file = this.#environment[`MINIO_${name}_FILE`];
      return file && existsSync(file)
        ? decodeText(readFileSync(file), file).trim()
        : this.#environment[`MINIO_${name}`];
    };
    return {
      url: `${read("SCHEME") || "http"}://localhost:${read("API_PORT_NUMBER") || 9000}`,
      accessKey: read("ROOT_USER") || read("ACCESS_KEY") || "minioadmin",
      secretKey: read("ROOT_PASSWORD") || read("SECRET_KEY") || "minioadmin",
    };
  }
}

/** A container's user may have no home, or a read-only one. */
function directoryIn(home = "/"): string {
  const usual = join(home, ".mc");
  try {
    if (!existsSync(join(usual, "config.json"))) accessSync(home, constants.W_OK);
    return usual;
  } catch {
    return join(tmpdir(), `mc-${process.getuid?.() ?? ""}`);
  }
}

/** Secrets stand in the URL as they are, without escapes. */
function parseHost(name: string, text: string): Alias {
  const [, scheme, accessKey = "", secretKey = "", sessionToken, host] =
    /^(https?:\/\/)(?:([^:]*):([^:]*)(?::(.*))?@)?([^@/]+)\/?$/.exec(text) ?? [];
  if (host === undefined) throw invalidArgument(`MC_HOST_${name} must be like http://KEY:SECRET@HOST:9000`);
  return { url: `${scheme}${host}`, accessKey, secretKey, sessionToken };
}
