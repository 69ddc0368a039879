/**
 * Turns the replicas' answers for a window into pages for the caller. Usually all replicas are equal and one of them
 * sent all rows, so its columns are passed on unchanged; otherwise the rows are merged. Pure.
 */
import type { NodeId } from "@quorumfs/core";
import type { FileColumns, FilePage, StateSummary } from "@quorumfs/proto";
import { byPath, columnsOf, type FileRow, partitionsOf, rowsOf, totalSize } from "./file-rows.js";
import { Placements } from "./placements.js";
import type { StateQuery } from "./state-query.js";
import { eachCount } from "./tallies.js";
import { isUnderReplicated, type PartitionView, type WindowPlan } from "./window-plan.js";
import type { ComparedWindow } from "./windows.js";

/** A row takes at most 1.1 KiB, so a page stays at about half of the message size limit. */
const rowsPerPageMax = 2048;

const noBytes = new Uint8Array(0);

export interface PageOptions {
  readonly bucket: string;
  readonly query: StateQuery;
  readonly partitionOf: (path: string) => number;
  /** The files that are found are added to this. */
  readonly totals: Totals;
  /** The maximum number of files. */
  readonly filesMax: number;
}

export interface Pages {
  readonly pages: readonly FilePage[];
  /** Whether there were more files than `filesMax`. */
  readonly isCut: boolean;
}

export function pagesOf(window: ComparedWindow, options: PageOptions): Pages {
  const source = onlySourceOf(window);
  if (source && source.count <= options.filesMax) {
    return { pages: [wholePage(window.plan, source, options)], isCut: false };
  }
  const all = [...agreedRows(window), ...mergedRows(window, options)].sort(byPath);
  const rows = all.slice(0, options.filesMax);
  addRows(options.totals, rows);
  const pages: FilePage[] = [];
  for (let start = 0; start < rows.length; start += rowsPerPageMax) {
    pages.push(pageOf(options.bucket, rows.slice(start, start + rowsPerPageMax)));
  }
  return { pages, isCut: rows.length < all.length };
}

/** Like {@link pagesOf}, but only updates the totals. */
export function countWindow(window: ComparedWindow, options: PageOptions): void {
  const { plan, differing, reports } = window;
  for (const { tallies } of reports) {
    eachCount(tallies, ({ partition, files, bytes }) => {
      const view = plan.views[partition];
      if (!view || differing.has(partition)) return;
      options.totals.add({ files, bytes, underReplicated: lacksCopies(plan, view) ? files : 0 });
    });
  }
  addRows(options.totals, mergedRows(window, options));
}

/** The columns of the only node that sent rows, if no partitions differ. */
function onlySourceOf({ differing, reports }: ComparedWindow): FileColumns | undefined {
  const [source, ...others] = reports.flatMap(({ rows }) => (rows && rows.count > 0 ? [rows] : []));
  return differing.size === 0 && others.length === 0 ? source : undefined;
}

function wholePage(plan: WindowPlan, columns: FileColumns, { bucket, totals }: PageOptions): FilePage {
  const { count } = columns;
  // The partition column is for the SuperNode only.
  const files = { ...columns, partitions: noBytes };
  const placements = new Placements();
  const bytes = totalSize(columns);
  if (plan.onlyView) {
    // All partitions are on the same nodes. An empty `placementOf` means that every file has the first placement.
    placements.add({ holders: plan.onlyView.reachable, behind: [] });
    totals.add({ files: count, bytes, underReplicated: lacksCopies(plan, plan.onlyView) ? count : 0 });
    return { bucket, files, placements: placements.list, placementOf: noBytes };
  }
  let underReplicated = 0;
  for (const partition of partitionsOf(columns)) {
    const view = plan.views[partition];
    placements.add({ holders: view?.reachable ?? [], behind: [] });
    if (view && lacksCopies(plan, view)) underReplicated += 1;
  }
  totals.add({ files: count, bytes, underReplicated });
  return { bucket, files, placements: placements.list, placementOf: placements.encoded() };
}

/** The rows of the partitions whose replicas are equal, each sent by one replica. */
function* agreedRows({ plan, differing, reports }: ComparedWindow): Generator<FileRow> {
  for (const { rows } of reports) {
    if (!rows) continue;
    for (const { partition, ...row } of rowsOf(rows)) {
      const view = plan.views[partition];
      if (!view || differing.has(partition)) continue;
      yield { ...row, holders: view.reachable, behind: [], isUnderReplicated: lacksCopies(plan, view) };
    }
  }
}

/** The files that match the query in the partitions whose replicas differ. */
function* mergedRows({ plan, mergedFiles }: ComparedWindow, { query, partitionOf }: PageOptions): Generator<FileRow> {
  const { sizeMin, sizeMax, health, heldBy } = query;
  for (const { version, lacksChunks, ...file } of mergedFiles) {
    const view = plan.views[partitionOf(file.path)];
    if (!view || file.size < sizeMin || file.size > sizeMax) continue;
    const isShortOfCopies = lacksChunks ?? isUnderReplicated(view, file.holders, plan.layout.replicas);
    if (health !== "any" && isShortOfCopies !== (health === "under_replicated")) continue;
    if (heldBy !== undefined && !file.holders.includes(heldBy) && !file.behind.includes(heldBy)) continue;
    yield { ...file, version: version.counter, isUnderReplicated: isShortOfCopies };
  }
}

function lacksCopies({ layout }: WindowPlan, view: PartitionView): boolean {
  return isUnderReplicated(view, view.reachable, layout.replicas);
}

function addRows(totals: Totals, rows: Iterable<FileRow>): void {
  for (const row of rows) totals.add({ files: 1, bytes: row.size, underReplicated: row.isUnderReplicated ? 1 : 0 });
}

function pageOf(bucket: string, rows: readonly FileRow[]): FilePage {
  const placements = new Placements();
  for (const row of rows) placements.add(row);
  return { bucket, files: columnsOf(rows), placements: placements.list, placementOf: placements.encoded() };
}

/** The running totals of a state query. */
export class Totals {
  #files = 0;
  #bytes = 0;
  #underReplicated = 0;

  get files(): number {
    return this.#files;
  }

  add(counts: { readonly files: number; readonly bytes: number; readonly underReplicated: number }): void {
    this.#files += counts.files;
    this.#bytes += counts.bytes;
    this.#underReplicated += counts.underReplicated;
  }

  summary(options: { readonly unreachable: ReadonlySet<NodeId>; readonly truncated: boolean }): StateSummary {
    return {
      files: this.#files,
      bytes: this.#bytes,
      underReplicated: this.#underReplicated,
      unreachable: [...options.unreachable].sort((a, b) => a - b),
      truncated: options.truncated,
    };
  }
}
