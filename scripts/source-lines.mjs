// Reduces a bundle's source map to what stack traces need: the lines of our own code. Whole maps would not fit into
// the image. `service/src/log/adapters/source-lines.ts` reads the result.
import { gzipSync } from "node:zlib";

const base64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/**
 * @param pathOf gives the name under which a source is shown, or undefined to leave it out
 * @returns undefined if all sources are left out
 */
export function sourceLines(map, pathOf) {
  const sources = map.sources.map((source) => pathOf(source) ?? "");
  if (!sources.some(Boolean)) return undefined;
  let [source, line] = [0, 0];
  const rows = map.mappings.split(";").map((segments) => {
    const row = [];
    let column = 1;
    let last = [0, 0, 0];
    for (const segment of segments ? segments.split(",") : []) {
      const [columns, files = 0, lines = 0] = numbersIn(segment);
      column += columns;
      source += files;
      line += lines;
      const span = sources[source] ? [column, source, line + 1] : [column, 0, 0];
      if (span[1] === last[1] && span[2] === last[2]) continue;
      row.push(span.map((value, index) => value - last[index]));
      last = span;
    }
    return JSON.stringify(row);
  });
  return gzipSync([JSON.stringify(sources), ...rows].join("\n"));
}

/** Each digit has five bits of a number, and one that says whether more follow. The lowest bit is the sign. */
function numbersIn(segment) {
  const numbers = [];
  for (let at = 0, value = 0, shift = 0; at < segment.length; at += 1) {
    const digit = base64.indexOf(segment[at]);
    value |= (digit & 31) << shift;
    shift += 5;
    if (digit >= 32) continue;
    numbers.push(value & 1 ? -(value >> 1) : value >> 1);
    value = shift = 0;
  }
  return numbers;
}
