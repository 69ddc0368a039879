import type { BucketPrefix } from "@quorumfs/connectors";
import { shellQuote } from "../output/wording.js";
import type { ClusterAddress } from "../settings.js";
import { type TargetAddress, urlOf } from "./target-address.js";

/** What to do when the target may have the only copies of some files. */
export function copyBackAdvice(from: BucketPrefix & { readonly cluster: ClusterAddress }, to: TargetAddress): string {
  const { context } = from.cluster;
  const source = context === undefined ? urlOf({ kind: "cluster", ...from }) : `${context}:${pathOf(from)}`;
  const copy =
    to.kind === "s3"
      ? `copy s3://${pathOf(to)} to ${pathOf(from)} with an S3 client, such as \`rclone copy\``
      : `run \`quorumfs replicate ${shellQuote(pathOf(to))} ${shellQuote(source)} ${flagFor(to.cluster)} --once --resync --no-delete\``;
  return `To get the target's files back, ${copy}. When the source is as you want it, run this replication with --once --resync, which makes the target equal to it`;
}

function flagFor({ context, endpoints }: ClusterAddress): string {
  return context === undefined ? `--endpoint ${shellQuote(endpoints.join(","))}` : `--context ${shellQuote(context)}`;
}

function pathOf({ bucket, prefix }: BucketPrefix): string {
  return `${bucket}/${prefix}`;
}
