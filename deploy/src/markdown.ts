/** Markdown tables, and generated sections between two marker comments. */

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;
  return [line(head), line(head.map(() => "---")), ...rows.map((row) => line(row.map(inCell)))].join("\n");
}

function inCell(text: string): string {
  return text.replaceAll("|", "\\|").replaceAll("\n", " ");
}

/**
 * @returns the document with `content` between `<!-- NAME:begin -->` and `<!-- NAME:end -->`
 * @throws Error if the document lacks these markers
 */
export function withPart(document: string, name: string, content: string): string {
  const begin = `<!-- ${name}:begin -->`;
  const end = `<!-- ${name}:end -->`;
  const from = document.indexOf(begin);
  const to = document.indexOf(end);
  if (from < 0 || to < from) throw new Error(`the document has no section for ${name}: ${begin} … ${end}`);
  return `${document.slice(0, from + begin.length)}\n\n${content}\n\n${document.slice(to)}`;
}

/** The anchors of a document: those that GitHub derives from its headings, and those that it sets with `<a id>`. */
export function anchorsOf(document: string): readonly string[] {
  return [...document.matchAll(/^#{1,6} (.+)$|<a id="([^"]+)">/gm)].map(
    ([, heading = "", id]) => id ?? anchorOf(heading),
  );
}

export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
    .replaceAll(" ", "-");
}
