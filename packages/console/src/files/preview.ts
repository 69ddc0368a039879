/** The files that a browser plays or shows by itself, straight from the console's origin. */
import type { FileInfo } from "@quorumfs/client";
import { contentTypeOfName } from "@quorumfs/platform";

/** A closed list, because a browser runs scripts in HTML and in any type that ends in `+xml`, also `video/x+xml`. */
const previewTypes: ReadonlySet<string | undefined> = new Set([
  "application/pdf",
  ...["aac", "flac", "mp4", "mpeg", "ogg", "wav", "webm"].map((format) => `audio/${format}`),
  ...["mp4", "ogg", "quicktime", "webm", "x-matroska"].map((format) => `video/${format}`),
]);

/** Other names that clients store for these types. */
const otherNames = new Map([
  ["application/x-pdf", "application/pdf"],
  ["application/ogg", "audio/ogg"],
  ["audio/mp3", "audio/mpeg"],
  ["audio/x-flac", "audio/flac"],
  ["audio/x-m4a", "audio/mp4"],
  ["audio/x-wav", "audio/wav"],
  ["video/x-m4v", "video/mp4"],
]);

/**
 * The console's page may frame a PDF file. There is no `sandbox`, in which browsers refuse to start their viewer; that
 * has an origin of its own, and `nosniff` keeps anything else from opening the file.
 */
export const pdfHeaders = {
  "Content-Security-Policy": "default-src 'none'; object-src 'self'; style-src 'unsafe-inline'; frame-ancestors 'self'",
  "X-Frame-Options": "SAMEORIGIN",
};

/** What many S3 clients store if they are not told the type. */
const vagueType = /^$|\/(octet-stream|x-www-form-urlencoded)$/;

/**
 * The stored type decides. The name counts only where that says nothing.
 *
 * @returns undefined unless it is a PDF file, a video or a sound
 */
export function previewTypeOf({ path, attributes }: Pick<FileInfo, "path" | "attributes">): string | undefined {
  const stored = attributes["content-type"]?.split(";")[0]?.trim().toLowerCase() ?? "";
  const type = vagueType.test(stored) ? contentTypeOfName(path) : (otherNames.get(stored) ?? stored);
  return previewTypes.has(type) ? type : undefined;
}
