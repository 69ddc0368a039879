/** Object tags: up to ten pairs, stored in one attribute in the header format. */
import type { FileInfo } from "@quorumfs/client";
import { s3TagsAttribute as attribute } from "@quorumfs/core";
import { storedTagsOf } from "@quorumfs/platform";
import { element, text, xmlDocument } from "../http/xml.js";
import { malformed, parseXml, type XmlElement } from "../http/xml-request.js";
import { S3Error } from "../s3-error.js";

export type Tags = readonly (readonly [key: string, value: string])[];

const tagsMax = 10;
const keyLengthMax = 128;
const valueLengthMax = 256;

/** @throws S3Error `InvalidTag` */
export function tagsOfHeader(header: string | undefined): Tags {
  return header === undefined || header === "" ? [] : checkTags([...new URLSearchParams(header)]);
}

/** @throws S3Error `MalformedXML`, `InvalidTag` */
export function tagsOfXml(body: Uint8Array, { countMax = tagsMax } = {}): Tags {
  const set = parseXml(body, "Tagging").first("TagSet");
  if (!set) throw malformed();
  return tagsOfElement(set, { countMax });
}

/** Reads the `Tag` children. @throws S3Error `InvalidTag` */
export function tagsOfElement(set: XmlElement, { countMax }: { readonly countMax: number }): Tags {
  return checkTags(
    set.all("Tag").map((tag) => [tag.text("Key") ?? "", tag.text("Value") ?? ""]),
    countMax,
  );
}

/** Sorted by key, because clients expect that order, whatever the order in which they set the tags. */
export function tagsToXml(tags: Tags): string {
  const sorted = [...tags].sort(([a], [b]) => (a < b ? -1 : 1));
  const set = sorted.map(([key, value]) => element("Tag", text("Key", key), text("Value", value)));
  return xmlDocument("Tagging", element("TagSet", ...set));
}

/** Returns no attribute if there are no tags. */
export function tagsAttribute(tags: Tags): Record<string, string> {
  return tags.length === 0 ? {} : { [attribute]: storedTagsOf(new URLSearchParams(tags.map(([...pair]) => pair))) };
}

export function tagsToHeader(tags: Tags): string {
  return new URLSearchParams(tags.map(([...pair]) => pair)).toString();
}

export function tagsOf({ attributes }: Pick<FileInfo, "attributes">): Tags {
  const stored = attributes[attribute];
  return stored === undefined ? [] : [...new URLSearchParams(stored)];
}

export function tagCountOf({ attributes }: Pick<FileInfo, "attributes">): number {
  const stored = attributes[attribute];
  return stored === undefined ? 0 : stored.split("&").length;
}

export function withTags(attributes: FileInfo["attributes"], tags: Tags): Record<string, string> {
  const { [attribute]: _replaced, ...others } = attributes;
  return { ...others, ...tagsAttribute(tags) };
}

function checkTags(tags: Tags, countMax = tagsMax): Tags {
  if (tags.length > countMax) throw invalid(`Object tags cannot be greater than ${countMax}`);
  if (new Set(tags.map(([key]) => key)).size < tags.length)
    throw invalid("Cannot provide multiple Tags with the same key");
  for (const [key, value] of tags) {
    if (key.length === 0 || key.length > keyLengthMax) throw invalid("The TagKey you have provided is invalid");
    if (value.length > valueLengthMax) throw invalid("The TagValue you have provided is invalid");
  }
  return tags;
}

function invalid(message: string): S3Error {
  return new S3Error("InvalidTag", message);
}
