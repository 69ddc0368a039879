/** Shell quoting for lines that end in the middle of a word or a quote, which parsers of whole commands reject. */
export interface TypedLine {
  /** The finished words, unquoted. */
  readonly words: readonly string[];
  /** The word under the cursor, unquoted; may be empty. */
  readonly current: string;
  readonly openQuote: "'" | '"' | undefined;
}

export function splitLine(line: string): TypedLine {
  const words: string[] = [];
  let current: string | undefined;
  let openQuote: TypedLine["openQuote"];
  for (let at = 0; at < line.length; at += 1) {
    const char = line.charAt(at);
    if (!openQuote && /[ \t\n]/.test(char)) {
      if (current !== undefined) words.push(current);
      current = undefined;
      continue;
    }
    current ??= "";
    const isEscape = char === "\\" && (!openQuote || (openQuote === '"' && /["$`\\]/.test(line.charAt(at + 1))));
    if (isEscape) current += line.charAt((at += 1));
    else if (char === openQuote) openQuote = undefined;
    else if (!openQuote && (char === "'" || char === '"')) openQuote = char;
    else current += char;
  }
  return { words, current: current ?? "", openQuote };
}

/** Escapes text for the shell. File names are untrusted, so nothing in them may be executed with the command line. */
export function escapeWord(text: string, openQuote: TypedLine["openQuote"]): string {
  switch (openQuote) {
    case "'":
      return text.replaceAll("'", "'\\''");
    case '"':
      return text.replace(/["$`\\]/g, "\\$&").replaceAll("!", '"\\!"');
    case undefined:
      return text.replace(/[^\w./,+%\u0080-\uffff-]/g, "\\$&");
  }
}
