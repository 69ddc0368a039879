import { invalidArgument } from "@quorumfs/core";
import { localError, readSmallStream, smallFileBytesMax } from "@quorumfs/platform";
import { readTextFile } from "@quorumfs/service/settings";
import type { Terminal } from "../terminal.js";

/** Far more than a secret needs, so naming the wrong file by mistake gives an error. */
const secretBytesMax = 4096;

/**
 * Text from a local file, or for `-` from standard input.
 *
 * @throws QuorumError `invalid_argument` if it is larger than `bytesMax`, or the error of reading the file
 */
export async function readText(
  path: string,
  terminal: Pick<Terminal, "input">,
  bytesMax = smallFileBytesMax,
): Promise<string> {
  if (path === "-")
    return (await readSmallStream(terminal.input(), { name: "standard input", bytesMax })).toString("utf8");
  try {
    return readTextFile(path, bytesMax);
  } catch (error) {
    throw localError(`cannot read ${path}`, error);
  }
}

/**
 * Reads a one-line secret from a file, or from standard input for `-`, and strips the line ending.
 *
 * @throws QuorumError `invalid_argument`, or the error of reading the file
 */
export async function readSecret(path: string, terminal: Pick<Terminal, "input">): Promise<string> {
  const text = await readText(path, terminal, secretBytesMax);
  const secret = text.replace(/\r?\n$/, "");
  if (secret !== "" && !secret.includes("\n")) return secret;
  throw invalidArgument(`${path === "-" ? "standard input" : path} must hold the secret key alone, on one line`);
}
