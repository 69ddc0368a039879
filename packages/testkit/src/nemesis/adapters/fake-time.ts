import { execFile } from "node:child_process";
import { promisify } from "node:util";

/**
 * The variables with which libfaketime moves the wall clock of one process, for OpenSSL too.
 *
 * @param offset such as `-40d`
 * @returns undefined if `faketime` is not installed
 */
export async function fakeTimeEnvironment(offset: string): Promise<Record<string, string> | undefined> {
  try {
    const { stdout } = await promisify(execFile)("faketime", ["-m", "-f", "+0", "printenv", "LD_PRELOAD"]);
    return { LD_PRELOAD: stdout.trim(), FAKETIME: offset, FAKETIME_DONT_FAKE_MONOTONIC: "1" };
  } catch {
    return undefined;
  }
}
