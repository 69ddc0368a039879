/** Reads a file that an S3 client has had encrypted, for a caller that has its key. */
import { TransformStream } from "node:stream/web";
import { envelopeOf, hasEnvelope, keyNeededError, QuorumError, s3EnvelopeAttribute } from "@quorumfs/core";
import { openSealedAttribute, RangeDecryption, unwrapForCustomer } from "@quorumfs/platform";
import type { FileInfo, ReadResult } from "../../model/file.js";
import type { GetOptions } from "../../options.js";
import type { FileRange } from "./download.js";
import { withLazyBody } from "./lazy-body.js";

export function needsDecryption(file: FileInfo, { ciphertext }: GetOptions): boolean {
  return hasEnvelope(file) && !ciphertext;
}

/** @throws QuorumError `permission_denied` without the right key; `corrupt` */
export async function decryptionOf(file: FileInfo, range: FileRange, options: GetOptions): Promise<RangeDecryption> {
  const dataKey = await (options.dataKey?.(file) ?? unwrap(file, options));
  return new RangeDecryption({ name: file.name, dataKey, parts: openSealedAttribute(file, dataKey).parts }, range);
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
export function decryptedResult(stored: ReadResult, decryption: RangeDecryption, range: FileRange): ReadResult {
  const { file, acknowledged, replicas, durability } = stored;
  // Small content has arrived in one piece, and can be read more than once.
  const content = stored.content && Buffer.concat([...decryption.push(stored.content)]);
  const decrypt = (piece: Uint8Array) => (content ? [content] : decryption.push(piece));
  const openBody = () =>
    stored.body.pipeThrough(
      new TransformStream<Uint8Array, Uint8Array>({
        transform(piece, controller) {
          for (const plaintext of decrypt(piece)) controller.enqueue(plaintext);
        },
      }),
    );
  return withLazyBody(openBody, {
    file,
    ...range,
    content,
    writeTo: (sink) =>
      stored.writeTo(async (piece) => {
        for (const plaintext of decrypt(piece)) await sink(plaintext);
      }),
    acknowledged,
    replicas,
    durability,
  });
}
