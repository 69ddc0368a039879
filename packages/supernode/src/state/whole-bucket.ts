/**
 * Computes a bucket's totals from the counters that its DataNodes maintain, so that no records are read for partitions
 * whose replicas are equal. Partitions that differ are queried again at once, since most differ only by a write in
 * flight.
 */
import type { ScanWindowRequest } from "@quorumfs/proto";
import { differingPartitions } from "./tallies.js";
import { windowPlan } from "./window-plan.js";
import type { ComparedWindow, WindowsOptions } from "./windows.js";

/**
 * On a busy cluster, a few dozen of a thousand partitions differ at any time, and at most one still does on the third
 * try.
 */
const attemptsMax = 5;

export interface WholeBucket {
  /** The results to add up. */
  readonly windows: readonly ComparedWindow[];
  /** The partitions whose files still have to be compared. */
  readonly remaining: ReadonlySet<number>;
}

/**
 * @returns undefined if the files have to be compared: a DataNode has no counters or does not answer, or the layout has
 *   changed
 */
export async function wholeBucket(
  options: Pick<
    WindowsOptions,
    "bucket" | "query" | "dataNodes" | "signal" | "layout" | "canAsk" | "unreachable" | "turn"
  >,
): Promise<WholeBucket | undefined> {
  const { bucket, query, dataNodes, signal, layout, unreachable, turn } = options;
  // The counters cannot be filtered by path or size.
  if (query.prefix !== "" || query.sizeMin > 0 || query.sizeMax !== Infinity) return undefined;
  const canAsk: WindowsOptions["canAsk"] = (node) => options.canAsk(node) && !unreachable.has(node);
  const layoutAtStart = layout();
  const windows: ComparedWindow[] = [];
  let remaining: ReadonlySet<number> | undefined;
  for (let attempt = 0; attempt < attemptsMax && remaining?.size !== 0; attempt += 1) {
    const plan = windowPlan({ layout: layoutAtStart, canAsk, query, turn, only: remaining });
    const answers = await Promise.all(
      [...plan.parts].map(async ([node, parts]) => {
        return { node, response: await dataNodes.window(node, requestFor(bucket.id, parts), signal) };
      }),
    );
    const reports = answers.flatMap(({ node, response }) =>
      response && !response.truncated ? [{ ...response, node, rows: undefined }] : [],
    );
    for (const { node, response } of answers) if (!response && !signal.aborted) unreachable.add(node);
    if (reports.length < answers.length) return undefined;
    const differing = differingPartitions(plan, reports, bucket.id);
    windows.push({ plan, differing, reports, mergedFiles: [], isLast: true });
    remaining = differing;
  }
  return layout() === layoutAtStart ? { windows, remaining: remaining ?? new Set() } : undefined;
}

/**
 * The request allows a scan of only one record. A node without counters therefore stops at once, and reports that it
 * stopped.
 *
 * @param parts for each partition, what the node is to send: a `ScanPart`, such as a digest or a count
 */
function requestFor(bucket: number, parts: Uint8Array): ScanWindowRequest {
  return { bucket, prefix: "", after: "", until: "", limit: 1, parts, sizeMin: 0, sizeMax: undefined };
}
