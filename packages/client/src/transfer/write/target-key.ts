/** Finds out what the file that a write replaces, and the source of a copy, mean for its encryption. */
import {
  type BucketEncryption,
  encryptionOfFile,
  formatEncryption,
  hasEnvelope,
  type NamedEncryption,
  parseFileName,
  s3EnvelopeAttribute,
} from "@quorumfs/core";
import type { FoundFile } from "../../files/file-calls.js";
import { type ReplacingOptions, storedEncryption } from "../../keys/stored-encryption.js";
import type { FileInfo } from "../../model/file.js";
import type { CopyOptions } from "../../options.js";
import type { TransferContext } from "../context.js";
import { findWithKey } from "../read/decryption.js";

export interface Encrypting {
  /** Undefined leaves the choice of the key to the SuperNode, which has the bucket's latest default. */
  readonly encryption: BucketEncryption | undefined;
}

/** Looks the file up. @returns undefined if new content for this name is stored as it is */
export async function encryptingOf(
  context: TransferContext,
  name: string,
  options: ReplacingOptions,
): Promise<Encrypting | undefined> {
  const ofFile = await replacedEncryption(context, name, options);
  return context.dataKeys.mayEncrypt(name, ofFile) ? { encryption: ofFile && formatEncryption(ofFile) } : undefined;
}

/** Whether a write takes the key of the file that it replaces, if that has one. */
export function keepsKey({ dataKeys }: TransferContext, name: string, options: ReplacingOptions): boolean {
  const { ifAbsent, keepEncryption = dataKeys.keepEncryption } = options;
  return keepEncryption && !ifAbsent && dataKeys.concerns(name) && !dataKeys.hasDefaultKey(parseFileName(name).bucket);
}

/** For content that reaches the disks before its vote. Undefined also where it would not count. */
export async function replacedEncryption(
  context: TransferContext,
  name: string,
  options: ReplacingOptions,
): Promise<NamedEncryption | undefined> {
  return keepsKey(context, name, options) ? storedEncryption(context.calls, name, options) : undefined;
}

/** An encrypted source has the envelope that its copy is to get. A plain one may have to be encrypted. */
export type CopySource = FoundFile & { readonly encrypting?: Encrypting | undefined };

/** Another named key only wraps the data key again, so DataNodes still copy the content among themselves. */
export async function findSource(
  context: TransferContext,
  { from, to }: Readonly<Record<"from" | "to", string>>,
  options: CopyOptions & { readonly timeoutMs: number },
): Promise<CopySource> {
  const { calls, dataKeys } = context;
  const { timeoutMs, signal, fromVersionId: versionId } = options;
  const call = { timeoutMs, versionId, ...(signal && { signal }) };
  const asked = options.encryption && { encryption: options.encryption };
  const asStored = async (found: FoundFile): Promise<CopySource> =>
    hasEnvelope(found.file) ? found : { ...found, encrypting: asked ?? (await encryptingOf(context, to, options)) };
  const found = await calls.get(from, { ...call, ciphertext: true });
  const wanted = asked
    ? askedKeyFor(found.file, asked)
    : await otherKeyFor(context, { source: found.file, to }, options);
  if (!wanted) return asStored(found);
  dataKeys.requireUsable(to);
  // The source may have been replaced meanwhile.
  const { key, ...opened } = await findWithKey(context, from, call);
  if (!key) return asStored(opened);
  const { envelope } = await dataKeys.wrap(to, key.dataKey, { ...call, ...wanted });
  const { file } = opened;
  return { ...opened, file: { ...file, attributes: { ...file.attributes, [s3EnvelopeAttribute]: envelope } } };
}

/** @returns undefined if the source is plain, or has that key already */
function askedKeyFor(source: FileInfo, asked: Encrypting): Encrypting | undefined {
  const present = encryptionOfFile(source);
  return hasEnvelope(source) && (!present || formatEncryption(present) !== asked.encryption) ? asked : undefined;
}

/** @returns undefined if the copy can keep its source's envelope, or there is none with a named key */
async function otherKeyFor(
  context: TransferContext,
  { source, to }: { readonly source: FileInfo; readonly to: string },
  options: ReplacingOptions,
): Promise<Encrypting | undefined> {
  const { dataKeys } = context;
  const present = encryptionOfFile(source);
  if (!present) return undefined;
  const { bucket } = parseFileName(to);
  const isWithinBucket = bucket === source.bucket;
  const replaced = await replacedEncryption(context, to, options);
  const wanted = dataKeys.wantedIn(bucket, replaced ?? (isWithinBucket ? present : undefined));
  if (!wanted || formatEncryption(wanted) === formatEncryption(present)) return undefined;
  // A client without keys can still rename. Nor can it tell whether the source already has the default key.
  if (dataKeys.obstacle && (isWithinBucket || wanted.key === undefined)) return undefined;
  return { encryption: replaced && formatEncryption(replaced) };
}
