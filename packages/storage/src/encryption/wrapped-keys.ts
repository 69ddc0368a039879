/**
 * The on-disk form of the data keys, encrypted with the operator's key. Rotating that key rewrites a few hundred bytes,
 * not the data.
 */
import { Buffer } from "node:buffer";
import { createCipheriv, createDecipheriv } from "node:crypto";
import { tryParseJson } from "@quorumfs/core";
import { algorithm, type DataKey, derivedKey, nonceBytes, tagBytes } from "./data-keys.js";

const format = 1;

export interface StoredKeys {
  readonly dataKeys: readonly DataKey[];
  /** Whether all data is encrypted with the newest key. */
  readonly isComplete: boolean;
}

/** The JSON content of the key file. */
interface KeyFile {
  readonly about: string;
  readonly format: number;
  /** A fingerprint that identifies the operator's key without revealing it. */
  readonly wrappedWith: string;
  readonly dataKeys: readonly { readonly number: number; readonly wrapped: string }[];
  readonly isComplete: boolean;
}

const about =
  "The keys of this node's data, encrypted with the key that --encrypt-with names. Without this file, or without that key, the data is lost.";

/** @param options.newNonce returns fresh random bytes on each call */
export function wrapKeys(
  { dataKeys, isComplete }: StoredKeys,
  { key, newNonce }: { readonly key: Uint8Array; readonly newNonce: () => Uint8Array },
): string {
  const file: KeyFile = {
    about,
    format,
    wrappedWith: fingerprintOf(key),
    dataKeys: dataKeys.map(({ number, bytes }) => {
      const nonce = newNonce();
      const cipher = createCipheriv(algorithm, wrappingKey(key), nonce).setAAD(Buffer.of(number & 0xff, number >>> 8));
      const wrapped = Buffer.concat([nonce, cipher.update(bytes), cipher.final(), cipher.getAuthTag()]);
      return { number, wrapped: wrapped.toString("base64") };
    }),
    isComplete,
  };
  return `${JSON.stringify(file, undefined, 2)}\n`;
}

/** @returns undefined if the text is damaged; `"another key"` if `key` is not the one that it was wrapped with */
export function unwrapKeys(text: string, key: Uint8Array): StoredKeys | "another key" | "another format" | undefined {
  const file = parse(text);
  if (!file) return undefined;
  if (file.format !== format) return "another format";
  try {
    const dataKeys = file.dataKeys.map(({ number, wrapped }) => ({ number, bytes: unwrap(wrapped, number, key) }));
    return dataKeys.length === 0 ? undefined : { dataKeys, isComplete: file.isComplete };
  } catch {
    // The fingerprint has no checksum, so it only explains a failure.
    return file.wrappedWith === fingerprintOf(key) ? undefined : "another key";
  }
}

/** The number of the newest data key in a file, which takes no key to read; 0 if the text does not say. */
export function newestKeyNumber(text: string): number {
  const file = parse(text);
  return file?.format === format ? Number(file.dataKeys.at(-1)?.number) || 0 : 0;
}

function unwrap(wrapped: string, number: number, key: Uint8Array): Buffer {
  const bytes = Buffer.from(wrapped, "base64");
  const decipher = createDecipheriv(algorithm, wrappingKey(key), bytes.subarray(0, nonceBytes))
    .setAAD(Buffer.of(number & 0xff, number >>> 8))
    .setAuthTag(bytes.subarray(-tagBytes));
  return Buffer.concat([decipher.update(bytes.subarray(nonceBytes, -tagBytes)), decipher.final()]);
}

function parse(text: string): KeyFile | undefined {
  const file = tryParseJson(text);
  return isKeyFile(file) ? file : undefined;
}

function isKeyFile(file: unknown): file is KeyFile {
  if (typeof file !== "object" || file === null) return false;
  const { format: number, wrappedWith, dataKeys, isComplete }: Partial<Record<keyof KeyFile, unknown>> = file;
  if (typeof number !== "number") return false;
  // A newer format may have different fields.
  if (number !== format) return Number.isSafeInteger(number);
  return typeof wrappedWith === "string" && typeof isComplete === "boolean" && Array.isArray(dataKeys);
}

function wrappingKey(key: Uint8Array): Buffer {
  return derivedKey(key, "data keys", Buffer.alloc(0));
}

function fingerprintOf(key: Uint8Array): string {
  return derivedKey(key, "fingerprint", Buffer.alloc(0)).toString("hex", 0, 8);
}
