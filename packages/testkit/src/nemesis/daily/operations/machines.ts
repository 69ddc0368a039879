/** Clean restarts, and volumes that fill up. */
import { fillVolume, freeVolume } from "../../adapters/volumes.js";
import { type Server, volumeBytes } from "../adapters/cluster.js";
import { checkContents } from "../checks/contents.js";
import { checkDoctorIsContent, doctorOverlooks } from "../checks/doctor.js";
import { spaceProblems } from "../checks/space.js";
import { expectThat, failureText } from "../expect.js";
import type { Bucket } from "../model.js";
import { mebibyte, type User } from "../user.js";
import { createBucket, deleteBucket } from "./buckets.js";
import { get, purgeAny, put, remove } from "./objects.js";
import { restoreSnapshot } from "./snapshots.js";

/** Any other machines go on serving meanwhile. */
export async function restartOne(user: User): Promise<void> {
  const server = user.random.pick(user.servers);
  await stop(user, [server]);
  const hasOthers = user.servers.length > 1;
  await user.eventually(() => doctorOverlooks(user, hasOthers ? "nodes" : "supernode"));
  if (hasOthers) for (const operation of [put, remove, put, purgeAny, get]) await operation(user);
  await start(user, [server]);
}

/** Right after a write and a delete, whose cleanup is still owed. */
export async function restartAll(user: User): Promise<void> {
  await put(user);
  await remove(user);
  await stop(user, user.servers);
  await start(user, user.servers);
}

export async function stop(user: User, servers: readonly Server[]): Promise<void> {
  user.note(`stopping ${servers.map(({ name }) => name).join(", ")}`);
  await Promise.all(servers.map((server) => server.stop()));
}

export async function start(user: User, servers: readonly Server[]): Promise<void> {
  user.note(`starting ${servers.map(({ name }) => name).join(", ")}`);
  await Promise.all(servers.map((server) => server.start()));
  await untilReady(user);
}

export async function untilReady(user: User, servers = user.servers): Promise<void> {
  for (const server of servers)
    await user.eventually(async () => ((await server.isReady()) ? [] : [`${server.name} is not ready`]));
}

/** Another program takes none, most or all of the free space, and uploads take the rest. Then both give it back. */
export async function fillDisks(user: User): Promise<void> {
  const leftBytes = user.random.pick([volumeBytes, 32 * mebibyte, 0]);
  const bucket = await createBucket(user, "filler");
  user.note(`another program leaves at most ${leftBytes} bytes free`);
  for (const { volume } of user.servers) await fillVolume(volume, leftBytes);
  await user.eventually(async () => {
    while (await addFile(user, bucket))
      expectThat(bucket.heldBytes() < volumeBytes, "more was acknowledged than a volume holds");
    return [...(await doctorOverlooks(user, "space", "error")), ...(await spaceProblems(user, { isFull: true }))];
  });
  for (const operation of [get, remove, purgeAny, get]) await operation(user);
  await restoreSnapshot(
    user,
    user.bucket((one) => one !== bucket),
  );
  await checkContents(user);

  user.note("making room");
  await deleteBucket(user, bucket);
  for (const { volume } of user.servers) await freeVolume(volume);
  await checkDoctorIsContent(user);
  await put(user, { size: 8 * mebibyte });
}

/** @returns false if the storage is full */
async function addFile(user: User, bucket: Bucket): Promise<boolean> {
  const key = `file-${bucket.histories.size}`;
  const failure = await put(user, { bucket, key, size: 4 * mebibyte }).then(() => undefined, failureText);
  if (failure === undefined) return true;
  expectThat(failure.startsWith("507 XMinioStorageFull"), failure);
  // Machines may fill up in the middle of a vote. S3 has no code for the unknown outcome, so the message tells.
  if (user.servers.length > 1 && failure.includes("may or may not")) await remove(user, { bucket, key });
  return false;
}
