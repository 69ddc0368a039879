import { hostname } from "node:os";
import { resolve } from "node:path";

/** Tells a local file from those of the same path on other machines. */
export function placeOfFile(path: string): string {
  return `${hostname()}:${resolve(path)}`;
}
