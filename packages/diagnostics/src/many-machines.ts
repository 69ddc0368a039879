/** With many machines, a report names a few and counts the rest, so that it fits on a screen. */
import { hostsOf } from "@quorumfs/core";

const listedMax = 6;

export function hasManyMachines(nodes: Parameters<typeof hostsOf>[0]): boolean {
  return hostsOf(nodes).length > listedMax;
}

/** `a, b, c`, or `a, b, c and 9 more`. */
export function namesText(names: readonly string[]): string {
  return names.length <= listedMax ? names.join(", ") : `${names.slice(0, 3).join(", ")} and ${names.length - 3} more`;
}

/** As {@link namesText}, but sorted, with `n2` before `n10`. */
export function sortedNamesText(names: readonly string[]): string {
  return namesText(names.toSorted((a, b) => a.localeCompare(b, "en", { numeric: true })));
}
