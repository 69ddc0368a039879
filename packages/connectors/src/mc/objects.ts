/** `mc ls`, `stat`, `cat`, `pipe` and `rm`. Scripts parse their output, so it has the form of MinIO's client. */
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { isoTime } from "@quorumfs/platform";
import { sourceOfBody } from "../s3/content.js";
import { type Entry, listLocal, print, readLocal } from "./adapters/local.js";
import type { Invocation, McCommand } from "./command.js";
import { headersOf } from "./copy.js";
import { forEach, type Remote, type RemoteEntry } from "./remote.js";

export const objectCommands: readonly McCommand[] = [
  {
    names: ["ls"],
    operands: "ALIAS[/BUCKET[/PREFIX]]...",
    flags: ["recursive"],
    async run(operands, mc) {
      for (const operand of operands) {
        const isRecursive = mc.has("recursive");
        const entries = (await mc.isLocal(operand))
          ? listLocal(operand, isRecursive)
          : entriesOf(await mc.remote(operand), isRecursive);
        for await (const entry of entries) await sayEntry(entry, mc);
      }
    },
  },
  {
    names: ["stat"],
    operands: "ALIAS/BUCKET[/KEY]...",
    async run(operands, mc) {
      for (const operand of operands) await describe(await mc.remote(operand, "bucket"), mc);
    },
  },
  {
    names: ["cat"],
    operands: "ALIAS/BUCKET/KEY...",
    async run(operands, mc) {
      for (const operand of operands) {
        const remote = (await mc.isLocal(operand)) ? undefined : await mc.remote(operand, "key");
        const content = remote ? sourceOfBody(await remote.objects.get(remote.key)) : readLocal(operand);
        await content.writeTo((fragment) => print(fragment));
      }
    },
  },
  {
    names: ["pipe"],
    operands: "ALIAS/BUCKET/KEY",
    flags: ["attr"],
    async run([operand], mc) {
      const remote = await mc.remote(operand, "key");
      const size = await remote.upload(remote.key, readLocal("-"), headersOf(remote.key, mc));
      await mc.say(`${size} bytes -> \`${operand}\``, { target: operand, size });
    },
  },
  {
    names: ["rm"],
    operands: "ALIAS/BUCKET/KEY...",
    flags: ["recursive", "force"],
    async run(operands, mc) {
      if (mc.has("recursive") && !mc.has("force")) throw invalidArgument("--recursive needs --force");
      for (const operand of operands)
        await remove(await mc.remote(operand, mc.has("recursive") ? "bucket" : "key"), mc);
    },
  },
];

/** Paths are relative to the folder that is listed, or that has the prefix. */
async function* entriesOf(remote: Remote, isRecursive: boolean): AsyncGenerator<RemoteEntry> {
  if (remote.bucket === "") {
    for (const bucket of await remote.buckets()) {
      if (!isRecursive) yield bucket;
      else
        for await (const one of remote.inBucket(bucket.path).list("")) yield { ...one, path: bucket.path + one.path };
    }
    return;
  }
  const prefix = (await remote.isFolder()) ? remote.folder : remote.key;
  for await (const entry of remote.list(prefix, isRecursive ? "" : "/")) {
    yield { ...entry, path: entry.path.slice(prefix.lastIndexOf("/") + 1) || "/" };
  }
}

function sayEntry(
  { path, size, modifiedMs, etag = "", storageClass }: Entry & Partial<RemoteEntry>,
  mc: Invocation,
): Promise<void> {
  const lastModified = isoTime(modifiedMs);
  const time = `[${lastModified.slice(0, 19).replace("T", " ")} UTC]`;
  const line = [time + sizeText(size).replace(" ", "").padStart(7), storageClass ?? [], path].flat().join(" ");
  return mc.say(line, {
    type: path.endsWith("/") ? "folder" : "file",
    lastModified,
    size,
    key: path,
    etag,
    storageClass,
  });
}

function sizeText(bytes: number): string {
  const power = Math.min(5, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const number = bytes / 1024 ** power;
  return `${number.toFixed(number < 10 && bytes >= 10 ? 1 : 0)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][power]}`;
}

async function describe(remote: Remote, mc: Invocation): Promise<void> {
  const { bucket, key } = remote;
  const name = key.split("/").findLast(Boolean) ?? bucket;
  const head = key === "" ? undefined : await remote.objects.head(key);
  if (!head) {
    const exists = key === "" ? await remote.hasBucket() : await remote.objects.first(remote.folder);
    if (!exists) throw missing(remote);
    return mc.say(`Name      : ${name}\nType      : folder`, { name, type: "folder" });
  }
  const [etag, type] = [head.etag.replaceAll('"', ""), head.header("content-type")];
  const lines = [
    `Name      : ${name}`,
    `Size      : ${sizeText(head.size)}`,
    `ETag      : ${etag}`,
    "Type      : file",
  ];
  const fields = { name, size: head.size, etag, type: "file", metadata: { "Content-Type": type } };
  await mc.say([...lines, "Metadata  :", `  Content-Type: ${type}`].join("\n"), fields);
}

async function remove(remote: Remote, mc: Invocation): Promise<void> {
  const removeKey = async ({ path }: { readonly path: string }): Promise<void> => {
    await remote.objects.delete(path);
    await mc.say(`Removed \`${remote.nameOf(path)}\`.`, { key: remote.nameOf(path) });
  };
  const isRecursive = mc.has("recursive");
  if (isRecursive && (await remote.isFolder())) return forEach(remote.list(remote.folder), removeKey);
  if (await remote.objects.head(remote.key)) return removeKey({ path: remote.key });
  if (!isRecursive) throw missing(remote);
  await forEach(remote.list(remote.key), removeKey);
}

function missing(remote: Remote): QuorumError {
  return new QuorumError({ code: "not_found", message: `\`${remote.nameOf(remote.key)}\` does not exist` });
}
