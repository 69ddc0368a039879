/**
 * The rotation of a named key, by an operator who mixes up the manual's steps, skips some, and restarts gateways with
 * old or wrong files. One thing is done right: a copy of each key is kept until the cluster calls it unneeded.
 */
import { createHmac } from "node:crypto";
import { type Server, writeKeyFile } from "../adapters/cluster.js";
import { checkContents, checkObject } from "../checks/contents.js";
import { checkDoctorIsContent, doctorOverlooks } from "../checks/doctor.js";
import { expectEqual, expectRefusal, expectThat, isRefused } from "../expect.js";
import type { Bucket } from "../model.js";
import type { User } from "../user.js";
import { start, stop } from "./machines.js";
import { put, putEncrypted } from "./objects.js";
import { shareKeys } from "./sites.js";
import { deleteSnapshot } from "./snapshots.js";

const keyIsMissing = "400 KMS.KMSInvalidStateException";

interface KeyVersion {
  readonly version: string;
  readonly state: "current" | "needed" | "unneeded" | "lost" | "unused";
  readonly heldBy: readonly string[];
}

interface Rewrap {
  readonly unneeded: readonly { readonly version: string }[];
}

/** A line of a key file. */
export function newKey(user: User): string {
  return `main:${user.bytes(32).toString("base64")}`;
}

export async function rotateKeys(user: User): Promise<void> {
  const { random, servers, namedKeys: old } = user;
  // The cluster accepts whichever key is used first.
  await putEncrypted(user);
  const fresh = newKey(user);
  user.namedKeys = [fresh, ...old];
  await shareKeys(user);
  const onEach = (lines: readonly string[]) => servers.map((server) => () => writeKeys(user, server, lines));
  const manual = [
    ...onEach([...old, fresh]),
    ...onEach([fresh, ...old]),
    () => deleteEncryptedSnapshots(user),
    () => rewrap(user, random.pick([user.namedKeys, user.namedKeys, old, [fresh]])),
    ...onEach([fresh]),
  ];
  const steps: (() => Promise<unknown>)[] = manual.filter(() => random.chance(0.85));
  const misplaced = Array.from({ length: random.below(steps.length) }).flatMap(() =>
    steps.splice(random.below(steps.length), 1),
  );
  const slips = [() => restartWith(user, random.pick(servers), old), () => restartWithWrongKey(user)];
  for (const step of [...misplaced, ...slips]) steps.splice(random.below(steps.length + 1), 0, step);
  for (const step of steps) {
    await step();
    await useEachGateway(user);
  }
  if (random.chance(0.5)) await finishRotation(user);
  await keepOnlyNeededKeys(user);
  await checkDoctorIsContent(user);
  await checkContents(user);
  for (const { s3 } of servers) await putEncrypted(user, { s3 });
}

/** A gateway may refuse for lack of a key. What it acknowledges enters the model, and has to be readable in the end. */
async function useEachGateway(user: User): Promise<void> {
  for (const { s3 } of user.servers) {
    const [bucket, key] = [user.bucket(), user.key()];
    await isRefused(checkObject({ s3 }, { Bucket: bucket.name, Key: key }, bucket.current(key)), keyIsMissing);
    // A name of its own, so that no later write of this rotation hides a loss.
    const unique = `logs/rotation-${user.random.bits()}`;
    await isRefused(putEncrypted(user, { s3, bucket, key: unique, size: user.random.below(200_000) }), keyIsMissing);
  }
}

async function restartWith(user: User, server: Server, lines: readonly string[]): Promise<void> {
  await stop(user, [server]);
  await writeKeys(user, server, lines);
  await start(user, [server]);
}

/** Nobody keeps a copy of this key. */
async function restartWithWrongKey(user: User): Promise<void> {
  const server = user.random.pick(user.servers);
  await restartWith(user, server, [newKey(user)]);
  await expectRefusal(putEncrypted(user, { s3: server.s3 }), keyIsMissing);
  const plain = user.buckets.find(({ encryptsByDefault }) => !encryptsByDefault);
  if (plain) await put(user, { s3: server.s3, bucket: plain });
  await user.eventually(() => doctorOverlooks(user, "kms", "error"));
}

async function deleteEncryptedSnapshots(user: User): Promise<void> {
  for (const bucket of user.buckets) while (hasEncryptedSnapshot(bucket)) await deleteSnapshot(user, bucket);
}

function hasEncryptedSnapshot({ snapshots }: Bucket): boolean {
  return [...snapshots.values()].some((files) => [...files.values()].some(({ isEncrypted }) => isEncrypted));
}

/** The command may refuse. The keys that it calls unneeded are destroyed. */
async function rewrap(user: User, lines: readonly string[]) {
  const keyFile = `${user.random.pick(user.servers).keyFile}.operator`;
  user.note(`the operator's file has ${lines.map(versionOf).join(", ")}`);
  await writeKeyFile(keyFile, lines);
  const outcome = await user.tryQuorumfs<Rewrap>("kms", "rewrap", "--kms-key-file", keyFile);
  const unneeded = outcome.result?.unneeded.map(({ version }) => version) ?? [];
  user.namedKeys = user.namedKeys.filter((line) => !unneeded.includes(versionOf(line)));
  return outcome;
}

/** After any slips, the steps still work if they are done in order. */
async function finishRotation(user: User): Promise<void> {
  await deleteEncryptedSnapshots(user);
  await handOutKeys(user);
  const { failure } = await rewrap(user, user.namedKeys);
  expectThat(failure === undefined, `a rewrap by the manual failed: ${failure}`);
  expectEqual("the number of keys that are still needed", user.namedKeys.length, 1);
}

async function keepOnlyNeededKeys(user: User): Promise<void> {
  const needed = (await keyVersions(user))
    .filter(({ state }) => state === "current" || state === "needed")
    .map(({ version }) => version);
  user.namedKeys = user.namedKeys.filter((line) => needed.includes(versionOf(line)));
  expectEqual("the keys that kms status says to keep", needed.sort(), user.namedKeys.map(versionOf).sort());
  await handOutKeys(user);
}

/** Waits until every gateway holds the operator's keys, and no others. */
async function handOutKeys(user: User): Promise<void> {
  const wanted = user.namedKeys.map(versionOf);
  for (const server of user.servers) await writeKeys(user, server, user.namedKeys);
  await user.eventually(async () => {
    const holders = new Map((await keyVersions(user)).map(({ version, heldBy }) => [version, heldBy.length]));
    return [...new Set([...wanted, ...holders.keys()])]
      .filter((version) => holders.get(version) !== (wanted.includes(version) ? user.servers.length : 0))
      .map((version) => `kms status does not show who holds ${version}`);
  });
}

async function keyVersions(user: User): Promise<readonly KeyVersion[]> {
  return (await user.quorumfs<{ keys: readonly KeyVersion[] }>("kms", "status")).keys;
}

function writeKeys(user: User, server: Server, lines: readonly string[]): Promise<void> {
  user.note(`the file of ${server.name} has ${lines.map(versionOf).join(", ")}`);
  return writeKeyFile(server.keyFile, lines);
}

function versionOf(line: string): string {
  const key = Buffer.from(line.slice(line.indexOf(":") + 1), "base64");
  return createHmac("sha256", key).update("quorumfs-kms-version").digest("hex").slice(0, 12);
}
