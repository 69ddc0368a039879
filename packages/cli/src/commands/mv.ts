import { invalidArgument } from "@quorumfs/core";
import { command } from "../command.js";
import { confirmPatterns } from "../transfer/confirm-deletion.js";
import { copyFiles, copyOptions } from "../transfer/copy-files.js";
import { isLocalPath, mayLackPath } from "../transfer/remote-files.js";

export const mv = command({
  names: ["mv", "move"],
  operands: "<paths..>",
  shape: "BUCKET/PATH... BUCKET/PATH",
  describe: "Move or rename files within the cluster",
  details:
    "Each file is copied as by cp and given its lock, then deleted unless it has changed or its copy lacks something.\n" +
    "An interruption can leave a file under both names, but never under neither. Run the command again to continue.",
  options: {
    ...copyOptions,
    "allow-loss": {
      ...copyOptions["allow-loss"],
      describe: "Move a file without these, with commas: acl, copy-locks. For tags, see --allow-exposure",
    },
    yes: { alias: "y", type: "boolean", default: false, describe: "Do not ask before moving by a pattern" },
  },
  canBeSilent: true,
  examples: [
    ["$0 mv files/draft.txt files/notes.txt --if-absent", "Rename a file, unless the name is taken"],
    ["$0 mv -r files/www files/old/www", "Move a directory"],
    ["$0 mv 'files/logs/*.gz' archive/logs/ --yes", "Move files that match a pattern"],
  ],
  async run(input, context) {
    // Refuse a source like `files/`, which is what `files/$DIR` expands to if DIR is unset.
    const sources = input.operands.slice(0, -1);
    const bareBucket = sources.find((source) => mayLackPath(source) && !isLocalPath(source));
    if (bareBucket !== undefined)
      throw invalidArgument(`${bareBucket} has no path; to move the whole bucket, write -r ${bareBucket.slice(0, -1)}`);
    const { yes, literal, "dry-run": isDryRun } = input.values;
    if (!yes && !isDryRun) await confirmPatterns(context, sources, { verb: "move", literal });
    await copyFiles(context, input, "move");
  },
});
