import { isContentHash } from "@quorumfs/core";
import { consuming, hashStream } from "@quorumfs/platform";
import { hashLocal } from "../adapters/read-local.js";
import { type Context, readOptions } from "../context.js";
import type { RemoteTreeFile, TreeFile } from "./tree.js";

/**
 * Whether copying would leave the target unchanged. The etag of a multipart upload is not a content hash. Such a source
 * is read and hashed; such a target is replaced, which gives it a content hash.
 */
export async function haveSameContent(context: Context, source: TreeFile, target: TreeFile): Promise<boolean> {
  if (target.kind === "remote" && !isContentHash(target.etag)) {
    return source.kind === "remote" && source.etag === target.etag;
  }
  return areIdentical(context, source, target);
}

/** Whether two files have the same content. Reads them only if sizes and etags do not decide it. */
export async function areIdentical(context: Context, source: TreeFile, target: TreeFile): Promise<boolean> {
  if (source.size !== target.size) return false;
  if (source.kind === "remote" && target.kind === "remote" && source.etag === target.etag) return true;
  return (await hashOf(context, source)) === (await hashOf(context, target));
}

async function hashOf(context: Context, file: TreeFile): Promise<string> {
  if (file.kind === "local") return hashLocal(file.path);
  return isContentHash(file.etag) ? file.etag : hashRemote(context, file);
}

async function hashRemote(context: Context, { name }: RemoteTreeFile): Promise<string> {
  const { body } = await (await context.cluster()).read(name, readOptions(context));
  return consuming(body, hashStream);
}
