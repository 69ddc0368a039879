/** Maps the URL to a view: `#/files/photos/2026/` is the view `files` at `photos/2026/`. */
import { signal } from "alien-signals";

export const viewNames = ["overview", "layout", "nodes", "files", "buckets", "workload", "events"] as const;
export type ViewName = (typeof viewNames)[number];

export interface Route {
  readonly view: ViewName;
  /** The decoded path segments after the view's name. */
  readonly segments: readonly string[];
  /** The path names a file, although it ends with a slash. */
  readonly isFile: boolean;
}

const fileMark = "?file";

export const route = signal<Route>(parseRoute(location.hash));

/** Keeps `route` in sync with the URL. */
export function startRouter(): void {
  // Folders restore their own position once their rows have loaded.
  history.scrollRestoration = "manual";
  addEventListener("hashchange", () => route(parseRoute(location.hash)));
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

// Tolerates bad escapes, since the URL may have been typed by hand.
function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}
