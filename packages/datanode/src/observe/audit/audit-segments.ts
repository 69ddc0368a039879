/** Finds an audit log's files and its end, and decides which files have expired. */
import type { Log } from "@quorumfs/core";
import {
  AuditChainReader,
  type AuditPoint,
  type AuditSeal,
  firstAuditPoint,
  readAuditFileStart,
} from "@quorumfs/security";
import type { AuditFiles } from "./audit-files.js";

/** Small enough to read in full at startup, and to let the log be deleted gradually. */
const segmentBytesMax = 64 * 1024 * 1024;
/** Daily files let expired entries be deleted within a day. */
const segmentAgeMaxMs = 24 * 60 * 60 * 1000;

const namePattern = /^audit-(\d{15})\.log$/;
const headerBytesMax = 256;
const fragmentBytes = 256 * 1024;

export interface AuditRetention {
  readonly keepMs: number;
  readonly bytesMax: number;
}

export interface AuditSegment {
  readonly name: string;
  /** The number of entries in the log before this file. */
  readonly entries: number;
  /** When the file was begun, by the wall clock. */
  readonly atMs: number;
  /** Length of the file up to its last seal, the line that ends a block with its hash. */
  bytes: number;
}

/** The state in which an earlier run left the log. */
export interface ExistingAuditLog {
  /** The log's random name. */
  readonly log: string;
  /** Where the log ends: its entry count and hash at the last seal. */
  readonly point: AuditPoint;
  /** Whether the node had time to close the log. */
  readonly isClosed: boolean;
  readonly segments: AuditSegment[];
}

export function segmentName(entries: number): string {
  return `audit-${String(entries).padStart(15, "0")}.log`;
}

/**
 * Finds the end of the log, and truncates what a crash left half written: an incomplete line, or a last block that does
 * not match its seal. Everything else is left for verification to see.
 *
 * @returns undefined if there is no log yet
 */
export async function findAudit(
  files: AuditFiles,
  { newName, log }: { readonly newName: () => string; readonly log: Log },
): Promise<ExistingAuditLog | undefined> {
  const { name, segments } = await listSegments(files);
  for (let last = segments.at(-1); last; last = segments.at(-1)) {
    const { seal, bytes } = await endOf(files, last);
    if (bytes < last.bytes) log.warn("audit.cut-off", { file: last.name, bytes: last.bytes - bytes });
    if (seal) {
      if (bytes < last.bytes) await files.truncate(last.name, bytes);
      last.bytes = bytes;
      return { log: name ?? newName(), point: seal, isClosed: seal.isClosing, segments };
    }
    await files.remove(last.name);
    segments.pop();
  }
  return undefined;
}

/** The files of a log, oldest first, and the name that they give it. */
export async function listSegments(files: AuditFiles): Promise<{ name: string | undefined; segments: AuditSegment[] }> {
  const segments: AuditSegment[] = [];
  let name: string | undefined;
  for (const file of await files.list()) {
    const entries = namePattern.exec(file.name)?.[1];
    if (entries === undefined) continue;
    const start = await readStart(files, file.name);
    name ??= start?.log;
    // A file with a damaged header expires with its neighbours.
    const atMs = start?.atMs ?? segments.at(-1)?.atMs ?? 0;
    segments.push({ name: file.name, entries: Number(entries), atMs, bytes: file.bytes });
  }
  return { name, segments };
}

export function isSegmentName(name: string): boolean {
  return namePattern.test(name);
}

export async function readStart(files: AuditFiles, name: string) {
  const head = Buffer.from(await files.read(name, 0, headerBytesMax)).toString("latin1");
  return readAuditFileStart(head.slice(0, Math.max(0, head.indexOf("\n"))));
}

/** Finds the end of a file's last block, ignoring that block if it does not match its seal. */
async function endOf(files: AuditFiles, segment: AuditSegment): Promise<SegmentEnd> {
  const reader = new AuditChainReader((await readStart(files, segment.name))?.hash ?? firstAuditPoint.hash);
  let end: SegmentEnd = { seal: undefined, bytes: 0 };
  let beforeLast = end;
  let isLastBlockIntact = true;
  for await (const fragment of readFragments(files, segment)) {
    for (const { seal, bytes, isWhole: isIntact } of reader.read(fragment)) {
      beforeLast = end;
      end = { seal, bytes: end.bytes + bytes };
      isLastBlockIntact = isIntact;
    }
  }
  return isLastBlockIntact ? end : beforeLast;
}

interface SegmentEnd {
  /** Undefined if nothing in the file is sealed. */
  readonly seal: AuditSeal | undefined;
  readonly bytes: number;
}

export async function* readFragments(
  files: AuditFiles,
  { name, bytes }: Pick<AuditSegment, "name" | "bytes">,
): AsyncGenerator<Uint8Array, void, undefined> {
  for (let offset = 0; offset < bytes;) {
    const fragment = await files.read(name, offset, Math.min(fragmentBytes, bytes - offset));
    if (fragment.length === 0) return;
    offset += fragment.length;
    yield fragment;
  }
}

/** Whether the next block begins a new file. */
export function isSegmentFull({ bytes, atMs }: AuditSegment, nowMs: number): boolean {
  // The file may have been started while the clock was ahead.
  return bytes >= segmentBytesMax || Math.abs(nowMs - atMs) > segmentAgeMaxMs;
}

/** The number of expired entries: all those before the first file that must be kept. */
export function expiredEntries(
  segments: readonly AuditSegment[],
  { keepMs, bytesMax, nowMs }: AuditRetention & { readonly nowMs: number },
): number {
  let bytes = segments.reduce((sum, segment) => sum + segment.bytes, 0);
  for (const [index, segment] of segments.entries()) {
    // A file ends when the next one begins; the last one is still being written.
    const next = segments[index + 1];
    // Files that began while the clock was ahead do not tell when this one ended.
    const endMs = segments.find(({ atMs }, later) => later > index && atMs <= nowMs)?.atMs ?? nowMs;
    if (!next || (endMs >= nowMs - keepMs && bytes <= bytesMax)) return segment.entries;
    bytes -= segment.bytes;
  }
  return 0;
}
