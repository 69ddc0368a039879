import { resolve } from "node:path";
import { hasEnvelope, ignore, isContentHash, parseFileName, QuorumError } from "@quorumfs/core";
import type { PutOptions, PutResult, QuorumFs } from "@quorumfs/client";
import { LocalFileReader } from "../adapters/read-local.js";
import { type Context, operationOptions } from "../context.js";
import type { FileMeter } from "./transfer-meter.js";
import type { UploadCheckpoint, UploadKey } from "./upload-checkpoint.js";
import { sizeText } from "../output/wording.js";
import { metadataAttributes, typeAttribute } from "./file-metadata.js";

/** Smaller files get no checkpoint: sending them again is as quick as finding out what can be skipped. */
export const checkpointBytesMin = 16 * 1024 * 1024;

export interface Upload {
  /** The local file. */
  readonly path: string;
  /** `bucket/path`. */
  readonly name: string;
  readonly meter: FileMeter;
  /** Conditions and attributes. */
  readonly options: Omit<PutOptions, "attributes"> & { readonly attributes?: Readonly<Record<string, string>> };
  /** Store its mode and modification time with it. */
  readonly preserve: boolean;
  /** Continue an interrupted upload of the same file to the same name, if there is a checkpoint of it. */
  readonly resume: boolean;
}

export interface Uploaded {
  readonly result: PutResult;
  /** Bytes that an earlier upload had already sent. */
  readonly resumedBytes: number;
  /** The earlier upload had already taken effect, and the file has since been overwritten or deleted. */
  readonly isOutdated: boolean;
}

/**
 * Uploads a local file as it was when opened; if it changes during the read, nothing is stored. Large files get a
 * checkpoint, so that another process can `resume` if this one dies.
 */
export async function upload(
  context: Context,
  { path, name, meter, options, resume, preserve }: Upload,
): Promise<Uploaded> {
  await using reader = await LocalFileReader.open(path);
  const { size } = reader;
  const cluster = await context.cluster();
  // With `--repeat`, the user supplies the request id that a checkpoint would otherwise keep.
  const hasUserRequestId = options.requestId !== undefined;
  const isEncrypted = encrypts(cluster, name, options);
  const checkpoint =
    size === undefined || size < checkpointBytesMin || hasUserRequestId
      ? undefined
      : await beginCheckpoint(context, { name, path: resolve(path), size, modifiedMs: reader.modifiedMs }, resume);
  const remember = reader.rememberIn(context.digests);
  let durableBytes = 0;
  let resumedBytes = 0;
  let result: PutResult;
  try {
    result = await cluster.put(name, reader, {
      ...operationOptions(context),
      ...options,
      attributes: {
        ...typeAttribute([name, path], options.attributes),
        ...(preserve && metadataAttributes(reader)),
        ...options.attributes,
      },
      ...(size === undefined ? {} : { size }),
      ...(checkpoint ? { requestId: checkpoint.requestId } : {}),
      ...(hasUserRequestId ? { resume: true } : {}),
      ...(checkpoint?.isResumed ? { resume: true, mayHaveRun: checkpoint.mayHaveRun } : {}),
      // Keep the chunks only if a later run can know their request id. With a checkpoint but no `resume`, the SDK's
      // default applies: it keeps them unless the put failed with `resource_exhausted`.
      ...(checkpoint ? resume && { keepOnFailure: true } : { keepOnFailure: hasUserRequestId }),
      onCommit: () => checkpoint?.committing(),
      onProgress: (progress) => {
        if (!isEncrypted) ({ bytes: durableBytes, resumedBytes } = progress);
        checkpoint?.progressed();
        meter.progress(progress);
      },
    });
  } catch (thrown) {
    const error = reader.failure ?? QuorumError.from(thrown);
    if (checkpoint) await keepOrRemoveCheckpoint(context, { checkpoint, error, resume, durableBytes });
    throw error;
  }
  await checkpoint?.remove();
  const { file } = result;
  // The etag of an encrypted file is the hash of its ciphertext.
  if (isContentHash(file.etag) && !hasEnvelope(file)) remember(file.etag);
  if (resumedBytes > 0 && !context.config.quiet)
    context.printer.note(`quorumfs: resumed ${path}: ${sizeText(resumedBytes)} had already been uploaded`);
  const isOutdated = checkpoint?.isResumed === true && (await hasChanged(context, result));
  return { result, resumedBytes, isOutdated };
}

/** An encrypted upload keeps nothing that a later one could continue. */
export function encrypts({ buckets }: QuorumFs, name: string, options: Upload["options"]): boolean {
  if (options.encryption) return true;
  const encryption = buckets.encryptionOf(parseFileName(name).bucket);
  return encryption !== undefined && !encryption.obstacle;
}

async function hasChanged(context: Context, { file: { name, version } }: PutResult): Promise<boolean> {
  const found = await (await context.cluster()).stat(name, operationOptions(context)).catch(ignore("not_found"));
  return found?.file.version !== version;
}

async function beginCheckpoint(
  context: Context,
  key: Omit<UploadKey, "clusterId">,
  resume: boolean,
): Promise<UploadCheckpoint | undefined> {
  try {
    return await context.checkpoints.begin({ clusterId: await context.clusterId(), ...key }, { resume });
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    context.printer.note(`quorumfs: if this upload is interrupted, it cannot be resumed: ${reason}`);
    return undefined;
  }
}

/** Keeps the checkpoint only if a retry could succeed. */
async function keepOrRemoveCheckpoint(
  context: Context,
  {
    checkpoint,
    error,
    resume,
    durableBytes,
  }: { checkpoint: UploadCheckpoint; error: QuorumError; resume: boolean; durableBytes: number },
): Promise<void> {
  if (!isResumable(error, { resume }) || (durableBytes === 0 && !checkpoint.isResumed)) return checkpoint.remove();
  const howToResume = resume ? "run the same command again" : "run the same command again with --resume";
  context.advise(`the uploaded part is kept for 24 hours; ${howToResume} to continue`);
}

/**
 * Whether a failed upload can be resumed. One that has filled the disks is kept only if the user asked for `resume`.
 */
export function isResumable({ retryable, code }: QuorumError, { resume }: { readonly resume: boolean }): boolean {
  if (code === "resource_exhausted") return resume;
  return retryable || code === "cancelled" || code === "unknown_outcome" || code === "internal";
}
