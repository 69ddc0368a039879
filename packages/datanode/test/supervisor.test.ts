import { describe, expect, it } from "@jest/globals";
import { QuorumError, silentLog, type StoreFault } from "@quorumfs/core";
import { turnUntil } from "@quorumfs/test-support/fakes";
import { type EarlierRuns, type NodeRun, type RunEnd, superviseNode } from "../src/supervisor.js";

const faulty = (storeFault: StoreFault): QuorumError =>
  new QuorumError({ code: "permission_denied", message: storeFault, details: { storeFault } });

/** Scripts successive runs. An error in the script is a start that fails. */
function runs(...script: readonly ("runs" | QuorumError)[]) {
  const steps: string[] = [];
  const ends: ((ending: RunEnd) => void)[] = [];
  const begin = async ({ address }: EarlierRuns, signal: AbortSignal): Promise<NodeRun> => {
    const next = script[steps.filter((event) => event.startsWith("begin")).length];
    steps.push(`begin${address === undefined ? "" : ` at ${address}`}`);
    if (next instanceof QuorumError) throw next;
    if (next === undefined) {
      await new Promise((resolve) => void signal.addEventListener("abort", resolve));
      throw new QuorumError({ code: "cancelled", message: "stopped" });
    }
    const ended = new Promise<RunEnd>((resolve) => ends.push(resolve));
    return { address: "here:1", ended, close: async () => void steps.push("close") };
  };
  const setAside = (): string => {
    steps.push("set aside");
    return "set-aside-1";
  };
  const end = (ending: RunEnd): void => ends.at(-1)?.(ending);
  return { steps, end, start: () => superviseNode({ begin, setAside, log: silentLog }) };
}

describe("a supervised DataNode", () => {
  it("runs until it is closed", async () => {
    const { steps, start } = runs("runs");
    const node = await start();
    expect(node.address).toBe("here:1");
    await node.close();
    await node.ended;
    expect([...new Set(steps)]).toEqual(["begin", "close"]);
  });

  it.each(["rolled_back", "retired"] as const)(
    "sets aside a store that is %s, and starts with a new one",
    async (fault) => {
      const { steps, start } = runs(faulty(fault), "runs");
      const node = await start();
      expect(steps).toEqual(["begin", "set aside", "begin"]);
      await node.close();
    },
  );

  it.each(["foreign", "number_taken", "in_use"] as const)("a store that is %s is never set aside", async (fault) => {
    const { steps, start } = runs(faulty(fault));
    await expect(start()).rejects.toThrow(fault);
    expect(steps).toEqual(["begin"]);
  });

  it("restarts on the same address if its store is refused while it is serving", async () => {
    const { steps, start, end } = runs("runs", faulty("rolled_back"), "runs");
    const node = await start();
    end({ kind: "failed", error: faulty("rolled_back") });
    await turnUntil(() => steps.length === 5);
    expect(steps).toEqual(["begin", "close", "begin at here:1", "set aside", "begin at here:1"]);
    await node.close();
  });

  it("stops on any other failure", async () => {
    const { steps, start, end } = runs("runs");
    const node = await start();
    end({ kind: "failed", error: new QuorumError({ code: "internal", message: "the disk refused a write" }) });
    await expect(node.ended).rejects.toThrow("the disk refused a write");
    expect(steps).toEqual(["begin", "close"]);
  });

  it("stops cleanly after leaving the cluster as requested", async () => {
    const { start, end } = runs("runs");
    const node = await start();
    end({ kind: "left" });
    await node.ended;
  });

  it("gives up if new stores keep being refused", async () => {
    const fault = faulty("rolled_back");
    const { steps, start } = runs(fault, fault, fault, fault);
    await expect(start()).rejects.toThrow("rolled_back");
    expect(steps.filter((event) => event === "set aside")).toHaveLength(3);
  });

  it("can be closed while a restart is waiting", async () => {
    const { steps, start, end } = runs("runs");
    const node = await start();
    end({ kind: "failed", error: faulty("in_use") });
    await turnUntil(() => steps.includes("begin at here:1"));
    await node.close();
    await node.ended;
  });
});
