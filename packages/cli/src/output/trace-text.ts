/** Formats an operation's trace: one line per step, with the elapsed time and who reported it. */
import type { OperationTrace, TraceStep } from "@quorumfs/core";
import { ballotText } from "./explanation-text.js";
import { printable } from "./wording.js";

const timeWidth = 9;
const reporterWidth = 12;

export function traceText({ operationId, steps, leftOut }: OperationTrace): string {
  return [
    `request ${operationId}`,
    ...[...steps].sort((a, b) => a.atMs - b.atMs).map(lineOf),
    ...(leftOut === 0 ? [] : [`  and ${leftOut} more ${leftOut === 1 ? "step" : "steps"}`]),
  ].join("\n");
}

function lineOf(step: TraceStep): string {
  const { atMs, coordinator } = step;
  const time = `${atMs.toFixed(1)} ms`.padStart(timeWidth + 3);
  const reporter = (coordinator === undefined ? "client" : `DataNode ${coordinator}`).padEnd(reporterWidth);
  return `${time}  ${reporter}  ${printable(stepText(step))}`;
}

function stepText({ kind, node, tookMs, ballot, detail }: TraceStep): string {
  const nodeSuffix = node === undefined ? "" : ` ${node}`;
  const took = `${tookMs.toFixed(1)} ms`;
  const detailSuffix = detail === "" ? "" : `: ${detail}`;
  switch (kind) {
    case "attempt":
      return `asks DataNode${nodeSuffix}${detailSuffix}`;
    case "admitted":
      return "admitted";
    case "queued":
      return `waited ${took} for its turn${detail === "" ? "" : `, ${detail}`}`;
    case "round":
      return `round of ${detail}${ballot ? `, ballot ${ballotText(ballot)}` : ""}`;
    case "asked":
      return `  asks replica${nodeSuffix}`;
    case "answered":
      // Without a detail, it is the coordinator's answer to the client; with one, a replica's to the coordinator.
      return detail === ""
        ? `DataNode${nodeSuffix} answered after ${took}`
        : `  replica${nodeSuffix} after ${took}${detailSuffix}${ballot ? `, ballot ${ballotText(ballot)}` : ""}`;
    case "nacked":
      return `  replica${nodeSuffix} refused after ${took}${detailSuffix}`;
    case "failed":
      return `  no valid answer from replica${nodeSuffix} after ${took}${detailSuffix}`;
    case "hedged":
      return `hedge${nodeSuffix}${detailSuffix}`;
    case "waited":
      return `waited ${took}${detail === "" ? "" : ` ${detail}`}`;
    case "transfer":
      return `${detail}, in ${took}`;
    case "decided":
      return `${detail}, after ${took}`;
  }
}
