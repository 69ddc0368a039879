import { basename } from "node:path";
import type { FileInfo } from "@quorumfs/client";
import { formatBytes, invalidArgument, plaintextSizeOf, withPlaintextSize } from "@quorumfs/core";
import { NameGuard } from "@quorumfs/platform";
import { isDirectory } from "../adapters/find-local.js";
import { directoryInTheWay } from "../adapters/part-file.js";
import { command } from "../command.js";
import { type Context, readOptions } from "../context.js";
import { explainOption, literalOption } from "../options/shared-options.js";
import { type ByteRange, locateRange, parseByteRange } from "../options/byte-range.js";
import { filterOf, filterOptions } from "../options/filter-options.js";
import { versionChoiceOf, versionOptions } from "../options/version-options.js";
import { printable } from "../output/wording.js";
import { download, downloadResumably, downloadToOutput, makeMarkedDirectory } from "../transfer/download.js";
import { dryRunOption } from "../transfer/dry-run.js";
import { preserveOption } from "../transfer/file-metadata.js";
import { forEachFile } from "../transfer/for-each-file.js";
import { checkDirectoryMarker, isDirectoryMarker, localPathBelow } from "../transfer/local-path.js";
import { type RemoteFile, type Selection, selectRemote, splitRemote } from "../transfer/remote-files.js";
import { findChosenVersions } from "../transfer/remote-versions.js";

export const get = command({
  names: ["get", "download"],
  operands: "<remote> [local]",
  shape: "BUCKET/PATH [LOCAL]",
  describe: "Download a file, or several into a directory; - is standard output",
  options: {
    recursive: { alias: "r", type: "boolean", default: false, describe: "Download everything under the path" },
    range: {
      type: "string",
      describe: "Only these bytes, inclusive: 0-99, 100- or -100 for the last 100",
      requiresArg: true,
    },
    resume: {
      type: "boolean",
      default: false,
      describe:
        "Keep the downloaded part if interrupted (.NAME.ETAG.part), and continue from there if the file has not changed",
    },
    ...versionOptions,
    ...filterOptions,
    ...preserveOption,
    ...dryRunOption,
    ...explainOption,
    ...literalOption,
  },
  canBeSilent: true,
  examples: [
    ["$0 get files/notes.txt", "Download to ./notes.txt"],
    ["$0 get files/notes.txt copy.txt", "Download under another name"],
    ["$0 get -r files/www site", "Download a directory"],
    ["$0 get -r docs/site site --as-of 2h", "Download it as it was two hours ago, from a versioned bucket"],
    ["$0 get 'files/logs/*.log' logs", "Download files that match a pattern"],
    ["$0 get files/disk.img --resume", "Download a large file, continuing after interruptions"],
    ["$0 get files/disk.img - --range 0-511", "Show the first 512 bytes"],
  ],
  async run({ operands: [remote = "", local], values }, baseContext) {
    const { recursive, range: rangeText, resume, explain, literal, preserve = recursive } = values;
    const context = { ...baseContext, explain };
    const selection = selectRemote(remote, {
      recursive,
      literal,
      filter: await filterOf(context, values),
    });
    const files = findChosenVersions(context, selection, versionChoiceOf(context, values));
    const isMany = selection.isMany;
    const range = rangeText === undefined ? undefined : parseByteRange(rangeText);
    if (range && isMany) throw invalidArgument("--range works with a single file only");
    if (resume && (range || local === "-"))
      throw invalidArgument("--resume cannot be used with --range or standard output");
    if (local === "-" && isMany)
      throw invalidArgument("cannot write several files to standard output; use quorumfs cat");
    const isDryRun = values["dry-run"];
    if (local === "-" && !isDryRun) return toOutput(context, files, range);
    const targetOf = local === "-" ? () => "-" : await localTargets(selection, local);
    if (isDryRun) return printDownloads(context, { selection, files, targetOf, range });
    const rows = context.printer.rows({ line: lineOf });
    const nameGuard = isMany ? new NameGuard(local ?? defaultDirectory(selection)) : undefined;
    try {
      await forEachFile(context, files, {
        bytesOf: ({ size }) => size,
        act: async (file, meter) => {
          const path = targetOf(file);
          const fileContext = { ...context, versionId: file.versionId };
          const fetch = (): Promise<FileInfo> => {
            // A directory marker is an empty file whose name ends with a slash. It becomes a local directory.
            if (isMany && isDirectoryMarker(file.relative))
              return makeMarkedDirectory(fileContext, { name: file.name, path });
            const downloadFile = resume ? downloadResumably : download;
            return downloadFile(fileContext, { name: file.name, path, meter, preserve, ...(range ? { range } : {}) });
          };
          const info = await (nameGuard?.write(file.relative, fetch) ?? fetch());
          await rows.add({ ...info, local: path });
        },
      });
    } finally {
      await rows.end();
    }
  },
});

/** Prints what would be downloaded, and where to. */
async function printDownloads(
  context: Context,
  options: {
    selection: Selection;
    files: AsyncIterable<RemoteFile>;
    targetOf: (file: RemoteFile) => string;
    range: ByteRange | undefined;
  },
): Promise<void> {
  const { selection, files, targetOf, range } = options;
  const rows = context.printer.rows<
    FileInfo & { readonly local: string; readonly bytes: number; readonly dryRun: true }
  >({
    line: ({ name, local, bytes }) =>
      `would download  ${printable(name)} -> ${printable(local)}  ${formatBytes(bytes)}`,
  });
  try {
    await forEachFile(context, files, {
      act: async (remoteFile) => {
        const local = targetOf(remoteFile);
        const { file } = await (
          await context.cluster()
        ).stat(remoteFile.name, readOptions({ ...context, versionId: remoteFile.versionId }));
        const bytes = range ? locateRange(range, plaintextSizeOf(file)).length : plaintextSizeOf(file);
        if (selection.isMany && isDirectoryMarker(remoteFile.relative)) checkDirectoryMarker(withPlaintextSize(file));
        else if (local !== "-" && (await isDirectory(local))) throw directoryInTheWay(local);
        await rows.add({ ...file, local, bytes, dryRun: true });
      },
    });
  } finally {
    await rows.end();
  }
}

async function toOutput(
  context: Context,
  files: AsyncIterable<RemoteFile>,
  range: ByteRange | undefined,
): Promise<void> {
  await forEachFile(context, files, {
    bytesOf: ({ size }) => size,
    act: ({ name, versionId }, meter) =>
      downloadToOutput({ ...context, versionId }, { name, meter, ...(range ? { range } : {}) }),
  });
}

/** Several files go below a directory. A single file goes to the given name, or into it if it is a directory. */
async function localTargets(selection: Selection, local: string | undefined): Promise<(file: RemoteFile) => string> {
  if (selection.isMany) {
    const directory = local ?? defaultDirectory(selection);
    return (file) => localPathBelow(directory, file);
  }
  if (local === undefined) return (file) => pathWithSameName("", file);
  if (local.endsWith("/") || (await isDirectory(local))) return (file) => pathWithSameName(local, file);
  return () => local;
}

/**
 * The path for a single file that keeps its name.
 *
 * @throws QuorumError `invalid_argument` if that is not a valid local file name
 */
function pathWithSameName(directory: string, file: RemoteFile): string {
  if (!isDirectoryMarker(file.relative)) return localPathBelow(directory, file);
  throw invalidArgument(`${file.name} ends with a slash; to download what is under it, add -r; else give a local name`);
}

/** A directory keeps its name; the matches of a pattern go to the current directory. */
function defaultDirectory({ name, glob }: Selection): string {
  const { bucket, rest } = splitRemote(name);
  if (glob) return ".";
  if (rest === "") return bucket;
  const directoryName = basename(rest);
  if (directoryName !== "" && directoryName !== "." && directoryName !== "..") return directoryName;
  throw invalidArgument(`${name} has no name for a local directory; add one: quorumfs get -r BUCKET/PATH DIRECTORY`);
}

function lineOf(row: FileInfo & { readonly local: string }): string {
  return `${printable(row.name)} -> ${printable(row.local)}  version ${row.version}  ${formatBytes(row.size)}`;
}
