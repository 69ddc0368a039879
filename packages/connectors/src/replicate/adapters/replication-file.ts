import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { localError, lockFile, LockHeld, type PrivateFile, privateFile } from "@quorumfs/platform";
import type { Checkpoint } from "../checkpoint.js";

/** The state file of a replication. It is replaced atomically, so it can be read without the lock. */
export class ReplicationFile {
  readonly #file: PrivateFile;

  constructor(path: string) {
    this.#file = privateFile(path);
  }

  get path(): string {
    return this.#file.path;
  }

  /** @returns the function that unlocks it @throws QuorumError `resource_exhausted` if another process has it */
  lock(): () => void {
    try {
      mkdirSync(dirname(this.path), { recursive: true });
      return lockFile(`${this.path}.lock`);
    } catch (cause) {
      if (!(cause instanceof LockHeld)) throw localError(`cannot write ${this.path}`, cause);
      throw new QuorumError({
        code: "resource_exhausted",
        message: `${cause.holder} is already running this replication; add --status to see its lag`,
        cause,
      });
    }
  }

  async read(): Promise<Checkpoint | undefined> {
    try {
      const text = await this.#file.read();
      if (text === undefined) return undefined;
      const stored: unknown = JSON.parse(text);
      if (isCheckpoint(stored)) return decode(stored);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw localError(`cannot read ${this.path}`, error);
    }
    throw invalidArgument(
      `${this.path} is not a state file that this release can read; if it is damaged, delete it and start with --overwrite`,
    );
  }

  write(checkpoint: Checkpoint): Promise<void> {
    return this.#file.write(`${JSON.stringify(checkpoint)}\n`).catch((error: unknown) => {
      throw localError(`cannot write ${this.path}`, error);
    });
  }
}

type StoredCheckpoint = Omit<Checkpoint, "seen"> & { readonly seen?: string };

/** A file of 0.2.0 has no `seen`, and does not say why a path is pending. */
function decode({ seen, ...stored }: StoredCheckpoint): Checkpoint {
  if (seen !== undefined) return { ...stored, seen };
  const { cursor, pass, pending } = stored;
  return {
    ...stored,
    seen: cursor,
    pass: pass?.sinceMs === undefined ? pass : { ...pass, proof: "missed" },
    pending: pending.map((task) => ({ ...task, proof: "missed" })),
  };
}

function isCheckpoint(value: unknown): value is StoredCheckpoint {
  return (
    hasFields(value, {
      source: "string",
      target: "string",
      cursor: "string",
      readUntilMs: "number",
      lastPassMs: "number",
    }) &&
    value["format"] === 1 &&
    (value["kept"] === undefined || Array.isArray(value["kept"])) &&
    (value["allowedLosses"] === undefined || Array.isArray(value["allowedLosses"])) &&
    (value["gaps"] === undefined ||
      (Array.isArray(value["gaps"]) && value["gaps"].every((gap) => hasFields(gap, { from: "string" })))) &&
    (value["downtimes"] === undefined ||
      (hasFields(value["downtimes"], { ranUntilMs: "number" }) && Array.isArray(value["downtimes"]["periods"]))) &&
    (value["pass"] === undefined || hasFields(value["pass"], { after: "string" })) &&
    Array.isArray(value["pending"]) &&
    value["pending"].every((task) => hasFields(task, { path: "string", sinceMs: "number" }))
  );
}

function hasFields(value: unknown, types: Readonly<Record<string, string>>): value is Record<string, unknown> {
  return (
    typeof value === "object" &&
    value !== null &&
    Object.entries(types).every(([name, type]) => typeof Reflect.get(value, name) === type)
  );
}
