/** The clusters that the user has named with `quorumfs context`. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { decodeText, localError, privateFile } from "@quorumfs/platform";
import type { Environment } from "../settings.js";
import { withWriteError } from "./part-file.js";

export interface NamedCluster {
  readonly name: string;
  readonly endpoints: readonly string[];
  /** Absolute path of a login. Default: what `quorumfs login` has stored for the endpoints. */
  readonly loginFile?: string;
}

export interface Contexts {
  /** The default context for commands. */
  readonly current?: string | undefined;
  readonly contexts: readonly NamedCluster[];
}

/** @throws QuorumError `invalid_argument` if the file is damaged */
export async function readContexts(environment: Environment): Promise<Contexts> {
  const path = pathOf(environment);
  // A service account may be unable to enter its home directory. It then has no contexts, but can still run commands.
  if (path === undefined || !existsSync(path)) return { contexts: [] };
  try {
    const stored: unknown = JSON.parse(decodeText(readFileSync(path), path));
    if (isContexts(stored)) return stored;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw localError(`cannot read ${path}`, error);
  }
  throw invalidArgument(`${path} is damaged; correct it, or delete it and add the contexts again`);
}

export async function writeContexts(environment: Environment, contexts: Contexts): Promise<void> {
  const path = pathOf(environment);
  if (path === undefined) throw invalidArgument("there is no place to store contexts; set HOME or XDG_CONFIG_HOME");
  await withWriteError(path, () => privateFile(path).write(`${JSON.stringify(contexts, undefined, 2)}\n`));
}

/** @throws QuorumError `not_found` */
export function findContext({ contexts }: Contexts, name: string): NamedCluster {
  const match = contexts.find((context) => context.name === name);
  if (match) return match;
  const names = contexts.map((context) => context.name).join(", ");
  const advice = names === "" ? "add it with quorumfs context add" : `choose one of ${names}`;
  throw new QuorumError({ code: "not_found", message: `context ${name} does not exist; ${advice}` });
}

export function canStoreContexts(environment: Environment): boolean {
  return pathOf(environment) !== undefined;
}

/** Where commands keep what they can find out again. Undefined for a user without a home directory. */
export function cacheDirectory({ XDG_CACHE_HOME, HOME }: Environment): string | undefined {
  const directory = XDG_CACHE_HOME || (HOME && join(HOME, ".cache"));
  return directory ? join(directory, "quorumfs") : undefined;
}

function pathOf({ XDG_CONFIG_HOME, HOME }: Environment): string | undefined {
  const directory = XDG_CONFIG_HOME || (HOME && join(HOME, ".config"));
  return directory ? join(directory, "quorumfs", "contexts.json") : undefined;
}

function isContexts(value: unknown): value is Contexts {
  const { current = "", contexts } = (value ?? {}) as Record<string, unknown>;
  return typeof current === "string" && Array.isArray(contexts) && contexts.every(isNamedCluster);
}

function isNamedCluster(value: unknown): boolean {
  const { name, endpoints, loginFile = "" } = (value ?? {}) as Record<string, unknown>;
  return Array.isArray(endpoints) && [name, loginFile].concat(endpoints).every((text) => typeof text === "string");
}
