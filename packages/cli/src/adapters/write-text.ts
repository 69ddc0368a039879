import { writeFile } from "node:fs/promises";
import { withWriteError } from "./part-file.js";

/** Creates or overwrites a small local file that holds no secret. @throws QuorumError */
export function writeText(path: string, text: string): Promise<void> {
  return withWriteError(path, () => writeFile(path, text));
}
