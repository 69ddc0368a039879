/**
 * Takes the buckets' names out of a page of metrics. It works on the text, so it covers every metric with the label
 * `bucket`.
 */

/** The name, the labels and the value. */
const seriesPattern = /^(\w+)\{(.*)\} (\S+)$/;
const labelPattern = /\w+="(?:[^"\\]|\\.)*"/g;

/** Adds up the series that differ only in their bucket. Leaving them out would blind the alerts that use their sum. */
export function withoutBucketNames(page: string): string {
  const lines: string[] = [];
  const sums = new Map<string, { readonly index: number; value: number }>();
  for (const line of page.split("\n")) {
    const [, name, labelText = "", value] = (line.includes('bucket="') && seriesPattern.exec(line)) || [];
    const labels = labelText.match(labelPattern) ?? [];
    const kept = labels.filter((label) => !label.startsWith("bucket="));
    if (kept.length === labels.length) {
      lines.push(line);
      continue;
    }
    const series = kept.length === 0 ? `${name}` : `${name}{${kept.join(",")}}`;
    const sum = sums.getOrInsertComputed(series, () => ({ index: lines.length, value: 0 }));
    sum.value += Number(value);
    lines[sum.index] = `${series} ${sum.value}`;
  }
  return lines.join("\n");
}
