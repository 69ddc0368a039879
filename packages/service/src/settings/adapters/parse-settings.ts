import { invalidArgument, type QuorumError } from "@quorumfs/core";
import yargs, { type Argv, type InferredOptionTypes, type Options } from "yargs";
import { changedValues, type GivenSettings, originsOf, withMentionedOrigins } from "../origins.js";
import { environmentName, isList, type Settings, settingsFromEnvironment } from "../settings.js";
import { readConfigFile } from "./read-config-file.js";

export interface ParseOptions<S extends Settings> {
  /** The command's name. */
  readonly name: string;
  readonly description: string;
  readonly version: string;
  readonly settings: S;
  /** Command lines and what they do. */
  readonly examples: readonly (readonly [command: string, what: string])[];
}

export type Parsed<S extends Settings> =
  | ({ readonly kind: "settings"; readonly printConfig: boolean } & GivenSettings<InferredOptionTypes<S>>)
  /** `--help` or `--version`: text to print, and nothing else to do. */
  | { readonly kind: "text"; readonly text: string };

/**
 * Reads settings with one precedence everywhere: flag, then environment (`QUORUMFS_DATA_DIR` for `--data-dir`), then
 * the JSON file that `--config` names, then default.
 *
 * @param translated for variables that were made from another program's settings, what the user has written
 * @throws QuorumError `invalid_argument`
 */
export async function parseSettings<S extends Settings>(
  options: ParseOptions<S>,
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  translated: Readonly<Record<string, string>> = {},
): Promise<Parsed<S>> {
  const { settings } = options;
  // The first pass finds `--help`, `--version` and the name of the file. The second adds the file and the environment.
  const first = await parse(parserFor(options, environment), settings, args);
  const { text, values } = first;
  if (first.refusal) throw first.refusal;
  if (text !== "") return { kind: "text", text };
  const exposed = Object.keys(settings).find((flag) => settings[flag]?.secret && values[flag] !== undefined);
  if (exposed) throw invalidArgument(`others can see a command line; set ${environmentName(exposed)} instead`);
  const file = typeof values.config === "string" ? values.config : undefined;
  const fromFile = file === undefined ? {} : readConfigFile(file, settings);
  const fromEnvironment = settingsFromEnvironment(settings, environment);
  const origins = originsOf([
    { values: changedValues(settings, values), nameOf: (flag) => `--${flag}` },
    { values: fromEnvironment, nameOf: (flag) => translated[environmentName(flag)] ?? environmentName(flag) },
    { values: fromFile, nameOf: (flag) => `${flag} in ${file}` },
  ]);
  // yargs uses these only for settings without a flag, so explicit flags take precedence.
  const others = { ...fromFile, ...fromEnvironment };
  const hasOthers = Object.keys(others).length > 0;
  const merged = hasOthers ? await parse(parserFor(options, environment).config(others), settings, args) : first;
  if (merged.refusal) throw withMentionedOrigins(merged.refusal, { values: others, origins });
  // The cast is safe: yargs has validated the values against the settings from which the type is inferred.
  const typedValues = merged.values as InferredOptionTypes<S>;
  return { kind: "settings", values: typedValues, origins, printConfig: merged.values["print-config"] === true };
}

/** A parser with these settings, `--config`, `--print-config`, `--help` and `--version`, but without their values. */
function parserFor(options: ParseOptions<Settings>, environment: Readonly<Record<string, string | undefined>>): Argv {
  const { name, settings } = options;
  const parser = yargs()
    .scriptName(name)
    .usage(`$0 [options]\n\n${options.description}`)
    .options(withRequiredValues(settings))
    .option("config", {
      type: "string",
      describe: "JSON file with settings, named like the flags",
      requiresArg: true,
      default: environment[environmentName("config")],
      defaultDescription: "none",
    })
    .option("print-config", { type: "boolean", describe: "Print the effective settings as JSON and exit" })
    .version(options.version)
    .help()
    .alias({ help: "h", version: "V" })
    .example(options.examples.map(([command, what]) => [command, what]))
    .epilogue(
      "Settings come from flags, then the environment (QUORUMFS_DATA_DIR for --data-dir), then the --config file, then defaults.",
    )
    .parserConfiguration({ "greedy-arrays": false })
    .locale("en")
    .strict()
    .demandCommand(0, 0)
    .exitProcess(false);
  return parser.wrap(Math.min(120, parser.terminalWidth()));
}

/** A flag without its value is a mistake, except for switches. */
function withRequiredValues(settings: Settings): Record<string, Options> {
  return Object.fromEntries(
    Object.entries(settings).map(([flag, option]) => [flag, { ...option, requiresArg: option.type !== "boolean" }]),
  );
}

async function parse(
  parser: Argv,
  settings: Settings,
  args: readonly string[],
): Promise<{ text: string; values: Record<string, unknown>; refusal: QuorumError | undefined }> {
  let text = "";
  let failure: string | undefined;
  parser.fail((message, error) => {
    failure ??= message ?? error.message;
  });
  const values: Record<string, unknown> = await parser.parseAsync([...args], {}, (_error, _values, output) => {
    text = output;
  });
  failure ??= Object.entries(settings).flatMap(([flag, option]) => problemsOf(flag, option, values[flag]))[0];
  const refusal = failure === undefined ? undefined : invalidArgument(`${lowerFirst(failure)}; see --help`);
  return { text, values, refusal };
}

/** Reports values that yargs accepts although they are clearly mistakes. */
function problemsOf(flag: string, option: Options, value: unknown): readonly string[] {
  if (Number.isNaN(value)) return [`--${flag} must be a number`];
  return Array.isArray(value) && !isList(option) ? [`--${flag} was given more than once`] : [];
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}
