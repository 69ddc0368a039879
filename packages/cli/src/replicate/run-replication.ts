import { createHash } from "node:crypto";
import { join } from "node:path";
import {
  completeUntilMs,
  Replication,
  ReplicationFile,
  type ReplicationOptions,
  type ReplicationStatus,
  s3CredentialsOf,
} from "@quorumfs/connectors";
import { durationText, formatBytes, invalidArgument, notFound, QuorumError, refused } from "@quorumfs/core";
import type { Context } from "../context.js";
import { parseInterval } from "../options/moment.js";
import { reporterOf } from "../output/reporter.js";
import { partialSuccess, Reported } from "../transfer/for-each-file.js";
import { judgementOf, requireWhole } from "../transfer/judgement.js";
import { copyBackAdvice } from "./copy-back.js";
import { serveMetrics } from "./metrics.js";
import { parseBucketPrefix, parseTarget, urlOf } from "./target-address.js";

/** The operands and flags of `quorumfs replicate`. */
type Arguments = Readonly<
  Record<"source" | "target" | "compare-every" | "interval" | "metrics-host" | "metrics-port", string> &
    Record<"state-file" | "s3-endpoint" | "s3-region", string | undefined> &
    Record<
      "once" | "status" | "delete" | "overwrite" | "resync" | "verify" | "allow-exposure" | "allow-plaintext",
      boolean
    > &
    Record<"allow-loss", readonly string[] | undefined>
>;

export async function runReplication(context: Context, values: Arguments): Promise<void> {
  const { config, clock, environment, printer } = context;
  // In a service, it would destroy the copy at the first start after a restore.
  if (values.resync && !values.once) throw invalidArgument("--resync needs --once");
  const from = parseBucketPrefix(values.source);
  const to = await parseTarget(context, values.target, {
    endpoint: values["s3-endpoint"],
    region: values["s3-region"],
  });
  const route = `${urlOf({ kind: "cluster", cluster: config, ...from })} to ${urlOf(to)}`;
  const stateFile = new ReplicationFile(values["state-file"] ?? defaultStatePath(context, route));
  if (values.status) return showStatus(context, stateFile);
  const advice = copyBackAdvice({ ...from, cluster: config }, to);
  let hasAdvised = false;
  const options: ReplicationOptions = {
    from: { ...from, connect: () => context.cluster({ failFast: false }) },
    to:
      to.kind === "s3"
        ? { ...to, credentials: s3CredentialsOf(environment) }
        : { ...to, connect: () => context.connect(to.cluster, { failFast: false }) },
    targetUrl: urlOf(to),
    stateFile,
    once: values.once,
    deletes: values.delete,
    overwrite: values.overwrite,
    judgement: judgementOf(context, values),
    resync: values.resync,
    readsBack: values.verify,
    passEveryMs: values["compare-every"] === "off" ? Infinity : parseInterval("compare-every", values["compare-every"]),
    parallel: config.parallel,
    timeoutMs: config.timeoutMs,
    clock,
    reporter: reporterOf(printer),
    reportEveryMs: parseInterval("interval", values.interval),
    onStatus(status) {
      if (status.state === "diverged" && !hasAdvised && !values.once) {
        printer.problem(divergedError(advice));
        hasAdvised = true;
      }
      return printer.line(status, statusText(status));
    },
  };
  const unlock = stateFile.lock();
  if (!config.quiet) printer.note(`quorumfs: replicating ${route}; progress is saved in ${stateFile.path}`);
  await runAndShow(
    context,
    { ...options, advice },
    { host: values["metrics-host"], port: values["metrics-port"] },
  ).finally(unlock);
}

async function runAndShow(
  { printer, stopping }: Context,
  options: ReplicationOptions & { readonly advice: string },
  metricsAddress: { readonly host: string; readonly port: string },
): Promise<void> {
  const replication = await Replication.open(options);
  const server = await serveMetrics(metricsAddress, () => replication.status);
  if (server) printer.detail(`metrics are at ${server.url}/metrics`);
  const endDisplay = printer.progress((columns) => statusText(replication.status).slice(0, columns));
  let errors: readonly QuorumError[];
  try {
    errors = await replication.run(stopping);
  } catch (thrown) {
    requireWhole(options.judgement);
    throw withAdvice(QuorumError.from(thrown), options.advice);
  } finally {
    endDisplay();
    await server?.close();
  }
  await options.onStatus(replication.status);
  if (replication.status.kept > 0) errors = [...errors, divergedError(options.advice)];
  for (const error of errors) printer.problem(error);
  if (errors[0]) throw new Reported(errors[0], partialSuccess);
}

function withAdvice(cause: QuorumError, advice: string): QuorumError {
  const { code, message, details } = cause;
  if (!details.cursorExpired && !details.wentBack) return cause;
  const finding = details.wentBack
    ? "the source was restored, recovered or replaced"
    : "the change feed has a gap, and the source cannot prove that it was not restored";
  const text = `${details.cursorExpired ? finding : message}, so the target was left alone: it may have the only copies of some files. ${advice}`;
  return new QuorumError({ code, message: text, details, cause });
}

function divergedError(advice: string): QuorumError {
  const message = `some files in the target were kept, because no change in the source explains why they differ; -v names them. ${advice}`;
  return refused(message);
}

function defaultStatePath({ environment: { XDG_STATE_HOME, HOME } }: Context, route: string): string {
  const directory = XDG_STATE_HOME || (HOME && join(HOME, ".local", "state"));
  if (!directory) throw invalidArgument("there is no place to save progress; set HOME or add --state-file");
  return join(
    directory,
    "quorumfs",
    "replications",
    `${createHash("sha256").update(route).digest("hex").slice(0, 16)}.json`,
  );
}

async function showStatus({ clock, printer }: Context, stateFile: ReplicationFile): Promise<void> {
  const checkpoint = await stateFile.read();
  if (!checkpoint) throw notFound(`this replication has not run yet: ${stateFile.path} does not exist`);
  const lagSeconds = Math.max(0, clock.wallMs() - completeUntilMs(checkpoint)) / 1000;
  const kept = checkpoint.kept?.length ?? 0;
  const status = {
    ...(kept > 0 && { kept }),
    lagSeconds,
    pending: checkpoint.pending.length,
    comparing: checkpoint.pass !== undefined,
  };
  await printer.one(
    status,
    `${lagText(status)}${keptText(kept)}${status.comparing ? "; not all files have been compared yet" : ""}`,
  );
}

function lagText({ lagSeconds, pending }: Pick<ReplicationStatus, "lagSeconds" | "pending">): string {
  return `lag ${lagSeconds < 10 ? `${lagSeconds.toFixed(1)} s` : durationText(lagSeconds)}, ${pending} pending`;
}

function keptText(kept: number): string {
  return kept > 0 ? `, ${kept} kept` : "";
}

function statusText(status: ReplicationStatus): string {
  const { state, failing, kept, copied, bytes, deleted, unchanged } = status;
  const totals = `${copied} copied (${formatBytes(bytes)}), ${deleted} deleted, ${unchanged} unchanged`;
  return `${state}: ${lagText(status)}${failing > 0 ? `, ${failing} failing` : ""}${keptText(kept)}; ${totals}`;
}
