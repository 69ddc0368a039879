/** MinIO's ready-made policies, such as `readwrite`. As with `mc`, the cluster stores each when it is first used. */
import type { NamedPolicy, QuorumFs } from "@quorumfs/client";
import { fromMinioPolicy, minioPolicies } from "@quorumfs/core";

/** Those that no stored policy has taken the place of. */
export function readyMadePolicies(stored: readonly NamedPolicy[]): readonly NamedPolicy[] {
  return [...minioPolicies]
    .filter(([name]) => !stored.some((policy) => policy.name === name))
    .map(([name, text]) => ({ name, policy: fromMinioPolicy(text) }));
}

/** Stores the ready-made policies among `names`, so that a key or a group can have them. */
export async function storeReadyMade(
  { access }: QuorumFs,
  names: readonly string[] | undefined,
  signal: AbortSignal,
): Promise<void> {
  if (!names?.some((name) => minioPolicies.has(name))) return;
  for (const { name, policy } of readyMadePolicies(await access.policies({ signal }))) {
    if (names.includes(name)) await access.setPolicy(name, policy, { signal });
  }
}
