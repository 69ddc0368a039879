/** Reads the JSON body of a request. */
import { invalidArgument } from "@quorumfs/core";
import { Fields, readJson } from "@quorumfs/service/http";
import type { RequestContext } from "./route.js";

/** Enough for a thousand paths and their new names, the largest body that the page sends. */
const bodyBytesMax = 4 * 2 ** 20;

export async function readFields({ request, clock }: RequestContext, allowedNames: readonly string[]): Promise<Fields> {
  return new Fields(await readJson(request, clock, bodyBytesMax), allowedNames);
}

/** @throws QuorumError `invalid_argument` */
export function required<T>(value: T | undefined, name: string): T {
  if (value === undefined) throw invalidArgument(`${name} is missing`);
  return value;
}
