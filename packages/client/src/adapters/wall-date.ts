/** The SDK uses dates only to report times. No code reads the current time through this type. */
export type WallDate = Date;

export function wallDate(milliseconds: number): WallDate {
  return new Date(milliseconds);
}

export function isWallDate(value: unknown): value is WallDate {
  return value instanceof Date;
}
