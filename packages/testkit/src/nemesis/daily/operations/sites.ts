/** The second site of a run with `--second-site`. Without one, these do nothing. */
import type { SitesStatus } from "@quorumfs/client";
import { writeKeyFile } from "../adapters/cluster.js";
import { checkContents } from "../checks/contents.js";
import { expectRefusal } from "../expect.js";
import type { Bucket } from "../model.js";
import type { User } from "../user.js";
import { abort } from "./uploads.js";

export async function replicate(user: User, bucket: Bucket): Promise<void> {
  if (!user.otherSite) return;
  await user.quorumfs("site", "replicate", bucket.name, user.otherSite.cluster.name, "--settings");
  bucket.isReplicated = true;
}

/** For a bucket that has just been emptied. Its copy must become empty by itself. */
export async function deleteCopy(user: User, bucket: Bucket): Promise<void> {
  const copy = user.atOtherSite();
  if (!copy || !bucket.isReplicated) return;
  await untilArrived(copy);
  await user.quorumfs("site", "stop", bucket.name);
  await copy.quorumfs("site", "promote", bucket.name, "--force", "--yes");
  await copy.quorumfs("site", "stop", bucket.name);
  await copy.s3.deleteBucket({ Bucket: bucket.name });
}

/** As soon as its status says so, the copy has everything. */
export async function checkCopy(user: User): Promise<void> {
  const copy = user.atOtherSite();
  if (!copy) return;
  await untilArrived(copy);
  await checkContents(copy);
}

/** The manual's switch without loss, without waiting for the copy first. The run goes on at the other site. */
export async function switchSites(user: User): Promise<void> {
  // Open uploads do not travel.
  for (const bucket of user.buckets) for (const upload of bucket.uploads) await abort(user, { bucket, upload });
  for (const { name } of user.buckets) {
    await user.quorumfs("site", "demote", name);
    await expectRefusal(user.s3.deleteObject({ Bucket: name, Key: user.key() }), "403 AccessDenied");
  }
  user.switchSites();
  for (const { name } of user.buckets) await user.quorumfs("site", "promote", name, "--timeout", "100s");
  await shareKeys(user);
  await checkContents(user);
}

/** Gives the other site this one's named keys. It keeps its older ones, which only its own rewrap can call unneeded. */
export async function shareKeys({ otherSite, namedKeys }: User): Promise<void> {
  if (!otherSite) return;
  otherSite.namedKeys = [...new Set([...namedKeys, ...otherSite.namedKeys])];
  for (const { keyFile } of otherSite.cluster.servers) await writeKeyFile(keyFile, otherSite.namedKeys);
}

async function untilArrived(copy: User): Promise<void> {
  const sinceMs = copy.clock.nowMs();
  await copy.eventually(async () => {
    const waitedMs = copy.clock.nowMs() - sinceMs;
    const { buckets } = await copy.quorumfs<SitesStatus>("site", "status");
    return copy.buckets.flatMap(({ name }) => {
      const status = buckets.find((one) => one.name === name && one.site.role === "copy");
      if (status?.problem) return `the copy of ${name}: ${status.problem}`;
      const hasArrived = status?.isComplete && status.lagMs < waitedMs && status.pendingSnapshots === 0;
      return hasArrived ? [] : `the copy of ${name} is behind`;
    });
  });
}
