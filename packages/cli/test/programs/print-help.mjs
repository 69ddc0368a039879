// Prints the help of every command of `quorumfs`, under each of its names, as JSON. One process does it for all of them.
import { parseCommandLine } from "../../dist/adapters/parse-command-line.js";
import { commands } from "../../dist/commands/index.js";

const pages = {};

async function describe(choices, under) {
  for (const { names, commands: members } of choices) {
    for (const name of names) {
      const words = [...under, name];
      const { text } = await parseCommandLine({ version: "", commands, args: [...words, "--help"], environment: {} });
      if (members) await describe(members, words);
      else pages[["quorumfs", ...words].join(" ")] = { text, isAlias: name !== names[0] };
    }
  }
}

await describe(commands, []);
console.log(JSON.stringify(pages));
