import { invalidArgument, QuorumError } from "@quorumfs/core";
import { hasLayoutChangeEnded, type LayoutChange, type LayoutPlan, type NodeChange } from "@quorumfs/client";
import { type Context, operationOptions } from "../context.js";
import { changeText, endText, planText } from "./layout-text.js";
import { checkDone, followChange, reported } from "./follow.js";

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
  const isForPeople = printer.format === "table";
  if (!yes && !isForPeople) throw confirmationNeeded(`-o ${printer.format} cannot ask for confirmation`);
  const cluster = await context.cluster();
  const options = { ...operationOptions(context), replicas };
  const plan = await cluster.layout.plan(changes, options);
  if (isForPeople) await printer.one({}, planText(plan, await cluster.nodes(operationOptions(context))));
  if (plan.moves.length === 0 && !plan.shardMoves && changes.length === 0 && replicas === undefined)
    return isForPeople ? undefined : printer.one({ plan }, "");
  if (caution !== undefined) printer.note(caution);
  if (!yes) await ask(context);
  const begun = await cluster.layout.apply(changes, { ...options, baseLayout: plan.baseLayout });
  if (!begun || detach)
    return printer.one({ plan, change: begun }, begun ? changeText(begun) : "done; nothing had to move");
  const ended = await followToEnd(context, begun, plan);
  if (ended.id !== begun.id) await requireRoles(context, changes);
}

/**
 * Follows a change to its end and prints the result; with `jsonl`, also a line for each step. If another change
 * supersedes it, that one takes over the remaining moves and is followed instead.
 *
 * @param plan included in JSON output
 * @throws QuorumError, Reported
 */
export async function followToEnd(context: Context, begun: LayoutChange, plan?: LayoutPlan): Promise<LayoutChange> {
  const { printer } = context;
  const onUpdate = async (change: LayoutChange): Promise<void> => {
    if (printer.format === "jsonl") await printer.one({ change }, "");
  };
  let ended = await followChange(context, begun, onUpdate);
  while (ended.state === "superseded") {
    const next = await successorOf(context, ended);
    if (!next) break;
    printer.note(`quorumfs: change ${next.id} has replaced change ${ended.id}: ${next.reason}`);
    ended = hasLayoutChangeEnded(next) ? next : await followChange(context, next, onUpdate);
  }
  const shown = plan ? { plan, change: ended } : { change: ended };
  if (ended.state === "done" || printer.format !== "table") await printer.one(shown, endText(ended));
  checkDone(context, ended);
  return ended;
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
    const now = nodes.find(({ id }) => id === node)?.role;
    // A node that is no longer a member has handed over its data.
    if (now === role || (now === undefined && role !== "active")) continue;
    const message = `a later change reversed this one: node ${node} is ${now ?? "no longer a member"}, not ${role}`;
    throw reported(context, new QuorumError({ code: "precondition_failed", message }));
  }
}

async function ask(context: Context): Promise<void> {
  const answer = await context.terminal.confirm("Apply this?");
  if (answer === undefined) throw confirmationNeeded("there is no terminal to ask for confirmation");
  if (!answer) throw new QuorumError({ code: "cancelled", message: "nothing was changed" });
}

function confirmationNeeded(why: string): QuorumError {
  return invalidArgument(`${why}; check the change with quorumfs layout plan, then add --yes`);
}
