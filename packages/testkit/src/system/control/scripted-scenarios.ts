/**
 * Scenarios that each force one rare situation, in which a single protocol rule protects the cluster.
 *
 * After `server.kill()`, a server restarts by itself. After `bed.kill(server)`, it stays down until `server.start()` or
 * `server.release()`. `bed.cut` separates two groups, or isolates one group from everyone else. `bed.attempt` awaits an
 * operation that is allowed to fail.
 *
 * A scenario needs no assertion of its own: `bed.ledger` records every bucket whose creation was acknowledged, and
 * after each scenario the cluster is healed and checked against it.
 */
import { assert } from "@quorumfs/core";
import { AdminServiceService, ControlServiceService, type ControlVoteRequest } from "@quorumfs/proto";
import { superNodeAddress } from "../cluster/simulated-cluster.js";
import type { ControlBed, Server } from "./control-bed.js";

/** The follower that would take over first has missed a change when the leader dies. */
export async function laggard(bed: ControlBed): Promise<void> {
  const [leader, laggingFollower, other] = await bed.startThree();
  bed.kill(laggingFollower);
  await bed.createBucket();
  bed.kill(leader);
  await laggingFollower.start();
  // Both followers begin to wait for a leader at the same time.
  other.kill("killed");
  await other.start();
  await bed.createBucket();
}

/** All SuperNodes lose power right after an acknowledgement, and the leader stays down. */
export async function blackout(bed: ControlBed): Promise<void> {
  const [leader, ...others] = await bed.startThree();
  for (const { volume } of others) volume.syncMs = { min: 100, max: 100 };
  const name = await bed.createBucketAt(leader);
  for (const server of [leader, ...others]) bed.kill(server);
  for (const server of others) server.release();
  await bed.leader();
  await bed.ledger.verify(bed.client);
  assert((await bed.readEvents()).join().includes(`${name} was created`), "the event of a change was lost");
}

/** A paused leader resumes, and gets a request before it learns of its successor. */
export async function sleeper(bed: ControlBed): Promise<void> {
  const [leader, ...others] = await bed.startThree();
  leader.pause();
  bed.cut([leader], others);
  const name = await bed.createBucket();
  leader.resume();
  const answer = await bed.attempt("ask the deposed leader", bed.call(leader, AdminServiceService.listBuckets, {}));
  assert(!answer || answer.buckets.some((bucket) => bucket.name === name), "a deposed leader gave an outdated answer");
}

/** The leader dies after publishing many revisions that changed only DataNode health, and so were never stored. */
export async function fence(bed: ControlBed): Promise<void> {
  const [leader] = await bed.startThree();
  const revisionAt = async (server: Server) =>
    (await bed.call(server, AdminServiceService.getStatus, {})).cluster?.revision ?? 0;
  for (const node of bed.cluster.dataNodes) node.pause();
  await bed.world.sleep(3000);
  const revisionBefore = await revisionAt(leader);
  bed.kill(leader);
  assert((await revisionAt(await bed.leader())) > revisionBefore, "the revision did not grow across the takeover");
  for (const node of bed.cluster.dataNodes) node.resume();
}

/** One follower is cut off from a healthy leader. */
export async function outsider(bed: ControlBed): Promise<void> {
  const [leader, follower] = await bed.startThree();
  // Nothing is changed, so the follower stays up to date. Only the other follower's refusal stops it from taking over.
  for (let round = 0; round < 8; round += 1) {
    bed.cut([leader], [follower]);
    await bed.world.sleep(900);
    bed.healNetwork();
    await bed.world.sleep(1230);
  }
  assert(!bed.cluster.logs.counts.has("supernode.stepped-down"), "a working leader was deposed");
}

/** Whichever SuperNode leads has a congested link. Its timers are on time, so it asks for no grace. */
export async function congested(bed: ControlBed): Promise<void> {
  await bed.startThree();
  for (let round = 0; round < 10; round += 1) {
    bed.cut([await bed.leader()]);
    await bed.world.sleep(1500);
    bed.healNetwork();
    await bed.world.sleep(1000);
  }
  assert((bed.cluster.logs.counts.get("supernode.stepped-down") ?? 0) <= 5, "the elections did not back off");
}

/** The leader's process dies. The takeover must not wait for a timeout, nor make one commit per DataNode. */
export async function crash(bed: ControlBed): Promise<void> {
  const { world } = bed;
  const [leader, ...others] = await bed.startThree();
  await bed.createBucket();
  const writtenTables: string[] = [];
  bed.onMessage = (path, message) => {
    const step = path === ControlServiceService.controlVote.path && (message as ControlVoteRequest).step;
    if (step && step.$case === "accept") writtenTables.push(...step.value.rows.map(({ table }) => table));
  };
  bed.kill(leader, "killed");
  await world.sleep(600);
  assert(
    others.some(({ running }) => running?.isLeader),
    "the followers waited for a leader that was dead",
  );
  await world.sleep(1000);
  assert(!writtenTables.includes("members"), "DataNodes that had not changed were stored again");
}

/** Two SuperNodes have stored a change. One of them is restored from an older backup while the other is down. */
export async function backup(bed: ControlBed): Promise<void> {
  const [leader, restored, other] = await bed.startThree();
  const copy = restored.volume.snapshot();
  await bed.world.sleep(3000);
  bed.kill(other);
  await bed.createBucket();
  bed.kill(leader);
  restored.kill("power");
  restored.volume.restore(copy);
  other.release();
  await bed.world.sleep(4000);
  await bed.attempt("list buckets", bed.ledger.verify(bed.client));
}

/** During a replacement, the network splits into a majority of the old voters and a majority of the new ones. */
export async function split(bed: ControlBed): Promise<void> {
  const [leader, staying, old] = await bed.startThree();
  const spare = await bed.join({ spare: true });
  await bed.world.sleep(300);
  leader.volume.syncMs = { min: 100, max: 100 };
  const addresses = { old: superNodeAddress(old), by: superNodeAddress(spare) };
  const replacing = bed.attempt("replacement", bed.client.superNodes.replace(addresses));
  await bed.world.sleep(50);
  bed.cut([leader, spare], [staying, old]);
  await bed.world.sleep(1500);
  for (const server of [leader, staying, old]) await bed.attempt("create bucket", bed.createBucketAt(server));
  await replacing;
}

/** The leader dies after a change has reached a follower, and the client retries the change. */
export async function retry(bed: ControlBed): Promise<void> {
  const [leader] = await bed.startThree();
  bed.onMessage = (path, message) => {
    const step = path === ControlServiceService.controlVote.path && (message as ControlVoteRequest).step;
    if (step && step.$case === "accept" && step.value.rows.some(({ table }) => table === "buckets")) bed.kill(leader);
  };
  await bed.createBucket();
  bed.onMessage = () => undefined;
  assert(!leader.isAlive, "the leader should have been killed");
}

/**
 * The first SuperNode loses its disk, and is restarted with its original flags, without --join. It thus founds a new,
 * empty cluster at a member's address, and must shut down for good once it hears from the real group.
 */
export async function founder(bed: ControlBed): Promise<void> {
  const [first] = await bed.startThree();
  await bed.world.sleep(500);
  first.kill("power");
  first.volume.lose();
  await bed.until("its empty cluster has ended", () => first.hasLeft, 5000);
  await bed.client.superNodes.remove(superNodeAddress(first));
}

/**
 * An operator rebuilds a SuperNode from the DataNodes (`--reseed-from`): first while the group still works, which must
 * fail, and then while its majority is unreachable. The flags stay set, and the old majority later comes back.
 */
export async function recovery(bed: ControlBed): Promise<void> {
  const { cluster, world } = bed;
  const [first, second, survivor] = await bed.startThree();
  const reseedFrom = cluster.dataNodes.flatMap(({ running }) => running?.address ?? []);
  const reseed = async (server: Server): Promise<boolean> => {
    bed.kill(server);
    cluster.flags.set(server.machine, { reseedFrom, generation: 2 });
    await server.start();
    return server.running?.isLeader ?? false;
  };
  assert(!(await reseed(survivor)), "a second group was founded beside a working one");
  // In half of the runs, the survivor misses a change that the DataNodes have seen.
  if (bed.random.chance(0.5)) await bed.createBucket();
  await world.sleep(100);
  bed.cut([first, second]);
  assert(await reseed(survivor), "the recovery failed");
  await bed.createBucket();
  await world.sleep(3000);

  bed.kill(survivor);
  const rival = cluster.addSuperNode();
  bed.cut([first, second]);
  assert(!(await reseed(rival)), "one generation was founded twice");
  bed.healNetwork();
  await world.sleep(1000);
  await bed.attempt("change with only the old group", bed.createBucket());
  await survivor.start();
  await bed.until("the former leader has left", () => first.hasLeft, 10_000);

  await bed.join({ join: [superNodeAddress(survivor)] });
  await bed.join({ join: [superNodeAddress(survivor)] });
  assert(!(await reseed(survivor)) && survivor.running !== undefined, "flags that were left set changed the cluster");
}
