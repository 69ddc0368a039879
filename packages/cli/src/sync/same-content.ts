import { hasEnvelope, ignore, isContentHash } from "@quorumfs/core";
import { digestOf, downloading } from "@quorumfs/platform";
import { hashLocal } from "../adapters/read-local.js";
import { type Context, readOptions } from "../context.js";
import { mayExpose } from "./same-attributes.js";
import type { RemoteTreeFile, TreeFile } from "./tree.js";

/**
 * Whether copying would leave the target unchanged. The etag of a multipart upload is not a content hash. Such a source
 * is read and hashed; such a target is replaced, which gives it a content hash. An encrypted file is read too, and
 * counts as different if it cannot be decrypted here. Neither shortcut is taken where a needless copy could do harm.
 */
export async function haveSameContent(context: Context, source: TreeFile, target: TreeFile): Promise<boolean> {
  if (mayExpose(source, target)) return areIdentical(context, source, target);
  if (isEncrypted(source) || isEncrypted(target)) {
    return (await areIdentical(context, source, target).catch(ignore("permission_denied", "corrupt"))) ?? false;
  }
  if (target.kind === "remote" && !isContentHash(target.etag)) {
    return source.kind === "remote" && target.kind === "remote" && source.etag === target.etag;
  }
  return areIdentical(context, source, target);
}

/** Whether two files have the same content. Reads them only if sizes and etags do not decide it. */
export async function areIdentical(context: Context, source: TreeFile, target: TreeFile): Promise<boolean> {
  if (source.size !== target.size) return false;
  if (source.size === 0 && (isEncrypted(source) || isEncrypted(target))) return true;
  if (source.kind === "remote" && target.kind === "remote" && source.etag === target.etag) return true;
  return (await hashOf(context, source)) === (await hashOf(context, target));
}

function isEncrypted(file: TreeFile): boolean {
  return file.kind === "remote" && hasEnvelope(file);
}

async function hashOf(context: Context, file: TreeFile): Promise<string> {
  if (file.kind === "local") return context.digests.find(file) ?? hashLocal(file.path, context.digests);
  // The hash of ciphertext says nothing about the content.
  return isContentHash(file.etag) && !isEncrypted(file) ? file.etag : hashRemote(context, file);
}

async function hashRemote(context: Context, { name }: RemoteTreeFile): Promise<string> {
  const read = await (await context.cluster()).read(name, readOptions(context));
  return downloading(read, (content) => digestOf(content, { size: read.length }));
}
