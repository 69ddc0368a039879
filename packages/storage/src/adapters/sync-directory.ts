import { closeSync, fsyncSync, openSync } from "node:fs";

/** Makes a directory's entries durable. It blocks, so use it only during startup. */
export function syncDirectory(directory: string): void {
  // Windows cannot fsync a directory; it keeps directory entries consistent by itself.
  if (process.platform === "win32") return;
  using cleanup = new DisposableStack();
  const descriptor = cleanup.adopt(openSync(directory, "r"), closeSync);
  fsyncSync(descriptor);
}
