import { invalidArgument } from "../errors/invalid-argument.js";

/** @throws QuorumError `invalid_argument`, which calls the value by this name */
export function requireWholeNumber(name: string, value: number, range: { min?: number; max?: number } = {}): number {
  const { min = 1, max } = range;
  if (Number.isSafeInteger(value) && value >= min && value <= (max ?? Infinity)) return value;
  const limit = max === undefined ? "" : ` to ${max}`;
  throw invalidArgument(`${name} must be a whole number from ${min}${limit}, got ${value}`);
}
