/**
 * Checkpoints of large uploads, so that `put --resume` can continue after the process has died. Each upload has one
 * file in the user's state directory, written before the first chunk and removed when the upload ends.
 */
import { createHash, randomBytes, randomUUID } from "node:crypto";
import { mkdirSync, renameSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { readdir, readFile, stat, unlink } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import type { UploadKey, UploadCheckpoint, UploadCheckpoints } from "../transfer/upload-checkpoint.js";

// DataNodes discard uploads that have been idle this long (--upload-lease), so an older checkpoint is useless.
const leaseMs = 24 * 60 * 60 * 1000;
// How often the checkpoint is refreshed. An upload can outlast the lease, because each chunk renews it.
const touchEveryMs = 10 * 60 * 1000;

/** @param home returns the user's home directory, and throws if there is none */
export function uploadCheckpoints(
  environment: Readonly<Record<string, string | undefined>>,
  home: () => string = homedir,
): UploadCheckpoints {
  return {
    async begin(key, { resume }) {
      // Resolved only now, so that a user without a home directory can run all other commands.
      const directory = join(
        environment.XDG_STATE_HOME || join(homeOf(home), ".local", "state"),
        "quorumfs",
        "uploads",
      );
      const path = join(directory, `${digestOf(key)}.json`);
      const earlier = resume ? await read(path, key) : undefined;
      await dropStale(directory);
      const checkpoint = new CheckpointFile(path, key, earlier);
      checkpoint.write(checkpoint.mayHaveRun);
      return checkpoint;
    },
  };
}

/** In a container, a process often runs under a UID that has no user, and `HOME` may be missing or empty. */
function homeOf(home: () => string): string {
  let path = "";
  try {
    path = home();
  } catch {
    // Reported below.
  }
  if (path !== "") return path;
  throw new Error("this user has no home directory; set HOME or XDG_STATE_HOME");
}

class CheckpointFile implements UploadCheckpoint {
  readonly requestId: string;
  readonly isResumed: boolean;
  readonly mayHaveRun: boolean;
  readonly #path: string;
  readonly #key: UploadKey;
  #touchedAtMs = Date.now();

  constructor(path: string, key: UploadKey, earlier: EarlierUpload | undefined) {
    this.#path = path;
    this.#key = key;
    this.requestId = earlier?.requestId ?? randomBytes(16).toString("hex");
    this.isResumed = earlier !== undefined;
    this.mayHaveRun = earlier?.mayHaveRun ?? false;
  }

  committing(): void {
    // If an earlier process may have started the commit, `begin` has already saved that.
    if (this.mayHaveRun) return;
    try {
      this.write(true);
    } catch {
      // No checkpoint is safer than one that wrongly says that the commit has not started.
      rmSync(this.#path, { force: true });
    }
  }

  write(isCommitting: boolean): void {
    const content = { ...this.#key, requestId: this.requestId, isCommitting };
    const temporary = `${this.#path}.${randomUUID()}`;
    mkdirSync(join(this.#path, ".."), { recursive: true, mode: 0o700 });
    writeFileSync(temporary, `${JSON.stringify(content)}\n`, { mode: 0o600, flush: true });
    renameSync(temporary, this.#path);
  }

  progressed(): void {
    const nowMs = Date.now();
    if (nowMs - this.#touchedAtMs < touchEveryMs) return;
    this.#touchedAtMs = nowMs;
    try {
      utimesSync(this.#path, nowMs / 1000, nowMs / 1000);
    } catch {
      // Harmless: the checkpoint just expires sooner.
    }
  }

  async remove(): Promise<void> {
    // Keep the checkpoint if another process has since started to upload the same file.
    const current = await read(this.#path, this.#key);
    if (current?.requestId === this.requestId) await unlink(this.#path).catch(() => undefined);
  }
}

/** The checkpoint of an earlier upload. */
interface EarlierUpload {
  readonly requestId: string;
  readonly mayHaveRun: boolean;
}

async function read(path: string, key: UploadKey): Promise<EarlierUpload | undefined> {
  try {
    if (Date.now() - (await stat(path)).mtimeMs > leaseMs) return undefined;
    const content: unknown = JSON.parse(await readFile(path, "utf8"));
    if (typeof content !== "object" || content === null || !("requestId" in content)) return undefined;
    const { requestId } = content;
    if (typeof requestId !== "string" || !/^[0-9a-f]{32}$/.test(requestId)) return undefined;
    if (!Object.entries(key).every(([name, value]) => Reflect.get(content, name) === value)) return undefined;
    return { requestId, mayHaveRun: Reflect.get(content, "isCommitting") !== false };
  } catch {
    // The checkpoint is missing or unreadable, so the upload starts over.
    return undefined;
  }
}

function digestOf({ clusterId, name, path, size, modifiedMs }: UploadKey): string {
  return createHash("sha256")
    .update(JSON.stringify([clusterId, name, path, size, modifiedMs]))
    .digest("hex")
    .slice(0, 32);
}

async function dropStale(directory: string): Promise<void> {
  const nowMs = Date.now();
  for (const name of await readdir(directory).catch(() => [])) {
    const path = join(directory, name);
    const stats = await stat(path).catch(() => undefined);
    if (stats && nowMs - stats.mtimeMs > leaseMs) await unlink(path).catch(() => undefined);
  }
}
