import { invalidArgument, QuorumError } from "@quorumfs/core";
import { decodeText, readSmallFileSync } from "@quorumfs/platform";
import json5 from "json5";
import type { Settings } from "../settings.js";

/**
 * Reads settings from a JSON file, keyed by flag name. The file may have comments and trailing commas.
 *
 * @throws QuorumError `invalid_argument` if it cannot be read, or has unknown settings
 */
export function readConfigFile(path: string, settings: Settings): Readonly<Record<string, unknown>> {
  const content = parse(path);
  if (typeof content !== "object" || content === null || Array.isArray(content)) {
    throw invalidArgument(`${path} must hold one JSON object`);
  }
  const unknownNames = Object.keys(content).filter((name) => !Object.hasOwn(settings, name));
  if (unknownNames.length > 0) throw invalidArgument(`${path} has unknown settings: ${unknownNames.join(", ")}`);
  return Object.fromEntries(Object.entries(content).map(([name, value]) => [name, toFlagValue(path, name, value)]));
}

/** Converts a value to the form that it would have on the command line, where numbers are strings. */
function toFlagValue(path: string, name: string, value: unknown): unknown {
  const convert = (item: unknown): string | boolean => {
    if (typeof item === "number") return String(item);
    if (typeof item === "string" || typeof item === "boolean") return item;
    throw invalidArgument(`${path}: ${name} must be a string, a number, true or false, or a list of those`);
  };
  return Array.isArray(value) ? value.map(convert) : convert(value);
}

function parse(path: string): unknown {
  try {
    return json5.parse(readTextFile(path));
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message.replace(/^JSON5: /, "") : String(cause);
    throw new QuorumError({ code: "invalid_argument", message: `cannot read --config ${path}: ${reason}`, cause });
  }
}

/**
 * Reads a text file as {@link decodeText} does.
 *
 * @throws QuorumError `invalid_argument` if it is no such text, or larger than `bytesMax`, by default 1 MiB
 */
export function readTextFile(path: string): string {
  return decodeText(readSmallFileSync(path), path);
}
