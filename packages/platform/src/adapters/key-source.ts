/**
 * Reads a secret key that must not appear on the command line: from a file that only its owner can read, or from a
 * command that queries a key management service or a password manager.
 */
import { execFile } from "node:child_process";
import { open } from "node:fs/promises";
import { invalidArgument, QuorumError, unavailable } from "@quorumfs/core";
import { decodeText } from "./decode-text.js";
import { isNodeError } from "./local-error.js";
import { readSmallFile } from "./small-file.js";

export const keyBytes = 32;

/** Leaves time for a person to confirm the request on a phone. */
const commandTimeoutMs = 60_000;

/** The limit on a command's output; a key is much shorter. */
const outputBytesMax = 4096;

const howToMake = "make one with: (umask 077; openssl rand -hex 32 > KEYFILE)";

/**
 * Reads a 32-byte key: raw, hexadecimal or base64.
 *
 * @param source a file path, or a command that prints the key. A command has arguments or starts with `!`, and runs
 *   without a shell.
 * @throws QuorumError `invalid_argument`, `unavailable`; neither reveals what was read
 */
export async function readKey(source: string, options: { readonly timeoutMs?: number } = {}): Promise<Uint8Array> {
  // The key is already in the shell history and the process list; at least keep it out of the logs.
  if (parseKeyText(source) && !(await exists(source))) {
    throw invalidArgument(
      "give the name of a file with the key, not the key itself; others may have seen it: make a new one",
    );
  }
  const isCommand = source.startsWith("!") || (/\s/.test(source.trim()) && !(await exists(source)));
  if (!isCommand) return parseKey(await readKeyFile(source), source);
  const [program, ...args] = wordsOf(source.replace(/^!/, ""));
  if (program === undefined) throw invalidArgument("the key command is empty");
  const output = await outputOf(program, args, options.timeoutMs ?? commandTimeoutMs);
  return parseKey(output, `the output of ${program}`);
}

/** A path that cannot be opened for any reason but its absence counts as existing. */
async function exists(path: string): Promise<boolean> {
  try {
    await (await open(path, "r")).close();
    return true;
  } catch (error) {
    return !isNodeError(error) || error.code !== "ENOENT";
  }
}

/** @throws QuorumError `invalid_argument` if others can read it; `unavailable` */
export async function readKeyFile(path: string): Promise<Buffer> {
  try {
    await using file = await open(path, "r");
    const { mode, uid } = await file.stat();
    // As in ssh, permissions are checked only on our own files, not on another user's, such as a secret mounted into
    // a container.
    if (process.getuid?.() === uid && (mode & 0o077) !== 0) {
      throw invalidArgument(`others can read the key file ${path}; run: chmod 600 ${path}`);
    }
    return await readSmallFile(path);
  } catch (cause) {
    if (cause instanceof QuorumError) throw cause;
    throw new QuorumError({ code: "unavailable", message: `cannot read the key file: ${String(cause)}`, cause });
  }
}

function outputOf(program: string, args: readonly string[], timeoutMs: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const options = {
      encoding: "buffer",
      timeout: timeoutMs,
      killSignal: "SIGKILL",
      maxBuffer: outputBytesMax,
      windowsHide: true,
    } as const;
    const child = execFile(program, args, options, (error, stdout, stderr) => {
      if (!error) return resolve(stdout);
      // Omit the arguments, and the error that quotes them: they may contain a secret.
      const reason =
        error.killed === true && error.signal === "SIGKILL"
          ? `took longer than ${timeoutMs / 1000} s`
          : `failed (${String(error.code ?? error.signal)})${lastLineOf(stderr)}`;
      reject(unavailable(`the key command ${program} ${reason}`));
    });
    // Close stdin so that a command that prompts does not wait for input.
    child.stdin?.end();
  });
}

/** The last line of a command's stderr, with anything that looks like a key redacted. */
function lastLineOf(stderr: Buffer): string {
  const line = stderr.toString().trim().split("\n").at(-1) ?? "";
  const redacted = line.replaceAll(/[\w+/=-]{24,}/g, "...").replaceAll(/[^\x20-\x7e]/g, "?");
  return redacted === "" ? "" : `: ${redacted.slice(0, 200)}`;
}

function parseKey(content: Buffer, source: string): Uint8Array {
  const isText = /^[\x20-\x7e\s]*$/.test(content.toString("latin1"));
  if (content.length === keyBytes && !isText) return content;
  try {
    const key = parseKeyText(decodeText(content, source).trim());
    if (key) return key;
  } catch {
    // Random bytes of the wrong length are no text at all. The next message says more about them.
  }
  const actual = isText ? "other text" : `${content.length} bytes`;
  throw invalidArgument(
    `${source} must be ${keyBytes} random bytes, or their hexadecimal or base64 text, but it contains ${actual}; ${howToMake}`,
  );
}

/** Decodes the hexadecimal or base64 text of a 32-byte key. */
export function parseKeyText(text: string): Buffer | undefined {
  if (/^[0-9a-f]{64}$/i.test(text)) return Buffer.from(text, "hex");
  return /^[\w+/-]{43}=?$/.test(text) ? Buffer.from(text, "base64") : undefined;
}

/** Splits a command at spaces, honouring quotes and backslash escapes. */
function wordsOf(command: string): readonly string[] {
  const parts = command.match(/(?:[^\s"'\\]|\\.|"(?:[^"\\]|\\.)*"|'[^']*')+/g) ?? [];
  return parts.map((word) =>
    word.replaceAll(
      /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)/g,
      (_, single?: string, double?: string, escaped?: string) =>
        single ?? double?.replaceAll(/\\(["\\])/g, "$1") ?? escaped ?? "",
    ),
  );
}
