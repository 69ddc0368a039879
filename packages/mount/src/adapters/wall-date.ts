/** Converts ms since 1970 to the date type that the SDK takes. It does not read the current time. */
export function wallDate(milliseconds: number): Date {
  return new Date(milliseconds);
}
