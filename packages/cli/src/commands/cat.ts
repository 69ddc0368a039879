import { QuorumError } from "@quorumfs/core";
import { command } from "../command.js";
import { literalOption } from "../options/shared-options.js";
import { versionChoiceOf, versionOptions } from "../options/version-options.js";
import { downloadToOutput } from "../transfer/download.js";
import { findEach, type Selection } from "../transfer/remote-files.js";
import { findChosenVersions } from "../transfer/remote-versions.js";
import { forEachFile } from "../transfer/for-each-file.js";

// The content goes to standard output, so no progress is shown.
const noProgress = { progress: () => undefined, end: () => undefined };

export const cat = command({
  names: ["cat"],
  operands: "<remote..>",
  shape: "BUCKET/PATH...",
  describe: "Write files to standard output, one after another",
  options: { ...versionOptions, ...literalOption },
  examples: [
    ["$0 cat files/notes.txt", "Show a file"],
    ["$0 cat 'files/logs/*.log' | grep ERROR", "Search several files"],
    ["$0 cat files/site.tar | tar x", "Unpack without storing a copy"],
  ],
  async run({ operands, values }, context) {
    const choice = versionChoiceOf(context, values);
    const find = (_: unknown, selection: Selection) => findChosenVersions(context, selection, choice);
    // Print the files sequentially, in the order of the arguments.
    const sequential = { ...context, config: { ...context.config, parallel: 1 } };
    await forEachFile(sequential, findEach(context, operands, { recursive: false, literal: values.literal, find }), {
      act: async (file) => {
        if (file instanceof QuorumError) throw file;
        await downloadToOutput({ ...context, versionId: file.versionId }, { name: file.name, meter: noProgress });
      },
    });
  },
});
