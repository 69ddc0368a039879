import type { Command } from "../command.js";
import { cat } from "./cat.js";
import { cp } from "./cp.js";
import { find } from "./find.js";
import { get } from "./get.js";
import { ls } from "./ls.js";
import { mv } from "./mv.js";
import { put } from "./put.js";
import { rm } from "./rm.js";
import { stat } from "./stat.js";

/** Scripts call these in loops, so they start without the code of the others. */
const frequent = [cat, cp, find, get, ls, mv, put, rm, stat];

/** The commands that it takes to parse and run this command line. */
export async function commandsFor([first = "", ...rest]: readonly string[]): Promise<readonly Command[]> {
  if (first === "--version" && rest.length === 0) return [];
  return frequent.some(({ names }) => names.includes(first)) ? frequent : (await import("./index.js")).commands;
}
