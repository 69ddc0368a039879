/** What the releases did. Each release's folder holds only what it has added to those before it: see compat/README.md. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { compatDirectory } from "./clone.js";
import { added, common, lost, type ObjectShape } from "./shape.js";

/** Their folders, oldest first. */
export const releases = ["0.1.0", "1d06c879", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0"];

/** The release whose code is running, while it is being recorded. */
export const recording = process.env["QUORUMFS_RECORD"];

export function readRecorded<T>(release: string, name: string): T {
  return JSON.parse(readFileSync(join(compatDirectory, release, name), "utf8")) as T;
}

export function writeRecorded(release: string, name: string, value: unknown): void {
  writeFileSync(join(compatDirectory, release, name), `${JSON.stringify(value, undefined, 2)}\n`);
}

/** The file of this name from each release that has one. While recording, what is new in `now` is stored first. */
export function recorded<T>(name: string, now?: object): readonly T[] {
  if (recording && now) writeRecorded(recording, name, newIn(name, now as ObjectShape));
  return releasesWith(name).map((release) => readRecorded<T>(release, name));
}

/** Where `now` lacks something that a release had. Recording several times marks the fields that come and go as optional. */
export function lostSince(name: string, now: ObjectShape): readonly string[] {
  if (recording) {
    const news = newIn(name, now);
    const earlier = releasesWith(name).includes(recording) ? readRecorded<ObjectShape>(recording, name) : news;
    writeRecorded(recording, name, common(earlier, news));
  }
  return releasesWith(name).flatMap((release) => lost(readRecorded(release, name), now, release));
}

function releasesWith(name: string): readonly string[] {
  return releases.filter((release) => existsSync(join(compatDirectory, release, name)));
}

function newIn(name: string, now: ObjectShape) {
  const earlier = releasesWith(name).filter((release) => release !== recording);
  return earlier.reduce((rest, release) => added(readRecorded(release, name), rest) ?? {}, now);
}
