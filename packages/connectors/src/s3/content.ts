/** Between S3's bodies and the borrowed fragments of a `ByteSource`. */
import type { ByteSource } from "@quorumfs/core";
import { lendOnce } from "@quorumfs/platform";

export const partBytesMin = 8 * 1024 * 1024;
const partsMax = 10_000;

/** Frees each fragment of a response once the sink is done with it. */
export function sourceOfBody(body: AsyncIterable<Uint8Array>): ByteSource {
  return {
    async writeTo(sink) {
      for await (const fragment of body) await lendOnce([fragment], sink);
    },
  };
}

/** How much of a file is in memory while it is uploaded. */
export function partBytesOf(size: number): number {
  return Math.min(size, Math.max(partBytesMin, Math.ceil(size / partsMax)));
}

/**
 * At least one part, all in the same buffer. The last one comes after the content has ended.
 *
 * @param size as far as it is known; the content may be longer
 */
export async function forEachPart(
  content: ByteSource,
  size: number,
  send: (part: Buffer, place: { readonly isLast: boolean }) => Promise<void>,
): Promise<void> {
  let part = Buffer.allocUnsafe(partBytesOf(size));
  let filled = 0;
  await content.writeTo(async (bytes) => {
    for (let at = 0; at < bytes.length;) {
      if (filled === part.length && filled < partBytesMin) part = Buffer.concat([part], partBytesMin);
      if (filled === part.length) {
        await send(part, { isLast: false });
        filled = 0;
      }
      const fragment = bytes.subarray(at, at + part.length - filled);
      part.set(fragment, filled);
      filled += fragment.length;
      at += fragment.length;
    }
  });
  await send(part.subarray(0, filled), { isLast: true });
}
