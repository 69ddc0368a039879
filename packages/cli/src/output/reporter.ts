/** Prints the messages of a connector (backup, replication, webhooks) through the command's printer. */
import type { Reporter } from "@quorumfs/connectors";
import type { Printer } from "./printer.js";

export function reporterOf(printer: Printer): Reporter {
  return {
    note: (text) => printer.note(`quorumfs: ${text}`),
    detail: (text) => printer.detail(text),
    problem: (error) => printer.problem(error),
  };
}
