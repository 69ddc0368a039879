/**
 * A glob pattern for file paths. `*` and `?` match within one segment, and `**` matches across segments. A backslash
 * escapes `*`, `?` and itself.
 */
export interface RemoteGlob {
  /** The common prefix of all matches, which limits the listing. */
  readonly prefix: string;
  /** The part of the prefix that is whole segments: matches are named relative to it. */
  readonly base: string;
  matches(path: string): boolean;
}

const token = /\\([*?\\])|\*\*\/?|\*|\?|[^\\*?]+|\\/gsu;

/** Undefined if the text has no wildcard; use {@link literalOf} then. */
export function remoteGlob(pattern: string): RemoteGlob | undefined {
  let prefix = "";
  let source = "";
  let isLiteral = true;
  for (const [text, escaped] of pattern.matchAll(token)) {
    const literal = escaped ?? (/^[*?]/.test(text) ? undefined : text);
    if (literal === undefined) isLiteral = false;
    else if (isLiteral) prefix += literal;
    source += literal === undefined ? wildcardSource(text) : RegExp.escape(literal);
  }
  if (isLiteral) return undefined;
  const expression = new RegExp(`^${source}$`, "su");
  const base = prefix.slice(0, prefix.lastIndexOf("/") + 1);
  return { prefix, base, matches: (path) => expression.test(path) };
}

function wildcardSource(wildcard: string): string {
  switch (wildcard) {
    case "?":
      return "[^/]";
    case "*":
      return "[^/]*";
    case "**/":
      return "(?:.*\\/)?";
    default:
      return ".*";
  }
}

/** Unescapes a path that has no wildcards. */
export function literalOf(text: string): string {
  return text.replace(/\\([*?\\])/gu, "$1");
}
