/** Formats a wall-clock time as Signature Version 4 does: `20261223T120000Z`. */
export function signatureTime(wallMs: number): string {
  return new Date(wallMs).toISOString().replace(/[-:]|\.\d+/g, "");
}
