import { formatBytes, ignore, QuorumError, withPlaintextSize } from "@quorumfs/core";
import { type Context, operationOptions } from "../context.js";

/**
 * Standard input, for an upload. An empty pipe usually means that the program writing it failed, as in `cat missing |
 * quorumfs put - files/b`, so it must not replace a file that has content.
 *
 * @throws QuorumError `precondition_failed`
 */
export async function pipedInput(
  context: Context,
  { name, canBeEmpty }: { readonly name: string; readonly canBeEmpty: boolean },
): Promise<AsyncIterable<Uint8Array>> {
  const { terminal } = context;
  if (canBeEmpty || !terminal.inputIsPipe) return terminal.input();
  const fragments = terminal.input()[Symbol.asyncIterator]();
  const first = await fragments.next();
  if (first.done === true) await requireEmpty(context, name);
  return {
    async *[Symbol.asyncIterator]() {
      for (let fragment = first; fragment.done !== true; fragment = await fragments.next()) yield fragment.value;
    },
  };
}

async function requireEmpty(context: Context, name: string): Promise<void> {
  const found = await (await context.cluster()).stat(name, operationOptions(context)).catch(ignore("not_found"));
  if (!found) return;
  const { size, version } = withPlaintextSize(found.file);
  if (size === 0) return;
  const message =
    `nothing came through the pipe, and ${name} has ${formatBytes(size)} (version ${version}); ` +
    "if you mean to empty the file, add --allow-empty";
  throw new QuorumError({ code: "precondition_failed", message, details: { currentVersion: version } });
}
