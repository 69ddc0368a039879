/** Finds the command that a command line names, even if the line is incomplete or wrong. */
import type { Settings } from "@quorumfs/service/settings";
import type { Command } from "./command.js";
import { commonSettings, generalOptions } from "./settings.js";

export interface Position {
  /** The groups and the command that were named, outermost first. */
  readonly path: readonly Command[];
  /** The commands that may come next; undefined once a command is complete. */
  readonly choices: readonly Command[] | undefined;
  /** The words after the last command that are neither flags nor their values. */
  readonly operands: readonly string[];
  /** The flags that apply here. */
  readonly options: Settings;
  /** The long name of the last word, if it is a flag that needs a value. */
  readonly pendingFlag: string | undefined;
  /** False after `--`. */
  readonly takesFlags: boolean;
  /** An unknown flag precedes the operands, so a word that looks like an operand may be that flag's value. */
  readonly isAmbiguous: boolean;
}

export function locate(commands: readonly Command[], words: readonly string[]): Position {
  const path: Command[] = [];
  const operands: string[] = [];
  let choices: readonly Command[] | undefined = commands;
  let options: Settings = { ...commonSettings, ...generalOptions };
  let pendingFlag: string | undefined;
  let takesFlags = true;
  let isAmbiguous = false;
  for (const word of words) {
    if (pendingFlag !== undefined) pendingFlag = undefined;
    else if (takesFlags && word === "--") takesFlags = false;
    else if (takesFlags && /^-./.test(word)) {
      const name = flagName(options, word);
      if (name === undefined) isAmbiguous ||= operands.length === 0 && !word.includes("=");
      else if (options[name]?.type !== "boolean") pendingFlag = name;
    } else {
      const next: Command | undefined = choices?.find(({ names }) => operands.length === 0 && names.includes(word));
      if (next) {
        path.push(next);
        choices = next.commands;
        options = { ...options, ...next.options };
      } else operands.push(word);
    }
  }
  return { path, choices, operands, options, pendingFlag, takesFlags, isAmbiguous };
}

function flagName(options: Settings, word: string): string | undefined {
  const flag = word.replace(/^--?/, "");
  return Object.keys(options).find((name) => name === flag || [options[name]?.alias].flat().includes(flag));
}
