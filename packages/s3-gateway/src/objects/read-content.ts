/** Reads an object's plaintext, however it is stored. */
import type { FileInfo, GetOptions, ReadResult } from "@quorumfs/client";
import { noop } from "@quorumfs/core";
import { type ContentFacts, factsOf, hasSealedChecksums } from "@quorumfs/platform";
import { checkCustomerKey, ObjectKey } from "../encryption/object-key.js";
import type { Call } from "../operations/call.js";
import { type ObjectVersion, onVersion } from "./object-version.js";

export interface ObjectContent {
  readonly download: ReadResult;
  readonly facts: ContentFacts;
}

interface ContentOptions extends Pick<GetOptions, "offset" | "length" | "signal" | "customerKey"> {
  /** May throw to refuse the read. It runs before any key is tried. */
  readonly check?: (file: FileInfo) => void;
}

export async function readContent(
  call: Call,
  version: ObjectVersion,
  { check, customerKey, ...options }: ContentOptions,
): Promise<ObjectContent> {
  let facts: ContentFacts | undefined;
  const dataKey = async (file: FileInfo): Promise<Uint8Array> => {
    call.access.checkTags(version, file);
    check?.(file);
    const key = await ObjectKey.unwrap(call, file, customerKey);
    // The SDK verifies the sealed attribute too, so only its checksums are a reason to open it here.
    facts = hasSealedChecksums(file) ? key.factsOf(file) : factsOf(file);
    return key.dataKey;
  };
  const download = await onVersion(version, (name, versionOption) =>
    call.fs.read(name, { dataKey, ...versionOption, ...options }),
  );
  try {
    if (!download.content) {
      call.holdMemory("download", download.length);
      if (facts) call.holdMemory("decryption", download.length);
    }
    if (facts) return { download, facts };
    call.access.checkTags(version, download.file);
    check?.(download.file);
    checkCustomerKey(download.file, customerKey);
  } catch (refusal) {
    await cancelDownload(download);
    throw refusal;
  }
  return { download, facts: factsOf(download.file) };
}

export async function cancelDownload(download: ReadResult): Promise<void> {
  // A small object arrives whole, in `content`, and leaves nothing to cancel.
  if (!download.content) await download.body.cancel().catch(noop);
}
