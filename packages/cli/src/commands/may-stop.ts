import type { NodeInfo, StopRisk, StopVerdict } from "@quorumfs/client";
import { nodesText, pause, QuorumError } from "@quorumfs/core";
import { nextStepOf } from "@quorumfs/diagnostics";
import { command } from "../command.js";
import type { Context } from "../context.js";

const pollEveryMs = 1000;
/** Long enough for a busy SuperNode, and short enough to notice a new leader quickly. */
const pollTimeoutMs = 5000;

/** Under constant writes, one look cannot tell new files that are being coded from shards that move. A few can. */
const watchMs = 8000;

const absences = { down: "down", silent: "not answering", behind: "not in sync" } as const;

interface Answer extends StopVerdict {
  /** All DataNodes, to tell their machines. */
  readonly members: readonly NodeInfo[];
  /** The same as in `status`. */
  readonly nextStep: string | undefined;
}

export const mayStop = command({
  names: ["may-stop"],
  operands: "[machine..]",
  shape: "[MACHINE...]",
  describe: "Ask whether all files stay available if machines or a zone stop now",
  details: `Name a machine by its name or address; an id means that one DataNode only. Without any, it asks whether any one machine may stop.
DataNodes that are down or not in sync count as stopped. The SuperNodes must keep their majority too. With --wait, it fails
at once if the answer would be no in a healthy cluster too.
Exit codes: 0 yes, 4 no, 5 not known, because no SuperNode answers.`,
  options: {
    zone: { type: "string", describe: "All machines of this zone" },
    wait: { type: "boolean", default: false, describe: "Wait for a yes, for up to --timeout" },
    "files-only": {
      type: "boolean",
      default: false,
      describe: "Accept that the SuperNodes lose their majority, so that buckets and keys cannot change meanwhile",
    },
  },
  canBeSilent: true,
  examples: [
    ["$0 node may-stop n1 n2", "May these two stop together?"],
    ["$0 node may-stop --zone a --wait --timeout 1h", "Before restarting a rack"],
  ],
  async run({ operands: machines, values }, context) {
    const { clock, config, printer, stopping } = context;
    const startMs = clock.nowMs();
    for (let lastReported = ""; !stopping.aborted; await pause(clock, pollEveryMs, stopping)) {
      const verdict = await ask(context, { machines, zone: values.zone });
      let refusal: QuorumError;
      if (verdict instanceof QuorumError) refusal = verdict;
      else {
        const risks = verdict.risks.filter(({ to }) => to !== "superNodes" || !values["files-only"]);
        const { nodes } = verdict;
        const who = nodes.length > 0 ? namesOf(nodes, verdict) : "any one machine";
        if (risks.length === 0) return printer.one({ mayStop: true, nodes }, `yes: ${who} may stop`);
        refusal = new QuorumError({ code: "precondition_failed", message: refusalText(verdict, risks) });
        if (risks.some(({ isLasting }) => isLasting)) throw refusal;
      }
      const isAllUp = "absent" in verdict && verdict.absent.length + verdict.downSuperNodes.length === 0;
      if (clock.nowMs() - startMs >= (values.wait ? config.timeoutMs : isAllUp ? watchMs : 0)) throw refusal;
      if (values.wait && refusal.message !== lastReported) printer.note(`quorumfs: waiting: ${refusal.message}`);
      lastReported = refusal.message;
    }
  },
});

/** @returns the error if asking again may help */
async function ask(
  context: Context,
  who: { readonly machines: readonly string[]; readonly zone: string | undefined },
): Promise<Answer | QuorumError> {
  const call = { timeoutMs: pollTimeoutMs, signal: context.signal };
  try {
    const cluster = await context.cluster();
    // This needs the right `observe`, without which the answer would leave out the buckets of others.
    await cluster.layout.show(call);
    const verdict = await cluster.checkup.mayStop({ ...call, ...who });
    const [status, placement] = await Promise.all([cluster.status(call), cluster.layout.placement(call)]);
    return { ...verdict, members: status.nodes, nextStep: nextStepOf(status, placement, context.clock.wallMs()) };
  } catch (thrown) {
    const cause = QuorumError.from(thrown);
    if (!cause.retryable) throw cause;
    return new QuorumError({ code: "unavailable", message: `cannot tell: ${cause.message}`, cause });
  }
}

function namesOf(ids: readonly number[], { members }: Answer): string {
  return nodesText(members.filter(({ id }) => ids.includes(id)));
}

function refusalText(answer: Answer, risks: readonly StopRisk[]): string {
  const { absent, downSuperNodes, nextStep } = answer;
  const cost = `stopping would take ${risks.map(({ what }) => what).join(", and ")}`;
  const lasting = risks.filter(({ isLasting }) => isLasting);
  if (lasting.length > 0) {
    const advice = lasting.every(({ to }) => to === "superNodes")
      ? "add --files-only to accept that"
      : "see quorumfs doctor";
    return `${cost}; waiting would not help: ${advice}`;
  }
  const nodes = [...Map.groupBy(absent, ({ state, isWaiting }) => (isWaiting ? "waiting" : absences[state]))].map(
    ([absence, group]) =>
      `${absence}: ${namesOf(
        group.map(({ node }) => node),
        answer,
      )}`,
  );
  const superNodes = downSuperNodes.map((address) => `down: SuperNode ${address}`);
  return [cost, ...nodes, ...superNodes, ...(nextStep ? [`next step: ${nextStep}`] : [])].join("; ");
}
