import { invalidArgument, QuorumError } from "@quorumfs/core";
import type { Context } from "./context.js";

/** Asks before a grave step. @throws QuorumError unless the user agrees */
export async function confirm(
  { printer, terminal }: Context,
  question: string,
  { effect = "cannot be undone" } = {},
): Promise<void> {
  const answer = printer.format === "table" ? await terminal.confirm(question) : undefined;
  if (answer === undefined) throw invalidArgument(`this ${effect}, and needs confirmation; add --yes`);
  if (!answer) throw new QuorumError({ code: "cancelled", message: "nothing was changed" });
}
