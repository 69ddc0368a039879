/** Paths are relative to the mount, without a slash at the end. */

/** The prefix of all paths in a directory, which is also the path of the directory's marker. */
export function directoryPrefix(path: string): string {
  return path === "" ? "" : `${path}/`;
}

/** Whether a path is that of the directory, or lies below it. */
export function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(directoryPrefix(directory));
}

export function splitPath(path: string): { readonly directory: string; readonly name: string } {
  const slash = path.lastIndexOf("/");
  return { directory: path.slice(0, Math.max(0, slash)), name: path.slice(slash + 1) };
}
