import { Buffer } from "node:buffer";
import type { Log, LogFields } from "@quorumfs/core";
import type { SimulatedProcess } from "./simulated-process.js";

const charactersMax = 400;

/** Writes the processes' logs to the readable trace, and counts them by event. */
export class SimulatedLogs {
  readonly counts = new Map<string, number>();

  of(process: SimulatedProcess, fields: LogFields = {}): Log {
    const logAtLevel = (level: string) => (event: string, extraFields?: LogFields) => {
      if (level !== "debug") this.counts.set(event, (this.counts.get(event) ?? 0) + 1);
      process.world.trace.addToChecksum(process.world.nowMs, event);
      process.world.log(() => `${process.name} ${level} ${event} ${formatMessage({ ...fields, ...extraFields })}`);
    };
    return {
      debug: logAtLevel("debug"),
      info: logAtLevel("info"),
      warn: logAtLevel("warn"),
      error: logAtLevel("error"),
      child: (extraFields) => this.of(process, { ...fields, ...extraFields }),
    };
  }
}

/** A message or the fields of a log event as one line of a readable trace. */
export function formatMessage(message: unknown): string {
  const text = JSON.stringify(message, jsonReplacer) ?? "undefined";
  return text.length > charactersMax ? `${text.slice(0, charactersMax)}… (${text.length} characters)` : text;
}

function jsonReplacer(this: unknown, _key: string, value: unknown): unknown {
  if (value instanceof Error) return `${"code" in value ? String(value.code) : value.name}: ${value.message}`;
  if (value instanceof Map) return Object.fromEntries(value);
  if (isBufferJson(value)) return shortHex(Buffer.from(value.data));
  if (value instanceof Uint8Array) return shortHex(value);
  return value;
}

function shortHex(bytes: Uint8Array): string {
  const hex = bytes.subarray(0, 12).toHex();
  return bytes.length > 12 ? `${hex}…(${bytes.length})` : hex;
}

/** `Buffer.toJSON` runs before the replacer, so the replacer sees this shape instead of a Buffer. */
function isBufferJson(value: unknown): value is { readonly data: readonly number[] } {
  if (typeof value !== "object" || value === null) return false;
  return "type" in value && value.type === "Buffer" && "data" in value && Array.isArray(value.data);
}
