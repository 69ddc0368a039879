/**
 * The text of the store's copy: a line with all rows, and then a line for each commit. Each line begins with its
 * checksum. Pure.
 *
 * It only grows, so whenever it is read, also by `tar` or after a crash, it holds a state that the store has had. A
 * second LMDB store would not: its pages are overwritten in place, and have no checksums.
 */
import { crc32Hex } from "@quorumfs/platform";
import type { ControlRow } from "@quorumfs/proto";
import { asTables, compareAges, contentsOf, merged } from "./contents.js";

/** A row without a value deletes its key. */
export function copyLine(rows: readonly ControlRow[]): string {
  const fields = rows.map(({ table, key, value }) => `${table}:${base64(key)}${value ? `:${base64(value)}` : ""}`);
  const body = fields.join(" ");
  return `${crc32Hex(body)} ${body}\n`;
}

/** @returns undefined if the text is damaged. Its end may be: a crash cuts off a line that was never acknowledged */
export function parseCopy(text: string): readonly ControlRow[] | undefined {
  const lines = text.split("\n").map(parseLine);
  const intact = lines.slice(0, lines.findLastIndex((rows) => rows !== undefined) + 1);
  if (intact.length === 0 || intact.includes(undefined)) return undefined;
  return merged(intact.flatMap((rows) => rows ?? [])).filter(({ value }) => value);
}

/** @returns above 0 if `a` has later commits than `b`; undefined unless both are intact copies of one cluster's store */
export function compareCopies(a: string, b: string): number | undefined {
  const [first, second] = [a, b].map(parseCopy).map((rows) => rows && contentsOf(asTables(rows)));
  if (!first?.identity || first.identity.clusterId !== second?.identity?.clusterId) return undefined;
  return compareAges(first, second);
}

function parseLine(line: string): ControlRow[] | undefined {
  const body = line.slice(line.indexOf(" ") + 1);
  if (!line.startsWith(`${crc32Hex(body)} `)) return undefined;
  return body.split(" ").map((field) => {
    const [table = "", key = "", value] = field.split(":");
    return { table, key: bytesOf(key), value: value === undefined ? undefined : bytesOf(value) };
  });
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}

function bytesOf(text: string): Uint8Array {
  return Buffer.from(text, "base64");
}
