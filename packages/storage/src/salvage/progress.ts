/** Tells people how far the work on a damaged store has got, which can take hours. */
import { PageSet } from "../lmdb/page-set.js";
import type { PageFile } from "../lmdb/tree-check.js";
import type { SalvagedTable } from "./salvaged-table.js";

/** A step may come more than once, as for the commit before the newest. */
export interface Progress {
  readonly step: "checking pages" | "reading rows" | "searching pages" | "searching rows" | "writing rows";
  readonly done: number;
  /** An estimate. */
  readonly total: number;
}

/** Called for each page or row, so it must be cheap. */
export type OnProgress = (progress: Progress) => void;

const reportEveryMs = 5000;

/** Passes on a few of the reports, as percentages. The work blocks the thread, so no timer could do that. */
export function occasionally(
  report: (progress: { readonly step: Progress["step"]; readonly percent: number }) => void,
  nowMs: () => number,
): OnProgress {
  let reportedAtMs = nowMs();
  return ({ step, done, total }) => {
    if (nowMs() - reportedAtMs < reportEveryMs) return;
    reportedAtMs = nowMs();
    report({ step, percent: Math.floor((100 * done) / Math.max(1, done, total)) });
  };
}

/** A file for one check of its trees. Most pages of large values are not read, so the check may end early. */
export function withCheckProgress(file: PageFile, onProgress: OnProgress): PageFile {
  const counted = new PageSet();
  let done = 0;
  return {
    ...file,
    read(page, count) {
      if (!counted.has(page)) done += count;
      counted.add(page);
      onProgress({ step: "checking pages", done, total: file.pages });
      return file.read(page, count);
    },
  };
}

/** @param total about how many rows the table has */
export function withScanProgress(table: SalvagedTable, total: number, onProgress: OnProgress): SalvagedTable {
  return {
    ...table,
    rows(isWanted = () => true) {
      let done = 0;
      return table.rows((key) => {
        onProgress({ step: "searching rows", done: (done += 1), total });
        return isWanted(key);
      });
    },
  };
}
