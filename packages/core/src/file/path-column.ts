/**
 * The message `FileColumns` (state.proto) carries many paths in one string, joined by line feeds. A line feed within a
 * path is replaced by NUL, which no path may contain.
 */
const separator = "\n";
const standIn = "\0";

export function joinPaths(paths: readonly string[]): string {
  return paths.map((path) => path.replaceAll(separator, standIn)).join(separator);
}

export function splitPaths(text: string): readonly string[] {
  const paths = text.split(separator);
  return text.includes(standIn) ? paths.map((path) => path.replaceAll(standIn, separator)) : paths;
}
