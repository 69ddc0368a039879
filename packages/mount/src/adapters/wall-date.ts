/** The SDK takes times as dates. Nothing here reads the current time. */
export function wallDate(milliseconds: number): Date {
  return new Date(milliseconds);
}
