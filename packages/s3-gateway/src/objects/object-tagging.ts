import { onVersionId } from "../auth/authorize.js";
import { type Answer, noContent } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { amendAttributes } from "./change-attributes.js";
import { requestedVersion, statVersion, versionHeaders } from "./object-version.js";
import { tagsOf, tagsOfXml, tagsToHeader, tagsToXml, withTags } from "./tags.js";

/** Room for ten tags, with every character escaped as a reference. */
const bodyBytesMax = 64 * 1024;

export async function getObjectTagging(call: Call): Promise<Answer> {
  const file = await statVersion(call, await requestedVersion(call));
  return { status: 200, headers: versionHeaders(file), body: tagsToXml(tagsOf(file)) };
}

export async function putObjectTagging(call: Call): Promise<Answer> {
  const version = await requestedVersion(call);
  const tags = tagsOfXml(await call.readDocument({ bytesMax: bodyBytesMax }));
  await call.access.require(onVersionId(call.access.request({ tags: tagsToHeader(tags) }), version.versionId));
  const file = await amendAttributes(call, version, ({ attributes }) => withTags(attributes, tags));
  return { status: 200, headers: versionHeaders(file) };
}

export async function deleteObjectTagging(call: Call): Promise<Answer> {
  const version = await requestedVersion(call);
  const file = await amendAttributes(call, version, ({ attributes }) => withTags(attributes, []));
  return { ...noContent, headers: versionHeaders(file) };
}
