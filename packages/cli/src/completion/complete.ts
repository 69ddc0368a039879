/** Computes the candidates for shell completion: commands, flags, contexts, buckets and remote paths. */
import { readContexts } from "../adapters/context-file.js";
import type { Command, OperandKind } from "../command.js";
import { locate } from "../command-tree.js";
import { type Context, operationOptions } from "../context.js";
import { printable } from "../output/wording.js";
import { splitRemote } from "../transfer/remote-files.js";
import { completeFlag } from "./scripts.js";
import { escapeWord, splitLine, type TypedLine } from "./shell-words.js";

/** Short, because the user's prompt is frozen until the cluster answers. */
export const completionTimeoutMs = 2000;
const candidatesMax = 1000;

export interface CompletionRequest extends TypedLine {
  /** Turns the candidates into the lines that the script expects. */
  readonly format: (candidates: Candidates) => readonly string[];
}

/** `files`: let the shell complete local files. */
type Candidates = readonly string[] | "files";

/** @returns undefined unless a completion script produced this command line */
export function completionRequest([flag, ...rest]: readonly string[]): CompletionRequest | undefined {
  if (flag !== completeFlag) return undefined;
  // Only bash passes `replacedText`: the end of the line, which it will replace with the chosen candidate.
  const [line = "", replacedText] = rest;
  const typedLine = splitLine(line);
  // zsh takes whole words and quotes them. bash inserts raw text, and replaces only what follows the last `:`, `=` or
  // quote.
  const keptPrefix = splitLine(line.slice(0, line.length - (replacedText?.length ?? 0))).current;
  const insertion = (word: string): string =>
    replacedText === undefined ? word : escapeWord(word.slice(keptPrefix.length), typedLine.openQuote);
  return {
    ...typedLine,
    format: (matches) => (matches === "files" ? ["files"] : ["words", ...matches.map(insertion)]),
  };
}

/** Answers a completion script. If the cluster fails to answer, there are fewer candidates and no error. */
export async function complete(
  context: Context,
  commands: readonly Command[],
  request: CompletionRequest,
): Promise<void> {
  const matches = await candidates(context, commands, request.words.slice(1), request.current);
  const fits = (word: string): boolean => word.startsWith(request.current) && printable(word) === word;
  const lines = request.format(matches === "files" ? matches : matches.filter(fits));
  await context.terminal.write(lines.map((line) => `${line}\n`).join(""));
}

async function candidates(
  context: Context,
  commands: readonly Command[],
  words: readonly string[],
  current: string,
): Promise<Candidates> {
  const { path, choices: subcommands, operands, options, pendingFlag, takesFlags } = locate(commands, words);
  if (pendingFlag !== undefined) {
    const { choices, array = false } = options[pendingFlag] ?? {};
    return choices?.map(String) ?? candidatesOfKind(context, kindOfFlag(pendingFlag, array), current);
  }
  if (takesFlags && current.startsWith("-")) {
    const [, flag, value = ""] = /^(--[^=]+)=(.*)$/.exec(current) ?? [];
    if (flag === undefined) return Object.keys(options).map((name) => `--${name}`);
    const values = await candidates(context, commands, [...words, flag], value);
    return values === "files" ? values : values.map((candidate) => `${flag}=${candidate}`);
  }
  if (subcommands) return operands.length === 0 ? subcommands.map(({ names }) => names[0]) : [];
  return candidatesOfKind(context, path.at(-1)?.operandAt?.(operands.length) ?? "text", current);
}

function kindOfFlag(name: string, isList: boolean): OperandKind {
  if (name === "context" || name === "bucket" || name === "key" || name === "role" || name === "group") return name;
  if (name === "parent") return "key";
  // A key has a list of named policies, and a bucket has one from a file.
  if (name === "policy") return isList ? name : "local";
  return /(^config|login|file|jwks)$/.test(name) ? "local" : "text";
}

async function candidatesOfKind(context: Context, kind: OperandKind, current: string): Promise<Candidates> {
  switch (kind) {
    case "text":
      return [];
    case "local":
      return "files";
    case "context":
      return readContexts(context.environment).then(
        ({ contexts }) => contexts.map(({ name }) => name),
        () => [],
      );
    case "bucket":
      return bucketNames(context, current).catch(() => []);
    case "key":
    case "role":
    case "group":
    case "policy":
      return accessNames(context, kind).catch(() => []);
    case "remote":
      return remoteNames(context, current).catch(() => []);
    case "either": {
      const remote = /^[./~$]/.test(current) ? [] : await candidatesOfKind(context, "remote", current);
      return remote.length > 0 ? remote : "files";
    }
  }
}

async function accessNames(context: Context, kind: "key" | "role" | "group" | "policy"): Promise<string[]> {
  const { access, keys } = await context.cluster();
  const options = operationOptions(context);
  if (kind === "group") return (await access.groups(options)).map(({ name }) => name);
  if (kind === "policy") return (await access.policies(options)).map(({ name }) => name);
  return (await keys.list(options)).flatMap(({ name, trust }) => (kind === "key" || trust ? name : []));
}

async function bucketNames(context: Context, current: string): Promise<string[]> {
  const cluster = await context.cluster();
  const buckets = await cluster.buckets.list({ ...operationOptions(context), internal: current.startsWith(".") });
  return buckets.map(({ name }) => name).filter((name) => name.startsWith(current));
}

async function remoteNames(context: Context, current: string): Promise<string[]> {
  if (!current.includes("/")) return (await bucketNames(context, current)).map((name) => `${name}/`);
  const { bucket, rest: prefix } = splitRemote(current);
  const cluster = await context.cluster();
  const names: string[] = [];
  for await (const { name } of cluster.list(bucket, { ...operationOptions(context), prefix, delimiter: "/" })) {
    // The list is cut off. Adding `current` keeps the shell from inserting a common prefix that the omitted names may
    // not share.
    if (names.push(name) === candidatesMax) return [current, ...names];
  }
  return names;
}
