import { QuorumError } from "@quorumfs/core";
import { command } from "../command.js";
import { literalOption } from "../options/shared-options.js";
import { downloadToOutput } from "../transfer/download.js";
import { findEach } from "../transfer/remote-files.js";
import { forEachFile } from "../transfer/for-each-file.js";

// The content goes to standard output, so no progress is shown.
const unwatched = { progress: () => undefined, end: () => undefined };

export const cat = command({
  names: ["cat"],
  operands: "<remote..>",
  shape: "BUCKET/PATH...",
  describe: "Write files to standard output, one after another",
  options: literalOption,
  examples: [
    ["$0 cat files/notes.txt", "Show a file"],
    ["$0 cat 'files/logs/*.log' | grep ERROR", "Search several files"],
    ["$0 cat files/site.tar | tar x", "Unpack without storing a copy"],
  ],
  async run({ operands, values: { literal } }, context) {
    // One after another, in the order that was asked for.
    const inTurn = { ...context, config: { ...context.config, parallel: 1 } };
    await forEachFile(inTurn, findEach(context, operands, { recursive: false, literal }), {
      act: async (file) => {
        if (file instanceof QuorumError) throw file;
        await downloadToOutput(context, { name: file.name, meter: unwatched });
      },
    });
  },
});
