import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { QuorumError } from "@quorumfs/core";
import { plotLibrary } from "@quorumfs/workload-generator";
import { reportAsHtml } from "../report/html.js";
import { reportAsMarkdown } from "../report/table.js";
import type { RunResult } from "../run.js";

export interface ReportPaths {
  readonly reportDir: string | undefined;
  readonly markdown: string | undefined;
}

/**
 * Checks before a run that its results can be written afterwards.
 * @throws QuorumError `invalid_argument`
 */
export async function requireReportDir({ reportDir }: ReportPaths): Promise<void> {
  if (reportDir === undefined) return;
  try {
    await mkdir(reportDir, { recursive: true });
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new QuorumError({
      code: "invalid_argument",
      message: `cannot write to --report ${reportDir}: ${reason}`,
      cause,
    });
  }
}

export async function writeReport({ report, plots }: RunResult, { reportDir, markdown }: ReportPaths): Promise<void> {
  if (markdown !== undefined) await writeMarkdown(markdown, reportAsMarkdown(report));
  if (reportDir === undefined) return;
  await writeFile(join(reportDir, "report.json"), `${JSON.stringify(report, undefined, 2)}\n`);
  await writeFile(join(reportDir, "report.html"), reportAsHtml(report, plots, await plotLibrary()));
}

/** If the page contains these markers, only the text between them is replaced. */
const markers = { begin: "<!-- nemesis:begin -->", end: "<!-- nemesis:end -->" } as const;

async function writeMarkdown(path: string, table: string): Promise<void> {
  const page = await readFile(path, "utf8").catch(() => "");
  const [from, to] = [page.indexOf(markers.begin), page.indexOf(markers.end)];
  const text =
    from < 0 || to < from ? table : `${page.slice(0, from + markers.begin.length)}\n\n${table}\n${page.slice(to)}`;
  await writeFile(path, text);
}
