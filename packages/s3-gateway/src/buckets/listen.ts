/** MinIO's ListenBucketNotification: a response without an end, with one line of JSON for each change in the feed. */
import type { FileChange } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { onFile } from "../auth/authorize.js";
import type { Answer } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { minioEvent } from "./event-records.js";
import { messageAsSentence } from "./settings-operations.js";

/** For each gateway process. A listener keeps one request open at a DataNode, and holds one batch of changes. */
export const listenersMax = 256;
/** The response is cut if the feed cannot be read for this long. Clients then connect again. */
const feedTimeoutMs = 60_000;

const typeOfEvent = new Map<string, FileChange["type"]>([
  ["s3:ObjectCreated:*", "put"],
  ["s3:ObjectCreated:Put", "put"],
  ["s3:ObjectRemoved:*", "delete"],
  ["s3:ObjectRemoved:Delete", "delete"],
]);

export async function listenToBucket(call: Call): Promise<Answer> {
  const { bucket, fs, signal } = call;
  const [prefix, suffix] = [call.parameter("prefix") ?? "", call.parameter("suffix") ?? ""];
  // The gateway asks again every second, and ends the response once this is no longer allowed.
  await call.access.admitLate({ action: "s3:ListenBucketNotification", bucket, path: prefix });
  await call.bucketInfo();
  const types = new Set(call.head.query.map(([name, event]) => name === "events" && typeOfEvent.get(event)));
  if (!types.has("put") && !types.has("delete")) {
    throw new S3Error("InvalidArgument", `Only these events are sent: ${[...typeOfEvent.keys()].join(", ")}.`);
  }
  const since = await fs.watchCursor(bucket, { prefix, signal }).catch((cause: unknown) => {
    const isFeedOff = QuorumError.from(cause).code === "precondition_failed";
    throw isFeedOff ? new S3Error("InvalidRequest", messageAsSentence(cause), { cause }) : cause;
  });
  const isWanted = (change: FileChange): boolean =>
    types.has(change.type) && change.path.endsWith(suffix) && (change.type === "delete" || !change.attributesOnly);
  // Clients that ask for pings take a space for no sign of life.
  const keepAlive = call.parameter("ping") === undefined ? " " : '{"Records":null}\n';
  const watch = fs.watch(bucket, { prefix, since, everyVersion: true, signal, timeoutMs: feedTimeoutMs });
  async function* lines(): AsyncGenerator<Uint8Array> {
    // The first batch comes at once, and then one at least every two seconds.
    for await (const { changes } of watch.batches()) {
      const texts = await Promise.all(changes.filter(isWanted).map((change) => lineOf(call, change)));
      yield Buffer.from(texts.join("") || keepAlive);
    }
  }
  // Without the last one, nginx holds the events back.
  const headers = { "Content-Type": "text/event-stream", "Cache-Control": "no-cache", "X-Accel-Buffering": "no" };
  return { status: 200, headers, body: lines() };
}

/** A Deny of listings hides a name here too, and metadata is for those who may read the object. */
async function lineOf({ access, bucket }: Call, change: FileChange): Promise<string> {
  const { path } = change;
  if (access.decideNow({ action: "s3:ListBucket", bucket, path }).outcome === "denied") return "";
  const isHidden =
    change.type === "put" && !(await access.allows(onFile({ action: "s3:GetObject", bucket, path }, change)));
  const { Records } = minioEvent(change, { omitsMetadata: isHidden, encodesKey: false });
  return `${JSON.stringify({ Records })}\n`;
}
