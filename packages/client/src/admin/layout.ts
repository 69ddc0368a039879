import { assignmentsOf, completeQuorum, type Clock, invalidArgument, QuorumError, type Random } from "@quorumfs/core";
import { AdminServiceService } from "@quorumfs/proto";
import type { ControlPlane } from "../cluster/control-plane.js";
import { noSuperNodeError } from "../cluster/control-plane.js";
import { hasEnded, type LayoutChange, type NodeChange } from "../model/layout.js";
import { fromNodeChange, toLayoutChange, toLayoutInfo, toLayoutPlan } from "../model/layout.js";
import { toCallOptions } from "../operation/call-options.js";
import type { OperationOptions } from "../options.js";
import type { Layout } from "../quorumfs.js";
import { backoffMs } from "../retry/backoff.js";
import { required } from "../model/required.js";

export interface LayoutOptions {
  readonly nodeCount: () => number;
  readonly control: ControlPlane;
  readonly clock: Clock;
  readonly random: Random;
}

/** Layout administration, served by the SuperNode. */
export function layoutOf(options: LayoutOptions): Layout {
  const { control } = options;
  const layout: Layout = {
    hasSingleNode: () => options.nodeCount() === 1,
    show: async (call = {}) => toLayoutInfo(await control.ask(AdminServiceService.getLayout, {}, toCallOptions(call))),
    partitions: async (call = {}) => {
      const { cluster } = await control.ask(AdminServiceService.getStatus, {}, toCallOptions(call));
      return assignmentsOf(cluster?.layout).map(({ nodes, joining }) => ({ nodes, joining }));
    },
    plan: async (changes = [], call = {}) => {
      const { replicas } = call;
      // Called only because it throws for an invalid N.
      if (replicas !== undefined) completeQuorum({ replicas });
      const request = { changes: changes.map(checkNodeChange), replicas };
      const { plan } = await control.ask(AdminServiceService.planLayout, request, toCallOptions(call));
      return toLayoutPlan(required(plan, "plan"));
    },
    apply: async (changes = [], call = {}) => {
      const { baseLayout = 0, replicas } = call;
      if (!Number.isSafeInteger(baseLayout) || baseLayout < 0)
        throw invalidArgument(`${baseLayout} is not the number of a layout`);
      if (replicas !== undefined) completeQuorum({ replicas });
      const request = { changes: changes.map(checkNodeChange), baseLayout, replicas };
      const { change } = await control.command(AdminServiceService.applyLayout, request, {
        title: "the layout change",
        ...toCallOptions(call),
      });
      return change && toLayoutChange(change);
    },
    stop: async (call = {}) => {
      const title = "stopping the layout change";
      const { change } = await control.command(AdminServiceService.stopLayout, {}, { title, ...toCallOptions(call) });
      return change && toLayoutChange(change);
    },
    history: async (call = {}) => {
      const { changes } = await control.ask(AdminServiceService.listLayoutChanges, {}, toCallOptions(call));
      return changes.map(toLayoutChange);
    },
    watch: (call = {}) => watchChange({ ...options, layout, call }),
    drain: (node, call) => layout.apply([{ node, role: "draining" }], call),
    activate: (node, call) => layout.apply([{ node, role: "active" }], call),
    remove: (node, { lost = false, ...call } = {}) => layout.apply([{ node, role: lost ? "lost" : "leaving" }], call),
    replace: (node, replacedBy, { lost = false, ...call } = {}) =>
      layout.apply([{ node, role: lost ? "lost" : "leaving", replacedBy }], call),
  };
  return layout;
}

/** 0 means "no node" on the wire. */
function checkNodeChange(change: NodeChange) {
  for (const id of [change.node, ...(change.replacedBy === undefined ? [] : [change.replacedBy])]) {
    if (!Number.isInteger(id) || id < 1 || id > 0xffff_ffff) throw invalidArgument(`${id} is not the id of a DataNode`);
  }
  if (change.replacedBy === change.node) throw invalidArgument(`node ${change.node} cannot be replaced by itself`);
  return fromNodeChange(change);
}

/** Survives SuperNode restarts, as the change itself does. */
async function* watchChange(
  options: LayoutOptions & { readonly layout: Layout; readonly call: OperationOptions },
): AsyncGenerator<LayoutChange, void, undefined> {
  const { control, clock, random, layout, call } = options;
  const { timeoutMs, signal } = toCallOptions(call);
  const streamOptions = signal ? { signal } : {};
  let lastChange: LayoutChange | undefined;
  let lastMessageAtMs = clock.nowMs();
  for (let round = 1; ; round += 1) {
    const { channel } = control;
    try {
      for await (const { change } of channel.serverStream(AdminServiceService.watchLayoutChange, {}, streamOptions)) {
        round = 0;
        lastMessageAtMs = clock.nowMs();
        lastChange = toLayoutChange(required(change, "change"));
        yield lastChange;
        if (hasEnded(lastChange)) return;
      }
      // Either no change was in progress, or it ended while we were disconnected.
      if (lastChange) yield* await outcomeOf(lastChange, layout, call);
      return;
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      if (error.code !== "unavailable") throw error;
      if (clock.nowMs() - lastMessageAtMs >= timeoutMs) throw noSuperNodeError([channel.address], error);
    }
    await new Promise<void>((resolve) => void clock.after(backoffMs(Math.max(1, round), random), resolve));
  }
}

async function outcomeOf(
  lastChange: LayoutChange,
  layout: Layout,
  call: OperationOptions,
): Promise<readonly LayoutChange[]> {
  return (await layout.history(call)).filter(({ id }) => id === lastChange.id);
}
