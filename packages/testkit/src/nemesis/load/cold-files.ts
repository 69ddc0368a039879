/**
 * Files that are written once, before the first fault, and read again only by the final audit. The load overwrites its
 * own files within seconds, which would hide a lost or damaged copy. These files go through every fault, and only
 * repair keeps them intact.
 */
import type { QuorumFs } from "@quorumfs/client";
import { type Clock, inlineBytesMax } from "@quorumfs/core";
import { type Operation, seededDraw, UniqueContent } from "@quorumfs/workload-generator";
import { valueOf } from "./file-api.js";

/** Three cases: inline in the record, a chunk whose shards are whole blocks, and one whose shards are not. */
const sizesBytes = [4_000, 2 * inlineBytesMax, 300_001] as const;
const timeoutMs = 60_000;

/** @returns the writes, for the history */
export async function writeColdFiles(options: {
  readonly client: QuorumFs;
  readonly files: readonly string[];
  readonly clock: Clock;
  readonly oneByOne?: boolean;
}): Promise<readonly Operation[]> {
  const { client, files, clock, oneByOne = false } = options;
  const contents = new UniqueContent({ draw: seededDraw(2), contentBytesMax: Math.max(...sizesBytes) });
  const write = async (file: string, index: number): Promise<Operation> => {
    const content = contents.make(`cold.${index}`, sizesBytes[index % sizesBytes.length] ?? 0);
    const startedAt = clock.nowMs();
    const { version } = (await client.put(file, content, { timeoutMs })).file;
    const times = { client: "set-up", startedAt, endedAt: clock.nowMs() };
    return { ...times, kind: "write", file, value: valueOf(content), outcome: { kind: "done", version } };
  };
  if (!oneByOne) return Promise.all(files.map(write));
  const writes: Operation[] = [];
  for (const [index, file] of files.entries()) writes.push(await write(file, index));
  return writes;
}
