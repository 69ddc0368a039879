/** DeleteObjects: up to a thousand keys in one request, each with its own outcome. */
import { checkKey } from "../http/address.js";
import type { Answer } from "../http/answer.js";
import { element, text, xmlDocument } from "../http/xml.js";
import { malformed, parseXml, type XmlElement } from "../http/xml-request.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { checkVersionId, removeObject } from "./delete-object.js";

const objectsMax = 1000;
const fields = ["Key", "VersionId", "ETag", "Size", "LastModifiedTime"];
/** Room for a thousand 1 KB keys, with every character escaped as a reference. */
const bodyBytesMax = 8 * 1024 * 1024;

export async function deleteObjects(call: Call): Promise<Answer> {
  await call.bucketInfo();
  const content = await call.readDocument({ bytesMax: bodyBytesMax });
  const request = parseXml(content, "Delete");
  const objects = request.all("Object");
  if (objects.length === 0 || objects.length > objectsMax) throw malformed();
  const isQuiet = request.text("Quiet")?.trim() === "true";
  // The cluster client limits concurrency itself.
  const results = await Promise.all(objects.map((object, index) => resultOf(call, object, { index, isQuiet })));
  return { status: 200, body: xmlDocument("DeleteResult", ...results) };
}

async function resultOf(
  call: Call,
  object: XmlElement,
  { index, isQuiet }: { readonly index: number; readonly isQuiet: boolean },
): Promise<string> {
  const key = object.text("Key") ?? "";
  const versionId = object.text("VersionId");
  try {
    if (checkKey(key) === "") throw malformed();
    const { identity, bucket } = call;
    if (!(await call.context.authorizer.allows({ identity, action: "DeleteObject", bucket, path: key }))) {
      throw call.refuse({ right: "delete", bucket, path: key }, identity);
    }
    checkVersionId(versionId);
    // An unknown element may be a condition, so it cannot be ignored.
    const unknown = object.filledNames.find((name) => !fields.includes(name));
    if (unknown !== undefined) throw new S3Error("NotImplemented", `The element ${unknown} is not supported.`);
    await removeObject(call, {
      key,
      ifMatch: object.text("ETag"),
      size: object.text("Size"),
      lastModified: object.text("LastModifiedTime"),
      mutation: call.mutation(index, key),
    });
    return isQuiet ? "" : element("Deleted", text("Key", key), text("VersionId", versionId));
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
