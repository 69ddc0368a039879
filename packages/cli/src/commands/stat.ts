import { withPlaintextSize } from "@quorumfs/core";
import { command } from "../command.js";
import { readOptions } from "../context.js";
import { explainOption, literalOption } from "../options/shared-options.js";
import { versionChoiceOf, versionOptions } from "../options/version-options.js";
import { fileBlock } from "../output/wording.js";
import { forEachFile } from "../transfer/for-each-file.js";
import { selectRemote } from "../transfer/remote-files.js";
import { findChosenVersions } from "../transfer/remote-versions.js";

export const stat = command({
  names: ["stat"],
  operands: "<remote..>",
  shape: "BUCKET/PATH...",
  describe: "Show the version, size and etag of files, and which DataNodes hold them",
  options: { ...versionOptions, ...explainOption, ...literalOption },
  examples: [
    ["$0 stat files/notes.txt", "Everything about a file"],
    ["$0 stat files/notes.txt --explain", "The same, and how the cluster answered"],
    ["$0 stat files/notes.txt -o json | jq '.[0].version'", "Its version, in a script"],
  ],
  async run({ operands, values }, baseContext) {
    const { explain, literal } = values;
    const choice = versionChoiceOf(baseContext, values);
    const context = { ...baseContext, explain };
    const rows = context.printer.rows({ line: fileBlock });
    try {
      await forEachFile(context, operands, {
        act: async (operand) => {
          const selection = selectRemote(operand, { recursive: false, literal });
          for await (const { name, versionId } of findChosenVersions(context, selection, choice)) {
            const { file, ...vote } = await (
              await context.cluster()
            ).stat(name, readOptions({ ...context, versionId }));
            context.printer.trace(vote.trace);
            await rows.add({ ...withPlaintextSize(file), ...vote });
          }
        },
      });
    } finally {
      await rows.end();
    }
  },
});
