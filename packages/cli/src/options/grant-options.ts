/** The flags that give rights to a user, a role or a group. */
import type { SetAccessKeyOptions } from "@quorumfs/client";
import { invalidArgument, storedAllow } from "@quorumfs/core";
import type { InferredOptionTypes } from "yargs";
import { readText } from "../adapters/read-text.js";
import type { Terminal } from "../terminal.js";

const list = { type: "string", array: true, requiresArg: true } as const;

export const grantOptions = {
  allow: { ...list, describe: "What it may do, as RIGHTS:BUCKET/PATH, or none; repeatable" },
  policy: { ...list, describe: "Name of a policy that it has, or none; repeatable" },
  group: { ...list, describe: "Name of a group that it is in, or none; repeatable" },
  limit: {
    type: "string",
    describe: "File with a policy that must allow each request as well, - for standard input, or none",
    requiresArg: true,
  },
} as const;

type Grants = Pick<SetAccessKeyOptions, "limit"> &
  Record<"allow" | "groups" | "policies", readonly string[] | undefined>;

/** What the flags do not name is undefined. */
export async function grantsOf(values: InferredOptionTypes<typeof grantOptions>, terminal: Terminal): Promise<Grants> {
  return {
    allow: allowOf(values.allow),
    groups: listOf(values.group),
    policies: listOf(values.policy),
    limit: await documentOf(values.limit, terminal),
  };
}

/** The rules to store for `--allow`. */
export function allowOf(words: readonly string[] | undefined): readonly string[] | undefined {
  const written = listOf(words);
  return written && storedAllow(written);
}

/** The values of a repeatable flag, for which `none` stands for an empty list. */
export function listOf(words: readonly string[] | undefined): readonly string[] | undefined {
  if (!words?.includes("none")) return words;
  if (words.length > 1) throw invalidArgument(`none cannot be combined with other values, got ${words.join(", ")}`);
  return [];
}

/** The text of the file that a flag names. It is empty only for `none`, so that an empty file removes nothing. */
export async function documentOf(file: string | undefined, terminal: Terminal): Promise<string | undefined> {
  if (file === undefined) return undefined;
  if (file === "none") return "";
  const text = await readText(file, terminal);
  if (text === "") throw invalidArgument(`${file === "-" ? "standard input" : file} is empty`);
  return text;
}

/** @throws QuorumError `invalid_argument` */
export function splitPair(pair: string, { at, usage }: { at: "first" | "last"; usage: string }): [string, string] {
  const equals = at === "first" ? pair.indexOf("=") : pair.lastIndexOf("=");
  if (equals < 1) throw invalidArgument(`write ${usage}, got ${JSON.stringify(pair)}`);
  return [pair.slice(0, equals), pair.slice(equals + 1)];
}
