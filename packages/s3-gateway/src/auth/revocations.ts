/** While this gateway reaches no SuperNode, only the DataNodes can tell it of changed keys and buckets. */
import type { QuorumFs } from "@quorumfs/client";
import { alignedMs, type Clock, pause } from "@quorumfs/core";
import type { CachedAccessKeys } from "@quorumfs/service/access";

const askEveryMs = 1000;
const timeoutMs = 2000;

/** Resolves after the first answers, so that a restart does not bring a revoked key back. */
export async function followRevocations(options: {
  readonly fs: Pick<QuorumFs, "keys">;
  readonly keys: Pick<CachedAccessKeys, "revoke" | "rightsRevision" | "adopt">;
  readonly clock: Clock;
}): Promise<{ readonly revokedAtMs: ReadonlyMap<string, number>; close(): Promise<void> }> {
  const { fs, keys, clock } = options;
  const closing = new AbortController();
  const { signal } = closing;
  let known: ReadonlyMap<string, number> | undefined;
  const revokedAtMs = new Map<string, number>();
  const ask = async (): Promise<void> => {
    known = await fs.keys.revocations({ timeoutMs, signal, cache: keys, ...(known && { known }) });
    for (const [name, atMs] of known) if (keys.revoke(name, atMs)) revokedAtMs.set(name, atMs);
  };
  const repeat = async (): Promise<void> => {
    for (;;) {
      await pause(clock, alignedMs(clock, askEveryMs), signal);
      if (signal.aborted) return;
      await ask();
    }
  };
  await ask();
  const repeating = repeat();
  return {
    revokedAtMs,
    close: () => {
      closing.abort();
      return repeating;
    },
  };
}
