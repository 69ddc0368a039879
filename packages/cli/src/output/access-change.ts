/** A change of keys, groups or policies is done only once every server enforces it. */
import type { UnconfirmedServers } from "@quorumfs/client";
import { lastingAccountsText, QuorumError } from "@quorumfs/core";
import { type Context, operationOptions } from "../context.js";
import { type KnownNodes, nodeName } from "./node-name.js";

type Unconfirmed = UnconfirmedServers | { readonly reason: string };

/** Prints the result of such a change, and the servers that have not confirmed it. JSON has them as `unconfirmed`. */
export async function printAccessChange(context: Context, value: object, text: string): Promise<void> {
  const unconfirmed = await awaitServers(context);
  await context.printer.one({ ...value, ...(unconfirmed && { unconfirmed }) }, text);
  await report(context, unconfirmed);
}

/** For a command whose result must not wait, as one with a secret that is shown only once. */
export async function noteUnconfirmed(context: Context): Promise<void> {
  await report(context, await awaitServers(context));
}

/** Servers that are down fail no command, or no script could change a key while a machine is off. */
async function report(context: Context, unconfirmed: Unconfirmed | undefined): Promise<void> {
  if (!unconfirmed) return;
  if ("reason" in unconfirmed)
    return context.printer.note(`The change is stored, but no server has confirmed it: ${unconfirmed.reason}`);
  const message = unconfirmedText(unconfirmed, (await context.cluster()).layout.knownNodes());
  if (unconfirmed.isAnyUp) throw new QuorumError({ code: "unknown_outcome", message });
  context.printer.note(message);
}

/** After these users have got new secrets. Never throws, since one of them may be the caller. */
export async function noteLastingAccounts(context: Context, users: readonly string[]): Promise<void> {
  if (users.length === 0) return;
  const keys = await (await context.cluster()).keys.list(operationOptions(context)).catch(() => []);
  for (const user of users) {
    const accounts = keys.flatMap(({ name, parent, pairs }) => (parent === user && pairs.length > 0 ? name : []));
    if (accounts.length > 0) context.printer.note(lastingAccountsText(user, accounts));
  }
}

/** Never throws: the change is stored, and may have taken the caller's own rights. */
async function awaitServers(context: Context): Promise<Unconfirmed | undefined> {
  try {
    const servers = await (await context.cluster()).keys.confirm(operationOptions(context));
    return servers.nodes.length + servers.gateways.length > 0 ? servers : undefined;
  } catch (thrown) {
    return { reason: QuorumError.from(thrown).message };
  }
}

function unconfirmedText(unconfirmed: UnconfirmedServers, known: KnownNodes): string {
  const { nodes, gateways } = unconfirmed;
  const names = [...nodes.map((id) => nodeName(known, id)), ...gateways.map((address) => `the gateway at ${address}`)];
  const meaning = unconfirmed.isAnyUp
    ? "The change is stored, but they may still go by the earlier rights."
    : "A server that is cut off from all others keeps the earlier rights.";
  return `Not confirmed by ${names.join(", ")}. ${meaning}`;
}
