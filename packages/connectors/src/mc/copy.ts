/** `mc cp` and `mc mirror`, between local files and buckets, or between buckets. */
import { basename, join, resolve } from "node:path";
import { type ByteSource, ignore, invalidArgument, QuorumError } from "@quorumfs/core";
import { contentTypeOfName, metaPrefix, NameGuard, standardHeaderSet } from "@quorumfs/platform";
import { sourceOfBody } from "../s3/content.js";
import type { S3Headers } from "../s3/s3-client.js";
import { unlessDenied } from "../unless-missing.js";
import { type Entry, readLocal, removeLocal, statLocal, walkLocal, writeLocal } from "./adapters/local.js";
import type { Invocation, McCommand } from "./command.js";
import { etagsOf } from "./etags.js";
import { copyObject, type ObjectCopy, type RemoteObject, tagsIfOutdated } from "./object-copy.js";
import { forEach, type Remote } from "./remote.js";

/** An operand. Paths are relative to it as a folder; the empty path is the operand itself, as a file. */
interface Side {
  readonly isLocal: boolean;
  /** Its last part. */
  readonly name: string;
  /** Ends with a slash, and begins with the address of each folder above it. */
  readonly address: string;
  file(): Promise<Entry | undefined>;
  /** Whether it exists as one; a slash at the operand's end is not enough. */
  isFolder(): Promise<boolean>;
  walk(): AsyncIterable<Entry>;
  nameOf(path: string): string;
  /** Absent for a local side. */
  objectAt?(path: string): RemoteObject;
  read(path: string): Promise<ByteSource>;
  write(path: string, content: ByteSource, headers: S3Headers, size: number): Promise<unknown>;
  remove(path: string): Promise<void>;
}

const lossFlags = ["allow-loss", "allow-exposure", "allow-plaintext"] as const;

export const copyCommands: readonly McCommand[] = [
  {
    names: ["cp"],
    operands: "SOURCE... TARGET",
    flags: ["recursive", "attr", ...lossFlags],
    async run(operands, mc) {
      const to = operands.at(-1) ?? "";
      const target = await sideOf(to, mc);
      // A key that may only write cannot list.
      const isIntoFolder =
        mc.has("recursive") || to.endsWith("/") || (await target.isFolder().catch(ignore("permission_denied")));
      if (operands.length > 2 && !isIntoFolder) throw invalidArgument("for several sources, end the target with /");
      for (const operand of operands.slice(0, -1)) {
        const source = await sourceOf(operand, target, mc);
        const file = await source.file();
        if (file) await copy({ source, target, entry: file, to: isIntoFolder ? source.name : "" }, mc);
        else if (!(await source.isFolder())) throw missing(operand);
        else if (!mc.has("recursive")) throw invalidArgument(`\`${operand}\` is a folder, which needs --recursive`);
        else {
          // With a slash at its end, a folder stands for what is in it.
          const below = operand.endsWith("/") ? "" : `${source.name}/`;
          if ((target.address + below).startsWith(source.address)) throw nested(to, operand);
          await forEach(entriesFor(target, source, mc), (entry) =>
            copy({ source, target, entry, to: below + entry.path }, mc),
          );
        }
      }
    },
  },
  {
    names: ["mirror"],
    operands: "SOURCE TARGET",
    flags: ["overwrite", "remove", "attr", ...lossFlags],
    async run([from = "", to = ""], mc) {
      const target = await sideOf(to, mc);
      const source = await sourceOf(from, target, mc);
      if (!(await source.isFolder())) throw missing(from, "is no folder");
      if (target.address.startsWith(source.address)) throw nested(to, from);
      if (mc.has("remove") && source.address.startsWith(target.address)) throw nested(from, to);
      // By the name in the target, since the key `a//b` becomes the file `a/b`.
      const extras = new Map<string, Entry>();
      if (!target.isLocal || (await statLocal(to))) {
        for await (const one of target.walk())
          if (one.path !== "" && !(source.isLocal && one.path.endsWith("/"))) extras.set(target.nameOf(one.path), one);
      }
      await forEach(entriesFor(target, source, mc), async (entry) => {
        const existing = extras.get(target.nameOf(entry.path));
        extras.delete(target.nameOf(entry.path));
        const job = { source, target, entry, to: entry.path };
        let mirrored: Copy["mirrored"] = {};
        // Times prove nothing: listings have whole seconds, and a newer file of the same size may be another one.
        if (existing?.size === entry.size && (await hasSameContent(existing, job))) {
          const objects = objectCopyOf(job, mc);
          mirrored = objects && (await tagsIfOutdated(objects, mc));
          if (mirrored === undefined) return;
        }
        if (!existing || mc.has("overwrite")) return copy({ ...job, mirrored }, mc);
        const subject = `\`${target.nameOf(entry.path)}\``;
        const message = "it is kept, but differs from its source, or may; --overwrite replaces it";
        mc.judgement.lose({ part: "content", subject, message });
      });
      if (!mc.judgement.isWhole) return;
      await forEach(mc.has("remove") ? extras.values() : [], async ({ path, isBehindLink }) => {
        if (isBehindLink) return;
        await target.remove(path);
        await mc.say(`Removed \`${target.nameOf(path)}\``, { target: target.nameOf(path) });
      });
    },
  },
];

/** The type that goes with the name, and the `NAME=VALUE;...` of `--attr`. */
export function headersOf(name: string, mc: Invocation, ofSource: S3Headers = {}): S3Headers {
  const attributes = (mc.text("attr")?.match(/[^;]+/g) ?? []).map((pair) => {
    const [, given, value = ""] = /^\s*([\w-]+)=(.*)$/s.exec(pair) ?? [];
    if (given === undefined) throw invalidArgument("--attr takes NAME=VALUE;NAME=VALUE");
    const header = given.toLowerCase();
    return [
      standardHeaderSet.has(header) || header.startsWith("x-amz-") ? header : metaPrefix + header,
      value,
    ] as const;
  });
  const type = contentTypeOfName(name) ?? "application/octet-stream";
  return { "content-type": type, ...ofSource, ...Object.fromEntries(attributes) };
}

/** An empty object whose key ends with a slash stands for a folder. It is copied only to a bucket. */
async function* entriesFor(target: Side, source: Side, mc: Invocation): AsyncGenerator<Entry> {
  for await (const entry of source.walk()) {
    const hasNoName = entry.path === "" || (target.isLocal && entry.path.endsWith("/"));
    if (!hasNoName) yield entry;
    else if (entry.size > 0) {
      const message = "it is left out, since it has content and the name of a folder";
      mc.judgement.lose({ part: "content", subject: `\`${source.nameOf(entry.path)}\``, message });
    }
  }
}

interface Copy extends Pick<ObjectCopy, "mirrored"> {
  readonly source: Side;
  readonly target: Side;
  readonly entry: Entry;
  /** The path in the target. */
  readonly to: string;
}

/** @returns undefined if one side is local */
function objectCopyOf({ source, target, entry, to, mirrored }: Copy, mc: Invocation): ObjectCopy | undefined {
  if (!source.objectAt || !target.objectAt) return undefined;
  return {
    from: source.objectAt(entry.path),
    to: target.objectAt(to),
    size: entry.size,
    mirrored,
    headersOf: (ofSource) => headersOf(source.nameOf(entry.path), mc, ofSource),
  };
}

/** Equal ETags prove it. Those of parts and of encrypted objects can differ for the same content, so that is read. */
async function hasSameContent(existing: Entry, { source, target, entry, to }: Copy): Promise<boolean> {
  if (entry.etag && entry.etag === existing.etag) return true;
  const { size } = entry;
  // A local file comes first, since its ETag can spare the download.
  const [first, second] = target.isLocal
    ? [() => target.read(to), () => source.read(entry.path)]
    : [() => source.read(entry.path), () => target.read(to)];
  const listed = (target.isLocal ? entry.etag : existing.etag) ?? "";
  const etags = await etagsOf(await first(), { size, like: listed });
  if (etags.includes(listed)) return true;
  const content = await unlessDenied(second());
  return content !== undefined && (await etagsOf(content, { size, like: "" }))[0] === etags[0];
}

async function copy(job: Copy, mc: Invocation): Promise<void> {
  const { source, target, entry, to } = job;
  const names = { source: source.nameOf(entry.path), target: target.nameOf(to) };
  const objects = objectCopyOf(job, mc);
  if (!objects) await target.write(to, await source.read(entry.path), headersOf(names.source, mc), entry.size);
  else if (!(await copyObject(objects, mc))) return;
  await mc.say(`\`${names.source}\` -> \`${names.target}\``, { ...names, size: entry.size });
}

/** Between two local paths, one is probably an alias that was never set. */
async function sourceOf(operand: string, target: Side, mc: Invocation): Promise<Side> {
  const source = await sideOf(operand && !mc.find(operand) ? resolve(operand) : operand, mc);
  if (source.isLocal && target.isLocal) throw invalidArgument("neither side has an alias; add one with `mc alias set`");
  return source;
}

async function sideOf(operand: string, mc: Invocation): Promise<Side> {
  // A variable that a script has not set must not stand for the working directory.
  if (operand === "") throw invalidArgument("a path cannot be empty");
  return mc.find(operand) ? remoteSide(await mc.remote(operand, "bucket")) : localSide(operand);
}

function localSide(root: string): Side {
  const nameOf = (path: string): string => {
    if (path.split("/").includes("..")) throw invalidArgument(`the key ${path} would leave ${root}`);
    return join(root, path);
  };
  const nameGuard = new NameGuard(root);
  return {
    isLocal: true,
    name: basename(root),
    address: join(resolve(root), "/"),
    file: () => statLocal(root).then((found) => (found === "folder" ? undefined : found)),
    isFolder: async () => (await statLocal(root)) === "folder",
    walk: () => walkLocal(root),
    nameOf,
    read: (path) => Promise.resolve(readLocal(nameOf(path))),
    write(path, content) {
      const name = nameOf(path);
      return nameGuard.write(path, () => writeLocal(name, content));
    },
    remove: (path) => removeLocal(nameOf(path)),
  };
}

function remoteSide(remote: Remote): Side {
  const { key, folder, objects } = remote;
  const keyOf = (path: string) => (path === "" ? key : folder + path);
  return {
    isLocal: false,
    name: key.split("/").findLast(Boolean) ?? remote.bucket,
    address: `${new URL(remote.alias.url).origin}/${remote.bucket}/${folder}`,
    async file() {
      const head = key === folder ? undefined : await objects.head(key);
      return head && { path: "", size: head.size, modifiedMs: 0 };
    },
    isFolder: async () => key === "" || (await objects.first(folder)) !== undefined,
    async *walk() {
      for await (const entry of remote.list(folder)) {
        if (entry.path !== folder || entry.size > 0) yield { ...entry, path: entry.path.slice(folder.length) };
      }
    },
    nameOf: (path) => remote.nameOf(keyOf(path)),
    objectAt: (path) => ({ remote, key: keyOf(path) }),
    read: async (path) => sourceOfBody((await remote.connection.open({ method: "GET", key: keyOf(path) })).body),
    write: (path, content, headers, size) => remote.upload(keyOf(path), content, headers, size),
    remove: (path) => objects.delete(keyOf(path)),
  };
}

function nested(inner: string, outer: string): QuorumError {
  return invalidArgument(`\`${inner}\` lies in \`${outer}\`; choose folders that do not overlap`);
}

function missing(operand: string, what = "does not exist"): QuorumError {
  return new QuorumError({ code: "not_found", message: `\`${operand}\` ${what}` });
}
