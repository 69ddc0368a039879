/** What the last release did: see compat/README.md. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { compatDirectory } from "./clone.js";
import { common, lost, type ObjectShape } from "./shape.js";

export const lastRelease = { folder: "0.9.0", commit: "b0d111745" };

/** The release whose code is running, while it is being recorded. */
export const recording = process.env["QUORUMFS_RECORD"];

const isRecorded = recording === lastRelease.folder;
const pathOf = (name: string) => join(compatDirectory, lastRelease.folder, name);

/** The record of this name. While recording, `now` is stored first. */
export function recorded<T>(name: string, now?: unknown): T {
  if (isRecorded && now) writeFileSync(pathOf(name), `${JSON.stringify(now, undefined, 2)}\n`);
  return JSON.parse(readFileSync(pathOf(name), "utf8")) as T;
}

/** Where `now` lacks something that the release had. Recording several times marks the fields that come and go as optional. */
export function lostSince(name: string, now: ObjectShape): readonly string[] {
  const seen = isRecorded && existsSync(pathOf(name)) ? common(recorded(name), now) : now;
  return lost(recorded(name, seen), now, name);
}

/** @param folder that of a recorded store, below `compat/` */
export function writeRecorded(folder: string, name: string, value: unknown): void {
  writeFileSync(join(compatDirectory, folder, name), `${JSON.stringify(value, undefined, 2)}\n`);
}
