import { existsSync, readdirSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { QuorumError } from "@quorumfs/core";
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
  list(path) {
    try {
      return readdirSync(path);
    } catch {
      return undefined;
    }
  },
  volumeOf: (path) => (existsSync(path) ? statSync(path).dev : systemFiles.volumeOf(dirname(path))),
};
