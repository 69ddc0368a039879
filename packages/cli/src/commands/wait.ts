import { invalidArgument, nodesText, pause, QuorumError } from "@quorumfs/core";
import type { ClusterStatus, NodeInfo } from "@quorumfs/client";
import { emptyDownNodes, type Obstacle, obstaclesOf } from "@quorumfs/diagnostics";
import { describeCoding } from "@quorumfs/diagnostics";
import { command } from "../command.js";
import type { Context } from "../context.js";

const pollEveryMs = 1000;
// Long enough for a busy SuperNode, and short enough to notice a restart quickly.
const pollTimeoutMs = 5000;
// A restarted node still shows its old state until its next heartbeat, half a second later.
const pollsInARow = 2;
// How old a report of a DataNode may be.
const reportAgeMsMax = 2000;

type Poll =
  | { readonly kind: "waiting"; readonly obstacles: readonly Obstacle[]; readonly cause?: QuorumError }
  | { readonly kind: "in_sync"; readonly nodes: readonly NodeInfo[]; readonly gone: readonly NodeInfo[] };

export const wait = command({
  names: ["wait"],
  operands: "",
  shape: "--in-sync",
  describe: "Wait until every DataNode is up and in sync",
  details: `For scripts that restart one machine after another. Waits for up to --timeout, even while the SuperNode is down, and says
what it is waiting for. DataNodes that are down and hold no files, like one whose disk was replaced, do not count.
Exit codes: 0 all are in sync, 4 timed out and some are not, 5 timed out and the SuperNode does not answer.`,
  options: {
    "in-sync": {
      type: "boolean",
      default: false,
      describe: "Wait until all DataNodes are up and in sync, and no files are being moved, converted or repaired",
    },
  },
  canBeSilent: true,
  examples: [["$0 wait --in-sync --timeout 1h", "After a restart or a layout change"]],
  async run({ values }, context) {
    if (!values["in-sync"]) throw invalidArgument("missing condition; use quorumfs wait --in-sync");
    const { clock, config, printer, stopping } = context;
    const untilMs = clock.nowMs() + config.timeoutMs;
    let lastReported = "";
    let inSyncPolls = 0;
    const conversions = { sinceMs: clock.nowMs() };
    while (!stopping.aborted) {
      // Give the last poll time for an answer too, or a healthy SuperNode would be blamed.
      const result = await poll(
        context,
        conversions,
        Math.max(pollEveryMs, Math.min(pollTimeoutMs, untilMs - clock.nowMs())),
      );
      inSyncPolls = result.kind === "in_sync" ? inSyncPolls + 1 : 0;
      if (result.kind === "in_sync") {
        const nodes = result.nodes.map(({ id }) => id);
        if (inSyncPolls >= pollsInARow) return printer.one({ inSync: true, nodes }, inSyncText(result));
      } else {
        const text = result.obstacles.map(({ what }) => what).join("; ");
        if (text !== lastReported) printer.note(`quorumfs: waiting: ${obstaclesText(result.obstacles)}`);
        lastReported = text;
        if (clock.nowMs() >= untilMs) throw timeoutError(result.obstacles, result.cause);
      }
      await pause(clock, pollEveryMs, stopping);
    }
  },
});

/** @param conversions those that began after this time are left out, because constant writes never end them all */
async function poll(context: Context, conversions: { sinceMs: number }, timeoutMs: number): Promise<Poll> {
  const call = { timeoutMs, signal: context.signal };
  try {
    const cluster = await context.cluster();
    const status = await cluster.status(call);
    const goneList = await emptyDownNodes(cluster, status, call);
    const countedNodes = status.nodes.filter((node) => !goneList.includes(node));
    if (status.change || status.coding?.scanning) conversions.sinceMs = context.clock.nowMs();
    const obstacles = [
      ...obstaclesOf(countedNodes),
      ...changeObstacle(status),
      ...codingObstacle(status, context.clock.nowMs() - conversions.sinceMs),
    ];
    if (obstacles.length > 0) return { kind: "waiting", obstacles };
    if (!status.ready) return { kind: "waiting", obstacles: [{ what: status.condition }] };
    return { kind: "in_sync", nodes: countedNodes, gone: goneList };
  } catch (thrown) {
    const cause = QuorumError.from(thrown);
    if (!cause.retryable) throw cause;
    return { kind: "waiting", obstacles: [{ what: "the SuperNode does not answer" }], cause };
  }
}

function changeObstacle({ change }: ClusterStatus): readonly Obstacle[] {
  if (!change) return [];
  return [{ what: "files are being moved", detail: `${change.movesDone} of ${change.movesTotal} partitions done` }];
}

/** Chunks that are only waiting for their bucket's `--after` delay are fully protected, so they are no obstacle. */
function codingObstacle({ coding, nodes }: ClusterStatus, waitedMs: number): readonly Obstacle[] {
  if (!coding) return [];
  const { scanning, degraded, convertingBytes, leavingBytes, backlogMs = Infinity } = coding;
  const detail = describeCoding({ ...coding, scanning: false, waitingBytes: 0 }).join(", ");
  if (degraded.length > 0) return [{ what: "shards need repair", detail }];
  if (convertingBytes + leavingBytes > 0 && backlogMs + reportAgeMsMax > waitedMs)
    return [{ what: "chunks are being converted", detail }];
  const hasAllReports = !scanning && nodes.every(({ load }) => !load || load.coding);
  return hasAllReports ? [] : [{ what: "DataNodes are checking their chunks" }];
}

function obstaclesText(obstacles: readonly Obstacle[]): string {
  return obstacles.map(({ what, detail }) => (detail === undefined ? what : `${what} (${detail})`)).join("; ");
}

function inSyncText({ nodes, gone }: Poll & { kind: "in_sync" }): string {
  const goneText =
    gone.length === 0 ? "" : `; not counted, because they are down and hold no files: ${nodesText(gone)}`;
  return `up and in sync: ${nodesText(nodes)}${goneText}`;
}

function timeoutError(obstacles: readonly Obstacle[], cause: QuorumError | undefined): QuorumError {
  const message = `timed out before all DataNodes were in sync: ${cause ? cause.message : obstaclesText(obstacles)}`;
  return new QuorumError({ code: cause ? "unavailable" : "precondition_failed", message, cause });
}
