/**
 * Texts with the wildcards `*` and `?`, and with variables such as `${aws:username}`. The value of a variable is always
 * literal. Matching takes the parts between the stars from left to right and never goes back, since a regular
 * expression could take hours for a pattern with many stars.
 */

/** The literal texts between the question marks of a part that has no star. */
type Segment = readonly string[];
type Token = string | { readonly wildcard: "*" | "?" } | { readonly variable: string; readonly fallback?: string };

/** Returns undefined for a variable that has no value. */
export type Variables = (name: string) => string | undefined;

const noVariables: Variables = () => undefined;

export class Pattern {
  readonly #tokens: readonly Token[];
  /** Undefined if they depend on variables. */
  readonly #segments: readonly Segment[] | undefined;

  private constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
    const hasVariables = tokens.some((token) => typeof token === "object" && "variable" in token);
    this.#segments = hasVariables ? undefined : segmentsOf(tokens, noVariables);
  }

  /**
   * @param variableNamed returns the usual spelling of a variable, or throws. Without it, `${` is literal
   */
  static parse(
    text: string,
    { hasWildcards, variableNamed }: { hasWildcards: boolean; variableNamed?: (name: string) => string },
  ): Pattern {
    const parts = text.split(variableNamed ? /(\$\{[^}]*\}?|[*?])/ : /([*?])/);
    return new Pattern(
      parts.map((part, index): Token => {
        if (index % 2 === 0) return part;
        if (part === "*" || part === "?") return hasWildcards ? { wildcard: part } : part;
        const [, name = part, fallback] = /^\$\{([^,]*)(?:, ?'([^']*)')?\}$/.exec(part) ?? [];
        if (name === "*" || name === "?" || name === "$") return name;
        return { variable: variableNamed?.(name) ?? name, ...(fallback !== undefined && { fallback }) };
      }),
    );
  }

  /** @returns undefined if a variable has no value */
  matches(text: string, variables = noVariables): boolean | undefined {
    const segments = this.#segments ?? segmentsOf(this.#tokens, variables);
    return segments && matchesSegments(segments, text);
  }

  /** The text before the first wildcard, and whether the pattern matches all that begins with it, or only it. */
  start(
    variables = noVariables,
  ): { readonly prefix: string; readonly isWhole: boolean; readonly isExact: boolean } | undefined {
    const [first, second, third] = this.#segments ?? segmentsOf(this.#tokens, variables) ?? [];
    if (!first) return undefined;
    return {
      prefix: first[0] ?? "",
      isWhole: first.length === 1 && second?.join("?") === "" && !third,
      isExact: first.length === 1 && !second,
    };
  }
}

function segmentsOf(tokens: readonly Token[], variables: Variables): Segment[] | undefined {
  let segment = [""];
  const segments = [segment];
  for (const token of tokens) {
    if (typeof token === "object" && "wildcard" in token) {
      if (token.wildcard === "?") segment.push("");
      else segments.push((segment = [""]));
      continue;
    }
    const text = typeof token === "string" ? token : variables(token.variable) || token.fallback;
    if (text === undefined) return undefined;
    segment.push(`${segment.pop()}${text}`);
  }
  return segments;
}

function matchesSegments(segments: readonly Segment[], text: string): boolean {
  let position = 0;
  for (const [index, segment] of segments.entries()) {
    const isLast = index === segments.length - 1;
    position = index === 0 ? endOf(segment, text, 0) : search(segment, text, position, isLast);
    if (position < 0) return false;
  }
  return position === text.length;
}

/** The end of the first match from `from` on, or of one that ends with the text; -1 if there is none. */
function search(segment: Segment, text: string, from: number, mustEndText: boolean): number {
  const [first = ""] = segment;
  if (mustEndText && segment.length === 1) {
    return text.length - first.length >= from && text.endsWith(first) ? text.length : -1;
  }
  for (let start = from; start <= text.length; start += characterLength(text, start)) {
    start = text.indexOf(first, start);
    if (start < 0) break;
    const end = endOf(segment, text, start);
    if (mustEndText ? end === text.length : end >= 0) return end;
  }
  return -1;
}

function endOf(segment: Segment, text: string, start: number): number {
  let position = start;
  for (const [index, literal] of segment.entries()) {
    if (index > 0) position += characterLength(text, position);
    if (position > text.length || !text.startsWith(literal, position)) return -1;
    position += literal.length;
  }
  return position;
}

function characterLength(text: string, position: number): number {
  return (text.codePointAt(position) ?? 0) > 0xffff ? 2 : 1;
}
