/** Maps the URL to a view: `#/files/photos/2026/` is the view `files` at `photos/2026/`. */
import { signal } from "alien-signals";
import type { PastView } from "../../src/api/index.js";

const viewNames = [
  "overview",
  "files",
  "buckets",
  "nodes",
  "layout",
  "keys",
  "audit",
  "events",
  "workload",
  "account",
] as const;
export type ViewName = (typeof viewNames)[number];

export interface Route {
  readonly view: ViewName;
  /** The decoded path segments after the view's name. */
  readonly segments: readonly string[];
  /** The path names a file, although it ends with a slash. */
  readonly isFile: boolean;
  /** For a folder: `?deleted`, or `?at=TIME`. */
  readonly past: PastView | undefined;
}

export const route = signal<Route>(parseRoute(location.hash));

/** Keeps `route` in sync with the URL. */
export function startRouter(): void {
  // Folders restore their own position once their rows have loaded.
  history.scrollRestoration = "manual";
  route(parseRoute(location.hash));
  addEventListener("hashchange", () => route(parseRoute(location.hash)));
}

export function parseRoute(hash: string): Route {
  // Question marks in names are encoded.
  const [, address = hash, query, atMs] = /^(.*)\?(file|deleted|at=(\d+))$/.exec(hash) ?? [];
  const past = query === "deleted" ? query : Number(atMs) || undefined;
  const [name = "", ...segments] = address.replace(/^#?\/?/, "").split("/");
  const view = viewNames.find((candidate) => candidate === name) ?? "overview";
  return { view, segments: segments.map(decode), isFile: query === "file", past };
}

export function linkTo(view: ViewName, ...segments: readonly string[]): string {
  return `#/${[view, ...segments.map(encodeURIComponent)].join("/")}`;
}

export function linkToFile({ bucket, path }: { readonly bucket: string; readonly path: string }): string {
  return `${linkTo("files", bucket, ...path.split("/"))}${path.endsWith("/") ? "?file" : ""}`;
}

export function linkToFolder(folder: { bucket: string; prefix: string; past?: PastView | undefined }): string {
  const { bucket, prefix, past } = folder;
  const query = typeof past === "number" ? `?at=${past}` : past ? `?${past}` : "";
  return linkTo("files", bucket, ...prefix.split("/")) + query;
}

// Tolerates bad escapes, since the URL may have been typed by hand.
function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}
