import { invalidArgument } from "@quorumfs/core";

/** @throws QuorumError `invalid_argument` */
export function wholeNumber(flag: string, value: number): number {
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw invalidArgument(`--${flag} must be a whole number from 0`);
}
