/** The `Content-Type` with which S3 clients get a file. */
import { contentTypeOfName } from "@quorumfs/platform";
import type { Attributes, Edits } from "./metadata.js";

/** The edit that sets the type of a file with this name; empty if its extension is unknown. */
export function contentTypeOf(path: string): Edits {
  const type = contentTypeOfName(path);
  return type ? { "content-type": type } : {};
}

/** Many programs write under a temporary name. So the type follows a rename, unless somebody has set another one. */
export function contentTypeAfterRename(attributes: Attributes, { from, to }: Record<"from" | "to", string>): Edits {
  return attributes["content-type"] === contentTypeOf(from)["content-type"] ? contentTypeOf(to) : {};
}
