import { invalidArgument } from "@quorumfs/core";
import { command } from "../command.js";
import { completionScripts } from "../completion/scripts.js";

export const completion = command({
  names: ["completion"],
  operands: "[shell]",
  shape: "[bash|zsh]",
  describe: "Print a completion script for bash or zsh",
  options: {},
  examples: [["source <($0 completion bash)", "Complete commands, flags, buckets and paths in this shell"]],
  async run({ operands: [shell] }, { environment, terminal }) {
    const script = completionScripts.get(shell ?? (environment["SHELL"]?.includes("zsh") ? "zsh" : "bash"));
    if (script === undefined) throw invalidArgument(`there is no completion script for ${shell}; choose bash or zsh`);
    await terminal.write(script);
  },
});
