/** The part of ASN.1's distinguished encoding (ITU-T X.690) that our certificates need. */
import { assert } from "@quorumfs/core";

export const tags = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  objectId: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  /** Plus the field's number. It replaces the tag of a simple value. */
  implicit: 0x80,
  /** Plus the field's number. It wraps a whole element. */
  explicit: 0xa0,
} as const;

/** In the first byte of a length: the other bits say how many bytes follow. */
const longLength = 0x80;

/** A tag, a length, and the content. */
export function element(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const digits = digitsOf(content.length, 256);
  const length = content.length < longLength ? digits : [longLength | digits.length, ...digits];
  return Buffer.concat([Buffer.of(tag, ...length), content]);
}

export function sequence(...elements: readonly Uint8Array[]): Buffer {
  return element(tags.sequence, ...elements);
}

export function objectId(first: number, second: number, ...rest: readonly number[]): Buffer {
  const bytes = [40 * first + second, ...rest].flatMap((arc) =>
    digitsOf(arc, 128).map((digit, index, { length }) => (index < length - 1 ? 0x80 | digit : digit)),
  );
  return element(tags.objectId, Buffer.from(bytes));
}

function digitsOf(value: number, base: number): number[] {
  return value < base ? [value] : [...digitsOf(Math.floor(value / base), base), value % base];
}

/** The content of the element with which the bytes begin. Only for what OpenSSL has accepted. */
export function contentOf(bytes: Buffer): Buffer {
  return bytes.subarray(...boundsOf(bytes));
}

/** The elements within an element. Only for what OpenSSL has accepted. */
export function childrenOf(parent: Buffer): Buffer[] {
  const children: Buffer[] = [];
  for (let rest = contentOf(parent); rest.length > 0;) {
    const [, end] = boundsOf(rest);
    children.push(rest.subarray(0, end));
    rest = rest.subarray(end);
  }
  return children;
}

/** @param index counts from the end if it is negative */
export function childAt(parent: Buffer, index: number): Buffer {
  const child = childrenOf(parent).at(index);
  assert(child !== undefined, "an element has the fields that its type requires");
  return child;
}

function boundsOf(bytes: Buffer): [contentStart: number, end: number] {
  const first = bytes.readUInt8(1);
  if (first < longLength) return [2, 2 + first];
  const start = 2 + first - longLength;
  return [start, start + bytes.readUIntBE(2, start - 2)];
}
