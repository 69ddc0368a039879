/** Changes that are made only if nobody else has changed the same thing since their author read it. */
import { refused } from "@quorumfs/core";

/**
 * Call it under the lock `changes`, and make the change before releasing that.
 *
 * @throws QuorumError `precondition_failed`
 */
export function requireRevision(ifRevision: string | undefined, current: () => string, title: string): void {
  if (ifRevision !== undefined && ifRevision !== current()) throw refused(`${title} was changed meanwhile`);
}
