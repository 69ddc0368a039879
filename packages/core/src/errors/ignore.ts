import { type ErrorCode, QuorumError } from "../errors.js";

/** For `catch`: turns errors with these codes into undefined. */
export function ignore(...codes: readonly ErrorCode[]): (thrown: unknown) => undefined {
  return (thrown) => {
    if (!codes.includes(QuorumError.from(thrown).code)) throw thrown;
  };
}
