/** DeleteObjects: up to a thousand keys in one request, each with its own outcome. */
import { hash } from "node:crypto";
import { KeyedQueue } from "@quorumfs/core";
import { checkKey } from "../http/address.js";
import type { Answer } from "../http/answer.js";
import { slowAnswer } from "../http/slow-answer.js";
import { element, text, xmlDocument } from "../http/xml.js";
import { malformed, parseXml, type XmlElement } from "../http/xml-request.js";
import type { Call, RepeatableMutation } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { removeObject } from "./delete-object.js";
import { requireNoSlashedPath, storedKey } from "./leading-slash.js";

const objectsMax = 1000;
const knownElements = ["Key", "VersionId", "ETag", "Size", "LastModifiedTime"];
/** Room for a thousand 1 KB keys, with every character escaped as a reference. */
const bodyBytesMax = 8 * 1024 * 1024;

export async function deleteObjects(call: Call): Promise<Answer> {
  await call.bucketInfo();
  const content = await call.readDocument({ bytesMax: bodyBytesMax });
  const request = parseXml(content, "Delete");
  const objects = request.all("Object");
  if (objects.length === 0 || objects.length > objectsMax) throw malformed();
  const isQuiet = request.text("Quiet")?.trim() === "true";
  const paths = await Promise.all(objects.map((one) => storedKey(call.context, call.bucket, one.text("Key") ?? "")));
  if (objects.some((one, index) => (one.text("Key") ?? "") !== paths[index])) await requireNoSlashedPath(call);
  // Versions of one key are deleted one at a time. Clients list them newest first, so go in reverse order: then no
  // older version briefly becomes current. Across keys, the cluster client limits concurrency itself.
  const queueByKey = new KeyedQueue();
  const results = [...objects.entries()]
    .reverse()
    .map(([index, object]) => {
      const key = paths[index] ?? "";
      const mutation = call.mutation(index, key, object.text("VersionId"));
      // Without an SDK invocation id, all entries share one request id. A key applies each id only once, so further
      // entries for the same key need their own.
      const requestId = queueByKey.isTaken(key) ? hash("md5", `${mutation.requestId} ${index}`) : mutation.requestId;
      return queueByKey.run(key, () =>
        resultOf(call, object, { path: key, mutation: { ...mutation, requestId }, isQuiet }),
      );
    })
    .reverse();
  return slowAnswer(call, async () => ({ body: xmlDocument("DeleteResult", ...(await Promise.all(results))) }));
}

async function resultOf(
  call: Call,
  object: XmlElement,
  {
    path,
    mutation,
    isQuiet,
  }: { readonly path: string; readonly mutation: RepeatableMutation; readonly isQuiet: boolean },
): Promise<string> {
  const key = object.text("Key") ?? "";
  const versionId = object.text("VersionId");
  try {
    if (checkKey(key) === "") throw malformed();
    // A version is checked when it is resolved.
    if (!versionId) await call.access.require({ action: "s3:DeleteObject", bucket: call.bucket, path });
    // An unknown element may be a condition, so it cannot be ignored.
    const unknown = object.nonEmptyChildNames.find((name) => !knownElements.includes(name));
    if (unknown !== undefined) throw new S3Error("NotImplemented", `The element ${unknown} is not supported.`);
    const removed = await removeObject(call, {
      key: path,
      versionId,
      ifMatch: object.text("ETag"),
      size: object.text("Size"),
      lastModified: object.text("LastModifiedTime"),
      mutation,
    });
    if (isQuiet) return "";
    const marker = removed.deleteMarker
      ? text("DeleteMarker", true) + text("DeleteMarkerVersionId", removed.versionId)
      : "";
    return element("Deleted", text("Key", key), text("VersionId", versionId), marker);
  } catch (thrown) {
    const { code, message } = S3Error.from(thrown);
    return element(
      "Error",
      text("Key", key),
      text("VersionId", versionId),
      text("Code", code),
      text("Message", message),
    );
  }
}
