/** `MINIO_DEFAULT_BUCKETS`: `NAME[:POLICY]`, with the policies of `mc anonymous set`. */
import type { QuorumFs } from "@quorumfs/client";
import { checkBucketName, invalidArgument } from "@quorumfs/core";
import { readFrom } from "./origins.js";

export interface DefaultBucket {
  readonly name: string;
  /** A bucket policy as JSON text; undefined for a private bucket. */
  readonly policy: string | undefined;
}

type Actions = Readonly<Record<"onBucket" | "onObjects", readonly string[]>>;

const download: Actions = { onBucket: ["GetBucketLocation", "ListBucket"], onObjects: ["GetObject"] };
const upload: Actions = {
  onBucket: ["GetBucketLocation", "ListBucketMultipartUploads"],
  onObjects: ["AbortMultipartUpload", "DeleteObject", "ListMultipartUploadParts", "PutObject"],
};
const policies = new Map<string, readonly Actions[]>([
  ["none", []],
  ["private", []],
  ["download", [download]],
  ["upload", [upload]],
  ["public", [download, upload]],
]);

/** @throws QuorumError `invalid_argument` */
export function parseDefaultBuckets(text: string): readonly DefaultBucket[] {
  return (text.match(/[^\s,;]+/g) ?? []).map((entry) => {
    const [, name = "", access = "none"] = /^([^:]*)(?::(.*))?$/.exec(entry) ?? [];
    readFrom("MINIO_DEFAULT_BUCKETS", () => checkBucketName(name));
    const allowed = policies.get(access);
    if (!allowed) {
      throw invalidArgument(`MINIO_DEFAULT_BUCKETS has ${entry}; a policy is none, download, upload or public`);
    }
    const statement = (scope: keyof Actions, resource: string) => ({
      Effect: "Allow",
      Principal: { AWS: ["*"] },
      Action: [...new Set(allowed.flatMap((actions) => actions[scope]))].map((action) => `s3:${action}`),
      Resource: [`arn:aws:s3:::${resource}`],
    });
    const Statement = [statement("onBucket", name), statement("onObjects", `${name}/*`)];
    return { name, policy: allowed.length === 0 ? undefined : JSON.stringify({ Version: "2012-10-17", Statement }) };
  });
}

/** Sets a policy only on a bucket that has never had settings, so that a restart does not open one that was closed. */
export async function createDefaultBuckets({ buckets }: QuorumFs, wanted: readonly DefaultBucket[]): Promise<void> {
  const existing = new Map((await buckets.list({ internal: true })).map((bucket) => [bucket.name, bucket]));
  for (const [name, policy] of new Map(wanted.map((bucket) => [bucket.name, bucket.policy]))) {
    const bucket = existing.get(name);
    if (!bucket) await buckets.create(name);
    if (policy !== undefined && !bucket?.settingsRevision) await buckets.setSettings(name, { policy });
  }
}
