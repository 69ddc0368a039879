import { splitPaths } from "@quorumfs/core";
import type { FilePage, StateSummary as WireSummary } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";

/** What the DataNodes say about one file. */
export interface FileState {
  /** `bucket/path`. */
  readonly name: string;
  readonly bucket: string;
  readonly path: string;
  /** The newest version that any node holds. */
  readonly version: number;
  readonly size: number;
  /** SHA-256 of the content in hexadecimal. */
  readonly etag: string;
  /** Nodes that hold the newest version. */
  readonly holders: readonly number[];
  /** Nodes that hold an older version or a damaged record, or that lack a copy or shard of one of its chunks. */
  readonly behind: readonly number[];
  readonly modifiedAt: WallDate;
}

export interface StateSummary {
  readonly files: number;
  readonly bytes: number;
  /** Files with fewer up-to-date copies than the layout asks for. */
  readonly underReplicated: number;
  /**
   * The number and total size of older versions, which `files` and `bytes` leave out and `underReplicated` includes.
   * Absent if the query covers no versioned bucket, or has `limit` or `after`.
   */
  readonly olderVersions?: number;
  readonly olderBytes?: number;
  /** Nodes that did not answer; files that only they hold are missing from the result. */
  readonly unreachable: readonly number[];
}

/** A running state query. Iterate it once; the summary is available when the iteration ends. */
export interface StateQuery extends AsyncIterable<FileState> {
  /** Covers the matching files or, with a limit, those returned. */
  readonly summary: StateSummary | undefined;
  /** Set at the end if the limit was reached: the last file. Pass it as `after` to get the next page. */
  readonly next: string | undefined;
  /** Files found so far, for progress displays. */
  readonly filesSoFar: number;
  /** Runs the query to its end without yielding files. Use it instead of iterating, ideally with `totalsOnly`. */
  totals(): Promise<StateSummary>;
}

export function toStateSummary(summary: WireSummary): StateSummary {
  const { files, bytes, underReplicated, unreachable, olderVersions, olderBytes = 0 } = summary;
  return {
    files,
    bytes,
    underReplicated,
    unreachable,
    ...(olderVersions !== undefined && { olderVersions, olderBytes }),
  };
}

const numberBytes = 8;
const etagDigits = 64;

// Do not strip a leading U+FEFF: it is part of the path.
const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** The files of a page, one by one. */
export function* filesOf({ bucket, files, placements, placementOf }: FilePage): Generator<FileState> {
  if (!files || files.count === 0) return;
  // A page has one packed column per field. `placementOf` indexes `placements`; if empty, all files use the first.
  const versions = viewOf(files.versions);
  const sizes = viewOf(files.sizes);
  const modified = viewOf(files.modifiedAtMs);
  const placementIndices = viewOf(placementOf);
  // Converting all etags at once is many times faster than converting each one.
  const etags = files.etags.toHex();
  const paths = splitPaths(utf8.decode(files.paths));
  for (let index = 0; index < paths.length; index += 1) {
    const path = paths[index] ?? "";
    const at = index * numberBytes;
    const placement = placements[placementIndices.byteLength === 0 ? 0 : placementIndices.getUint16(index * 2, true)];
    yield {
      name: `${bucket}/${path}`,
      bucket,
      path,
      version: versions.getFloat64(at, true),
      size: sizes.getFloat64(at, true),
      etag: etags.slice(index * etagDigits, (index + 1) * etagDigits),
      holders: placement?.holders ?? [],
      behind: placement?.behind ?? [],
      modifiedAt: wallDate(modified.getFloat64(at, true)),
    };
  }
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
