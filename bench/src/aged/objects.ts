/** The objects of an aged store. Each follows from its number, so a later run can ask for any of them and check it. */
import { createCipheriv, hash } from "node:crypto";
import { attributeOfFacts } from "@quorumfs/platform";

/** Objects arrive in groups with neighboring keys, like a photo and its thumbnails. The groups' keys are random. */
const groupSize = 8;

/** In the record, in a row of their own, or in a chunk file. They average 4 KB, so that two million fit into 15 GB. */
const sizes = [
  { shareUpTo: 0.6, from: 100, to: 1500 },
  { shareUpTo: 0.98, from: 1600, to: 10_000 },
  { shareUpTo: 0.999, from: 10_000, to: 100_000 },
  { shareUpTo: 1, from: 140_000, to: 400_000 },
] as const;

let pool: Buffer | undefined;

/** In one of 256 folders. */
export function keyOf(object: number): string {
  const group = hash("sha1", `group ${Math.floor(object / groupSize)}`);
  return `${group.slice(0, 2)}/${group.slice(2, 26)}-${object % groupSize}`;
}

export function contentOf(object: number): Buffer {
  pool ??= createCipheriv("aes-128-ctr", Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(16 * 2 ** 20));
  const digest = hash("sha1", `object ${object}`, "buffer");
  const share = digest.readUInt32LE(0) / 2 ** 32;
  const { from, to } = sizes.find(({ shareUpTo }) => share < shareUpTo) ?? sizes[0];
  const size = from + (digest.readUInt32LE(4) % (to - from));
  const start = digest.readUInt32LE(8) % (pool.length - size);
  return pool.subarray(start, start + size);
}

/** What the S3 gateway would store with this content. */
export function attributesOf(content: Buffer, sha256 = hash("sha256", content, "buffer")): Record<string, string> {
  return attributeOfFacts(sha256.toString("hex"), { etag: hash("md5", content) });
}
