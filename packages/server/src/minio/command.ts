/** MinIO's command line, `[minio] server [FLAGS] DRIVE...`, in which flags of `quorumfs-server` may stand as well. */
import { invalidArgument } from "@quorumfs/core";
import type { Settings } from "@quorumfs/service/settings";
import { flags } from "../flags.js";

const ignoredValueFlags = [
  ...(["ftp", "sftp", "listeners", "memlimit", "crossdomain-xml", "dns-cache-ttl", "log-size", "log-prefix"] as const),
  ...(["shutdown-timeout", "idle-timeout", "read-header-timeout", "conn-user-timeout"] as const),
  ...(["max-idle-conns-per-host", "send-buf-size", "recv-buf-size"] as const),
];
const ignoredSwitches = ["compat", "no-compat", "log-compress"] as const;
export const ignoredFlags = [...ignoredValueFlags, ...ignoredSwitches];

const valueFlags = [
  ...(["address", "console-address", "certs-dir", "config-dir", "config", "interface"] as const),
  ...ignoredValueFlags,
];
const switches = ["quiet", "json", "anonymous", ...ignoredSwitches] as const;
const shortFlags: Readonly<Record<string, string>> = { S: "certs-dir", C: "config-dir" };
const ourFlags: Settings = flags;

type MinioFlag = (typeof valueFlags)[number] | (typeof switches)[number];

export interface MinioCommand {
  /** A switch that is on has the value `true`. */
  readonly flags: Readonly<Partial<Record<MinioFlag, string>>>;
  readonly drives: readonly string[];
  /** The arguments that are not MinIO's. */
  readonly ourArgs: readonly string[];
}

/** @returns undefined if the command is not MinIO's @throws QuorumError `invalid_argument` */
export function parseMinioCommand(args: readonly string[]): MinioCommand | undefined {
  const [found, words, ourArgs]: [Partial<Record<MinioFlag, string>>, string[], string[]] = [{}, [], []];
  const rest = [...args];
  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    // MinIO takes its flags with one dash, too.
    const [, given, value] = /^--?([^=]+)(?:=(.*))?$/s.exec(arg) ?? [];
    if (given === undefined) {
      words.push(arg);
      continue;
    }
    const name = Object.hasOwn(shortFlags, given) ? shortFlags[given] : given;
    const valueFlag = valueFlags.find((one) => one === name);
    const switchFlag = switches.find((one) => one === name);
    if (valueFlag) found[valueFlag] = value ?? rest.shift() ?? "";
    else if (switchFlag) found[switchFlag] = value ?? "true";
    else {
      const takesValue = Object.hasOwn(ourFlags, given) && ourFlags[given]?.type !== "boolean";
      ourArgs.push(arg, ...(takesValue && value === undefined ? rest.splice(0, 1) : []));
    }
  }
  const [command, ...drives] = words[0] === "minio" ? words.slice(1) : words;
  if (command === "gateway") {
    throw invalidArgument("QuorumFS is no gateway to other stores; start it with `server DIRECTORY`");
  }
  return command === "server" ? { flags: found, drives, ourArgs } : undefined;
}

/** Far more than the 64 disks of each of 100 machines. */
const drivesMax = 10_000;

/** Expands each `{1...4}`, also with leading zeros or in hexadecimal. @throws QuorumError `invalid_argument` */
export function expandRanges(text: string): readonly string[] {
  const [, before, first = "", last = "", after = ""] = /^(.*?)\{([\da-f]+)\.\.\.([\da-f]+)\}(.*)$/i.exec(text) ?? [];
  if (before === undefined) {
    if (/\{.*\.\..*\}/.test(text)) throw invalidArgument(`${text} is not valid; write a range like {1...4}`);
    return [text];
  }
  const radix = /^\d+$/.test(first + last) ? 10 : 16;
  const start = parseInt(first, radix);
  const length = parseInt(last, radix) - start + 1;
  const endings = expandRanges(after);
  if (length < 1 || length * endings.length > drivesMax) {
    throw invalidArgument(`the range {${first}...${last}} must count upwards, and give at most ${drivesMax} drives`);
  }
  const width = first.startsWith("0") ? first.length : 0;
  return Array.from({ length }, (_, index) => (start + index).toString(radix).padStart(width, "0")).flatMap((number) =>
    endings.map((ending) => before + number + ending),
  );
}
