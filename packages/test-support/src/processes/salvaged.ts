import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { binary } from "./built.js";
import { Program } from "./program.js";

export const hashOf = (content: Uint8Array | string): string => createHash("sha256").update(content).digest("hex");

/** The SHA-256 of each file below a directory, by its relative path. */
export function hashesIn(directory: string): Record<string, string> {
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" });
  const files = paths.filter((path) => statSync(join(directory, path)).isFile());
  return Object.fromEntries(files.map((path) => [path, hashOf(readFileSync(join(directory, path)))]));
}

/** Changes if a byte, a name or a time of modification changes below a directory. */
export function stateOf(directory: string): string {
  const paths = ["", ...readdirSync(directory, { recursive: true, encoding: "utf8" })];
  const times = paths.map((path) => [path, statSync(join(directory, path)).mtimeMs]);
  return hashOf(JSON.stringify([times, hashesIn(directory)]));
}

/** Runs `quorumfs salvage`. `written` has the hashes of what is in `output` then, without the report. */
export async function salvaged(directories: readonly string[], output: string, ...flags: readonly string[]) {
  await using program = new Program(binary("client"), ["salvage", ...directories, output, "-o", "json", ...flags]);
  const { code } = await program.ended;
  if (program.stdout === "") return { code, error: program.stderr, findings: [], written: {} };
  const { findings } = JSON.parse(program.stdout) as { findings: Record<string, string>[] };
  const { "_report.jsonl": _, ...written } = hashesIn(output);
  return { code, error: program.stderr, findings, written };
}
