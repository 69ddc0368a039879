/** What an application does with MinIO's JavaScript SDK, for a store that has the webhook PRIMARY. */
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { waitUntil } from "@quorumfs/test-support";
import { type Client, CopyDestinationOptions, CopySourceOptions, NotificationConfig, QueueConfig } from "minio";

const [bucket, locked, key] = ["minio-js", "minio-js-locked", "photos/my cat+ü.jpg"];
export const partSize = 5 * 2 ** 20;

const source = (Object: string) => new CopySourceOptions({ Bucket: bucket, Object });
const target = (Object: string) => new CopyDestinationOptions({ Bucket: bucket, Object });
const policy = {
  Version: "2012-10-17",
  Statement: [
    { Effect: "Allow", Principal: { AWS: ["*"] }, Action: ["s3:GetObject"], Resource: [`arn:aws:s3:::${bucket}/*`] },
  ],
};
const lifecycle = { Rule: [{ ID: "old", Status: "Enabled", Filter: { Prefix: "tmp/" }, Expiration: { Days: 3 } }] };

function rules(arn: string, ...events: string[]) {
  const [config, queue] = [new NotificationConfig(), new QueueConfig(`arn:minio:sqs::${arn}:webhook`)];
  queue.setId("uploads");
  queue.addFilterPrefix("inbox/");
  queue.addFilterSuffix(".jpg");
  for (const event of events) queue.addEvent(event);
  config.add(queue);
  return config;
}

const calls = [
  ["bucketExists", bucket],
  ["makeBucket", bucket],
  ["bucketExists", bucket],
  ["getBucketRegionAsync", bucket],
  ["setBucketTagging", bucket, { team: "a b" }],
  ["getBucketTagging", bucket],
  ["removeBucketTagging", bucket],
  ["getBucketTagging", bucket],
  ["setBucketPolicy", bucket, JSON.stringify(policy)],
  ["getBucketPolicy", bucket],
  ["setBucketPolicy", bucket, ""],
  ["getBucketPolicy", bucket],
  ["setBucketLifecycle", bucket, lifecycle],
  ["getBucketLifecycle", bucket],
  ["removeBucketLifecycle", bucket],
  [
    "setBucketNotification",
    bucket,
    rules("PRIMARY", "s3:ObjectCreated:Put", "s3:ObjectCreated:CompleteMultipartUpload"),
  ],
  ["getBucketNotification", bucket],
  ["setBucketNotification", bucket, rules("UNKNOWN", "s3:ObjectRemoved:*")],
  ["removeAllBucketNotification", bucket],
  ["getBucketNotification", bucket],
  ["putObject", bucket, key, "a cat", 5, { "Content-Type": "image/jpeg", owner: "Zoe" }],
  ["putObject", bucket, "large", Buffer.alloc(partSize + 1)],
  ["statObject", bucket, key],
  ["statObject", bucket, "missing"],
  ["getObject", bucket, key],
  ["getObject", bucket, "missing"],
  ["getPartialObject", bucket, key, 2, 3],
  ["copyObject", bucket, "copy-1", `/${bucket}/${key}`],
  ["copyObject", source(key), target("copy-2")],
  ["composeObject", target("composed"), [source("large"), source("copy-1")]],
  ["setObjectTagging", bucket, key, { kind: "cat" }],
  ["getObjectTagging", bucket, key],
  ["removeObjectTagging", bucket, key],
  ["listObjects", bucket],
  ["listObjectsV2", bucket, "", true],
  ["listIncompleteUploads", bucket, "", true],
  ["removeBucket", bucket],
  ["removeObject", bucket, key],
  ["removeObjects", bucket, ["large", "copy-1", "copy-2", "composed", "missing"]],
  ["setBucketVersioning", bucket, { Status: "Enabled" }],
  ["getBucketVersioning", bucket],
  ["removeBucket", bucket],
  ["makeBucket", locked, "us-east-1", { ObjectLocking: true }],
  ["putObject", locked, "a", "x"],
  ["setObjectLegalHold", locked, "a", { status: "ON" }],
  ["getObjectLegalHold", locked, "a"],
  ["setObjectLockConfig", locked, { mode: "GOVERNANCE", unit: "Days", validity: 1 }],
  ["getObjectLockConfig", locked],
  ["removeObject", locked, "a"],
  ["listObjects", locked, "", true, { IncludeVersion: true }],
] as const;

/** Each call's result, or the code of its error. */
export async function resultsOfCalls(client: Client) {
  const results = [];
  for (const [call, ...args] of calls) {
    try {
      let result = await client[call](...args);
      if (result instanceof Readable) result = await (result.readableObjectMode ? result.toArray() : text(result));
      results.push({ call, result });
    } catch (error) {
      results.push({ call, error: error.code ?? error.message });
    }
  }
  return results;
}

/** What a listener hears of an upload through a presigned URL, and of a delete. */
export async function eventsOfListener(client: Client) {
  const heard = "minio-js-heard";
  await client.makeBucket(heard);
  const events = [];
  const listener = client.listenBucketNotification(heard, "photos/", "", ["s3:ObjectCreated:*", "s3:ObjectRemoved:*"]);
  listener.on("notification", ({ eventName, s3 }) => events.push({ eventName, bucket: s3.bucket.name, ...s3.object }));
  listener.on("error", (error) => events.push({ error }));
  const ofKey = () => events.filter((event) => event.key !== "photos/probe");
  try {
    await waitUntil("the listener listens", async () => {
      await client.putObject(heard, "photos/probe", "x");
      return events.length > 0;
    });
    await client.putObject(heard, "elsewhere", "x");
    await fetch(await client.presignedPutObject(heard, key), { method: "PUT", body: Buffer.from("a cat") });
    await waitUntil("the upload is heard", () => ofKey().length > 0);
    await client.removeObject(heard, key);
    await waitUntil("the delete is heard", () => ofKey().length > 1);
    return ofKey();
  } finally {
    listener.stop();
  }
}
