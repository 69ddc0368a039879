/** Attributes as the headers of an S3 object, mapped as the gateway maps them. */
import { createHash } from "node:crypto";
import { comparePaths, s3RedirectAttribute } from "@quorumfs/core";
import { decodeWords } from "@quorumfs/platform";
import { percentEncoded } from "../s3/percent-encoded.js";
import { type S3Head, type S3Headers, sourceEntry } from "../s3/s3-client.js";
import { taggingHeader } from "../s3/s3-tags.js";
import type { TargetFile } from "./target.js";

export const metaPrefix = "x-amz-meta-";

/** A store returns no tags with an object, and may write the date of `expires` in its own way. */
const notReturnedAsSent = [taggingHeader, "expires"];

/** Whether the store returns this header unchanged. */
export type KeepsHeader = (name: string, value: string) => Promise<boolean>;

/**
 * Attributes that describe how the source stores an object. They are not copied: the target has its own storage and
 * access rules.
 */
const localAttribute = /^s3:(content|acl|class|encryption|import)$/;
const standardHeader = /^(cache-control|content-(disposition|encoding|language|type)|expires)$/;
const redirectHeader = "x-amz-website-redirect-location";
const headerName = /^[\w!#$%&'*+.^`|~-]+$/;
const metadataBytesMax = 2048;
/** A store may refuse the whole request for a longer header. */
const taggingLengthMax = 16 * 1024;
// HTTP cannot carry control characters or leading and trailing spaces, and stores disagree on how to sign other white
// space.
const invalidInHeader = /\p{Cc}|[^\S ]|^ | $/u;

/** The etag of a file, then a hash of its attributes. */
export function fingerprintOf({ etag, attributes }: TargetFile): string {
  const sorted = Object.entries(attributes).sort(([a], [b]) => comparePaths(a, b));
  return `${etag} ${shortHash(JSON.stringify(sorted))}`;
}

/** Reads the {@link sourceEntry} of the object that was found under a path. Those from before 0.2.0 have no hash of it. */
export function originOf({ header }: S3Head, path: string): { fingerprint: string; isOfOtherPath: boolean } {
  const [etag, attributesHash, pathHash] = header(metaPrefix + sourceEntry).split(" ");
  return {
    fingerprint: `${etag} ${attributesHash}`,
    isOfOtherPath: pathHash !== undefined && pathHash !== shortHash(path),
  };
}

/** @returns the headers, and the attributes that were dropped because their name, value or size does not fit */
export async function headersOf(
  path: string,
  file: TargetFile,
  keepsHeader: KeepsHeader,
): Promise<{ headers: S3Headers; dropped: readonly string[] }> {
  const origin = `${fingerprintOf(file)} ${shortHash(path)}`;
  const headers: Record<string, string> = { [metaPrefix + sourceEntry]: origin };
  const dropped: string[] = [];
  let freeBytes = metadataBytesMax - (metaPrefix + sourceEntry + origin).length;
  for (const [attribute, text] of Object.entries(file.attributes)) {
    const name = attribute.toLowerCase();
    if (name === sourceEntry || localAttribute.test(name)) continue;
    if (name === s3RedirectAttribute) {
      const fits = (await keepsHeader(redirectHeader, "/a")) && /^[!-~]+$/.test(text);
      if (fits) headers[redirectHeader] = text;
      else dropped.push(attribute);
      continue;
    }
    if (name === "s3:tags" || standardHeader.test(name)) {
      const value = await standardValue(name, text.trim(), keepsHeader);
      if (value === undefined) dropped.push(attribute);
      else headers[name === "s3:tags" ? taggingHeader : name] = value;
      continue;
    }
    const metaName = name.startsWith(metaPrefix) ? name : metaPrefix + name;
    const value = (await arrivesIntact(`${metaPrefix}probe`, text, keepsHeader)) ? text : encodedWord(text);
    const bytes = Buffer.byteLength(metaName + value);
    if (!headerName.test(name) || metaName in headers || bytes > freeBytes) dropped.push(attribute);
    else {
      headers[metaName] = value;
      freeBytes -= bytes;
    }
  }
  return { headers, dropped };
}

/** The names of the headers that an object does not return as they were sent. */
export function alteredHeaders(sent: S3Headers, { header }: S3Head): readonly string[] {
  return Object.entries(sent)
    .filter(([name]) => !notReturnedAsSent.includes(name) && name !== metaPrefix + sourceEntry)
    .filter(([name, value]) =>
      name.startsWith(metaPrefix) ? decodeWords(header(name)) !== decodeWords(value) : header(name) !== value,
    )
    .map(([name]) => name);
}

/** Encodes a standard header. Browsers read these and do not decode RFC 2047; for file names they use RFC 6266. */
async function standardValue(name: string, text: string, keepsHeader: KeepsHeader): Promise<string | undefined> {
  if (name === "s3:tags" && /\P{ASCII}/u.test(text)) {
    const escaped = new URLSearchParams(text).toString();
    return escaped.length <= taggingLengthMax ? escaped : undefined;
  }
  // The store is probed with `content-disposition` only, and the result is assumed to hold for all standard headers.
  const fits = (value: string) => arrivesIntact("content-disposition", value, keepsHeader);
  if (await fits(text)) return text;
  if (name !== "content-disposition") return undefined;
  const encoded = text.replace(/\bfilename=(?:"((?:[^"\\]|\\.)*)"|([^;]*))/i, (_, quoted?: string, bare?: string) => {
    const filename = quoted?.replace(/\\(.)/g, "$1") ?? bare ?? "";
    return `filename*=UTF-8''${percentEncoded(filename)}`;
  });
  return (await fits(encoded)) ? encoded : undefined;
}

/**
 * Whether text can be sent unencoded. Amazon S3 reads metadata as Latin-1, and Garage rejects the signature if a header
 * has repeated spaces. For text that is not ASCII or has such spaces, a fixed sample is tried on the store.
 *
 * @param sampleHeader the header that carries the sample; it stands for all metadata, or for all standard headers
 */
async function arrivesIntact(sampleHeader: string, text: string, keepsHeader: KeepsHeader): Promise<boolean> {
  if (invalidInHeader.test(text)) return false;
  if (/[^ -~]/.test(text) && !(await keepsHeader(sampleHeader, 'inline; filename="é😀"'))) return false;
  return !text.includes("  ") || keepsHeader(sampleHeader, "inline;  filename=a");
}

/** RFC 2047, which is how S3 takes metadata that is not plain ASCII. */
function encodedWord(text: string): string {
  return `=?UTF-8?B?${Buffer.from(text).toString("base64")}?=`;
}

function shortHash(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 16);
}
