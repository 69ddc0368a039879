/** Reads the JSON body of a request. */
import { invalidArgument } from "@quorumfs/core";
import { Fields, readJson } from "@quorumfs/service/http";
import type { RequestContext } from "./route.js";

/** Enough for a thousand paths and their new names, the largest body that the page sends. */
const bodyBytesMax = 4 * 2 ** 20;
/** More than the cluster accepts in any list of names. */
const textsMax = 1000;

export async function readFields({ request, clock }: RequestContext, allowedNames: readonly string[]): Promise<Fields> {
  return new Fields(await readJson(request, clock, bodyBytesMax), allowedNames);
}

/** @throws QuorumError `invalid_argument` */
export function required<T>(value: T | undefined, name: string): T {
  if (value === undefined) throw invalidArgument(`${name} is missing`);
  return value;
}

/** The options for a change that is made only if its subject still has the `revision` that the page has shown. */
export function ifUnchanged({ query, signal }: RequestContext) {
  return { ifRevision: query.text("revision"), signal };
}

/** @returns undefined if the field is missing. @throws QuorumError `invalid_argument` */
export function textList(fields: Fields, name: string): readonly string[] | undefined {
  if (fields.unchecked(name) === undefined) return undefined;
  const items = fields.list(name, textsMax);
  if (items.every((item) => typeof item === "string")) return items;
  throw invalidArgument(`${name} must be a list of texts`);
}

/** An object whose values are texts; empty if the field is missing. @throws QuorumError `invalid_argument` */
export function textMap(fields: Fields, name: string): Readonly<Record<string, string>> {
  const value = fields.unchecked(name) ?? {};
  const keys = Object.keys(value);
  if (keys.length > textsMax) throw invalidArgument(`${name} can have at most ${textsMax} fields`);
  const map = new Fields(value, keys);
  return Object.fromEntries(keys.map((key) => [key, map.text(key) ?? ""]));
}
