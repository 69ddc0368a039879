import { invalidArgument } from "../errors/invalid-argument.js";

/** @throws QuorumError `invalid_argument`, which calls the value by this name */
export function requireWholeNumber(name: string, value: number, range: { min?: number; max: number }): number {
  const { min = 1, max } = range;
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw invalidArgument(`${name} must be a whole number from ${min} to ${max}, got ${value}`);
}
