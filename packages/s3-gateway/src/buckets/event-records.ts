/** The events that webhooks and listeners get, in S3's form and in MinIO's. */
import type { FileChange } from "@quorumfs/client";
import { plaintextSizeOf, s3FactsOf } from "@quorumfs/core";
import { contentTypeDefault } from "../objects/metadata.js";

/** `configurationId` is the id of the bucket's rule that matched the change, if there is one. */
export type Notification = FileChange & { readonly configurationId?: string };

export function s3Event(changes: readonly Notification[]): object {
  return { Records: changes.map(s3EventRecord) };
}

/** MinIO sends one record at a time, and repeats its name and its key at the top. It encodes keys only for webhooks. */
export function minioEvent(change: Notification, { omitsMetadata = false, encodesKey = true } = {}) {
  const { s3, ...record } = s3EventRecord(change);
  const eventName = `s3:${record.eventName}`;
  const object = {
    ...s3.object,
    key: encodesKey ? s3.object.key.replaceAll("/", "%2F") : change.path,
    ...(change.type === "put" &&
      !omitsMetadata &&
      minioMetadata({ "content-type": contentTypeDefault, ...change.attributes })),
  };
  const minioRecord = {
    ...record,
    eventVersion: "2.0",
    eventSource: "minio:s3",
    awsRegion: "",
    eventName,
    requestParameters: { principalId: "", region: "", sourceIPAddress: "" },
    s3: { ...s3, object },
    source: { host: "", port: "", userAgent: "" },
  };
  return { EventName: eventName, Key: change.name, Records: [minioRecord] };
}

const standardHeader = /^(content-(type|encoding|language|disposition)|cache-control|expires)$/;

/** The names of metadata have a capital letter at the start of each word. Those with a colon are our own. */
function minioMetadata(attributes: Readonly<Record<string, string>>): object {
  const nameOf = (name: string) =>
    standardHeader.test(name) ? name : `x-amz-meta-${name}`.replaceAll(/(?<=^|-)[a-z]/g, (one) => one.toUpperCase());
  const entries = Object.entries(attributes).filter(([name]) => !name.includes(":"));
  const userMetadata = Object.fromEntries(entries.map(([name, value]) => [nameOf(name), value]));
  return { contentType: attributes["content-type"], userMetadata };
}

/**
 * Converts a change to an S3 event notification record. The feed does not record the caller, so those fields are empty.
 */
function s3EventRecord(change: Notification) {
  const nobody = { principalId: "" };
  return {
    eventVersion: "2.1",
    eventSource: "aws:s3",
    awsRegion: "us-east-1",
    eventTime: change.modifiedAt.toISOString(),
    eventName: change.type === "put" ? "ObjectCreated:Put" : "ObjectRemoved:Delete",
    userIdentity: nobody,
    requestParameters: { sourceIPAddress: "" },
    responseElements: { "x-amz-request-id": "", "x-amz-id-2": "" },
    s3: {
      s3SchemaVersion: "1.0",
      configurationId: change.configurationId ?? "quorumfs",
      bucket: { name: change.bucket, ownerIdentity: nobody, arn: `arn:aws:s3:::${change.bucket}` },
      object: {
        // S3 encodes keys like form values, but leaves the slashes.
        key: encodeURIComponent(change.path).replaceAll("%20", "+").replaceAll("%2F", "/"),
        ...(change.type === "put" && { size: plaintextSizeOf(change), eTag: s3FactsOf(change).etag }),
        versionId: change.versionId,
        sequencer: change.version.toString(16).toUpperCase().padStart(16, "0"),
      },
    },
  };
}
