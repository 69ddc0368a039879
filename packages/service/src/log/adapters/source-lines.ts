/**
 * Puts the lines of our sources into stack traces from a bundle. `--enable-source-maps` would load every map at the
 * start and keep it, so this reads a table only when a trace is printed.
 *
 * The table is `BUNDLE.js.lines`, in gzip. Its first row lists the sources; row N has the spans of the bundle's line N.
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";

/** As differences to the previous span of its row. Line 0 is code of a library. */
type Span = readonly [firstColumn: number, source: number, line: number];

/** An error may repeat with every request. Far more than the lines at which one process fails. */
const positionsMax = 1000;
const positions = new Map<string, string>();

export function withSourceLines(stack: string): string {
  return stack.replace(/(?<=[ (])(file:[^\s(]+\.js):(\d+):(\d+)(?=\)?$)/gm, (position, url: string, line, column) => {
    if (!positions.has(position) && positions.size < positionsMax)
      positions.set(position, lookUp(url, Number(line), Number(column)) ?? position);
    return positions.get(position) ?? position;
  });
}

function lookUp(url: string, line: number, column: number): string | undefined {
  try {
    const table = gunzipSync(readFileSync(`${fileURLToPath(url)}.lines`));
    const rows = table.toString().split("\n", line + 1);
    let [start, source, sourceLine] = [0, 0, 0];
    for (const span of JSON.parse(rows[line] ?? "") as Span[]) {
      start += span[0];
      if (start > column) break;
      source += span[1];
      sourceLine += span[2];
    }
    return sourceLine === 0 ? undefined : `${(JSON.parse(rows[0] ?? "") as string[])[source]}:${sourceLine}`;
  } catch {
    // Libraries have no table, and nothing may keep the error itself from being reported.
    return undefined;
  }
}
