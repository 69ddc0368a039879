import { createHash } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { join, sep } from "node:path";
import { promisify } from "node:util";
import { brotliCompress, constants, gzip } from "node:zlib";
import { contentTypeOfName } from "@quorumfs/platform";

export interface PageFile {
  readonly type: string;
  /** A strong ETag of the content. */
  readonly etag: string;
  /** The name contains a content hash, so the file can be cached forever. */
  readonly immutable: boolean;
  readonly plain: Buffer;
  /** Undefined if compression would not make it smaller. */
  readonly gzip: Buffer | undefined;
  readonly brotli: Buffer | undefined;
}

const compressible = /^(text\/|application\/(json|manifest)|image\/svg)/;

/** The page is about 300 KB in a dozen files. */
const filesMax = 500;
const bytesMax = 16 * 2 ** 20;

const toBrotli = promisify(brotliCompress);
const toGzip = promisify(gzip);

/**
 * Loads the built page into memory, compressed, keyed by URL path. Requests are served only from this map, so no path
 * can reach any other file.
 *
 * @returns an empty map if the page was not built
 */
export async function readPageFiles(directory: string): Promise<ReadonlyMap<string, PageFile>> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(() => []);
  const files = new Map<string, PageFile>();
  let bytes = 0;
  for (const entry of entries.slice(0, filesMax)) {
    const type = contentTypeOfName(entry.name);
    if (!entry.isFile() || type === undefined) continue;
    const path = join(entry.parentPath, entry.name);
    const plain = await readFile(path);
    bytes += plain.length;
    if (bytes > bytesMax) break;
    const urlPath = path.slice(directory.length).split(sep).join("/");
    files.set(urlPath.startsWith("/") ? urlPath : `/${urlPath}`, {
      type: type.startsWith("text/") ? `${type}; charset=utf-8` : type,
      etag: `"${createHash("sha256").update(plain).digest("base64url").slice(0, 22)}"`,
      // The build's naming scheme for hashed assets.
      immutable: /^\/?assets\/.+-[\w-]{8,}\.\w+$/.test(urlPath),
      plain,
      ...(compressible.test(type) ? await compressVariants(plain) : { gzip: undefined, brotli: undefined }),
    });
  }
  return files;
}

async function compressVariants(plain: Buffer): Promise<Pick<PageFile, "gzip" | "brotli">> {
  const [gzipBytes, brotliBytes] = await Promise.all([
    toGzip(plain, { level: 9 }),
    toBrotli(plain, { params: { [constants.BROTLI_PARAM_QUALITY]: constants.BROTLI_MAX_QUALITY } }),
  ]);
  return {
    gzip: gzipBytes.length < plain.length ? gzipBytes : undefined,
    brotli: brotliBytes.length < plain.length ? brotliBytes : undefined,
  };
}
