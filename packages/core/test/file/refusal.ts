import { expect } from "@jest/globals";
import { QuorumError } from "../../src/index.js";

/** Returns the message of the error that `check` throws for invalid input. */
export function refusal(check: () => unknown): string {
  try {
    check();
  } catch (error) {
    const { code, message } = QuorumError.from(error);
    expect(code).toBe("invalid_argument");
    return message;
  }
  throw new Error("was not refused");
}
