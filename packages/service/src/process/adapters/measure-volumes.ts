/**
 * Measures a process's directories as `du` does, but without the files of chunks, which DataNodes count. What is left
 * are a few large files.
 *
 * A directory may be the root of a disk that others use too, so only the names that we create are ours. Certificates
 * and other files of a few KiB are left out.
 */
import type { Stats } from "node:fs";
import { hash } from "node:crypto";
import { lstat, readdir, readFile, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { noop } from "@quorumfs/core";
import { isNodeError, volumeSpace } from "@quorumfs/platform";

type Part = "records" | "logs" | "audit" | "uploads" | "setAside" | "ballast";

/** See `MeasuredVolume` in maintenance.proto. */
export interface VolumeMeasurement {
  readonly id: string;
  readonly host: string;
  readonly paths: string[];
  readonly totalBytes: number;
  readonly freeBytes: number;
  readonly entries: { readonly inode: string; readonly part: Part; readonly bytes: number }[];
}

interface OwnDirectories {
  readonly data: readonly string[];
  readonly logs?: string | undefined;
}

/** For each name: the part to which all of it belongs, or the rules for what is in it. */
type Rules = readonly (readonly [name: RegExp, rule: Part | "chunks/N" | Rules])[];

const chunkRules: Rules = [
  [/^\d+$/, "chunks/N"],
  [/^drafts$/, "uploads"],
  [/^quarantine$/, "setAside"],
];
const processRules: Rules = [
  [/^(records|spare-records(\.removed)?|control|control-copy|_server)$/, "records"],
  [/^(set-aside-\d+|supernode-removed)$/, "setAside"],
  [/^audit$/, "audit"],
  [/^ballast$/, "ballast"],
  [/^chunks$/, chunkRules],
];
const dataRules: Rules = [...processRules, [/^supernode$/, processRules]];
const logRules: Rules = [[/^(server|supernode|datanode|s3|catalog)\b.*\.\d{4}-\d\d.*\.log/, "logs"]];

/** The unit of `Stats.blocks`. */
const sectorBytes = 512;

/** Containers on one host have names of their own, but share the boot id and the numbers of devices. */
export async function volumeIdOf(path: string): Promise<string> {
  const kernel = (await readFile("/proc/sys/kernel/random/boot_id", "utf8").catch(noop)) ?? hostname();
  const { dev } = await stat(path, { bigint: true });
  return hash("sha256", `${kernel} ${dev}`).slice(0, 16);
}

export async function measureVolumes({ data, logs }: OwnDirectories): Promise<VolumeMeasurement[]> {
  const volumes = new Map<bigint, VolumeMeasurement>();

  async function visit(path: string, rule: Rules[number][1], parent?: VolumeMeasurement): Promise<void> {
    // A link or a mount may lead to another volume.
    const stats = await stat(path, { bigint: true }).catch(unlessGone);
    if (!stats) return;
    const volume = volumes.get(stats.dev) ?? (await volumeAt(path));
    volumes.set(stats.dev, volume);
    if (volume !== parent) volume.paths.push(path);
    const inode = String(stats.ino);
    if (rule === "chunks/N") volume.entries.push({ inode, part: "records", bytes: Number(stats.blocks) * sectorBytes });
    else if (typeof rule === "string") volume.entries.push({ inode, part: rule, bytes: await bytesIn(path, stat) });
    else {
      for (const name of await namesIn(path)) {
        const [, inner] = rule.find(([pattern]) => pattern.test(name)) ?? [];
        if (inner) await visit(join(path, name), inner, volume);
      }
    }
  }

  for (const directory of new Set(data)) await visit(directory, dataRules);
  if (logs !== undefined) await visit(logs, logRules);
  return [...volumes.values()];
}

async function volumeAt(path: string): Promise<VolumeMeasurement> {
  const { totalBytes, freeBytes } = volumeSpace(path);
  return { id: await volumeIdOf(path), host: hostname(), paths: [], totalBytes, freeBytes, entries: [] };
}

async function bytesIn(path: string, inspect: (path: string) => Promise<Stats> = lstat): Promise<number> {
  const stats = await inspect(path).catch(unlessGone);
  if (!stats) return 0;
  if (!stats.isDirectory()) return stats.blocks * sectorBytes;
  // Without the directory's own blocks, so that an empty one shows as nothing.
  let bytes = 0;
  for (const name of await namesIn(path)) bytes += await bytesIn(join(path, name));
  return bytes;
}

async function namesIn(directory: string): Promise<readonly string[]> {
  return (await readdir(directory).catch(unlessGone)) ?? [];
}

/** Files come and go during a measurement. What we may not read is not ours. */
function unlessGone(thrown: unknown): undefined {
  if (isNodeError(thrown) && ["ENOENT", "ENOTDIR", "EACCES"].includes(String(thrown.code))) return undefined;
  throw thrown;
}
