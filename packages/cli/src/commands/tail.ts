import { parseBytes, parseFileName, pause, QuorumError } from "@quorumfs/core";
import { command } from "../command.js";
import type { Context } from "../context.js";
import { wholeNumber } from "../options/shared-options.js";
import { FileTail } from "../transfer/file-tail.js";
import { parseInterval } from "../options/moment.js";

export const tail = command({
  names: ["tail"],
  operands: "<remote>",
  shape: "BUCKET/PATH",
  describe: "Print the end of a file; with -f, also what is appended to it",
  options: {
    lines: { alias: "n", type: "number", describe: "Number of lines", defaultDescription: "10", requiresArg: true },
    bytes: {
      alias: "c",
      type: "string",
      describe: "Number of bytes instead: 512, 4KiB",
      conflicts: "lines",
      requiresArg: true,
    },
    follow: {
      alias: "f",
      type: "boolean",
      default: false,
      describe: "Keep printing until Ctrl-C, even across outages and if the file is replaced",
    },
    interval: { type: "string", default: "250ms", describe: "How often -f checks the file", requiresArg: true },
  },
  stopsWhenOutputCloses: true,
  examples: [
    ["$0 tail -n 100 files/app.log", "The last 100 lines"],
    ["$0 tail -f files/app.log", "Follow a log that is written with put --append"],
  ],
  async run({ operands: [name = ""], values }, context) {
    const { lines = 10, bytes } = values;
    parseFileName(name);
    const intervalMs = parseInterval("interval", values.interval);
    const file = new FileTail(context, name);
    await file.seek(bytes === undefined ? { lines: wholeNumber("lines", lines) } : { bytes: parseBytes(bytes) });
    await (values.follow ? follow(context, file, intervalMs) : file.print());
  },
});

/**
 * Follows the file by polling. Unlike a watch, that needs only the right to read this file, and adds no cost to writes
 * in its bucket.
 */
async function follow({ clock, stopping, printer }: Context, file: FileTail, intervalMs: number): Promise<void> {
  let lastReportedCode: QuorumError["code"] | undefined;
  while (!stopping.aborted) {
    try {
      await file.print();
      lastReportedCode = undefined;
    } catch (error) {
      if (!(error instanceof QuorumError && (error.retryable || error.code === "not_found"))) throw error;
      if (error.code === "not_found") file.rewind();
      if (error.code !== lastReportedCode) printer.note(`quorumfs: ${error.message}; waiting`);
      lastReportedCode = error.code;
    }
    await pause(clock, intervalMs, stopping);
  }
}
