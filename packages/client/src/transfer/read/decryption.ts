/** Reads an encrypted file, with a key from the caller or from the SuperNode. */
import { TransformStream } from "node:stream/web";
import {
  assert,
  envelopeOf,
  hasEnvelope,
  keyNeededError,
  QuorumError,
  s3EnvelopeAttribute,
  withPlaintextSize,
} from "@quorumfs/core";
import {
  free,
  lendOnce,
  openSealedAttribute,
  plainBuffers,
  RangeDecryption,
  segmentAt,
  unwrapForCustomer,
} from "@quorumfs/platform";
import type { FoundFile, ReadCall } from "../../files/file-calls.js";
import type { FileKey } from "../../keys/data-keys.js";
import type { FileInfo, ReadResult } from "../../model/file.js";
import { checkTimeout } from "../../operation/call-options.js";
import type { GetOptions } from "../../options.js";
import type { TransferContext } from "../context.js";
import type { FileRange } from "./download.js";
import { withLazyBody } from "./lazy-body.js";

/** As many as a handle has sequential readers. */
const keptSegmentsMax = 4;

export type OpenedFile = FoundFile & { readonly key?: FileKey };

/** Like `FileCalls.get`, and also fetches the file's data key if a named key wraps it, unless the caller sees to that. */
export function findWithKey(context: TransferContext, name: string, call: ReadCall): Promise<OpenedFile> {
  const asksForKey = !call.ciphertext && !call.dataKey && !context.dataKeys.obstacle;
  return asksForKey ? findAndAsk(context, name, call) : context.calls.get(name, call);
}

async function findAndAsk(
  { calls, dataKeys, clock }: TransferContext,
  name: string,
  call: ReadCall,
): Promise<OpenedFile> {
  const timeoutMs = checkTimeout(call.timeoutMs);
  const startedAtMs = clock.nowMs();
  for (let { consistency = "linearizable" } = call; ; consistency = "linearizable") {
    const found = await calls.get(name, { ...call, consistency, ciphertext: true });
    if (envelopeOf(found.file)?.key === undefined) {
      if (!hasEnvelope(found.file) || call.customerKey) return found;
      throw keyNeededError(name, found.file.attributes[s3EnvelopeAttribute]);
    }
    const key = await dataKeys.open(found.file, { ...call, timeoutMs });
    if (key) return { ...found, key };
    if (clock.nowMs() - startedAtMs < timeoutMs) continue;
    const message = `other clients kept replacing ${name} while its key was being fetched; try again later`;
    throw new QuorumError({ code: "unavailable", message });
  }
}

/** A caller that brings its own key is promised the stored size. */
export function shownFile({ file, key }: OpenedFile): FileInfo {
  return key ? withPlaintextSize(file) : file;
}

export function needsDecryption(file: FileInfo, { ciphertext }: GetOptions): boolean {
  return hasEnvelope(file) && !ciphertext;
}

/** @throws QuorumError `permission_denied` without the right key; `corrupt` */
export async function decryptionOf(
  { file, key }: OpenedFile,
  range: FileRange,
  options: GetOptions,
): Promise<RangeDecryption> {
  const dataKey = key?.dataKey ?? (await (options.dataKey?.(file) ?? unwrap(file, options)));
  return new RangeDecryption({ name: file.name, dataKey, parts: openSealedAttribute(file, dataKey).parts }, range);
}

/** The options for reading the ciphertext of a range. Progress still counts plaintext. */
export function storedRead(decryption: RangeDecryption, { length }: FileRange, { onProgress }: GetOptions): GetOptions {
  if (!onProgress) return decryption.stored;
  return {
    ...decryption.stored,
    onProgress: ({ bytes }) => onProgress({ bytes: Math.min(bytes, length), totalBytes: length, resumedBytes: 0 }),
  };
}

export type RangeReader = (range: FileRange, signal: AbortSignal | undefined) => Promise<Uint8Array>;

/**
 * Keeps the segment in which a read has ended. The next read then continues in the ciphertext where that one has
 * stopped, which keeps the read-ahead going, and small reads do not each cost a segment.
 */
export function decryptingReader(file: FileInfo, { dataKey }: FileKey, readStored: RangeReader): RangeReader {
  const object = { name: file.name, dataKey, parts: openSealedAttribute(file, dataKey).parts };
  const kept: { readonly offset: number; readonly bytes: Uint8Array }[] = [];
  return async ({ offset, length }, signal) => {
    const known = kept.find((one) => one.offset <= offset && offset < one.offset + one.bytes.length);
    const head = known?.bytes.subarray(offset - known.offset) ?? new Uint8Array(0);
    const bytes = plainBuffers.take(length);
    bytes.set(head.subarray(0, length));
    let start = offset + head.length;
    if (start >= offset + length) return bytes;
    const last = segmentAt(object.parts, offset + length - 1);
    const end = last.offset + last.length;
    const decryption = new RangeDecryption(object, { offset: start, length: end - start });
    const stored = await readStored(decryption.stored, signal);
    for (const fragment of decryption.push(stored)) {
      bytes.set(fragment.subarray(0, offset + length - start), start - offset);
      if (start + fragment.length < end) {
        start += fragment.length;
        free(fragment);
      } else {
        kept.push({ offset: start, bytes: fragment });
        start = end;
      }
    }
    assert(start === end, "the stored bytes cover the range");
    for (const oldest of kept.splice(0, kept.length - keptSegmentsMax)) free(oldest.bytes);
    plainBuffers.giveBack(stored);
    return bytes;
  };
}

function unwrap(file: FileInfo, { customerKey }: GetOptions): Uint8Array {
  const envelope = envelopeOf(file);
  if (envelope?.kind !== "customer" || !customerKey)
    throw keyNeededError(file.name, file.attributes[s3EnvelopeAttribute]);
  const dataKey = unwrapForCustomer(envelope.wrapped, customerKey);
  if (dataKey) return dataKey;
  throw new QuorumError({ code: "permission_denied", message: `${file.name} is encrypted with another key` });
}

/** @param stored the read of `decryption.stored` */
export function decryptedResult(
  stored: ReadResult,
  decryption: RangeDecryption,
  shown: FileRange & Pick<ReadResult, "file">,
): ReadResult {
  const { acknowledged, replicas, durability } = stored;
  // Small content has arrived in one piece, and can be read more than once.
  const content = stored.content && Buffer.concat([...decryption.push(stored.content)]);
  const decrypt = (fragment: Uint8Array) => (content ? [content] : decryption.push(fragment));
  const openBody = () =>
    stored.body.pipeThrough(
      new TransformStream<Uint8Array, Uint8Array>({
        transform(fragment, controller) {
          for (const plaintext of decrypt(fragment)) controller.enqueue(plaintext);
        },
      }),
    );
  return withLazyBody(openBody, {
    ...shown,
    content,
    writeTo: (sink, options) =>
      stored.writeTo((fragment) => (content ? sink(content) : lendOnce(decryption.push(fragment), sink)), options),
    acknowledged,
    replicas,
    durability,
  });
}
