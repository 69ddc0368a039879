/** Damages the file of a stopped DataNode's store, and checks what a cluster says of its files afterwards. */
import { createHash } from "node:crypto";
import { closeSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { FileLoss, QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { inMemory, pathTo } from "@quorumfs/test-support/disks";

export const noise = (seed: string, bytes: number): Buffer =>
  createHash("shake256", { outputLength: bytes }).update(seed).digest();

export function overwriteSector(path: string, position: number, bytes: Buffer = Buffer.alloc(512)): void {
  const descriptor = openSync(path, "r+");
  writeSync(descriptor, bytes, 0, bytes.length, position - (position % 512));
  closeSync(descriptor);
}

/** Zeroes the sector in which a row of a plain store begins. */
export function destroyRow(dataDir: string, table: string, key: Buffer): void {
  const path = join(dataDir, "records", "data.mdb");
  overwriteSector(path, pathTo(inMemory(readFileSync(path)), table, key).at(-1)?.node ?? 0);
}

export function codeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "ok",
    (error: unknown) => QuorumError.from(error).code,
  );
}

export async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}

export function isReported(name: string, report: readonly FileLoss[]): boolean {
  const end = `${name.split("/", 1)[0]}/\u{10ffff}`;
  return report.some((loss) => (loss.range ? loss.name <= name && name <= (loss.range.to ?? end) : loss.name === name));
}

/**
 * Fails unless each file is served with the right content, or is refused as corrupt and named in the report.
 *
 * @returns the names of those that are refused
 */
export async function lostFiles(client: QuorumFs, files: ReadonlyMap<string, Buffer>): Promise<readonly string[]> {
  // The report waits until the chunks that have lost their rows are back.
  const report = await all(client.recovery.report());
  const lost: string[] = [];
  for (const [name, content] of files) {
    const outcome = await client.get(name).then(
      (file) => (content.equals(file.content) ? "served" : "wrong content"),
      (error: unknown) => QuorumError.from(error),
    );
    if (outcome === "served") continue;
    if (typeof outcome === "string" || outcome.code !== "corrupt") throw new Error(`${name}: ${String(outcome)}`);
    if (!isReported(name, report)) throw new Error(`${name} is lost, but not in the report ${JSON.stringify(report)}`);
    lost.push(name);
  }
  return lost;
}
