/** Reduces a response to the facts that clients read, in a form that is the same for both stores. */
import { hash } from "node:crypto";
import { unescape } from "node:querystring";
import { parseXml, XmlElement } from "@rgrove/parse-xml";
import { sourceKeyOf, type Step } from "./operations.js";
import type { Response } from "./wire.js";

/** By header, or by the path of an XML element. `outcome` has the status and the error code. */
export type Facts = Readonly<Record<string, string | undefined>> & { readonly outcome: string };
/** By path, the texts of all such elements. The paths below `Contents`, for example, have one text for each object. */
type Columns = Record<string, string[]>;

export interface Id {
  readonly kind: "version" | "upload";
  /** Its text, or its number in the case. */
  readonly key: string | number;
  readonly id: string;
}

const ofAnyResponse = /^(x-amz-delete-marker|access-control-allow-(origin|credentials))$/;
const ofSuccess = /^(etag|x-amz-((copy-source-)?version-id|checksum-.*))$/;
const ofObject =
  /^(content-.*|cache-control|expires|last-modified|accept-ranges|x-amz-(meta-.*|tagging-count|mp-parts-count|storage-class|object-lock-.*))$/;
/** These name the store or its user, or only the store itself can read them. */
const ownElements = /^(Owner|Initiator|Location|Message|(Next)?ContinuationToken|Next\w*Marker)$/;
const times = /(last-modified|LastModified|Initiated|CreationDate)$/;
const ids = /(version-id|(DeleteMarker)?VersionId|UploadId)$/;
const names = /(Key|Prefix|Delimiter|StartAfter|^(Key)?Marker)$/;

/** @param pages all of a listing, or the one response of any other operation */
export function factsOf(step: Step, pages: readonly Response[], nameOf: (id: Id) => string): Facts {
  const { status, headers, body } = pages.at(-1);
  const isObject = /^(Get|Head)Object$/.test(step.name) && status < 300;
  const columns: Columns = {};
  for (const [number, page] of (status < 300 && !isObject ? pages : []).entries()) {
    // Further pages only add entries.
    for (const [path, texts] of Object.entries(documentOf(page)))
      if (number === 0 || path.includes(".")) (columns[path] ??= []).push(...texts);
  }
  const patterns = [ofAnyResponse, ...(status < 400 ? [ofSuccess] : []), ...(isObject ? [ofObject] : [])];
  for (const name in headers) if (patterns.some((pattern) => pattern.test(name))) columns[name] = [headers[name]];
  if (isObject) columns["content"] = [hash("md5", body)];
  // The order of tags means nothing.
  const { "TagSet.Tag.Key": tagKeys, "TagSet.Tag.Value": tagValues, ...others } = columns;
  if (tagKeys) others["tags"] = tagKeys.map((key, row) => `${key}=${tagValues[row]}`).toSorted();
  const neutral = (path: string) => (text: string, row: number) => {
    if (times.test(path) && !Number.isNaN(Date.parse(text))) return "a time";
    // A bucket's default retention ends at a time of each store's own.
    if (/retain-?until/i.test(path)) return text.startsWith("2") && text < "2090" ? "a time" : new Date(text).toJSON();
    if (!ids.test(path)) return text;
    const requested = path.includes("source") ? sourceKeyOf(step) : step.key;
    const key = path.includes(".") ? columns[path.replace(/\w+$/, "Key")][row] : requested;
    return nameOf({ kind: path.endsWith("UploadId") ? "upload" : "version", key, id: text });
  };
  // As for most clients, an empty element is the same as none.
  const given = Object.entries(others).filter(([path, texts]) => path in headers || texts.some(Boolean));
  const code = status >= 400 && step.method !== "HEAD" ? ` ${textOf(pages.at(-1), "Code")}` : "";
  // The order decides the names of new ids, and the stores write their elements in different orders.
  given.sort(([a], [b]) => (a < b ? -1 : 1));
  const facts = given.map(([path, texts]) => [path, texts.map(neutral(path)).join(" | ")]);
  return { ...Object.fromEntries(facts), outcome: `${status}${code}` };
}

/** The text of the first element with this name. */
export function textOf({ body }: Response, name: string): string | undefined {
  const element = new RegExp(`<${name}>[^<]+</${name}>`).exec(body.toString())?.[0];
  return element && parseXml(element).root.text;
}

/** Undoes `encoding-type=url`, which the stores apply to different characters. */
export function decodedIn(response: Response, text: string): string {
  return response.body.includes("<EncodingType>url<") ? unescape(text.replaceAll("+", " ")) : text;
}

function documentOf(response: Response): Columns {
  const source = response.body.toString();
  const columns = source.startsWith("<") ? columnsOf([parseXml(source).root], "") : {};
  for (const path in columns)
    if (names.test(path)) columns[path] = columns[path].map((text) => decodedIn(response, text));
  return columns;
}

function columnsOf(elements: readonly (XmlElement | undefined)[], path: string): Columns {
  const rows = elements.map((element) => element?.children.filter((child) => child instanceof XmlElement) ?? []);
  if (rows.flat().length === 0) return { [path || "text"]: elements.map((element) => element?.text ?? "") };
  const childNames = [...new Set(rows.flat().map(({ name }) => name))].filter((name) => !ownElements.test(name));
  const columns = childNames.map((name) => {
    const children = rows.flatMap((row) => Object.groupBy(row, (child) => child.name)[name] ?? [undefined]);
    return columnsOf(children, path ? `${path}.${name}` : name);
  });
  return Object.assign({}, ...columns);
}
