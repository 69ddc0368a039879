/**
 * Chooses the named key under which a write or a copy stores its content. The first of these counts:
 *
 * 1. the key that the caller asks for;
 * 2. the bucket's default, unless encrypted disks satisfy it;
 * 3. the key of the file that is replaced, so that no overwrite leaves it plain;
 * 4. for a copy within its bucket, the key of the source;
 * 5. the cluster's default.
 *
 * If none applies, new content stays plain, and a copy stays as its source is.
 */
import {
  type BucketEncryption,
  encryptionOfFile,
  formatEncryption,
  hasEnvelope,
  hiddenFromCopy,
  invalidArgument,
  type NamedEncryption,
  parseFileName,
  reliesOnDisks,
  s3EncryptionAttribute,
  s3EnvelopeAttribute,
} from "@quorumfs/core";
import type { FoundFile } from "../../files/file-calls.js";
import { type ReplacingOptions, storedEncryption } from "../../keys/stored-encryption.js";
import type { FileInfo, ReadResult } from "../../model/file.js";
import type { CopyOptions } from "../../options.js";
import type { TransferContext } from "../context.js";
import { findWithKey } from "../read/decryption.js";
import { foundBy } from "../read/found-file.js";

export interface Encrypting {
  /** Undefined leaves the choice of the key to the SuperNode, which has the bucket's latest default. */
  readonly encryption: BucketEncryption | undefined;
}

/** An encrypted source has the envelope that its copy is to get. A plain one may have to be encrypted. */
export type CopySource = FoundFile & { readonly encrypting?: Encrypting | undefined };

/** For a write that asks for no key. @returns undefined if new content for this name is stored as it is */
export async function encryptingOf(
  context: TransferContext,
  name: string,
  options: ReplacingOptions,
): Promise<Encrypting | undefined> {
  const replaced = await replacedEncryption(context, name, options);
  if (!context.dataKeys.mayEncrypt(name, replaced)) return undefined;
  return { encryption: replaced && formatEncryption(replaced) };
}

/** Whether a write takes the key of the file that it replaces, if that has one. */
export function keepsKey({ dataKeys }: TransferContext, name: string, options: ReplacingOptions): boolean {
  const { ifAbsent, keepEncryption = dataKeys.keepEncryption } = options;
  return keepEncryption && !ifAbsent && dataKeys.concerns(name) && !dataKeys.hasDefaultKey(parseFileName(name).bucket);
}

/** Looks up the key of the file that a write replaces. @returns undefined if it has none, or that is not kept */
export async function replacedEncryption(
  context: TransferContext,
  name: string,
  options: ReplacingOptions,
): Promise<NamedEncryption | undefined> {
  return keepsKey(context, name, options) ? storedEncryption(context.calls, name, options) : undefined;
}

/** Reads the record of a copy's source, and prepares it for the key of the target. */
export async function findSource(
  context: TransferContext,
  { from, to }: Readonly<Record<"from" | "to", string>>,
  options: CopyOptions & { readonly timeoutMs: number },
): Promise<CopySource> {
  const { calls, dataKeys } = context;
  const { timeoutMs, signal, fromVersionId: versionId } = options;
  const call = { timeoutMs, versionId, ...(signal && { signal }) };

  const found = await calls.get(from, { ...call, ciphertext: true });
  if (!hasEnvelope(found.file)) return plainSource(context, found, to, options);
  const newKey = await newKeyForCopy(context, found.file, to, options);
  if (!newKey) return found;

  // Only the data key is wrapped again, so DataNodes still copy the content among themselves.
  dataKeys.requireUsable(to);
  const { key, ...reread } = await findWithKey(context, from, call);
  // The source may have been replaced meanwhile.
  if (!key) return hasEnvelope(reread.file) ? reread : plainSource(context, reread, to, options);
  const { envelope } = await dataKeys.wrap(to, key.dataKey, { ...call, ...newKey });
  const attributes = { ...reread.file.attributes, [s3EnvelopeAttribute]: envelope };
  return { ...reread, file: { ...reread.file, attributes } };
}

/** The version that a read has found, as it is stored. @throws QuorumError `invalid_argument`, `permission_denied` */
export function sourceOfRead(read: ReadResult, options: CopyOptions): CopySource {
  const { envelope } = options;
  const found = foundBy(read);
  if (!found) throw invalidArgument("to copy what a read has found, read it with `ciphertext: true`");
  const { file } = found;
  if (options.encryption !== undefined || options.fromVersionId !== undefined)
    throw invalidArgument("`encryption` and `fromVersionId` need a name as the source");
  if (file.hasHiddenAttributes && !options.attributes) throw hiddenFromCopy(file.name);
  if (envelope === undefined) return found;
  if (!hasEnvelope(file)) throw invalidArgument(`${file.name} is not encrypted, so its copy takes no envelope`);
  return { ...found, file: { ...file, attributes: { ...file.attributes, [s3EnvelopeAttribute]: envelope } } };
}

/** The copy of a plain file is encrypted like any new content. */
async function plainSource(
  context: TransferContext,
  source: FoundFile,
  to: string,
  options: CopyOptions,
): Promise<CopySource> {
  const { encryption } = options;
  const encrypting = encryption ? { encryption } : await encryptingOf(context, to, options);
  return { ...source, file: encrypting ? source.file : markedForCopy(context, source.file, to), encrypting };
}

/** The SSE-S3 that a file has only by its bucket's default would end in another bucket, so the copy notes it. */
function markedForCopy(context: TransferContext, file: FileInfo, to: string): FileInfo {
  const view = context.view();
  const ofBucket = { encryption: view.encryptionOf(file.bucket), isAnyDiskEncrypted: view.isAnyDiskEncrypted };
  if (parseFileName(to).bucket === file.bucket || !reliesOnDisks(file, ofBucket)) return file;
  return { ...file, attributes: { ...file.attributes, [s3EncryptionAttribute]: "AES256" } };
}

/** @returns undefined if the copy of this encrypted file keeps the envelope of its source */
async function newKeyForCopy(
  context: TransferContext,
  source: FileInfo,
  to: string,
  options: CopyOptions,
): Promise<Encrypting | undefined> {
  const { dataKeys } = context;
  const present = encryptionOfFile(source);
  const isPresent = (encryption: BucketEncryption) => present !== undefined && formatEncryption(present) === encryption;
  if (options.encryption) return isPresent(options.encryption) ? undefined : { encryption: options.encryption };
  // It is under a customer's key, which we do not have.
  if (!present) return undefined;

  const { bucket } = parseFileName(to);
  const isWithinBucket = bucket === source.bucket;
  const replaced = await replacedEncryption(context, to, options);
  const wanted = dataKeys.wantedIn(bucket, replaced ?? (isWithinBucket ? present : undefined));
  if (!wanted || isPresent(formatEncryption(wanted))) return undefined;

  // A client that gets no keys can still rename. Nor can it tell whether an unnamed default is the source's key.
  const isWantedUnnamed = wanted.key === undefined;
  if (dataKeys.obstacle && (isWithinBucket || isWantedUnnamed)) return undefined;
  return { encryption: replaced && formatEncryption(replaced) };
}
