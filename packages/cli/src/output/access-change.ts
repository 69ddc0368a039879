/** A change of keys, groups or policies is done only once every server enforces it. */
import type { UnconfirmedServers } from "@quorumfs/client";
import { lastingAccountsText, QuorumError } from "@quorumfs/core";
import { type Context, operationOptions } from "../context.js";

type Unconfirmed = UnconfirmedServers | { readonly reason: string };

/** Prints the result of such a change, and the servers that have not confirmed it. JSON has them as `unconfirmed`. */
export async function printAccessChange(context: Context, value: object, text: string): Promise<void> {
  const unconfirmed = await awaitServers(context);
  await context.printer.one({ ...value, ...(unconfirmed && { unconfirmed }) }, text);
  report(context, unconfirmed);
}

/** For a command whose result must not wait, as one with a secret that is shown only once. */
export async function noteUnconfirmed(context: Context): Promise<void> {
  report(context, await awaitServers(context));
}

/** Servers that are down fail no command, or no script could change a key while a machine is off. */
function report({ printer }: Context, unconfirmed: Unconfirmed | undefined): void {
  if (!unconfirmed) return;
  const message = unconfirmedText(unconfirmed);
  if ("nodes" in unconfirmed && unconfirmed.isAnyUp) throw new QuorumError({ code: "unknown_outcome", message });
  printer.note(message);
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

function unconfirmedText(unconfirmed: Unconfirmed): string {
  if ("reason" in unconfirmed) return `The change is stored, but no server has confirmed it: ${unconfirmed.reason}`;
  const { nodes, gateways } = unconfirmed;
  const names = [...nodes.map((id) => `node ${id}`), ...gateways.map((address) => `the gateway at ${address}`)];
  const meaning = unconfirmed.isAnyUp
    ? "The change is stored, but they may still go by the earlier rights."
    : "A server that is cut off from all others keeps the earlier rights.";
  return `Not confirmed by ${names.join(", ")}. ${meaning}`;
}
