/**
 * Small tmpfs volumes, so that one node's disk can fill up without affecting others. Needs Linux and the right to
 * mount.
 */
import { spawn } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { QuorumError } from "@quorumfs/core";
import { volumeSpace } from "@quorumfs/platform";

const ballastFile = ".ballast";
/** Large blocks, because each write waits for a turn of the event loop, which the proxies keep busy. */
const blockBytes = 64 * 2 ** 20;

/** @returns a readable reason why mounting is impossible, or undefined if it works */
export async function whyNoVolumes(): Promise<string | undefined> {
  const directory = await mkdtemp(join(tmpdir(), "quorumfs-mount-"));
  try {
    await mountVolume(directory, 2 ** 20);
    await unmountVolume(directory);
    return undefined;
  } catch (thrown) {
    return QuorumError.from(thrown).message;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

export async function mountVolume(path: string, bytes: number): Promise<void> {
  await mkdir(path, { recursive: true });
  await runCommand("mount", ["-t", "tmpfs", "-o", `size=${bytes},mode=0700`, "quorumfs-nemesis", path]);
}

export async function unmountVolume(path: string): Promise<void> {
  await runCommand("umount", ["-l", path]);
}

/** Fills a volume until only `freeBytes` are free. */
export async function fillVolume(path: string, freeBytes: number): Promise<void> {
  const bytes = volumeSpace(path).freeBytes - freeBytes;
  if (bytes <= 0) return;
  const block = Buffer.alloc(Math.min(bytes, blockBytes));
  try {
    await writeFile(join(path, ballastFile), blocks(block, bytes));
  } catch (cause) {
    // The node writes too, so ENOSPC only means that the volume is already full.
    if (!(cause instanceof Error && "code" in cause && cause.code === "ENOSPC")) throw cause;
  }
}

function* blocks(block: Buffer, bytes: number): Generator<Buffer> {
  for (let left = bytes; left > 0; left -= block.length) yield block.subarray(0, Math.min(left, block.length));
}

export async function freeVolume(path: string): Promise<void> {
  await rm(join(path, ballastFile), { force: true });
}

function runCommand(command: string, args: readonly string[]): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: ["ignore", "ignore", "pipe"] });
    let stderr = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
    child.once("error", (cause) => reject(commandError(command, cause.message)));
    child.once("close", (code) => (code === 0 ? resolve() : reject(commandError(command, stderr.trim()))));
  });
}

function commandError(command: string, reason: string): QuorumError {
  return new QuorumError({ code: "unavailable", message: `${command}: ${reason}` });
}
