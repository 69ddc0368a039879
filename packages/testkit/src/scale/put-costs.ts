/** How many messages a write of a large file takes in simulated clusters. */
import { SimulatedCluster } from "../system/cluster/simulated-cluster.js";
import { World } from "../system/world/world.js";
import { type Cost, growth, shared } from "./cost.js";

/** What idle nodes send, too. */
const idleCalls = /\/(Heartbeat|WatchLayout|ReadClock|CompareDigests|CompareChunks)$/;

/** Long enough for a write's KEEPs and their confirmations. */
const settleMs = 2000;

/** One write every 50 ms keeps all nodes voting. */
const pauseMs = 50;

const basis = "count, simulator";
const clusters = [12, 48].map((nodes) => ({
  label: `${nodes} nodes`,
  result: shared(() => countMessages(nodes, 100)),
}));
const settingsOf = (figure: keyof Messages) =>
  clusters.map(({ label, result }) => ({ label, measure: async () => (await result())[figure] }));

export const putCosts: readonly Cost[] = [
  ...growth({ name: "messages for a PUT of 1 MiB", basis, goal: 1.2 }, settingsOf("perPut")),
  ...growth(
    { name: "beside PUTs: witness messages a second and node", basis, goal: undefined },
    settingsOf("ofWitnesses"),
  ),
];

interface Messages {
  /** The average over writes of new files, with the client's messages. */
  readonly perPut: number;
  /** A node that votes informs its witnesses at a fixed pace, however many writes there are. */
  readonly ofWitnesses: number;
}

export function countMessages(nodes: number, puts: number): Promise<Messages> {
  const world = new World({ seed: 1 });
  const cluster = new SimulatedCluster({ world, nodes, superNode: { replicas: 3, initialNodes: nodes }, dataNode: {} });
  const scenario = async () => {
    await cluster.start();
    const { client } = await cluster.connect();
    await client.buckets.create("box");
    await world.sleep(3 * settleMs);
    const counts = { puts: 0, witnesses: 0 };
    cluster.network.observe = (path) => {
      if (path.endsWith("/Witness")) counts.witnesses += 1;
      else if (!idleCalls.test(path)) counts.puts += 1;
    };
    const startedAtMs = world.nowMs;
    const content = new Uint8Array(2 ** 20);
    for (let put = 0; put < puts; put += 1) {
      await Promise.all([client.put(`box/${put}`, content), world.sleep(pauseMs)]);
    }
    const ofWitnesses = (1000 * counts.witnesses) / nodes / (world.nowMs - startedAtMs);
    await world.sleep(settleMs);
    await client.close();
    return { perPut: counts.puts / puts, ofWitnesses };
  };
  return world.run(scenario());
}
