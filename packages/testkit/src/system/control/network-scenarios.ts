/** Scenarios with lasting faults of hosts, each of which runs a SuperNode, a DataNode and a client. */
import type { QuorumFs } from "@quorumfs/client";
import { assert, QuorumError } from "@quorumfs/core";
import { ControlServiceService, type ControlVoteRequest } from "@quorumfs/proto";
import type { ControlBed, OnMachine, Server } from "./control-bed.js";

/** From this long after a fault has begun or ended, everything must work on each host that can call a majority. */
const settleMs = 15_000;

interface Host {
  readonly superNode: Server;
  readonly dataNode: ControlBed["cluster"]["dataNodes"][number] | undefined;
  readonly client: QuorumFs;
  readonly parts: readonly OnMachine[];
}

/** @returns whether the sick host can still call a majority */
type HostFault = (bed: ControlBed, sick: Host, other: Host) => boolean;

const outside = (bed: ControlBed, { parts }: Host) => bed.allParties.filter((party) => !parts.includes(party));

const hostFaults: Readonly<Record<string, HostFault>> = {
  "machine off": (bed, { superNode, dataNode }) => {
    bed.kill(superNode);
    dataNode?.hold(Infinity);
    dataNode?.kill("power");
    return false;
  },
  "link cut": (bed, sick, other) => {
    bed.cut(sick.parts, [...other.parts]);
    return true;
  },
  "inbound refused": (bed, sick) => {
    bed.refuse(outside(bed, sick), sick.parts, bed.random.pick(["reject", "drop"] as const));
    return true;
  },
  "outbound refused": (bed, sick) => {
    bed.refuse(sick.parts, outside(bed, sick), bed.random.pick(["reject", "drop"] as const));
    return false;
  },
};

/** Each fault hits one of three or five hosts, mostly the leader's. Features are first used during the first fault. */
export async function sickHost(bed: ControlBed, seed: number): Promise<void> {
  const { world, random, coverage } = bed;
  const hosts = await startHosts(bed, seed % 2 === 0 ? 5 : 3);
  const faults = Object.entries(hostFaults);
  const first = random.below(faults.length);
  for (const [name, fault] of [...faults.slice(first), ...faults.slice(0, first)]) {
    const leader = await bed.leader();
    const sick = random.pick(random.chance(0.6) ? hosts.filter(({ superNode }) => superNode === leader) : hosts);
    const others = hosts.filter((host) => host !== sick);
    coverage.count(`fault: ${name}`);
    world.log(() => `${name}: the host of ${sick.superNode.machine.name}`);
    const working = fault(bed, sick, random.pick(others)) ? hosts : others;
    await world.sleep(settleMs);
    await useFeatures(bed, working, `during "${name}"`);
    bed.healNetwork();
    sick.superNode.release();
    sick.dataNode?.release();
    await world.sleep(settleMs);
    await useFeatures(bed, [sick], `after "${name}"`);
  }
}

/** The link between the leader's host and another is cut. Both still reach the third. */
export async function cutLink(bed: ControlBed): Promise<void> {
  const [leading, cut] = await startHosts(bed, 3);
  assert(leading !== undefined && cut !== undefined, "there are three hosts");
  let keyCount = 0;
  const watching = new AbortController();
  const watch = async (): Promise<void> => {
    for await (const { credentials } of cut.client.keys.watch({ signal: watching.signal }))
      keyCount = credentials.length;
  };
  await bed.client.keys.create("old", { allow: ["all:*"] });
  void bed.attempt("watch keys", watch());
  await bed.until("the key has arrived", () => keyCount === 1);
  bed.cut(leading.parts, [...cut.parts]);
  await bed.client.keys.delete("old");
  await bed.until("the key is deleted behind the cut link", () => keyCount === 0, 4000);
  watching.abort();
  await bed.world.sleep(3000);
  // With this durability, it needs the heartbeats of all DataNodes, and a call from the leader to each.
  await cut.client.buckets.create("brief", { durability: "memory" });
  await cut.client.buckets.delete("brief");
  await bed.world.sleep(settleMs - 3000);
  await useFeatures(bed, [leading, cut], "behind the cut link");
  assert(!bed.cluster.logs.counts.has("supernode.stepped-down"), "a working leader was deposed");
}

/** The leader can call everybody, but nobody can call it. */
export async function closedPort(bed: ControlBed, seed: number): Promise<void> {
  const { world } = bed;
  const [closed, ...others] = await bed.startThree();
  const how = seed % 2 === 0 ? "reject" : "drop";
  bed.refuse([others[0]], [closed], how);
  await world.sleep(10_000);
  assert(!bed.cluster.logs.counts.has("supernode.stepped-down"), "a leader that a majority can call was deposed");
  bed.refuse(bed.allParties, [closed], how);
  await bed.until("the leader that nobody can call steps down", () => !closed.running?.isLeader, 10_000);
  await bed.createBucket();
  const successor = await bed.leader();
  bed.kill(successor, "killed");
  for (let check = 0; check < 50; check += 1) {
    await world.sleep(100);
    assert(!closed.running?.isLeader, "a SuperNode that nobody can call was elected again");
  }
  successor.release();
  await bed.createBucket();
}

/** A follower loses its connection to the leader after it has passed a change on. */
export async function lostAnswer(bed: ControlBed): Promise<void> {
  const [leader, ...others] = await bed.startThree();
  const caller = await bed.addClient();
  bed.cut([caller], [leader]);
  await caller.client.keys.list();
  bed.onMessage = (path, message) => {
    const step = path === ControlServiceService.controlVote.path && (message as ControlVoteRequest).step;
    if (!step || step.$case !== "accept" || !step.value.rows.some(({ table }) => table.includes("key"))) return;
    bed.onMessage = () => undefined;
    bed.refuse(others, [leader], "reject");
    bed.cluster.network.refuseNothing();
  };
  const outcome = await caller.client.keys.create("once", { allow: ["all:*"] }).then(
    () => "done",
    (thrown: unknown) => QuorumError.from(thrown).code,
  );
  assert(outcome === "unknown_outcome", `a change whose answer was lost ended as ${outcome}`);
}

/** A host falls silent: first its DataNode, and then the leader, before that has found the DataNode down. */
export async function suspectAtTakeover(bed: ControlBed): Promise<void> {
  const [leader] = await bed.startThree();
  const nodeThatIs = async (wanted: string) => (await bed.client.status()).nodes.find(({ state }) => state === wanted);
  bed.cut(bed.cluster.dataNodes.slice(0, 1));
  while (!(await nodeThatIs("suspect"))) await bed.world.sleep(50);
  // The leader stores that meanwhile.
  await bed.createBucket();
  bed.kill(leader);
  await bed.world.sleep(settleMs);
  assert((await nodeThatIs("down"))?.fault !== undefined, "the silent DataNode is down without a reason");
}

/** @returns the leader's host first. With five, the last has no DataNode. */
async function startHosts(bed: ControlBed, count: number): Promise<readonly Host[]> {
  await bed.start(count);
  const hosts: Host[] = [];
  for (const [index, superNode] of bed.superNodes.entries()) {
    const [dataNode, caller] = [bed.cluster.dataNodes[index], await bed.addClient()];
    hosts.push({
      superNode,
      dataNode,
      client: caller.client,
      parts: [superNode, caller, ...(dataNode ? [dataNode] : [])],
    });
  }
  return hosts;
}

async function useFeatures(bed: ControlBed, hosts: readonly Host[], when: string): Promise<void> {
  for (const { client, superNode } of hosts) {
    try {
      const bucket = await bed.ledger.create((name) => client.buckets.create(name));
      await client.buckets.setSettings(bucket, { versioning: "enabled", quotaBytes: 2 ** 20 });
      await client.put(`${bucket}/file`, when);
      await client.snapshots.create(bucket);
      for (const reader of hosts) await reader.client.stat(`${bucket}/file`);
      await client.put(`${bucket}/file`, "after the snapshot");
      assert((await client.state({ bucket }).totals()).files === 1, "a state query has missed a file");
      await client.keys.create(bucket, { allow: [`read:${bucket}`] });
      await client.keys.delete(bucket);
    } catch (cause) {
      throw new Error(`${when}, a call failed beside ${superNode.machine.name}: ${String(cause)}`, { cause });
    }
  }
}
