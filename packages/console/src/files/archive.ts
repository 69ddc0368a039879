/** Files and folders as one ZIP file, streamed. Nothing is compressed, since that would cost the SuperNode CPU time. */
import type { FileInfo, QuorumFs } from "@quorumfs/client";
import { type ByteSink, envelopeOf, hasEnvelope, keyVersionOf, plaintextSizeOf, QuorumError } from "@quorumfs/core";
import { downloading, readerGone } from "@quorumfs/platform";
import type { ArchiveRequest, ArchiveTicket, ChangedName } from "../api/index.js";
import { ArchiveNames } from "./archive-names.js";
import type { NamedKeys } from "./named-keys.js";
import { ZipWriter } from "./zip.js";

interface Reading {
  readonly namedKeys: NamedKeys;
  readonly signal: AbortSignal;
}

/** ZIP counts entries in 16 bits, and ZIP64 is used only for size. */
export const archiveFilesMax = 65_000;
/** Files are opened in batches, which hides their round trips. A batch ends at either limit. */
const batchMax = { files: 16, bytes: 8 * 2 ** 20 };
const changedNamesShown = 8;

/**
 * Finds the names that will change, and the errors that show without reading each file.
 *
 * @throws QuorumError `not_found`, `permission_denied`, `resource_exhausted`, `unavailable`
 */
export async function checkArchive(
  client: QuorumFs,
  request: ArchiveRequest,
  { namedKeys, signal }: Reading,
): Promise<Omit<ArchiveTicket, "id">> {
  const changedNames: ChangedName[] = [];
  let changedCount = 0;
  const names = new ArchiveNames((change) => {
    changedCount += 1;
    if (changedCount <= changedNamesShown) changedNames.push(change);
  });
  const fileByKey = new Map<string, FileInfo>();
  let lastFile: FileInfo | undefined;
  for await (const file of selectedFiles(client, request, signal)) {
    if (hasEnvelope(file)) fileByKey.set(keyOf(file), file);
    names.nameOf(file.path.slice(request.prefix.length), plaintextSizeOf(file));
    lastFile = file;
  }
  if (!lastFile) throw new QuorumError({ code: "not_found", message: "the selected files no longer exist" });
  // Listing does not need the right to read, so try that right on one file.
  await client.stat(lastFile.name, { signal }).catch(rethrowFor(lastFile));
  for (const file of fileByKey.values()) await namedKeys.dataKeyOf(file).catch(rethrowFor(file));
  return { changedCount, changedNames };
}

/** The same for all files under one version of a named key. */
function keyOf(file: FileInfo): string {
  const envelope = envelopeOf(file);
  return envelope?.key === undefined ? "" : `${envelope.key} ${keyVersionOf(envelope.wrapped)}`;
}

/** Fails instead of leaving out a file that cannot be read. */
export async function writeArchive(
  client: QuorumFs,
  request: ArchiveRequest,
  { namedKeys, signal, sink }: Reading & { readonly sink: ByteSink },
): Promise<void> {
  const zip = new ZipWriter(sink);
  const names = new ArchiveNames();
  const addAll = async (files: readonly FileInfo[]): Promise<void> => {
    const reads = await Promise.all(
      files.map((file) => client.read(file.name, { dataKey: namedKeys.dataKeyOf, signal }).catch(rethrowFor(file))),
    );
    for (const read of reads) {
      const { file, length: size } = read;
      const entry = {
        name: names.nameOf(file.path.slice(request.prefix.length), size),
        size,
        modifiedAt: file.modifiedAt,
      };
      await downloading(read, (content) => zip.add(entry, content)).catch(rethrowFor(file));
    }
  };
  const batch: FileInfo[] = [];
  for await (const file of selectedFiles(client, request, signal)) {
    batch.push(file);
    const bytes = batch.reduce((sum, { size }) => sum + size, 0);
    if (batch.length === batchMax.files || bytes >= batchMax.bytes) await addAll(batch.splice(0));
  }
  await addAll(batch);
  await zip.end();
}

async function* selectedFiles(
  client: QuorumFs,
  request: ArchiveRequest,
  signal: AbortSignal,
): AsyncGenerator<FileInfo> {
  const { bucket, prefix, names } = request;
  const remainingNames = new Set(names);
  let count = 0;
  for await (const entry of client.list(bucket, { prefix, delimiter: "/", signal })) {
    if (!remainingNames.delete(entry.path.slice(prefix.length))) continue;
    for await (const file of entry.kind === "file" ? [entry] : client.list(bucket, { prefix: entry.path, signal })) {
      count += 1;
      if (count > archiveFilesMax) {
        const message = `an archive holds at most ${archiveFilesMax} files; select fewer, or use quorumfs get -r`;
        throw new QuorumError({ code: "resource_exhausted", message });
      }
      if (file.kind === "file") yield file;
    }
    if (remainingNames.size === 0) return;
  }
}

/** Few errors name their file, and the user has selected many. */
function rethrowFor({ path }: FileInfo): (cause: unknown) => never {
  return (cause) => {
    if (cause === readerGone) throw readerGone;
    const { code, message, details } = QuorumError.from(cause);
    throw new QuorumError({ code, message: `cannot read ${path}: ${message}`, details, cause });
  };
}
