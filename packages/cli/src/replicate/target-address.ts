import { invalidArgument, parseEndpoint } from "@quorumfs/core";
import { findContext, readContexts } from "../adapters/context-file.js";
import type { Context } from "../context.js";
import type { ClusterAddress } from "../settings.js";
import { directoryOf, isLocalPath, splitRemote } from "../transfer/remote-files.js";

export interface BucketPrefix {
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
}

export type TargetAddress = BucketPrefix &
  (
    | { readonly kind: "cluster"; readonly cluster: ClusterAddress }
    | { readonly kind: "s3"; readonly endpoint: URL; readonly region: string }
  );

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
  if (text.startsWith("s3://")) {
    const { AWS_REGION, AWS_DEFAULT_REGION, AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL } = environment;
    const region = s3.region ?? (AWS_REGION || AWS_DEFAULT_REGION || "us-east-1");
    // No default: a forgotten flag must not send the files to a public cloud.
    const endpoint = parseS3Endpoint(s3.endpoint ?? (AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL || ""), region);
    return { kind: "s3", endpoint, region, ...parseBucketPrefix(text.slice("s3://".length)) };
  }
  if ((s3.endpoint ?? s3.region) !== undefined)
    throw invalidArgument("--s3-endpoint and --s3-region need a target that starts with s3://");
  const [, hosts, path = ""] = /^quorumfs:\/\/([^/]+)\/(.*)$/s.exec(text) ?? [];
  if (hosts !== undefined)
    return { kind: "cluster", cluster: { endpoints: hosts.split(",").map(parseEndpoint) }, ...parseBucketPrefix(path) };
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

function parseS3Endpoint(text: string, region: string): URL {
  if (/^https?:\/\/[^/@?#]+\/?$/.test(text) && URL.canParse(text)) return new URL(text);
  throw invalidArgument(
    `set --s3-endpoint or AWS_ENDPOINT_URL to the URL of the store, without a path: for example https://s3.${region}.amazonaws.com`,
  );
}

/** Names a place by its address, whatever context it was given by. */
export function urlOf(address: TargetAddress): string {
  const server = address.kind === "s3" ? address.endpoint.origin : `quorumfs://${address.cluster.endpoints.join(",")}`;
  return `${server}/${address.bucket}/${address.prefix}`;
}
