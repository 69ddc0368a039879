/** Formats a count with its noun: `1 node`, `3 nodes`. */
export function countText(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? "" : "s"}`;
}
