import { constants, statSync } from "node:fs";
import { type FileHandle, open, unlink } from "node:fs/promises";
import { join } from "node:path";
import { noop } from "@quorumfs/core";
import { exhaustionOf } from "../content/system-error.js";

/** Shows that a volume still completes writes. */
export interface VolumeProbe {
  readonly directory: string;
  /** Equal for the probes of one file system. */
  readonly device: bigint;
  /** Whether a write is under way, or hangs. */
  readonly isWriting: boolean;
  /** Overwrites one page durably. Hangs if the disk does, and rejects if it fails, but not if it is only full. */
  write(): Promise<void>;
  /** Does not wait for a write, which may hang. Idempotent. */
  close(): void;
}

const page = new Uint8Array(4096);
const usesDsync = process.platform === "linux";

/** The probe's file loses its name at once, so that no backup or scan of `directory` meets a file that keeps changing. */
export function openVolumeProbe(directory: string): VolumeProbe {
  const path = join(directory, "volume-probe");
  let file: FileHandle | undefined;
  let writing: Promise<void> | undefined;
  let isWriting = false;
  const write = async (): Promise<void> => {
    isWriting = true;
    try {
      if (!file) {
        file = await open(path, constants.O_WRONLY | constants.O_CREAT | (usesDsync ? constants.O_DSYNC : 0), 0o600);
        await unlink(path);
      }
      await file.write(page, 0, page.length, 0);
      if (!usesDsync) await file.datasync();
    } catch (error) {
      if (!exhaustionOf(error)) throw error;
    } finally {
      isWriting = false;
    }
  };
  return {
    directory,
    device: statSync(directory, { bigint: true }).dev,
    get isWriting() {
      return isWriting;
    },
    write: () => (writing = write()),
    close: () =>
      void writing
        ?.catch(noop)
        .then(() => file?.close())
        .catch(noop),
  };
}
