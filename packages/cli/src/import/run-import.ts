/** Turns the flags of `quorumfs import` into passes of the connector, and their results into output and exit codes. */
import { Import, s3CredentialsOf, s3StoreOf } from "@quorumfs/connectors/import";
import {
  allowedLosses,
  countText,
  formatBytes,
  invalidArgument,
  type KeyService,
  pause,
  QuorumError,
} from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { tuneHeap } from "../adapters/heap.js";
import type { Context } from "../context.js";
import { parseInterval } from "../options/moment.js";
import { progressLine } from "../output/progress-line.js";
import { reporterOf } from "../output/reporter.js";
import { requireWhole } from "../transfer/judgement.js";
import { TransferMeter } from "../transfer/transfer-meter.js";
import { ImportReport } from "./import-report.js";

/** From this average size on, content costs more than requests. */
const largeVersionBytes = 2 ** 20;
const tuneEveryMs = 200;

type Arguments = Readonly<
  Record<"url" | "interval", string> &
    Record<
      "dry-run" | "follow" | "again" | "verify" | "content" | "skip-unreadable" | "skip-denied" | "accept-damaged",
      boolean
    > & {
      buckets: readonly string[];
      kms: KeyService | undefined;
      accounts: boolean | undefined;
      "allow-loss": readonly string[] | undefined;
      "allow-plaintext": boolean;
      "allow-exposure": boolean;
      "accept-losses": number;
      "accept-source": string | undefined;
      "s3-region": string | undefined;
    }
>;

interface Run {
  readonly context: Context;
  readonly work: Import;
  readonly report: ImportReport;
  readonly intervalMs: number;
}

export async function runImport(context: Context, values: Arguments): Promise<void> {
  const { config, clock, environment, printer, signal, stopping } = context;
  const { url, buckets, follow, verify, "dry-run": isDryRun } = values;
  if ([isDryRun, follow, verify].filter(Boolean).length > 1)
    throw invalidArgument("give only one of --dry-run, --follow and --verify");
  if (!values.content && !verify) throw invalidArgument("--no-content needs --verify");
  if (!/^https?:\/\/[^/@?#]+\/?$/.test(url) || !URL.canParse(url))
    throw invalidArgument("URL must be the store's address without a key or a path, such as http://minio:9000");
  const consent = { sourceId: values["accept-source"], lossesMax: values["accept-losses"] };
  if (!Number.isSafeInteger(consent.lossesMax) || consent.lossesMax < 0)
    throw invalidArgument("--accept-losses must be a whole number, 0 or more");
  const intervalMs = parseInterval("interval", values.interval);
  const call = { timeoutMs: config.timeoutMs, signal };
  const store = s3StoreOf(environment, { endpoint: url, region: values["s3-region"] });
  const accounts = values.accounts ?? buckets.length === 0;
  if (!verify) tuneHeap("small requests");
  const skipsDenied = values["skip-denied"];
  const report = new ImportReport(printer, allowedLosses(values), { skipsDenied });
  const work = new Import({
    source: { ...store, credentials: s3CredentialsOf(environment), ...call },
    cluster: await context.cluster({ failFast: false }),
    buckets,
    accounts,
    requiresAccounts: values.accounts === true,
    again: values.again,
    consent,
    kms: values.kms,
    verdicts: { verdictOn: (part) => report.judgement.verdictOn(part), skipsDenied },
    skipsUnreadable: values["skip-unreadable"],
    acceptsDamage: values["accept-damaged"],
    parallel: config.parallel,
    smallFilesAsOne: config.smallFilesAsOne,
    call,
    stopping,
    clock,
    random: systemRandom(),
    reporter: reporterOf(printer),
    onEvent: (event) => report.add(event),
  });
  const run = { context, work, report, intervalMs };
  try {
    if (verify) await compare(run, { readsContent: values.content, accounts });
    else {
      await plan(run, { withRoom: isDryRun });
      if (report.planned.bytes > report.planned.versions * largeVersionBytes) tuneHeap("large transfers");
      await (isDryRun ? work.check() : follow ? followChanges(run) : copyAndEnd(run));
    }
  } finally {
    await printer.flush();
  }
  requireWhole(report.judgement);
}

async function plan(
  { context: { printer }, work, report }: Run,
  options: { readonly withRoom: boolean },
): Promise<void> {
  const endDisplay = printer.progress(() => "listing both sides for the plan");
  await work.plan(options).finally(endDisplay);
  const { planned, problems, remarks } = report;
  await printer.line(
    { event: "plan", ...planned, problems, remarks },
    `plan: copy ${countText(planned.versions, "version")} (${formatBytes(planned.bytes)}); ${findingsText(report)}`,
  );
}

async function copyAndEnd(run: Run): Promise<void> {
  await copy(run, "last");
  await printCounts(run, "ended");
}

async function followChanges(run: Run): Promise<void> {
  const { clock, printer, stopping } = run.context;
  run.context.advise("the import has not ended: stop the writers, and run it again without --follow");
  for (let pass: "first" | "later" = "first"; ;) {
    try {
      await copy(run, pass);
      await printCounts(run, "pass");
      pass = "later";
    } catch (thrown) {
      const { code, message, retryable } = QuorumError.from(thrown);
      if (stopping.aborted || run.work.isTakenOver || (pass === "first" && !retryable)) throw thrown;
      printer.problem(new QuorumError({ code, message: `${message} (the next pass tries again)` }));
    }
    await pause(clock, run.intervalMs, stopping);
    stopping.throwIfAborted();
  }
}

function copy(run: Run, pass: Parameters<Import["copy"]>[0]): Promise<void> {
  const { work, report } = run;
  report.beginPass();
  const progress = () => ({ versions: work.copyCounts.copied, bytes: work.copyCounts.bytes });
  return withProgress(run, { progress, totalBytes: pass === "later" ? undefined : report.planned.bytes }, () =>
    work.copy(pass),
  );
}

function printCounts({ context, work, report }: Run, event: "pass" | "ended"): Promise<void> {
  const { copied, bytes, updated, purged } = work.copyCounts;
  return context.printer.line(
    { event, ...work.copyCounts, problems: report.problems, remarks: report.remarks },
    `${event === "pass" ? "following" : "ended"}: ${countText(copied, "version")} copied (${formatBytes(bytes)}), ` +
      `${updated} updated, ${purged} purged; ${findingsText(report)}`,
  );
}

async function compare(run: Run, scope: { readonly readsContent: boolean; readonly accounts: boolean }): Promise<void> {
  const { context, work, report } = run;
  const counts = work.verifyCounts;
  const progress = () => ({ versions: counts.compared, bytes: counts.bytes });
  // Without a plan, only the work so far tells the size of the versions.
  const tune = (): void => {
    if (counts.bytes < counts.compared * largeVersionBytes) tuneHeap("small requests");
    else cancelTuning = context.clock.after(tuneEveryMs, tune);
  };
  let cancelTuning = context.clock.after(tuneEveryMs, tune);
  await withProgress(run, { progress, totalBytes: undefined }, () => work.verify(scope)).finally(() => cancelTuning());
  const { problems, remarks } = report;
  const notCompared = [...(scope.readsContent ? [] : ["content"]), ...(scope.accounts ? [] : ["accounts"])];
  await context.printer.line(
    { event: "verified", ...counts, problems, remarks, notCompared },
    `compared ${countText(counts.compared, "version")} (${formatBytes(counts.bytes)}), ` +
      `${countText(counts.current, "current object")} and the settings: ` +
      (problems > 0 ? countText(problems, "problem") : "no differences") +
      (remarks > 0 ? `, apart from ${countText(remarks, "remark")} above` : "") +
      (notCompared.length > 0 ? `; not compared: ${notCompared.join(", ")}` : ""),
  );
}

/** Shows a bar on a terminal, and prints a line at each interval for logs. */
async function withProgress(
  { context: { clock, config, printer }, intervalMs }: Run,
  { progress, totalBytes }: { progress: () => { versions: number; bytes: number }; totalBytes: number | undefined },
  work: () => Promise<void>,
): Promise<void> {
  const meter = new TransferMeter(clock);
  meter.expect(totalBytes);
  meter.closeTotal();
  const fileMeter = meter.begin(totalBytes);
  const bytesBefore = progress().bytes;
  const line = (columns: number): string => {
    const { versions, bytes } = progress();
    fileMeter.progress({ bytes: bytes - bytesBefore });
    const count = `  ${countText(versions, "version")}`;
    return progressLine(meter.read(), columns - count.length) + count;
  };
  const done = new AbortController();
  const printLines = async (): Promise<void> => {
    for (;;) {
      await pause(clock, intervalMs, done.signal);
      if (done.signal.aborted || config.quiet) return;
      await printer.line({ event: "progress", ...progress(), totalBytes }, line(100));
    }
  };
  const endDisplay = printer.progress(line);
  await Promise.all([work().finally(() => done.abort()), printLines()]).finally(endDisplay);
}

function findingsText({ problems, remarks }: ImportReport): string {
  return `${countText(problems, "problem")}, ${countText(remarks, "remark")}`;
}
