import { expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { CliBench } from "@quorumfs/test-support/cli";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { MemoryCluster } from "../fakes/memory-cluster.js";

const yes = { nodes: [1, 4], risks: [], absent: [], downSuperNodes: [] };
const notYet = {
  ...yes,
  risks: [{ to: "reads", what: "the quorum of 9 partitions", isLasting: false }],
  absent: [{ node: 5, state: "behind" }],
};
const coding = { ...yes, risks: [{ to: "reads", what: "shards that may not be in their places yet" }] };
const never = { ...yes, risks: [{ to: "superNodes", what: "the majority of the SuperNodes", isLasting: true }] };
const unknown = new QuorumError({ code: "unavailable", message: "no SuperNode answers" });

/** @param answers one for each question; the last one repeats */
async function mayStop(flags: string, ...answers: object[]) {
  const ask = async () => {
    const answer = answers.length > 1 ? answers.shift() : answers[0];
    if (answer instanceof QuorumError) throw answer;
    return answer;
  };
  const cluster = Object.defineProperty(new MemoryCluster(), "checkup", { value: { mayStop: ask } });
  const state = (id: number) => (id === 5 && answers[0]?.absent?.[0]?.state === "down" ? "down" : "up");
  const nodes = [1, 4, 5].map((id) => ({
    id,
    address: `n${id}:7001`,
    role: "active",
    state: state(id),
    stateSince: new Date(0),
  }));
  const layout = { partitions: [{ nodes: [1, 4, 5], joining: [] }] };
  cluster.nodes = async () => nodes;
  cluster.layout.placement = async () => ({ replicas: 3, nodes, layout, buckets: [] });
  const [bench, clock] = [new CliBench(cluster), new VirtualClock()];
  const running = bench.run(["node", "may-stop", ...flags.split(" ")], { clock, connectTo: async () => cluster });
  return clock.settle(running).finally(() => bench.close());
}

test.each([
  ["--zone a", [yes], 0],
  ["--zone a", [notYet, yes], 4],
  ["--zone a", [coding, coding, yes], 0],
  ["--zone a", [coding], 4],
  ["--zone a", [unknown, yes], 5],
  ["--zone a --wait --timeout 5s", [notYet], 4],
  ["--zone a --wait --timeout 5s", [notYet, unknown], 5],
  ["--zone a --wait", [never, yes], 4],
  ["--zone a --files-only", [never], 0],
  ["--zone a --files-only", [notYet], 4],
  ["--zone a --zone b", [yes], 2],
])("node may-stop %s tells by its exit code (%#)", async (flags, answers, code) => {
  expect(await mayStop(flags, ...answers)).toMatchObject({ code });
});

test("--wait reports each reason once, and ends with the yes", async () => {
  expect(await mayStop("n1 n4 --wait", unknown, notYet, notYet, yes)).toEqual({
    code: 0,
    out: "yes: DataNodes 1, 4 on n1, n4 may stop\n",
    err:
      "quorumfs: waiting: cannot tell: no SuperNode answers\n" +
      "quorumfs: waiting: stopping would take the quorum of 9 partitions; not in sync: DataNode 5 on n5\n",
  });
});

test("a no names the machine that is down, and the same next step as status", async () => {
  const { err } = await mayStop("n1", { ...notYet, absent: [{ node: 5, state: "down" }] });
  expect(err).toContain("; down: DataNode 5 on n5; next step: bring back DataNode 5 on n5");
});
