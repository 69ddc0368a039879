/** The `MINIO_*` variables. Each that is read counts as honored, so that all others can be named at the start. */
import { isAbsolute, join } from "node:path";
import { invalidArgument } from "@quorumfs/core";
import type { LocalFiles } from "./local-files.js";

export type Environment = Readonly<Record<string, string | undefined>>;

const prefix = "MINIO_";
/** Where Docker puts a container's secrets. */
const secretsDirectory = "/run/secrets";
/** MinIO's image sets its `_FILE` variables to these names, whether or not the files exist. */
const optionalFiles = ["access_key", "secret_key", "kms_master_key", "config.env"];
/** Secrets that may contain any character. */
const freeSecret = /^MINIO_(ROOT_PASSWORD|SECRET_KEY|\w+_(AUTH_TOKEN|CLIENT_SECRET)(_\w+)?)$/;

export function isOff(value: string | undefined): boolean {
  return /^(off|f|false|no|0|disabled)$/i.test(value ?? "");
}

/** All names are without `MINIO_`. An empty variable counts as not set. */
export class Variables {
  /** Warnings about the environment file. */
  readonly notices: string[] = [];
  readonly #files: LocalFiles;
  readonly #values = new Map<string, string>();
  readonly #taken = new Set<string>();

  /** @throws QuorumError `invalid_argument` */
  constructor(environment: Environment, files: LocalFiles) {
    this.#files = files;
    for (const [name, value = ""] of Object.entries(environment)) this.#set(name, value);
    // As in MinIO, this file overrides the environment.
    for (const line of this.takeFile("CONFIG_ENV_FILE")?.split("\n") ?? []) this.#readLine(line.trim());
  }

  get names(): readonly string[] {
    return [...this.#values.keys()].sort();
  }

  get untaken(): readonly string[] {
    return this.names.filter((name) => !this.#taken.has(name));
  }

  peek(name: string): string | undefined {
    return this.#values.get(name);
  }

  /** The value of the first of these that is set. */
  take(...names: readonly string[]): string | undefined {
    for (const name of names) this.#taken.add(name);
    return names.map((name) => this.peek(name)).find((value) => value !== undefined);
  }

  /** A switch that is on unless it is set. A mistyped value must not leave it on. @throws QuorumError `invalid_argument` */
  takeSwitch(name: string): boolean {
    const value = this.take(name) ?? "on";
    if (isOff(value)) return false;
    if (/^(on|t|true|yes|1|enabled)$/i.test(value)) return true;
    throw invalidArgument(`${prefix}${name} must be on or off`);
  }

  /** The text of the file that a variable names. @throws QuorumError `invalid_argument` */
  takeFile(name: string): string | undefined {
    return this.findFile(name)?.text;
  }

  /** Like {@link takeFile}, and says where the file is. */
  findFile(name: string): { readonly path: string; readonly text: string } | undefined {
    const path = this.take(name);
    if (path === undefined) return undefined;
    for (const place of isAbsolute(path) ? [path] : [path, join(secretsDirectory, path)]) {
      const text = this.#files.read(place);
      if (text !== undefined) return { path: place, text: text.trim() };
    }
    if (optionalFiles.includes(path)) return undefined;
    throw invalidArgument(`${prefix}${name} names ${path}, which does not exist`);
  }

  /** Whether a variable belongs to a part that is turned off, as `AUDIT_WEBHOOK_ENABLE_A=off` does for `…_ENDPOINT_A`. */
  isTurnedOff(name: string): boolean {
    const [, part, rest] = /^((?:AUDIT|IDENTITY|LOGGER|NOTIFY|POLICY)_[A-Z]+|COMPRESSION)(_.*)$/.exec(name) ?? [];
    if (rest === undefined) return false;
    const enable = `${part}_ENABLE`;
    // A setting's own name has underscores too, so its id is the longest that fits.
    const [id = ""] = this.names
      .flatMap((other) => (other.startsWith(`${enable}_`) ? other.slice(enable.length) : []))
      .filter((one) => rest.endsWith(one))
      .sort((a, b) => b.length - a.length);
    return isOff(this.peek(enable + id));
  }

  #readLine(line: string): void {
    const [, name = "", text = ""] = /^(?:export\s+)?(\w+)\s*=(.*)$/.exec(line) ?? [];
    const whole = /^\s*(["']?)(.*)\1$/.exec(text)?.[2] ?? "";
    const withoutComment = /^\s*(["'])(.*?)\1(?:\s+#.*)?$/.exec(text)?.[2] ?? text.replace(/\s#.*/, "").trim();
    // MinIO takes the whole line, so clients may be using the secret with what looks like a comment.
    const keepsComment = withoutComment !== whole && freeSecret.test(name);
    if (keepsComment)
      this.notices.push(`the # in ${name} and what follows are part of the secret; give a comment a line of its own`);
    this.#set(name, keepsComment ? whole : withoutComment);
  }

  #set(name: string, value: string): void {
    if (name.startsWith(prefix) && value !== "") this.#values.set(name.slice(prefix.length), value);
  }
}
