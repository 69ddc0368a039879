import { noop } from "@quorumfs/core";

/** Joins the results of prefetchers. @returns undefined if there is nothing to wait for */
export function allFetched(fetches: readonly (Promise<void> | undefined)[]): Promise<void> | undefined {
  const running = fetches.filter((fetch) => fetch !== undefined);
  return running.length > 1 ? Promise.all(running).then(noop) : running[0];
}
