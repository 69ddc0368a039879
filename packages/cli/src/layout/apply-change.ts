/**
 * The steps that `layout apply` and the `node` commands share: show the plan, confirm, apply, and follow the change.
 */
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { hasLayoutChangeEnded, type LayoutChange, type LayoutPlan, type NodeChange } from "@quorumfs/client";
import { type Context, operationOptions } from "../context.js";
import { changeText, endText, planText } from "./layout-text.js";
import { checkDone, followChange, reportPartialSuccess } from "./follow.js";

export const applyFlags = {
  yes: {
    alias: "y",
    type: "boolean",
    default: false,
    describe: "Do not ask for confirmation; required without a terminal",
  },
  detach: { type: "boolean", default: false, describe: "Start the change and exit" },
} as const;

export const planFlag = {
  plan: { type: "boolean", default: false, describe: "Only show what would move" },
} as const;

export interface ChangeRequest {
  readonly changes: readonly NodeChange[];
  /** The new N. */
  readonly replicas?: number | undefined;
  /** A warning to print before asking for confirmation. */
  readonly caution?: string;
  readonly yes: boolean;
  readonly detach: boolean;
}

/** Prints what a change would move. */
export async function showPlan(
  context: Context,
  changes: readonly NodeChange[],
  replicas?: number,
): Promise<LayoutPlan> {
  const cluster = await context.cluster();
  const plan = await cluster.layout.plan(changes, { ...operationOptions(context), replicas });
  const nodes = await cluster.nodes(operationOptions(context));
  await context.printer.one(plan, planText(plan, nodes));
  return plan;
}

/** Shows a plan, asks for confirmation, applies exactly that plan, and follows it. @throws QuorumError, Reported */
export async function applyChange(context: Context, request: ChangeRequest): Promise<void> {
  const { changes, replicas, caution, yes, detach } = request;
  const { printer } = context;
  const isTableOutput = printer.format === "table";
  if (!yes && !isTableOutput) throw confirmationNeeded(`-o ${printer.format} cannot ask for confirmation`);
  const cluster = await context.cluster();
  const options = { ...operationOptions(context), replicas };
  const plan = await cluster.layout.plan(changes, options);
  if (isTableOutput) await printer.one({}, planText(plan, await cluster.nodes(operationOptions(context))));
  // Nothing was requested and nothing would move. A new role or N is applied even if it moves nothing.
  if (plan.moves.length === 0 && !plan.shardMoves && changes.length === 0 && replicas === undefined)
    return isTableOutput ? undefined : printer.one({ plan }, "");
  if (caution !== undefined) printer.note(caution);
  if (!yes) await confirmApply(context);
  const startedChange = await cluster.layout.apply(changes, { ...options, baseLayout: plan.baseLayout });
  if (!startedChange || detach)
    return printer.one(
      { plan, change: startedChange },
      startedChange ? changeText(startedChange) : "done; nothing had to move",
    );
  const finalChange = await followToEnd(context, startedChange, plan);
  if (finalChange.id !== startedChange.id) await requireRoles(context, changes);
}

/**
 * Follows a change to its end and prints the result; with `jsonl`, also a line for each step. If another change
 * supersedes it, that one takes over the remaining moves and is followed instead.
 *
 * @param plan included in JSON output
 * @throws QuorumError, Reported
 */
export async function followToEnd(
  context: Context,
  startedChange: LayoutChange,
  plan?: LayoutPlan,
): Promise<LayoutChange> {
  const { printer } = context;
  const onUpdate = async (change: LayoutChange): Promise<void> => {
    if (printer.format === "jsonl") await printer.one({ change }, "");
  };
  let finalChange = await followChange(context, startedChange, onUpdate);
  while (finalChange.state === "superseded") {
    const next = await successorOf(context, finalChange);
    if (!next) break;
    printer.note(`quorumfs: change ${next.id} has replaced change ${finalChange.id}: ${next.reason}`);
    finalChange = hasLayoutChangeEnded(next) ? next : await followChange(context, next, onUpdate);
  }
  const result = plan ? { plan, change: finalChange } : { change: finalChange };
  if (finalChange.state === "done" || printer.format !== "table") await printer.one(result, endText(finalChange));
  checkDone(context, finalChange);
  return finalChange;
}

async function successorOf(context: Context, { id }: LayoutChange): Promise<LayoutChange | undefined> {
  const cluster = await context.cluster();
  const { change } = await cluster.layout.show(operationOptions(context));
  if (change && change.id > id) return change;
  const [newest] = await cluster.layout.history(operationOptions(context));
  return newest && newest.id > id ? newest : undefined;
}

/** Checks that a later change did not reverse the requested roles. @throws Reported */
async function requireRoles(context: Context, changes: readonly NodeChange[]): Promise<void> {
  if (changes.length === 0) return;
  const nodes = await (await context.cluster()).nodes(operationOptions(context));
  for (const { node, role } of changes) {
    const currentRole = nodes.find(({ id }) => id === node)?.role;
    // A node that is no longer a member has handed over its data.
    if (currentRole === role || (currentRole === undefined && role !== "active")) continue;
    const message = `a later change reversed this one: node ${node} is ${currentRole ?? "no longer a member"}, not ${role}`;
    throw reportPartialSuccess(context, new QuorumError({ code: "precondition_failed", message }));
  }
}

async function confirmApply(context: Context): Promise<void> {
  const answer = await context.terminal.confirm("Apply this?");
  if (answer === undefined) throw confirmationNeeded("there is no terminal to ask for confirmation");
  if (!answer) throw new QuorumError({ code: "cancelled", message: "nothing was changed" });
}

function confirmationNeeded(reason: string): QuorumError {
  return invalidArgument(`${reason}; check the change with quorumfs layout plan, then add --yes`);
}
