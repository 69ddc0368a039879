import { accessSync, constants, existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { QuorumError, succeeds, unlessThrown } from "@quorumfs/core";
import { Drives } from "@quorumfs/platform";
import { readTextFile } from "@quorumfs/service/settings";
import type { LocalFiles } from "../local-files.js";

export const systemFiles: LocalFiles = {
  read(path) {
    try {
      return statSync(path, { throwIfNoEntry: false }) && readTextFile(path);
    } catch (cause) {
      const message = `cannot read ${path}: ${QuorumError.from(cause).message}`;
      throw new QuorumError({ code: "invalid_argument", message, cause });
    }
  },
  list: (path) => unlessThrown(() => readdirSync(path)),
  changedAtMs: (path) => (existsSync(path) ? statSync(path).mtimeMs : 0),
  stateDirectory: (homeDirectory) =>
    isWritable(homeDirectory)
      ? join(homeDirectory, ".local", "state")
      : ([tmpdir(), "/dev/shm"].find(isWritable) ?? tmpdir()),
  volumeOf: (path) => (existsSync(path) ? statSync(path).dev : systemFiles.volumeOf(dirname(path))),
  lacksDrive(path) {
    const realPath = existsSync(path) ? realpathSync(path) : path;
    return new Drives().missingAt(realPath) !== undefined;
  },
};

function isWritable(directory: string): boolean {
  return succeeds(() => accessSync(directory, constants.W_OK));
}
