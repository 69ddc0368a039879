import { hasEnvelope, isContentHash, plaintextSizeOf, QuorumError, withPlaintextSize } from "@quorumfs/core";
import type { FileInfo, ReadResult, Traced, TransferProgress, VoteInfo } from "@quorumfs/client";
import { downloading } from "@quorumfs/platform";
import { PartialDownload } from "../adapters/partial-download.js";
import { type LocalState, makeDirectory, writeLocal } from "../adapters/write-local.js";
import { type ByteRange, locateRange } from "../options/byte-range.js";
import { type Context, readOptions } from "../context.js";
import { checkDirectoryMarker } from "./local-path.js";
import type { FileMeter } from "./transfer-meter.js";
import { sizeText } from "../output/wording.js";
import { metadataOf } from "./file-metadata.js";

// How often to retry a file that keeps being overwritten during the download.
const attemptsMax = 5;

// For smaller files, downloading again is quicker than reading advice about --resume.
const resumeAdviceBytesMin = 16 * 1024 * 1024;

export interface Download {
  /** `bucket/path`. */
  readonly name: string;
  /** The local target. */
  readonly path: string;
  readonly meter: FileMeter;
  /** Default: the whole file. */
  readonly range?: ByteRange;
  /** Replace the target only if it is in this state; with `"nothing"`, it must not exist. Default: always replace. */
  readonly replacing?: LocalState | "nothing";
  /** Restore the mode and modification time, if they were stored. */
  readonly preserve: boolean;
}

type Downloaded = FileInfo & VoteInfo & Traced;

/** Downloads one file, or a part of it. The local file appears only once it is complete, verified and on disk. */
export async function download(context: Context, options: Download): Promise<Downloaded> {
  const { name, path, meter, range, replacing, preserve } = options;
  const result = await openRemote(context, { name, meter, range });
  const { file, length } = result;
  const metadata = preserve ? metadataOf(file.attributes) : {};
  try {
    await downloading(result, (content) => writeLocal(path, content, { metadata, ...(replacing && { replacing }) }));
  } catch (thrown) {
    const { code, retryable } = QuorumError.from(thrown);
    if (!range && length >= resumeAdviceBytesMin && (retryable || code === "cancelled")) {
      context.advise("use quorumfs get --resume to keep the downloaded part of an interrupted file");
    }
    throw thrown;
  }
  // The trace is complete only after the whole body has arrived.
  const { trace } = result;
  context.printer.trace(trace);
  return { ...infoOf(file, result), ...(trace && { trace }) };
}

/** Creates the local directory for a directory marker. @throws QuorumError if the marker has content */
export async function makeMarkedDirectory(
  context: Context,
  { name, path }: Pick<Download, "name" | "path">,
): Promise<Downloaded> {
  const { file, ...vote } = await (await context.cluster()).stat(name, readOptions(context));
  const marker = withPlaintextSize(file);
  checkDirectoryMarker(marker);
  await makeDirectory(path);
  return { ...marker, ...vote };
}

/** Writes a file, or a part of it, to standard output. */
export async function downloadToOutput(
  context: Context,
  options: Pick<Download, "name" | "meter" | "range">,
): Promise<void> {
  const result = await openRemote(context, options);
  await downloading(result, (content) => content.writeTo((bytes) => context.terminal.write(bytes)));
  context.printer.trace(result.trace);
}

/**
 * Like {@link download}, but an interruption leaves a part file next to the target, and the next call continues from it
 * if the content has not changed. The result is verified against the file's SHA-256, if that is known.
 */
export async function downloadResumably(
  context: Context,
  { name, path, meter, preserve }: Pick<Download, "name" | "path" | "meter" | "preserve">,
): Promise<Downloaded> {
  const cluster = await context.cluster();
  for (let attempt = 1; attempt <= attemptsMax; attempt += 1) {
    const { file: stored, ...vote } = await cluster.stat(name, readOptions(context));
    const file = withPlaintextSize(stored);
    const metadata = preserve ? metadataOf(file.attributes) : {};
    const part = await PartialDownload.open(path, file, metadata);
    const resumedBytes = part.bytes;
    try {
      if (!(await downloadRest(context, { name, file, part, meter }))) continue;
      // Without a SHA-256, rely on the block checksums, which were verified on arrival.
      if (!isContentHash(file.etag) || hasEnvelope(file) || (await part.digest()) === file.etag) {
        await part.publish(metadata);
        if (resumedBytes > 0 && !context.config.quiet)
          context.printer.note(`quorumfs: resumed ${name}: ${sizeText(resumedBytes)} had already been downloaded`);
        return infoOf(file, vote);
      }
      await part.discard();
      // The part from the earlier run may have been damaged, so download the whole file before calling it corrupt.
      if (resumedBytes > 0) continue;
      throw new QuorumError({ code: "corrupt", message: `the download of ${name} does not match its SHA-256` });
    } catch (thrown) {
      const { code } = QuorumError.from(thrown);
      if (part.bytes === 0 || code === "corrupt") await part.discard();
      else context.advise("the downloaded part is kept next to the target; run the same command again to continue");
      throw thrown;
    } finally {
      await part.close();
    }
  }
  throw overwrittenError(name);
}

/** @returns false if the file's content has changed */
async function downloadRest(
  context: Context,
  { name, file, part, meter }: { name: string; file: FileInfo; part: PartialDownload; meter: FileMeter },
): Promise<boolean> {
  const resumedBytes = part.bytes;
  if (resumedBytes === file.size) return true;
  const cluster = await context.cluster();
  const rest = await cluster.read(name, {
    ...readOptions(context),
    offset: resumedBytes,
    onProgress: ({ bytes }) => meter.progress({ bytes: resumedBytes + bytes, totalBytes: file.size, resumedBytes }),
  });
  if (rest.file.etag !== file.etag) {
    await rest.body.cancel();
    await part.discard();
    return false;
  }
  await downloading(rest, (content) => content.writeTo((bytes) => part.append(bytes)));
  return true;
}

async function openRemote(
  context: Context,
  { name, meter, range }: { name: string; meter: FileMeter; range?: ByteRange | undefined },
): Promise<ReadResult> {
  const cluster = await context.cluster();
  const options = { ...readOptions(context), onProgress: (progress: TransferProgress) => meter.progress(progress) };
  if (!range) return cluster.read(name, options);
  for (let attempt = 1; attempt <= attemptsMax; attempt += 1) {
    const { file } = await cluster.stat(name, readOptions(context));
    const result = await cluster.read(name, { ...options, ...locateRange(range, plaintextSizeOf(file)) });
    // The range was computed from the size, so it is valid only for the same version.
    if (result.file.version === file.version) return result;
    await result.body.cancel();
  }
  throw overwrittenError(name);
}

function infoOf(file: FileInfo, { acknowledged, replicas, durability }: VoteInfo): Downloaded {
  return { ...file, acknowledged, replicas, durability };
}

function overwrittenError(name: string): QuorumError {
  return new QuorumError({
    code: "unavailable",
    message: `${name} was overwritten ${attemptsMax} times while it was being read; try again later`,
  });
}
