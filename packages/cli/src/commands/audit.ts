import type { AcceptedAuditFinding, AuditCheck, AuditEntry, AuditFinding, AuditQuery } from "@quorumfs/client";
import {
  errorCodes,
  formatBytes,
  ignore,
  invalidArgument,
  ipAddressIn,
  nameNodes,
  noop,
  QuorumError,
  requireWholeNumber,
} from "@quorumfs/core";
import { command, group } from "../command.js";
import type { Context } from "../context.js";
import { parseMoment } from "../options/moment.js";
import { type KnownNodes, nodeName } from "../output/node-name.js";
import { tableText } from "../output/table.js";
import { printable, timeText } from "../output/wording.js";
import { Reported } from "../transfer/for-each-file.js";

const countDefault = 50;
const countMax = 10_000;
const outcomes: readonly string[] = ["ok", "failed", ...errorCodes];

const show = command({
  names: ["show"],
  operands: "",
  shape: "[FLAGS]",
  describe: "Show who did what to which file, in the buckets that are audited",
  details:
    "Oldest first, from the logs of all DataNodes. Attempts of one operation have the same request id. " +
    "Choose what is recorded with `quorumfs bucket audit`.",
  options: {
    bucket: { type: "string", describe: "Only files in this bucket", requiresArg: true },
    path: { type: "string", describe: "Only paths that begin with this", requiresArg: true },
    key: { type: "string", describe: "Only what this key did: its name, label or access key", requiresArg: true },
    person: {
      type: "string",
      describe: "Only what this person did, in a session or as a user with service accounts",
      requiresArg: true,
    },
    outcome: {
      type: "string",
      describe: "ok, failed, or the code of an error, such as permission_denied",
      requiresArg: true,
    },
    since: {
      type: "string",
      describe: "Only since then: 10m, 2h or 3d ago, or a time like 2026-11-20T16:00:00Z",
      requiresArg: true,
    },
    until: { type: "string", describe: "Only until then", requiresArg: true },
    limit: {
      alias: "n",
      type: "number",
      describe: `At most this many, the newest; default: ${countDefault}, or all with --since`,
      requiresArg: true,
    },
  },
  stopsWhenOutputCloses: true,
  examples: [
    ["$0 audit show --bucket builds --path release/", "The latest changes to some files"],
    ["$0 audit show --outcome permission_denied --since 1d", "Who was refused today"],
    ["$0 audit show --key ci --since 2026-11-01T00:00:00Z -o jsonl > november.jsonl", "For an auditor"],
  ],
  async run({ values }, context) {
    const { bucket, path, key, person, outcome, since, until, limit } = values;
    const { clock, printer } = context;
    if (outcome !== undefined && !outcomes.includes(outcome)) {
      throw invalidArgument(`unknown outcome ${JSON.stringify(outcome)}; use ${outcomes.join(", ")}`);
    }
    const newest = countOf(limit, since);
    const query: AuditQuery = {
      signal: context.signal,
      ...(bucket !== undefined && { bucket }),
      ...(path !== undefined && { prefix: path }),
      ...(key !== undefined && { key }),
      ...(person !== undefined && { person }),
      ...(outcome !== undefined && { outcome }),
      ...(since !== undefined && { since: parseMoment("since", since, clock) }),
      ...(until !== undefined && { until: parseMoment("until", until, clock) }),
      ...(newest !== undefined && { newest }),
    };
    const cluster = await context.cluster();
    // The entries need no SuperNode, and only that knows of departed nodes.
    const findingGap = cluster.audit.gap(query);
    findingGap.catch(noop);
    const known = cluster.layout.knownNodes();
    const rows = printer.rows<AuditEntry>({ line: (entry) => entryLine(entry, known) });
    let failure: QuorumError | undefined;
    let count = 0;
    try {
      for await (const entry of cluster.audit.entries(query)) {
        count += 1;
        await rows.add(entry);
      }
    } catch (thrown) {
      // Still show the entries that the other nodes returned.
      if (count === 0 || !(thrown instanceof QuorumError)) throw thrown;
      failure = thrown;
    }
    await rows.end();
    if (count === 0) printer.note("quorumfs: no matching entries; only buckets with `quorumfs bucket audit` have any");
    const gap = await findingGap.catch(ignore("unavailable", "unknown_outcome"));
    if (gap !== undefined) printer.warning(gap);
    if (!failure) return;
    printer.problem(failure);
    throw new Reported(failure, partialAnswerExitCode);
  },
});

/** The exit code when only some nodes answered. */
const partialAnswerExitCode = 9;

/** How many of the newest entries to show; undefined for all. */
function countOf(limit: number | undefined, since: string | undefined): number | undefined {
  if (limit === undefined) return since === undefined ? countDefault : undefined;
  return requireWholeNumber("--limit", limit, { max: countMax });
}

/** Formats an entry like `2026-11-20 16:43:36Z  ci               put     builds/app.tar  ok  version 3, 1.2 MiB`. */
function entryLine(entry: AuditEntry, known: KnownNodes): string {
  const { at, operation, bucket, path, outcome, note } = entry;
  if (note !== undefined) {
    const subject = bucket === undefined ? "" : `bucket ${bucket}: `;
    return `${timeText(at)}  ${`(${nameNodes(known, entry.node)})`.padEnd(callerChars)}  ${printable(`${subject}${note}`)}`;
  }
  // The address of a caller without a name is in the second column.
  const address = (entry.key ?? entry.by) && entry.address && (ipAddressIn(entry.address) ?? entry.address);
  const details = [
    ...(entry.version === undefined ? [] : [`version ${entry.version}`]),
    ...(entry.size === undefined ? [] : [formatBytes(entry.size)]),
    ...(entry.session === undefined ? [] : [`session ${printable(entry.session)}`]),
    ...(address === undefined ? [] : [`from ${printable(address)}`]),
  ];
  return [
    timeText(at),
    printable(callerOf(entry)).padEnd(callerChars),
    printable(operation).padEnd("delete".length),
    printable(`${bucket}/${path}`),
    ...(outcome === undefined ? [] : [outcome]),
    ...(entry.reason === undefined ? [] : [printable(entry.reason)]),
    ...(details.length === 0 ? [] : [details.join(", ")]),
  ].join("  ");
}

// Wide enough for most key names, and for an address with its port.
const callerChars = 21;

function callerOf({ key, keyLabel = key, user, person, by, address = "" }: AuditEntry): string {
  if (person !== undefined) return `${person} (${keyLabel})`;
  if (user !== undefined) return `${keyLabel} (of ${user})`;
  return keyLabel ?? (by === "gateway" || by === "console" ? "anonymous" : by) ?? address;
}

const verify = command({
  names: ["verify"],
  operands: "",
  shape: "",
  describe: "Check whether an audit log has been edited or truncated, or is missing",
  details:
    "Reads the whole log of each DataNode, and compares it with what the node reported to the SuperNode every 10 seconds. " +
    "Exit code 7: something was changed or is missing.",
  options: {},
  examples: [["$0 audit verify", "Once a day, say"]],
  async run(_input, context) {
    const cluster = await context.cluster();
    const checks = await cluster.audit.verify({ signal: context.signal });
    await showChecks(context, checks, cluster.layout.knownNodes());
  },
});

const accept = command({
  names: ["accept"],
  operands: "<id>",
  shape: "ID --reason TEXT",
  describe: "Accept what verify finds in the log of one DataNode, so that it passes again",
  details:
    "Each later verify still shows the findings, with your key and your reason, and fails on any new one. " +
    "This cannot be undone.",
  options: {
    reason: { type: "string", describe: "Why the entries are missing or changed", requiresArg: true },
  },
  examples: [['$0 audit accept 3 --reason "disk failed"', "After node 3 was replaced"]],
  async run({ operands: [id = ""], values: { reason } }, context) {
    if (!/^[1-9]\d{0,8}$/.test(id)) throw invalidArgument(`${JSON.stringify(id)} is not the id of a DataNode`);
    const node = Number(id);
    if (reason === undefined) throw invalidArgument("--reason is missing; say why the entries are missing or changed");
    const cluster = await context.cluster();
    const accepted = await cluster.audit.accept(node, { reason, signal: context.signal });
    const name = nodeName(cluster.layout.knownNodes(), node);
    const lines = accepted.map((finding) => `accepted for ${findingLine(name, finding)}`);
    await context.printer.one({ node, accepted }, lines.join("\n") || `${name}: there is nothing to accept`);
  },
});

type CompletedCheck = Exclude<AuditCheck, { readonly error: QuorumError }>;

async function showChecks({ printer }: Context, checks: readonly AuditCheck[], known: KnownNodes): Promise<void> {
  const completedChecks = checks.filter((check): check is CompletedCheck => check.error === undefined);
  if (printer.format === "table") {
    const lines = completedChecks.flatMap(({ node, keptBy, findings, accepted = [] }) => [
      ...(keptBy === undefined ? [] : [`node ${node} has left the cluster; ${nodeName(known, keptBy)} keeps its log`]),
      ...accepted.map((finding) => acceptedLine(nodeName(known, node), finding)),
      ...findings.map((finding) => findingLine(nodeName(known, node), finding)),
    ]);
    if (completedChecks.length > 0) await printer.one({}, [checkTable(completedChecks), ...lines].join("\n"));
  } else {
    const rows = printer.rows<CompletedCheck>({ line: () => "" });
    for (const check of completedChecks) await rows.add(check);
    await rows.end();
  }
  const failures = checks.flatMap(({ error }) => (error ? [error] : []));
  for (const error of failures) printer.problem(error);
  if (completedChecks.some(({ findings }) => findings.length > 0)) {
    const message =
      "the audit log is not as it was written; once you know why, run `quorumfs audit accept ID --reason TEXT`";
    const error = new QuorumError({ code: "corrupt", message });
    printer.problem(error);
    throw new Reported(error);
  }
  const [first] = failures;
  if (first) throw new Reported(first, completedChecks.length > 0 ? partialAnswerExitCode : undefined);
}

/** A check without `since` has found no log files at all. */
function checkTable(completedChecks: readonly CompletedCheck[]): string {
  return tableText(
    ["NODE", "ENTRIES", "SINCE", "PROVED UNTIL", "RESULT"],
    completedChecks.map(({ node, entries, since, provedUntil, findings, accepted }) => [
      node,
      entries,
      since ? timeText(since) : "-",
      provedUntil ? timeText(provedUntil) : "-",
      findings.length > 0 ? (since ? "CHANGED" : "MISSING") : accepted ? "gap accepted" : "as written",
    ]),
  );
}

function findingLine(name: string, { after, before, message }: AuditFinding): string {
  const times = [...(after ? [`after ${timeText(after)}`] : []), ...(before ? [`before ${timeText(before)}`] : [])];
  return `${name}: ${message}${times.length === 0 ? "" : ` (${times.join(", ")})`}`;
}

function acceptedLine(name: string, { message, at, by, reason }: AcceptedAuditFinding): string {
  return printable(`${name}: ${message} (accepted ${timeText(at)} by ${by}: ${reason})`);
}

export const audit = group({
  name: "audit",
  describe: "Show who did what to which file, and check the logs",
  commands: [show, verify, accept],
});
