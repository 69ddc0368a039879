/**
 * A restore encrypts a plain file if its bucket, the cluster or the file that it replaces asks for that. The next run
 * must recognize such a file. Nothing that is stored with it may tell about its content, so that run reads it.
 */
import { isDeepStrictEqual } from "node:util";
import type { OperationOptions, QuorumFs } from "@quorumfs/client";
import {
  encryptionOfFile,
  hasEnvelope,
  plaintextSizeOf,
  QuorumError,
  s3EnvelopeAttribute,
  s3FactsAttribute,
  s3SealedAttribute,
} from "@quorumfs/core";
import { digestOf, downloading } from "@quorumfs/platform";
import type { Entry } from "./format.js";
import type { ListedFile } from "./listing.js";

interface Access {
  readonly cluster: QuorumFs;
  readonly call: OperationOptions;
}

/** @returns `existing`, where each encrypted form of a plain entry has that entry's etag and attributes */
export async function asBeforeEncryption(
  access: Access,
  { saved, existing }: { readonly saved: readonly Entry[]; readonly existing: readonly ListedFile[] },
): Promise<ListedFile[]> {
  const files: ListedFile[] = [];
  for (const file of existing) {
    const mayBePlain = encryptionOfFile(file) && !saved.some(({ etag }) => etag === file.etag);
    const candidates = mayBePlain ? saved.filter((entry) => mayBeSourceOf(file, entry)) : [];
    const sha256 = candidates.length > 0 && (await hashOf(access, file));
    const source = candidates.find((entry) => entry.sha256 === sha256);
    files.push(source ? { ...file, etag: source.etag, attributes: source.attributes } : file);
  }
  return files;
}

function mayBeSourceOf(file: ListedFile, entry: Entry): boolean {
  if (entry.deleteMarker || hasEnvelope(entry) || entry.size !== plaintextSizeOf(file)) return false;
  return isDeepStrictEqual(lastingAttributes(entry), lastingAttributes(file));
}

/** Those that encryption neither adds nor drops. */
function lastingAttributes({ attributes }: Pick<Entry, "attributes">): Entry["attributes"] {
  const changed = [s3EnvelopeAttribute, s3SealedAttribute, s3FactsAttribute];
  return Object.fromEntries(Object.entries(attributes).filter(([name]) => !changed.includes(name)));
}

/** @returns undefined for a file that this client cannot read, which so counts as different */
async function hashOf({ cluster, call }: Access, { name, versionId }: ListedFile): Promise<string | undefined> {
  try {
    return await downloading(await cluster.read(name, { ...call, versionId }), digestOf);
  } catch (thrown) {
    const { code, retryable } = QuorumError.from(thrown);
    if (retryable || code === "cancelled") throw thrown;
    return undefined;
  }
}
