import { rmSync } from "node:fs";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { QuorumError } from "@quorumfs/core";

export interface TemporaryDirectory {
  readonly path: string;
  /** Removes the directory and its contents. Idempotent. */
  remove(): Promise<void>;
  /** Keeps the directory after this process exits. */
  keep(): void;
}

const removeOptions = { recursive: true, force: true, maxRetries: 5 };

/**
 * Creates a private directory that is removed, at the latest, when this process exits.
 *
 * @param parent created if missing, and never removed; default: the system's temporary directory
 *
 * @throws QuorumError `unavailable`
 */
export async function temporaryDirectory(prefix: string, parent = tmpdir()): Promise<TemporaryDirectory> {
  const path = await createIn(parent, prefix);
  const removeAtExit = (): void => rmSync(path, removeOptions);
  process.once("exit", removeAtExit);
  return {
    path,
    remove: async () => {
      process.off("exit", removeAtExit);
      await rm(path, removeOptions);
    },
    keep: () => void process.off("exit", removeAtExit),
  };
}

async function createIn(parent: string, prefix: string): Promise<string> {
  try {
    await mkdir(parent, { recursive: true });
    return await mkdtemp(join(parent, prefix));
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new QuorumError({ code: "unavailable", message: `cannot create a directory in ${parent}: ${reason}`, cause });
  }
}
