/**
 * Merges the metrics pages of several processes of one kind. Each metric appears once, and each series gets a label
 * that names its process.
 */
export function mergeMetricsTexts(pages: ReadonlyMap<string, string>, label: string): string {
  /** For each metric, its comment lines and its series. */
  const families = new Map<string, { readonly comments: readonly string[]; readonly series: string[] }>();
  for (const [process, page] of pages) {
    let comments: string[] = [];
    let series: string[] = [];
    for (const line of page.split("\n")) {
      if (line === "") continue;
      if (!line.startsWith("#")) {
        series.push(withLabel(line, `${label}="${process}"`));
        continue;
      }
      const [, kind, name = ""] = line.split(" ", 3);
      // HELP starts a metric. If an earlier page had it, its comments are kept, and the new series join its list.
      if (kind === "HELP") {
        comments = [];
        const family = families.get(name);
        series = family?.series ?? [];
        if (!family) families.set(name, { comments, series });
      }
      comments.push(line);
    }
  }
  return [...families.values()].flatMap(({ comments, series }) => [...comments, ...series, ""]).join("\n");
}

function withLabel(line: string, label: string): string {
  const brace = line.indexOf("{");
  const space = line.indexOf(" ");
  if (brace < 0 || space < brace) return `${line.slice(0, space)}{${label}}${line.slice(space)}`;
  return `${line.slice(0, brace + 1)}${label}${line[brace + 1] === "}" ? "" : ","}${line.slice(brace + 1)}`;
}
