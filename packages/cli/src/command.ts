/** Turns the declaration of a command, or of a group of commands, into its yargs registration. */
import { invalidArgument } from "@quorumfs/core";
import type { Settings } from "@quorumfs/service/settings";
import type { Argv, InferredOptionTypes } from "yargs";
import type { Context } from "./context.js";

/** The parsed operands and flags of a command. */
export interface Input<Options extends Settings> {
  /** The words after the command's name. */
  readonly operands: readonly string[];
  readonly values: InferredOptionTypes<Options>;
}

/** What shell completion offers for an operand: for `either`, a remote or a local path; for `text`, nothing. */
export type OperandKind =
  | "local"
  | "remote"
  | "either"
  | "bucket"
  | "context"
  | "text"
  | "key"
  | "role"
  | "group"
  | "policy";

export interface CommandSpec<Options extends Settings> {
  /** The name, followed by its aliases. */
  readonly names: readonly [string, ...string[]];
  /** The operands in yargs syntax: `<remote> [local]`. */
  readonly operands: string;
  /** The operands as its help shows them: `LOCAL... BUCKET/PATH`. */
  readonly shape: string;
  /** The kind of each operand; in a list, the last kind repeats. By default, the kinds are inferred from `shape`. */
  readonly completes?: readonly OperandKind[];
  readonly describe: string;
  /** Additional help text. */
  readonly details?: string;
  readonly options: Options;
  /** The command only lists, so it stops when its output is closed (`| head`). Other commands finish their work. */
  readonly stopsWhenOutputCloses?: boolean;
  /** `--quiet` suppresses its table output, because the exit code is all that a script needs. */
  readonly canBeSilent?: boolean;
  readonly examples: readonly (readonly [command: string, what: string])[];
  readonly run: (input: Input<Options>, context: Context) => Promise<void>;
}

export type Run = (context: Context) => Promise<void>;

export interface Registration {
  readonly parser: Argv;
  /** The words before the command's name: `quorumfs`, `quorumfs bucket`. */
  readonly under: string;
  /** Called when the command line turns out to be for this command: `quorumfs bucket create`. */
  readonly onEnter: (command: string) => void;
  /** Called once the command line has been parsed successfully. */
  readonly onParsed: (run: Run) => void;
}

/** A command or a group of commands that can be registered with the parser. */
export interface Command {
  readonly names: readonly [string, ...string[]];
  /** Begins a section of `quorumfs --help`. */
  readonly heading?: string;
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
    register({ parser, under, onEnter, onParsed }) {
      const fullName = `${under} ${name}`;
      parser.command(
        [`${name} ${spec.operands}`.trim(), ...aliases],
        spec.describe,
        (subparser) => {
          onEnter(fullName);
          subparser
            .usage(
              [`${fullName} ${spec.shape}`, spec.describe, ...(spec.details === undefined ? [] : [spec.details])].join(
                "\n\n",
              ),
            )
            .options({ ...spec.options })
            .example(spec.examples.map(([line, what]) => [line, what]));
          // Operands are strings, even if they look like numbers.
          for (const word of words) subparser.string(word).hide(word);
        },
        (values) => {
          const args = Object.fromEntries(Object.entries(values).map(([name, value]) => [name, decodeOperand(value)]));
          const operands = words.flatMap((word) => args[word]).filter((operand) => typeof operand === "string");
          // Safe: yargs has validated the values against the options that this type is inferred from.
          const input = { operands, values: args as unknown as InferredOptionTypes<Options> };
          onParsed((context) => {
            refuseRepeats(spec.options, args);
            const isSilent = spec.canBeSilent === true && context.config.quiet && args["dry-run"] !== true;
            const printer = context.printer.with({
              failsOnClosedOutput: spec.stopsWhenOutputCloses ?? false,
              isSilent,
            });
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

/** Rejects a repeated flag that is not a list. yargs would turn it into an array, whatever its type. */
function refuseRepeats(options: Settings, args: Readonly<Record<string, unknown>>): void {
  for (const [flag, { array, type }] of Object.entries(options)) {
    if (!array && type !== "array" && Array.isArray(args[flag])) throw invalidArgument(`give --${flag} once`);
  }
}

// yargs drops a lone dash among the operands, and everything after "--". A process argument cannot contain a NUL, so a
// leading NUL can mark a word as an operand.
const operandMarker = "\0";

/** Marks the operands that yargs would otherwise drop or take for flags. */
export function encodeOperands(args: readonly string[]): readonly string[] {
  const leadingArgs = beforeDoubleDash(args);
  const encode = (argument: string): string => operandMarker + argument;
  return [
    ...leadingArgs.map((argument) => (argument === "-" ? encode(argument) : argument)),
    ...args.slice(leadingArgs.length + 1).map((argument) => (argument.startsWith("-") ? encode(argument) : argument)),
  ];
}

/** The arguments that may contain flags. */
export function beforeDoubleDash(args: readonly string[]): readonly string[] {
  const end = args.indexOf("--");
  return end < 0 ? args : args.slice(0, end);
}

function decodeOperand(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(decodeOperand);
  return typeof value === "string" && value.startsWith(operandMarker) ? value.slice(operandMarker.length) : value;
}

/** Defines a group of subcommands, such as `bucket` in `bucket create`. */
export function group(options: {
  name: string;
  aliases?: readonly string[];
  describe: string;
  commands: readonly Command[];
  defaultCommand?: string;
}): Command {
  const { name, aliases = [], describe, commands, defaultCommand } = options;
  return {
    names: [name, ...aliases],
    commands,
    defaultCommand,
    register({ parser, under, onEnter, onParsed }) {
      const fullName = `${under} ${name}`;
      parser.command([`${name} <command>`, ...aliases], describe, (subparser) => {
        onEnter(fullName);
        subparser.usage(`${fullName} COMMAND\n\n${describe}`).demandCommand(1, `${name} needs a command`);
        for (const member of commands) member.register({ parser: subparser, under: fullName, onEnter, onParsed });
      });
    },
  };
}
