/** Which view the address names: `#/files/photos/2026/` is the view `files` at `photos/2026/`. */
import { signal } from "./ui/reactive.js";

export const viewNames = ["overview", "layout", "nodes", "files", "buckets", "workload", "events"] as const;
export type ViewName = (typeof viewNames)[number];

export interface Route {
  readonly view: ViewName;
  /** What follows the view's name, decoded, one by one. */
  readonly segments: readonly string[];
  /** A file is meant, though its path ends with a slash as a folder's does. */
  readonly isFile: boolean;
}

const fileMark = "?file";

export const route = signal<Route>(parseRoute(location.hash));

/** Follows the address. */
export function startRouter(): void {
  // Folders restore their own position once their rows are there.
  history.scrollRestoration = "manual";
  addEventListener("hashchange", () => route.set(parseRoute(location.hash)));
}

export function parseRoute(hash: string): Route {
  // Question marks in names are encoded.
  const isFile = hash.endsWith(fileMark);
  const address = isFile ? hash.slice(0, -fileMark.length) : hash;
  const [name = "", ...segments] = address.replace(/^#?\/?/, "").split("/");
  const view = viewNames.find((known) => known === name) ?? "overview";
  return { view, segments: segments.map(decode), isFile };
}

export function linkTo(view: ViewName, ...segments: readonly string[]): string {
  return `#/${[view, ...segments.map(encodeURIComponent)].join("/")}`;
}

export function linkToFile({ bucket, path }: { readonly bucket: string; readonly path: string }): string {
  return `${linkTo("files", bucket, ...path.split("/"))}${path.endsWith("/") ? fileMark : ""}`;
}

// Somebody may have typed it.
function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}
