/**
 * The result of a salvage. No bucket's name begins with `_`, so these cannot meet a file's name:
 *
 *     BUCKET/PATH                      current versions that are intact
 *     _versions/BUCKET/PATH@ID         older ones
 *     _damaged/, _unverified/          the same below them, for what is not known to be whole
 *     _encrypted/                      the same, for objects that have data keys of their own
 *     _renamed/                        files whose names cannot be used here
 *     _report.jsonl                    the findings
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import {
  appendFileSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
} from "node:fs";
import { open, rm } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { invalidArgument, noop } from "@quorumfs/core";
import { FileSink, isInTheWay, isNodeError, localError } from "@quorumfs/platform";
import { syncDirectory } from "@quorumfs/storage";
import { contains } from "../../machine/disks.js";
import type { Finding } from "../finding.js";
import type { Destination, Draft } from "../salvager.js";

const segmentBytesMax = 255;
const draftsFolder = "_drafts";

/** Bounds the memory, since each file may have a directory of its own. */
const unsyncedDirectoriesMax = 16_384;

/** What a file system answers to a name that it does not support. */
const badNameCodes = ["ENAMETOOLONG", "EINVAL", "EILSEQ", "ENOENT"];

export class OutputDirectory {
  readonly #root: string;
  readonly #onRenamed: (finding: Finding) => Promise<void>;
  /** The directories that have new entries. */
  readonly #directories = new Set<string>();
  #draftCount = 0;

  /**
   * @param options.sources the directories that must not change
   * @throws QuorumError `invalid_argument`: the directory is not empty, or is inside a source
   */
  constructor(options: {
    readonly path: string;
    readonly sources: readonly string[];
    readonly onRenamed: (finding: Finding) => Promise<void>;
  }) {
    const { path, sources } = options;
    this.#onRenamed = options.onRenamed;
    try {
      const root = (this.#root = realPathOf(resolve(path)));
      const source = sources.find((directory) => contains(directory, root));
      if (source !== undefined) throw invalidArgument(`${path} is inside ${source}; choose a directory outside it`);
      if (existsSync(root) && readdirSync(root).some((name) => name !== "lost+found"))
        throw invalidArgument(`${path} is not empty; choose a new directory, so that nothing is overwritten`);
      // The files may have been encrypted.
      mkdirSync(join(root, draftsFolder), { recursive: true, mode: 0o700 });
    } catch (error) {
      throw localError(`cannot write to ${path}`, error);
    }
  }

  async newDraft(): Promise<Draft> {
    const path = join(this.#root, draftsFolder, String((this.#draftCount += 1)));
    const fail = (error: unknown) => Promise.reject(localError(`cannot write to ${this.#root}`, error));
    const file = await open(path, "wx", 0o600).catch(fail);
    const sink = new FileSink(file);
    let isEmpty = true;
    const keep = async (destination: Destination): Promise<string> => {
      const { modifiedAtMs } = destination;
      if (modifiedAtMs !== undefined) await file.utimes(modifiedAtMs / 1000, modifiedAtMs / 1000);
      await sink.sync();
      await file.close();
      const { outputPath, renamed } = this.#moveIn(path, destination, isEmpty);
      for (const finding of renamed) await this.#onRenamed(finding);
      return outputPath;
    };
    return {
      append(bytes) {
        isEmpty &&= bytes.length === 0;
        return sink.write(bytes).catch(fail);
      },
      keep: (destination) => keep(destination).catch(fail),
      async discard() {
        await file.close().catch(noop);
        await rm(path, { force: true });
      },
    };
  }

  report(finding: Finding): void {
    try {
      appendFileSync(join(this.#root, "_report.jsonl"), `${JSON.stringify(finding)}\n`);
    } catch (error) {
      throw localError(`cannot write to ${this.#root}`, error);
    }
  }

  /** Makes the names of all files durable. */
  close(): void {
    rmSync(join(this.#root, draftsFolder), { recursive: true, force: true });
    this.#syncDirectories();
  }

  #syncDirectories(): void {
    for (const directory of [...this.#directories, this.#root]) syncDirectory(directory);
    this.#directories.clear();
  }

  /** Synchronous, so that no other file takes a name between the look and the rename. */
  #moveIn(draft: string, { name, versionId, folder }: Destination, isEmpty: boolean) {
    if (this.#directories.size >= unsyncedDirectoriesMax) this.#syncDirectories();
    const wanted = versionId === undefined ? name : `_versions/${name}@${versionId}`;
    const outputPath = folder ? `${folder}/${wanted}` : wanted;
    const renamed: Finding[] = [];
    // S3 clients mark a folder by an empty file whose name ends with a slash.
    const isFolder = isEmpty && outputPath.endsWith("/");
    const segments = (isFolder ? outputPath.slice(0, -1) : outputPath).split("/");
    let reason = "its name is no safe file name";
    try {
      if (segments.every(isSafeSegment)) {
        this.#makeDirectories(isFolder ? segments : segments.slice(0, -1), renamed);
        if (isFolder) return { outputPath, renamed };
        if (!lstatSync(join(this.#root, outputPath), { throwIfNoEntry: false })) {
          renameSync(draft, join(this.#root, outputPath));
          return { outputPath, renamed };
        }
        reason = "a directory or another file has its name";
      }
    } catch (error) {
      if (!isInTheWay(error) && !(isNodeError(error) && badNameCodes.includes(error.code ?? ""))) throw error;
      reason = "this file system does not allow its name";
    }
    const file = this.#rename(draft, outputPath, folder);
    return {
      outputPath: file,
      renamed: folder ? renamed : [...renamed, { kind: "renamed", name, versionId, file, reason } as const],
    };
  }

  /** Of `a` and `a/b`, the first gives way: it is one file, and the directory may have many. */
  #makeDirectories(segments: readonly string[], renamed: Finding[]): void {
    for (let count = 1; count <= segments.length; count += 1) {
      const outputPath = segments.slice(0, count).join("/");
      const path = join(this.#root, outputPath);
      if (this.#directories.has(path)) continue;
      const existing = lstatSync(path, { throwIfNoEntry: false });
      if (existing?.isFile()) {
        const file = this.#rename(
          path,
          outputPath,
          ["_damaged", "_encrypted", "_unverified"].find((name) => name === segments[0]),
        );
        renamed.push({ kind: "renamed", name: outputPath, file, reason: "a directory or another file has its name" });
      }
      if (!existing?.isDirectory()) mkdirSync(path, { mode: 0o700 });
      this.#directories.add(path);
    }
  }

  /** The hash keeps names apart, and their ends keep them recognizable. */
  #rename(path: string, outputPath: string, folder: string | undefined): string {
    const segments = [...(folder === undefined ? [] : [folder]), "_renamed"];
    const hash = createHash("sha256").update(outputPath).digest("hex").slice(0, 24);
    const file = [...segments, `${hash}-${outputPath.slice(-100).replace(/[^\w.@-]|\.$/g, "_")}`].join("/");
    this.#makeDirectories(segments, []);
    renameSync(path, join(this.#root, file));
    return file;
  }
}

function isSafeSegment(segment: string): boolean {
  if (["", ".", ".."].includes(segment) || Buffer.byteLength(segment) > segmentBytesMax) return false;
  return process.platform !== "win32" || !/[\\:]|[. ]$|^(con|prn|aux|nul|com\d|lpt\d)(\.|$)/i.test(segment);
}

/** Resolves the links in the part of a path that exists. */
function realPathOf(path: string): string {
  return existsSync(path) ? realpathSync(path) : join(realPathOf(dirname(path)), basename(path));
}
