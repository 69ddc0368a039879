import { invalidArgument } from "@quorumfs/core";
import {
  decodeText,
  DiskKey,
  localError,
  readSmallFileSync,
  readSmallStream,
  smallFileBytesMax,
} from "@quorumfs/platform";
import type { Context } from "../context.js";
import type { Terminal } from "../terminal.js";

/** Far more than a secret needs, so naming the wrong file by mistake gives an error. */
const secretBytesMax = 4096;

type Decode = (bytes: Buffer, name: string) => string;

/**
 * Text from a local file, or for `-` from standard input.
 *
 * @throws QuorumError `invalid_argument` if it is larger than `bytesMax`, or the error of reading the file
 */
export async function readText(
  path: string,
  terminal: Pick<Terminal, "input">,
  bytesMax = smallFileBytesMax,
  decode: Decode = decodeText,
): Promise<string> {
  const name = "standard input";
  if (path === "-") return decode(await readSmallStream(terminal.input(), { name, bytesMax }), name);
  try {
    return decode(readSmallFileSync(path, bytesMax), path);
  } catch (error) {
    throw localError(`cannot read ${path}`, error);
  }
}

/**
 * Like {@link readText}, for a file that a server may have encrypted.
 *
 * @param options.keySource the value of `--encrypt-with`
 * @throws QuorumError `permission_denied` if its key is missing or wrong
 */
export async function readSecretFile(
  path: string,
  { terminal, environment }: Pick<Context, "terminal" | "environment">,
  {
    keySource,
    bytesMax,
    decode,
  }: { readonly keySource?: string | undefined; readonly bytesMax?: number; readonly decode?: Decode } = {},
): Promise<string> {
  const text = await readText(path, terminal, bytesMax, decode);
  const diskKey = await DiskKey.forText(text, environment, keySource);
  return diskKey.decrypt(text, path === "-" ? "standard input" : path);
}

/**
 * Reads a one-line secret from a file, or from standard input for `-`. Empty lines do not count. Blanks around the
 * secret do, because a key or a webhook may have been set up with them.
 *
 * @throws QuorumError `invalid_argument`, or the error of reading the file
 */
export async function readSecret(path: string, terminal: Pick<Terminal, "input" | "writeError">): Promise<string> {
  const source = path === "-" ? "standard input" : path;
  const text = await readText(path, terminal, secretBytesMax);
  const [secret, ...others] = text.split("\n").filter((line) => line.trim() !== "");
  if (secret === undefined || others.length > 0)
    throw invalidArgument(`${source} must hold the secret key alone, on one line`);
  if (secret !== secret.trim()) {
    terminal.writeError(
      `quorumfs: the secret in ${source} begins or ends with a blank, which counts as part of it; remove it unless you mean that`,
    );
  }
  return secret;
}
