/** Thrown when the protocol violates a guarantee in a simulated history. */
export class Violation extends Error {
  override readonly name = "Violation";
}
