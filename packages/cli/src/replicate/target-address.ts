import { type BucketPrefix, type S3Store, s3StoreOf } from "@quorumfs/connectors";
import { invalidArgument, parseEndpoint } from "@quorumfs/core";
import { findContext, readContexts } from "../adapters/context-file.js";
import type { Context } from "../context.js";
import type { ClusterAddress } from "../settings.js";
import { directoryOf, isLocalPath, splitRemote } from "../transfer/remote-files.js";

export type TargetAddress = BucketPrefix &
  ({ readonly kind: "cluster"; readonly cluster: ClusterAddress } | (S3Store & { readonly kind: "s3" }));

export function parseBucketPrefix(text: string): BucketPrefix {
  const { bucket, rest } = splitRemote(text);
  return { bucket, prefix: directoryOf(rest) };
}

/** @throws QuorumError `invalid_argument`; `not_found` for an unknown context */
export async function parseTarget(
  { environment, config }: Pick<Context, "environment" | "config">,
  text: string,
  s3: { readonly endpoint: string | undefined; readonly region: string | undefined },
): Promise<TargetAddress> {
  if (text.startsWith("s3://"))
    return { kind: "s3", ...s3StoreOf(environment, s3), ...parseBucketPrefix(text.slice("s3://".length)) };
  if ((s3.endpoint ?? s3.region) !== undefined)
    throw invalidArgument("--s3-endpoint and --s3-region need a target that starts with s3://");
  const [, hosts, path = ""] = /^quorumfs:\/\/([^/]+)\/(.*)$/s.exec(text) ?? [];
  if (hosts !== undefined)
    return { kind: "cluster", cluster: { endpoints: hosts.split(",").map(parseEndpoint) }, ...parseBucketPrefix(path) };
  // The pattern matches any other URL (`http://...`), and `HOST:PORT/BUCKET` without a scheme.
  if (isLocalPath(text) || /^[^/]*:(\/|\d+\/)/.test(text)) {
    throw invalidArgument(
      "the target must be CONTEXT:BUCKET, quorumfs://HOST:PORT/BUCKET, s3://BUCKET or BUCKET, each with an optional /PREFIX",
    );
  }
  const [, name, rest = text] = /^([^/:]+):(.*)$/s.exec(text) ?? [];
  const cluster =
    name === undefined ? config : { ...findContext(await readContexts(environment), name), context: name };
  return { kind: "cluster", cluster, ...parseBucketPrefix(rest) };
}

/** Identifies a location by its address, regardless of which context named it. */
export function urlOf(address: TargetAddress): string {
  const server = address.kind === "s3" ? address.endpoint.origin : `quorumfs://${address.cluster.endpoints.join(",")}`;
  return `${server}/${address.bucket}/${address.prefix}`;
}
