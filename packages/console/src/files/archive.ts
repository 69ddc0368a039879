/** Files and folders as one ZIP file, streamed. Nothing is compressed, since that would cost the SuperNode CPU time. */
import type { FileInfo, QuorumFs } from "@quorumfs/client";
import { type ByteSink, envelopeOf, hasEnvelope, keyVersionOf, QuorumError } from "@quorumfs/core";
import { downloading } from "@quorumfs/platform";
import type { ArchiveRequest } from "../api/index.js";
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

/**
 * Checks in advance for errors that would make the download fail, because by then a browser could not show the reason.
 *
 * @throws QuorumError `not_found`, `permission_denied`, `resource_exhausted`, `unavailable`
 */
export async function checkArchive(
  client: QuorumFs,
  request: ArchiveRequest,
  { namedKeys, signal }: Reading,
): Promise<void> {
  const fileByKey = new Map<string, FileInfo>();
  let lastFile: FileInfo | undefined;
  for await (const file of selectedFiles(client, request, signal)) {
    if (hasEnvelope(file)) fileByKey.set(keyOf(file), file);
    lastFile = file;
  }
  if (!lastFile) throw new QuorumError({ code: "not_found", message: "the selected files no longer exist" });
  // Listing does not need the right to read, so try that right on one file.
  await client.stat(lastFile.name, { signal });
  for (const file of fileByKey.values()) await namedKeys.dataKeyOf(file);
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
  const takenNames = new Set<string>();
  const addAll = async (files: readonly FileInfo[]): Promise<void> => {
    const reads = await Promise.all(
      files.map(({ name }) => client.read(name, { dataKey: namedKeys.dataKeyOf, signal })),
    );
    for (const read of reads) {
      const { file, length: size } = read;
      const relative = file.path.slice(request.prefix.length);
      const isFolderMarker = relative.endsWith("/") && size === 0;
      const name = isFolderMarker ? `${safeName(relative.slice(0, -1))}/` : unusedName(safeName(relative), takenNames);
      await downloading(read, (content) => zip.add({ name, size, modifiedAt: file.modifiedAt }, content));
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

// Some programs drop control characters, which would turn `.\n.` into `..`. For others, a backslash is a slash.
const unsafePattern = /^\.\.?$|[\u0000-\u001f\\]/g;

/** Percent-encodes anything that could escape the folder in which the archive is unpacked. */
function safeName(path: string): string {
  const encode = (text: string): string => Buffer.from(text).toString("hex").toUpperCase().replace(/../g, "%$&");
  return path
    .split("/")
    .map((segment) => (segment === "" ? "%2F" : segment.replace(unsafePattern, encode)))
    .join("/")
    .replace(/(?<=^[A-Za-z]):/, encode);
}

/** An encoded name can equal another file's own. The later of the two has its percent signs encoded. */
function unusedName(name: string, taken: Set<string>): string {
  if (taken.has(name)) return unusedName(name.replaceAll("%", "%25"), taken);
  if (name.includes("%")) taken.add(name);
  return name;
}
