/** The files that a browser plays or shows by itself, straight from the console's origin. */
import type { FileInfo } from "@quorumfs/client";
import { contentTypeOfName } from "@quorumfs/platform";

/** A closed list, because a browser runs scripts in HTML and in any type that ends in `+xml`, also `video/x+xml`. */
const previewTypes: ReadonlySet<string | undefined> = new Set([
  "application/pdf",
  ...["aac", "flac", "mp4", "mpeg", "ogg", "wav", "webm"].map((format) => `audio/${format}`),
  ...["mp4", "ogg", "quicktime", "webm", "x-matroska"].map((format) => `video/${format}`),
]);

/**
 * The console's page may frame a PDF file. There is no `sandbox`, in which browsers refuse to start their viewer; that
 * has an origin of its own, and `nosniff` keeps anything else from opening the file.
 */
export const pdfHeaders = {
  "Content-Security-Policy": "default-src 'none'; object-src 'self'; style-src 'unsafe-inline'; frame-ancestors 'self'",
  "X-Frame-Options": "SAMEORIGIN",
};

/** @returns undefined if neither the stored type nor the name is that of a PDF file, a video or a sound */
export function previewTypeOf({ path, attributes }: Pick<FileInfo, "path" | "attributes">): string | undefined {
  const stored = attributes["content-type"]?.split(";")[0]?.trim().toLowerCase();
  return [stored, contentTypeOfName(path)].find((type) => previewTypes.has(type));
}
