import { command } from "../command.js";
import { conditionOptions } from "../options/condition-options.js";
import { copyFiles, copyOptions } from "../transfer/copy-files.js";

export const cp = command({
  names: ["cp", "copy"],
  operands: "<paths..>",
  shape: "BUCKET/PATH... BUCKET/PATH",
  describe: "Copy files within the cluster, to the same or another bucket",
  details:
    "If the target is a bucket or ends with a slash, a file keeps its name. Metadata, tags, the ACL and the\n" +
    "encryption are copied too, but no earlier versions, locks or policies. Conditions apply to the target.",
  options: { ...copyOptions, ...conditionOptions },
  canBeSilent: true,
  examples: [
    ["$0 cp files/notes.txt files/old/", "Copy a file and keep its name"],
    ["$0 cp -r files/www backups/www", "Copy a directory to another bucket"],
    ["$0 cp files/new.json files/state.json --if-version 7", "Replace the file only if it is at version 7"],
  ],
  run: (input, context) => copyFiles(context, input, "copy"),
});
