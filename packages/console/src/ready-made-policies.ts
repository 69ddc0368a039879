/** MinIO's ready-made policies, such as `readwrite`. As with `mc`, the cluster stores each when it is first used. */
import type { NamedPolicy, QuorumFs } from "@quorumfs/client";
import { fromMinioPolicy, ignore, minioPolicies, noop } from "@quorumfs/core";
import { revisionOf } from "@quorumfs/platform";

/** Those that no stored policy has taken the place of. */
export function readyMadePolicies(stored: readonly NamedPolicy[]): readonly NamedPolicy[] {
  return [...minioPolicies]
    .filter(([name]) => !stored.some((policy) => policy.name === name))
    .map(([name, text]) => ({ name, policy: fromMinioPolicy(text) }));
}

/** Stores the ready-made policies among `names` for a change that needs them, and deletes them again if that fails. */
export async function withReadyMade<Result>(
  { client, signal }: { readonly client: () => Promise<QuorumFs>; readonly signal: AbortSignal },
  names: readonly string[] | undefined,
  change: () => Promise<Result>,
): Promise<Result> {
  if (!names?.some((name) => minioPolicies.has(name))) return change();
  const { access } = await client();
  const needed = readyMadePolicies(await access.policies({ signal })).filter(({ name }) => names.includes(name));
  const stored: NamedPolicy[] = [];
  try {
    for (const one of needed) {
      const storing = access.setPolicy(one.name, one.policy, { ifRevision: revisionOf.nothing, signal });
      // Somebody else may just have stored it.
      await storing.then(() => stored.push(one), ignore("precondition_failed"));
    }
    return await change();
  } catch (thrown) {
    // The cluster refuses this for a policy that has been changed or given to somebody meanwhile.
    for (const { name, policy } of stored)
      await access.deletePolicy(name, { ifRevision: revisionOf.policy(policy) }).catch(noop);
    throw thrown;
  }
}
