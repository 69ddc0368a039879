import { createDecipheriv, hkdfSync, randomBytes } from "node:crypto";
import { expect, test } from "@jest/globals";
import {
  ciphertextSizeOf,
  openChecksums,
  openSealedAttribute,
  PartEncryption,
  partsKeyOf,
  RangeDecryption,
  sealedAttributeOf,
  systemRandom,
  unwrapForCustomer,
} from "../src/index.js";

const segment = 256 * 1024;
const storedSegment = segment + 32;
const dataKey = randomBytes(32);
const random = systemRandom();

function fragmentsOf(bytes: Buffer, size: number): Buffer[] {
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, index) =>
    bytes.subarray(index * size, (index + 1) * size),
  );
}

function encrypted(plaintext: Buffer, number = 1): Buffer {
  const encryption = new PartEncryption(dataKey, { number }, random);
  return Buffer.concat([
    ...fragmentsOf(plaintext, 70_001).flatMap((fragment) => [...encryption.push(fragment)]),
    ...encryption.end(),
  ]);
}

function decrypted(stored: Buffer, sizes: number[], range = { offset: 0, length: sizes[0] }): Buffer {
  const { parts } = openSealedAttribute(
    fileOf(sizes.length, (index) => sizes[index]),
    dataKey,
  );
  const decryption = new RangeDecryption({ name: "a/b", dataKey, parts }, range);
  const { offset, length } = decryption.stored;
  return Buffer.concat(
    fragmentsOf(stored.subarray(offset, offset + length), 300_007).flatMap((fragment) => [
      ...decryption.push(fragment),
    ]),
  );
}

test("a segment is stored as PROTOCOL.md describes it", () => {
  const last = encrypted(Buffer.alloc(segment + 3, "a"), 7).subarray(storedSegment);
  const key = Buffer.from(hkdfSync("sha256", dataKey, last.subarray(0, 16), "quorumfs object 1 part 7", 32));
  const decipher = createDecipheriv("aes-256-gcm", key, Buffer.from("000000000000000000000101", "hex")).setAuthTag(
    last.subarray(-16),
  );
  expect(Buffer.concat([decipher.update(last.subarray(16, -16)), decipher.final()]).toString()).toBe("aaa");
});

test.each([0, 1, segment, segment + 1, 2 * segment])("%d bytes are stored alike if their size is known", (size) => {
  const plaintext = randomBytes(size);
  const sameSalt = { ...random, bytes: (length) => Buffer.alloc(length) };
  const [known, unknown] = [size, undefined].map((declared) => {
    const encryption = new PartEncryption(dataKey, { number: 1, size: declared }, sameSalt);
    const fragments = fragmentsOf(plaintext, 70_001).flatMap((fragment) => [...encryption.push(fragment)]);
    return Buffer.concat([...fragments, ...encryption.end()]);
  });
  expect(known.equals(unknown)).toBe(true);
});

test("content of a known size is encrypted as it arrives, and must have that size", () => {
  const encryption = new PartEncryption(dataKey, { number: 1, size: segment }, random);
  expect([...encryption.push(Buffer.alloc(1000))].map(({ length }) => length)).toEqual([16, 1000]);
  expect(() => [...encryption.push(Buffer.alloc(segment))]).toThrow("does not have the declared 262144 bytes");
  expect(() => encryption.end()).toThrow("does not have the declared 262144 bytes");
});

test("every range between the edges of segments and parts is decrypted", () => {
  const sizes = [segment + 1, segment, 2, 0];
  const parts = sizes.map((size) => randomBytes(size));
  const [whole, stored] = [parts, parts.map((part, index) => encrypted(part, index + 1))].map((all) =>
    Buffer.concat(all),
  );
  const edges = [0, 1, ...[-1, 0, 1, 2, 3].flatMap((step) => [segment + step, 2 * segment + step])];
  for (const offset of edges) {
    const isWrong = (end: number) =>
      !decrypted(stored, sizes, { offset, length: end - offset }).equals(whole.subarray(offset, end));
    expect([offset, edges.filter((end) => end >= offset && isWrong(end))]).toEqual([offset, []]);
  }
});

test("every range is found among runs of equal parts, also of empty ones", () => {
  const sizes = [0, 3, 3, 3, 0, 0, 2, 2, 1];
  const parts = sizes.map((size) => randomBytes(size));
  const whole = Buffer.concat(parts);
  const stored = Buffer.concat(parts.map((part, index) => encrypted(part, index + 1)));
  for (let offset = 0; offset <= whole.length; offset += 1) {
    for (let end = offset; end <= whole.length; end += 1)
      expect(decrypted(stored, sizes, { offset, length: end - offset })).toEqual(whole.subarray(offset, end));
  }
});

test("segments cannot be changed, moved, cut off, or taken from another part or attempt", () => {
  const plaintext = randomBytes(3 * segment);
  const [a, b, c] = fragmentsOf(encrypted(plaintext), storedSegment);
  const [, again] = fragmentsOf(encrypted(plaintext), storedSegment);
  const flipped = [0, 16, storedSegment - 1].map((at) => [a, Buffer.from(b).fill(b[at] ^ 1, at, at + 1), c]);
  for (const segments of [
    ...flipped,
    [b, a, c],
    [a, b],
    [a, again, c],
    fragmentsOf(encrypted(plaintext, 2), storedSegment),
  ])
    expect(() => decrypted(Buffer.concat(segments), [segments.length * segment])).toThrow("damaged or altered");
});

function fileOf(count: number, sizeOf: (index: number) => number) {
  const parts = Array.from({ length: count }, (_, index) => ({ number: index + 1, size: sizeOf(index) }));
  const size = parts.reduce((sum, part) => sum + ciphertextSizeOf(part.size), 0);
  return { name: "a/b", parts, size, attributes: sealedAttributeOf(partsKeyOf(dataKey), { parts }) };
}

test("the list of parts holds 10,000 of one size, or 1,100 of different sizes", () => {
  const [regular, irregular] = [fileOf(10_000, () => 2 ** 29), fileOf(1100, (index) => 2 ** 30 + index)];
  expect(openSealedAttribute(regular, dataKey).parts).toEqual([{ size: 2 ** 29, count: 10_000, step: 1 }]);
  expect(openSealedAttribute(irregular, dataKey).parts).toEqual(
    irregular.parts.map(({ size }) => ({ size, count: 1, step: 1 })),
  );
  expect(() => fileOf(2000, (index) => 2 ** 23 + index)).toThrow("use parts of one size");
});

test("the last part cannot be dropped", () => {
  const [whole, cut] = [fileOf(3, () => 10), fileOf(2, () => 10)];
  const { mac } = JSON.parse(whole.attributes["s3:sealed"]);
  const forged = { "s3:sealed": JSON.stringify({ ...JSON.parse(cut.attributes["s3:sealed"]), mac }) };
  for (const attributes of [whole.attributes, forged])
    expect(() => openSealedAttribute({ ...cut, attributes }, dataKey)).toThrow("damaged or altered");
});

test("an object in the format of 0.4.0 stays readable", () => {
  const { wrapped, sealed, content } = {
    wrapped: "L0ESiIQbkw+LY3vXRo865/OwvRyQnnb2/0hUgqMYhOAVo80O8ve0J/FOHDZFB/khebLrcJ9srqtTGlXxPxOtvhJSeKEo3kEKSaAA6A==",
    sealed: {
      size: 2,
      parts: "1*2+2",
      sums: "G/K59Ti7B47FJHcFey2MEtqh+KnzKk2f/gmFiDdi8x+OenZ3xS+8apgT6RYW+nbk",
      mac: "maJ96A0W9NsWci5tB8BiYm1ZERXLfT/sZ75BMFfg3z8=",
    },
    content: "ElofHfPOkSgyn0MJ06nCY5UaIoASf6frPZ6bGoEsAoP7EQOiUYTnaaYgoZsFl9SifCRm4DceaJOKB/7qPefxYyEG",
  };
  const object = { name: "a/b", dataKey: unwrapForCustomer(wrapped, Buffer.alloc(32, 1)) };
  const stored = Buffer.from(content, "base64");
  const file = { name: "a/b", size: stored.length, attributes: { "s3:sealed": JSON.stringify(sealed) } };
  const { parts, sums } = openSealedAttribute(file, object.dataKey);
  expect(openChecksums(sums, object)).toBe("sums");
  expect([...new RangeDecryption({ ...object, parts }, { offset: 0, length: 2 }).push(stored)].join("")).toBe("ok");
});
