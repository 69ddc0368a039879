import type { ClusterEvent, EventFilterOptions } from "@quorumfs/client";
import { eventKinds, invalidArgument, requireWholeNumber } from "@quorumfs/core";
import { command } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { eventLine } from "../events/event-text.js";
import { readEvents } from "../events/read-events.js";
import { paintWith } from "../output/paint.js";
import { Printer } from "../output/printer.js";
import { parseMoment } from "../options/moment.js";

const countDefault = 50;
/** The number of events that the SuperNode keeps. */
const countMax = 10_000;
// A person is watching, so wait for an unreachable SuperNode until the command is stopped.
const outageMaxMs = 24 * 60 * 60 * 1000;

const kindGroups = [...new Set(Object.keys(eventKinds).map((kind) => kind.slice(0, kind.indexOf("."))))];

export const events = command({
  names: ["events"],
  operands: "",
  shape: "[FLAGS]",
  describe: "Show what has happened in the cluster: nodes, repairs, damage, layout changes, overload",
  details:
    "Oldest first. The SuperNode keeps the newest 10,000 events, across restarts. With --follow, json has one object per line.\n\n" +
    `Kinds: ${kindsText()}.`,
  options: {
    follow: {
      alias: "f",
      type: "boolean",
      default: false,
      describe: "Keep printing new events until Ctrl-C",
    },
    kind: {
      alias: "k",
      type: "string",
      array: true,
      describe: "Only events of this kind or group: node.down, node; repeatable",
      requiresArg: true,
    },
    node: { type: "number", describe: "Only events about this DataNode", requiresArg: true },
    severity: {
      choices: ["info", "warning", "error"] as const,
      describe: "Only events of at least this severity",
      requiresArg: true,
    },
    since: {
      type: "string",
      describe: "Only events since then: 10m, 2h or 3d ago, or a time like 2026-11-20T16:00:00Z",
      requiresArg: true,
    },
    limit: {
      alias: "n",
      type: "number",
      describe: `At most this many, the newest; default: ${countDefault}, or all with --since`,
      requiresArg: true,
    },
  },
  examples: [
    ["$0 events", "The newest events"],
    ["$0 events -f --severity warning", "Watch for problems"],
    ["$0 events --kind node --kind repair --since 1h", "Nodes and repairs in the last hour"],
    ["$0 events --node 3 -o jsonl | jq -r .message", "In a script"],
  ],
  async run({ values }, context) {
    const { follow, kind, node, severity, since, limit } = values;
    const filter = filterOf({ kind, node, severity });
    const query = {
      ...operationOptions(context),
      ...filter,
      count: countOf(limit, since),
      sinceMs: since === undefined ? 0 : parseMoment("since", since, context.clock),
    };
    const cluster = await context.cluster();
    // Read before listing, so that no event is missed between the listing and the watch.
    const newestId = (await cluster.events({ ...operationOptions(context), limit: 1 })).events[0]?.id ?? 0;
    const pastEvents = await readEvents(cluster, query);
    if (!follow) return show(context, pastEvents);
    await followEvents(context, { pastEvents, filter, after: Math.max(newestId, pastEvents.at(-1)?.id ?? 0) });
  },
});

async function show({ printer, terminal }: Context, pastEvents: readonly ClusterEvent[]): Promise<void> {
  const paint = paintWith(terminal.hasColours);
  if (pastEvents.length === 0) printer.note("quorumfs: no matching events");
  const rows = printer.rows<ClusterEvent>({ line: (event) => eventLine(event, paint) });
  for (const event of pastEvents) await rows.add(event);
  await rows.end();
}

async function followEvents(
  context: Context,
  options: {
    readonly pastEvents: readonly ClusterEvent[];
    readonly filter: EventFilterOptions;
    readonly after: number;
  },
): Promise<void> {
  const { terminal, stopping } = context;
  const { pastEvents, filter, after } = options;
  const paint = paintWith(terminal.hasColours);
  // Print JSON as lines, because this output never ends and an array would never be closed.
  const printer = new Printer(terminal, context.printer.format === "json" ? "jsonl" : context.printer.format);
  const rows = printer.rows<ClusterEvent>({ line: (event) => eventLine(event, paint) });
  for (const event of pastEvents) await rows.add(event);
  await printer.flush();
  const cluster = await context.cluster();
  for await (const event of cluster.watchEvents({ ...filter, after, timeoutMs: outageMaxMs, signal: stopping })) {
    await rows.add(event);
    await printer.flush();
  }
}

function filterOf(flags: {
  readonly kind: readonly string[] | undefined;
  readonly node: number | undefined;
  readonly severity: "info" | "warning" | "error" | undefined;
}): EventFilterOptions {
  const { kind, node, severity } = flags;
  return {
    ...(kind === undefined ? {} : { kinds: kind.map(checkKind) }),
    ...(node === undefined ? {} : { node: checkNode(node) }),
    ...(severity === undefined ? {} : { severity }),
  };
}

/** Rejects unknown kinds, because a typo would otherwise silently match nothing. */
function checkKind(kind: string): string {
  if (Object.hasOwn(eventKinds, kind) || kindGroups.includes(kind)) return kind;
  throw invalidArgument(`unknown kind of event ${JSON.stringify(kind)}; known kinds: ${kindsText()}`);
}

function checkNode(node: number): number {
  if (Number.isInteger(node) && node >= 1) return node;
  throw invalidArgument("--node must be the id of a DataNode, a whole number from 1");
}

function countOf(limit: number | undefined, since: string | undefined): number {
  if (limit === undefined) return since === undefined ? countDefault : countMax;
  return requireWholeNumber("--limit", limit, { max: countMax });
}

/** `node.joined, suspected, down; repair.started, completed` */
function kindsText(): string {
  const kinds = Object.keys(eventKinds);
  return kindGroups
    .map(
      (group) =>
        `${group}.${kinds.flatMap((kind) => (kind.startsWith(`${group}.`) ? [kind.slice(group.length + 1)] : [])).join(", ")}`,
    )
    .join("; ");
}
