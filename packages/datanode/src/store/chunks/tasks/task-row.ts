import { Buffer } from "node:buffer";
import { checkPath, succeeds } from "@quorumfs/core";
import type { FileOwner } from "../chunk-key.js";

const timeBytes = 8;

export function encodeTaskRow(sinceMs: number): Buffer {
  const row = Buffer.allocUnsafe(timeBytes);
  row.writeDoubleLE(sinceMs);
  return row;
}

export function sinceOf(row: Buffer): number {
  return row.length === timeBytes ? row.readDoubleLE(0) : 0;
}

/** A time that is damaged, or lies in the future because the clock was set back, delays nothing for long. */
export function isRecent(sinceMs: number, nowMs: number, delayMs: number): boolean {
  return Math.abs(nowMs - sinceMs) < delayMs;
}

/** Other nodes would refuse a damaged path forever. */
export function isValidOwner({ path }: FileOwner): boolean {
  return succeeds(() => checkPath(path));
}
