import { invalidArgument } from "@quorumfs/core";
import type { Settings } from "@quorumfs/service/settings";
import type { Argv, InferredOptionTypes } from "yargs";
import type { Context } from "./context.js";

/** What a command line gives to its command. */
export interface Input<Options extends Settings> {
  /** The words behind the command's name. */
  readonly operands: readonly string[];
  readonly values: InferredOptionTypes<Options>;
}

/** What the shell offers for an operand. `either`: a remote or a local path. `text`: nothing. */
export type OperandKind = "local" | "remote" | "either" | "bucket" | "context" | "text";

export interface CommandSpec<Options extends Settings> {
  /** As typed, aliases behind. */
  readonly names: readonly [string, ...string[]];
  /** The operands as yargs writes them: `<remote> [local]`. */
  readonly operands: string;
  /** The operands as its help shows them: `LOCAL... BUCKET/PATH`. */
  readonly shape: string;
  /** The kind of each operand; in a list, the last kind repeats. Default: what the words of `shape` say. */
  readonly completes?: readonly OperandKind[];
  readonly describe: string;
  /** What its help says beyond that. */
  readonly details?: string;
  readonly options: Options;
  /** It only lists, so it ends when nobody reads its output any more (`| head`). Others do all that they were asked to. */
  readonly endsWithReader?: boolean;
  /** Its exit code is all that a script needs, so `--quiet` drops its output for people. */
  readonly canBeSilent?: boolean;
  readonly examples: readonly (readonly [command: string, what: string])[];
  readonly run: (input: Input<Options>, context: Context) => Promise<void>;
}

export type Run = (context: Context) => Promise<void>;

export interface Registration {
  readonly parser: Argv;
  /** What stands before the command's own name: `quorumfs`, `quorumfs bucket`. */
  readonly under: string;
  /** Called when the command line turns out to be for this command: `quorumfs bucket create`. */
  readonly entered: (command: string) => void;
  /** Called when it is complete. */
  readonly chosen: (run: Run) => void;
}

/** A command or a group of them, ready to be made part of the parser. */
export interface Command {
  readonly names: readonly [string, ...string[]];
  readonly options?: Settings;
  readonly operandAt?: (index: number) => OperandKind | undefined;
  /** The members of a group. */
  readonly commands?: readonly Command[];
  /** The member that runs if none is named. */
  readonly defaultCommand?: string | undefined;
  register(registration: Registration): void;
}

export function command<Options extends Settings>(spec: CommandSpec<Options>): Command {
  const [name, ...aliases] = spec.names;
  const words = [...spec.operands.matchAll(/[a-z]+/g)].map(([word]) => word);
  const kinds = spec.completes ?? spec.shape.split(" ").map(kindOf);
  return {
    names: spec.names,
    options: spec.options,
    operandAt: (index) => kinds[index] ?? (spec.operands.includes("..") ? kinds.at(-1) : undefined),
    register({ parser, under, entered, chosen }) {
      const full = `${under} ${name}`;
      parser.command(
        [`${name} ${spec.operands}`.trim(), ...aliases],
        spec.describe,
        (own) => {
          entered(full);
          own
            .usage(
              [`${full} ${spec.shape}`, spec.describe, ...(spec.details === undefined ? [] : [spec.details])].join(
                "\n\n",
              ),
            )
            .options({ ...spec.options })
            .example(spec.examples.map(([line, what]) => [line, what]));
          // Operands are text, also where they look like numbers.
          for (const word of words) own.string(word).hide(word);
        },
        (values) => {
          const given = Object.fromEntries(Object.entries(values).map(([name, value]) => [name, decoded(value)]));
          const operands = words.flatMap((word) => given[word]).filter((operand) => typeof operand === "string");
          // What yargs has checked against the very options that the type is inferred from.
          const input = { operands, values: given as unknown as InferredOptionTypes<Options> };
          chosen((context) => {
            refuseRepeats(spec.options, given);
            const isSilent = spec.canBeSilent === true && context.config.quiet && given["dry-run"] !== true;
            const printer = context.printer.with({ needsReader: spec.endsWithReader ?? false, isSilent });
            return spec.run(input, { ...context, printer });
          });
        },
      );
    },
  };
}

function kindOf(placeholder: string): OperandKind {
  if (/^\[?BUCKET/.test(placeholder)) return "remote";
  if (/^\[?(LOCAL|FILE)/.test(placeholder)) return "local";
  return placeholder === "SRC" || placeholder === "DST" ? "either" : "text";
}

/** yargs makes a list of a flag that is given twice, whatever its type. */
function refuseRepeats(options: Settings, given: Readonly<Record<string, unknown>>): void {
  for (const [flag, { array, type }] of Object.entries(options)) {
    if (!array && type !== "array" && Array.isArray(given[flag])) throw invalidArgument(`give --${flag} once`);
  }
}

// yargs loses a lone dash among operands, and all that stands behind "--". No argument of a process can contain a NUL, so
// one in front says that the rest is no flag.
const mark = "\0";

/** The arguments as yargs gets them. */
export function encodeOperands(args: readonly string[]): readonly string[] {
  const flagged = beforeDoubleDash(args);
  const encode = (argument: string): string => mark + argument;
  return [
    ...flagged.map((argument) => (argument === "-" ? encode(argument) : argument)),
    ...args.slice(flagged.length + 1).map((argument) => (argument.startsWith("-") ? encode(argument) : argument)),
  ];
}

/** Those among which flags are looked for. */
export function beforeDoubleDash(args: readonly string[]): readonly string[] {
  const end = args.indexOf("--");
  return end < 0 ? args : args.slice(0, end);
}

function decoded(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(decoded);
  return typeof value === "string" && value.startsWith(mark) ? value.slice(mark.length) : value;
}

/** Commands under one word: `bucket create`. */
export function group(options: {
  name: string;
  describe: string;
  commands: readonly Command[];
  defaultCommand?: string;
}): Command {
  const { name, describe, commands, defaultCommand } = options;
  return {
    names: [name],
    commands,
    defaultCommand,
    register({ parser, under, entered, chosen }) {
      const full = `${under} ${name}`;
      parser.command(`${name} <command>`, describe, (own) => {
        entered(full);
        own.usage(`${full} COMMAND\n\n${describe}`).demandCommand(1, `${name} needs a command`);
        for (const each of commands) each.register({ parser: own, under: full, entered, chosen });
      });
    },
  };
}
