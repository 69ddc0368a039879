/** Converts a wall-clock time to the `Date` that the SDK expects. Only adapters may construct dates. */
export function wallDate(ms: number): Date {
  return new Date(ms);
}
