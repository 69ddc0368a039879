import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { BucketInfo, ClusterEvent, FileInfo, LayoutChange, NodeInfo, NodeShare } from "@quorumfs/client";
import { compatDirectory } from "./clone.js";

/** A value after a round trip through JSON: dates are strings, and undefined fields are missing. */
export type Told<T> = T extends Date
  ? string
  : T extends readonly (infer Item)[]
    ? readonly Told<Item>[]
    : T extends object
      ? { readonly [Key in keyof T]: Told<T[Key]> }
      : T;

export function told<T>(value: T): Told<T> {
  return JSON.parse(JSON.stringify(value)) as Told<T>;
}

/** The state that a cluster of an earlier release reported before it was stopped. */
export interface OldCluster {
  readonly clusterId: string;
  readonly replicas: number;
  readonly nodes: readonly Pick<NodeInfo, "id" | "zone" | "role" | "capacityBytes" | "incarnation">[];
  readonly buckets: readonly Told<BucketInfo>[];
  /** In byte order of their names. */
  readonly files: readonly Told<Omit<FileInfo, "bucket" | "path">>[];
  /** The SHA-256 of the files whose etag is something else. */
  readonly hashes?: Readonly<Record<string, string>>;
  readonly deleted: readonly string[];
  /** Was interrupted after 4 MiB. */
  readonly upload: { readonly name: string; readonly requestId: string };
  readonly layout: {
    readonly number: number;
    readonly shares: readonly NodeShare[];
    readonly partitions: string;
    readonly history: readonly Told<LayoutChange>[];
  };
  /** Newest first. */
  readonly events: readonly Told<ClusterEvent>[];
}

export function readExpected(release: string): OldCluster {
  return JSON.parse(readFileSync(join(compatDirectory, release, "expected.json"), "utf8")) as OldCluster;
}

/** Turns the data directories of a stopped cluster into the archive of a release, and removes them. */
export function packStore(directory: string, release: string): void {
  // The ballast of a process is 32 MiB of noise. That of a store with holes is part of its format.
  execFileSync("find", [directory, "-name", "ballast", "!", "-path", "*/records/ballast", "-delete"]);
  // A lock holds a process id, which on another machine may belong to any process.
  const excluded = ["LOCK", "lock.mdb", "logs"].map((name) => `--exclude=${name}`);
  const archive = join(compatDirectory, release, "store.tar.gz");
  const owners = ["--owner=0", "--group=0", "--numeric-owner"];
  execFileSync("tar", [
    ...excluded,
    ...owners,
    "--sparse",
    "--sort=name",
    "-C",
    directory,
    "-I",
    "gzip -9n",
    "-cf",
    archive,
    ".",
  ]);
  rmSync(directory, { recursive: true });
}

/** @returns a new directory with a copy of the data directories as that release left them */
export function unpackStore(release: string): string {
  const directory = mkdtempSync(join(tmpdir(), "quorumfs-compat-"));
  const archive = join(compatDirectory, release, "store.tar.gz");
  const { status, stderr } = spawnSync("tar", ["-xzf", archive, "-C", directory], { encoding: "utf8" });
  if (status !== 0) throw new Error(`cannot unpack ${archive}: ${stderr}`);
  return directory;
}
