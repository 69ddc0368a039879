/** The `MINIO_*` variables. Each that is read counts as honored, so that all others can be named at the start. */
import { isAbsolute, join } from "node:path";
import { invalidArgument } from "@quorumfs/core";
import { environmentPrefix } from "@quorumfs/service/settings";
import type { LocalFiles } from "./local-files.js";
import { readFrom } from "./origins.js";

export type Environment = Readonly<Record<string, string | undefined>>;

const prefix = "MINIO_";
/** Where Docker puts a container's secrets. */
const secretsDirectory = "/run/secrets";
/** MinIO's image sets its `_FILE` variables to these names, whether or not the files exist. */
const optionalFiles = ["access_key", "secret_key", "kms_master_key", "config.env"];
/** Secrets that may contain any character. */
const freeSecret = /^MINIO_(ROOT_PASSWORD|SECRET_KEY|\w+_(AUTH_TOKEN|CLIENT_SECRET)(_\w+)?)$/;

/** A variable later in a line, as after systemd's `Environment=`, or in an `export` of several. */
const furtherVariable = /(?:^|[\s;])["']?((?:MINIO|QUORUMFS)_\w+)=/;

export function isOff(value: string | undefined): boolean {
  return /^(off|f|false|no|0|disabled)$/i.test(value ?? "");
}

/** All names are without `MINIO_`. An empty variable counts as not set. */
export class Variables {
  /** Warnings about the environment file. */
  readonly notices: string[] = [];
  /** The `QUORUMFS_*` variables in that file, by their full names. `origin` names the line. */
  readonly ours = new Map<string, { readonly value: string; readonly origin: string }>();
  readonly #environment: Environment;
  readonly #files: LocalFiles;
  readonly #values = new Map<string, string>();
  readonly #taken = new Set<string>();
  readonly #inFile = new Set<string>();

  /** @throws QuorumError `invalid_argument` */
  constructor(environment: Environment, files: LocalFiles) {
    this.#environment = environment;
    this.#files = files;
    for (const [name, value = ""] of Object.entries(environment)) this.#set(name, value);
    // As in MinIO, this file overrides the environment.
    const file = this.findFile("CONFIG_ENV_FILE");
    const lines = (file && files.read(file.path))?.split("\n") ?? [];
    for (const [index, line] of lines.entries()) this.#readLine(line.trim(), `line ${index + 1} of ${file?.path}`);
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

  /** For a setting with which MinIO starts even if it is wrong. Such a value stays untaken, and is named as ignored. */
  takeIfValid(names: readonly string[], isValid: (value: string) => boolean): string | undefined {
    const value = names.map((name) => this.peek(name)).find((one) => one !== undefined);
    return value !== undefined && isValid(value) ? this.take(...names) : undefined;
  }

  /** The full name of the first of these that is set. */
  originOf(...names: readonly string[]): string | undefined {
    const name = names.find((one) => this.#values.has(one));
    return name && prefix + name;
  }

  isInEnvironmentFile(name: string): boolean {
    return this.#inFile.has(prefix + name);
  }

  /** A switch that is on unless it is set. A mistyped value must not leave it on. @throws QuorumError `invalid_argument` */
  takeSwitch(name: string): boolean {
    const value = this.take(name) ?? "on";
    if (isOff(value)) return false;
    if (/^(on|t|true|yes|1|enabled)$/i.test(value)) return true;
    throw invalidArgument(`${prefix}${name} must be on or off`);
  }

  /** The file that a variable names. @throws QuorumError `invalid_argument` */
  findFile(name: string): { readonly path: string; readonly text: string } | undefined {
    const path = this.take(name);
    if (path === undefined) return undefined;
    for (const candidate of isAbsolute(path) ? [path] : [path, join(secretsDirectory, path)]) {
      const text = readFrom(prefix + name, () => this.#files.read(candidate));
      if (text !== undefined) return { path: candidate, text: text.trim() };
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

  /** Messages never quote the line, which may have a secret. */
  #readLine(line: string, origin: string): void {
    if (line === "" || /^[#;]/.test(line)) return;
    if (line.includes("\0")) throw invalidArgument(`${origin} is not text in UTF-8; save the file in that encoding`);
    const [, name = "", text = ""] = /^(?:export\s+)?(\w[\w.-]*)\s*=(.*)$/s.exec(line) ?? [];
    const isKnown = name.startsWith(prefix) || name.startsWith(environmentPrefix);
    // A quoted value, such as a command, may contain anything.
    const rest = isKnown ? text.replace(/^\s*(["']).*?\1/, "") : text;
    const further = furtherVariable.exec(rest.replace(/\s#.*/, ""))?.[1];
    if (further)
      throw invalidArgument(`${origin} must have only one variable; give ${further}=VALUE a line of its own`);
    if (!isKnown) {
      const meant = /\b(MINIO|QUORUMFS)_\w+/i.exec(name || line)?.[0];
      if (meant) throw invalidArgument(`${origin} must have the form ${meant.toUpperCase()}=VALUE`);
      this.notices.push(`${origin} is ignored, because it sets no variable of MinIO or QuorumFS`);
      return;
    }
    const whole = /^\s*(["']?)(.*)\1$/.exec(text)?.[2] ?? "";
    const withoutComment = /^\s*(["'])(.*?)\1(?:\s+#.*)?$/.exec(text)?.[2] ?? text.replace(/\s#.*/, "").trim();
    // MinIO takes the whole line, so clients may be using the secret with what looks like a comment.
    const keepsComment = withoutComment !== whole && freeSecret.test(name);
    if (keepsComment)
      this.notices.push(`the # in ${name} and what follows are part of the secret; give a comment a line of its own`);
    const value = keepsComment ? whole : withoutComment;
    const isOurs = name.startsWith(environmentPrefix);
    const other = isOurs
      ? (this.ours.get(name)?.value ?? this.#environment[name])
      : this.#values.get(name.slice(prefix.length));
    // To take the other value away could bring back the default password, or turn encryption off.
    if (value === "" && other)
      throw invalidArgument(`${origin} leaves ${name} empty, which is also set to a value; remove one of the two`);
    if (isOurs) this.ours.set(name, { value, origin });
    else this.#set(name, value.trim());
    if (value !== "") this.#inFile.add(name);
  }

  #set(name: string, value: string): void {
    if (name.startsWith(prefix) && value !== "") this.#values.set(name.slice(prefix.length), value);
  }
}
