import { readFileSync } from "node:fs";
import { unlessThrown } from "@quorumfs/core";

/**
 * The arguments of this process. Node.js replaces invalid UTF-8 with U+FFFD, so two different names could refer to the
 * same file. Here such bytes become a lone surrogate, which name validation rejects. If the system does not expose the
 * raw bytes, the arguments are returned unchanged.
 *
 * @param commandLine returns the raw arguments, each terminated by NUL
 */
export function textArguments(
  args: readonly string[] = process.argv.slice(2),
  commandLine: () => Buffer = () => readFileSync("/proc/self/cmdline"),
): readonly string[] {
  if (!args.some((argument) => argument.includes("\ufffd"))) return args;
  const rawArgs = argumentsOf(commandLine).slice(-args.length);
  return args.map((argument, index) => {
    const bytes = rawArgs[index];
    const isValidUtf8 = bytes === undefined || Buffer.from(argument).equals(bytes);
    return isValidUtf8 ? argument : argument.replaceAll("\ufffd", "\udfff");
  });
}

function argumentsOf(commandLine: () => Buffer): readonly Buffer[] {
  const bytes = unlessThrown(commandLine) ?? Buffer.alloc(0);
  const rawArguments: Buffer[] = [];
  for (let start = 0; start < bytes.length;) {
    const end = bytes.indexOf(0, start);
    rawArguments.push(bytes.subarray(start, end < 0 ? undefined : end));
    start = end < 0 ? bytes.length : end + 1;
  }
  return rawArguments;
}
