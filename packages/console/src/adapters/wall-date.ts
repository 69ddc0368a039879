/** The SDK takes points in time as dates. */
export function wallDate(ms: number): Date {
  return new Date(ms);
}
