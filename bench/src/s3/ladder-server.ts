/**
 * The lower rungs of the ladder: a bare HTTP server that does more of an upload's work with each. It is a yardstick,
 * and no store: it checks no signature, and cannot return an object.
 */
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { open, rename } from "node:fs/promises";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { connect } from "@quorumfs/client";
import { crc32c } from "@quorumfs/platform";
import type { TaskReply } from "../task-process.js";

export type Work = "http" | "md5" | "hashes" | "file" | "rename" | "chunks" | "vote";

export interface ServeTask {
  readonly kind: Work;
  readonly directory: string;
  /** The SuperNode, for the rungs that use the SDK. */
  readonly endpoint: string | undefined;
}

/** @returns the server's address */
async function serve({ kind, directory, endpoint }: ServeTask): Promise<string> {
  const fs = endpoint === undefined ? undefined : await connect({ endpoints: [endpoint], login: false });
  const folder = await open(directory);
  let [running, next]: (Promise<void> | undefined)[] = [];
  // As in the chunk store, the files that arrive during one sync share the next.
  const syncFolder = () =>
    (next ??= Promise.resolve(running).then(() => {
      next = undefined;
      return (running = folder.sync());
    }));
  const put = async (request: IncomingMessage): Promise<unknown> => {
    const id = randomBytes(16).toString("hex");
    const content = kind === "http" ? (request as AsyncIterable<Buffer>) : hashed(request, "md5");
    const size = Number(request.headers["content-length"]);
    // A part is stored as the chunks of a file are, but nobody votes on it.
    if (kind === "chunks") return fs?.uploads.part(`files/${id}`, { uploadId: id, number: 1, content, size });
    if (kind === "vote") return fs?.put(`files/${id}`, content, { size });
    const hasFile = kind === "file" || kind === "rename";
    const hasAllHashes = kind === "hashes" || hasFile;
    const fragments: Buffer[] = [];
    for await (const fragment of hasAllHashes ? hashed(content, "sha256") : content) {
      if (hasAllHashes) crc32c(fragment);
      if (hasFile) fragments.push(fragment);
    }
    if (!hasFile) return undefined;
    await using file = await open(join(directory, id), "w");
    await file.writev(fragments);
    await file.datasync();
    if (kind === "file") return undefined;
    await rename(join(directory, id), join(directory, `${id}.whole`));
    return syncFolder();
  };
  const server = createServer((request, response) => {
    put(request).then(
      () => response.end(),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function* hashed(content: AsyncIterable<Buffer>, algorithm: string): AsyncGenerator<Buffer> {
  const hash = createHash(algorithm);
  for await (const fragment of content) {
    hash.update(fragment);
    yield fragment;
  }
  hash.digest();
}

const reply = (message: TaskReply<string>) => process.send?.(message);
process.once("disconnect", () => process.exit());
process.once("message", (task: ServeTask) => {
  serve(task).then(
    (done) => reply({ done }),
    (error: unknown) => reply({ failed: String(error) }),
  );
});
