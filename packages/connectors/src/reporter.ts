import type { QuorumError } from "@quorumfs/core";

/** Receives a connector's messages for the user. */
export interface Reporter {
  note(text: string): void;
  /** Shown only on request, such as a line for each file. */
  detail(text: string): void;
  /** A failure that does not end the work. */
  problem(error: QuorumError): void;
}
