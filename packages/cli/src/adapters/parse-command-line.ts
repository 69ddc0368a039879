import { invalidArgument, noop, type QuorumError } from "@quorumfs/core";
import {
  checkSettings,
  environmentName,
  originsOf,
  readConfigFile,
  settingsFromEnvironment,
  withMentionedOrigins,
} from "@quorumfs/service/settings";
import yargs, { type Argv, type InferredOptionTypes } from "yargs";
import { Parser } from "yargs/helpers";
import { beforeDoubleDash, type Command, encodeOperands, type Registration, type Run } from "../command.js";
import { locate } from "../command-tree.js";
import { complete, type CompletionRequest, completionRequest, completionTimeoutMs } from "../completion/complete.js";
import {
  type ClusterAddress,
  type CommonConfig,
  commonConfigOf,
  commonSettings,
  type Environment,
  generalOptions,
} from "../settings.js";
import { suggest } from "../suggestions.js";
import { findContext, readContexts } from "./context-file.js";
import { localServerAddress } from "./local-server.js";
import { loginInEnvironment } from "./logins.js";

export type Parsed =
  /** Help or version text: print it and exit. */
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "run"; readonly run: Run; readonly config: CommonConfig }
  /** `--print-config`: print the settings and exit. */
  | { readonly kind: "config"; readonly config: CommonConfig };

export interface CommandLine {
  readonly version: string;
  readonly commands: readonly Command[];
  readonly args: readonly string[];
  readonly environment: Environment;
}

/**
 * Parses a command line. Precedence of the common settings: flag, then environment, then the file that `--config`
 * names, then default.
 *
 * @throws QuorumError `invalid_argument`
 */
export async function parseCommandLine(line: CommandLine): Promise<Parsed> {
  const { environment } = line;
  const request = completionRequest(line.args);
  if (request) return parseCompletion(line, request);
  const args = withKnownCommand(line);
  const flags = earlyFlags(args);
  const configPath = flags.config ?? (environment[environmentName("config")] || undefined);
  const fromFile = configPath === undefined ? {} : readConfigFile(configPath, commonSettings);
  const fromEnvironment = settingsFromEnvironment(commonSettings, environment);
  const origins = originsOf([
    { values: { ...flags }, nameOf: (flag) => `--${flag}` },
    { values: fromEnvironment, nameOf: environmentName },
    { values: fromFile, nameOf: (flag) => `${flag} in ${configPath}` },
  ]);
  let chosenRun: Run | undefined;
  let commandName = "quorumfs";
  const parser = parserFor(line, {
    onEnter: (command) => (commandName = command),
    onParsed: (run) => (chosenRun = run),
  }).config({ ...fromFile, ...fromEnvironment });
  const { text, values, failure } = await parse(parser, args);
  if (failure !== undefined) throw withMentionedOrigins(usageError(failure, commandName), { values, origins });
  if (text !== "") return { kind: "text", text: commandName === "quorumfs" ? withHeadings(text, line) : text };
  // Safe: yargs has validated the values against the settings that this type is inferred from.
  const given = { values: values as InferredOptionTypes<typeof commonSettings>, origins };
  const common = checkSettings(commonSettings, given, commonConfigOf);
  const layers: readonly ClusterChoice[] = [flags, fromEnvironment, fromFile];
  const choice = layers.find((layer) => (layer.endpoint ?? layer.context) !== undefined);
  const config = { ...common, ...(await chosenCluster(choice, environment)) };
  if (values["print-config"] === true) return { kind: "config", config };
  if (!chosenRun) throw usageError("missing command", commandName);
  // A small file mostly waits for a round trip and an fsync, which more of them can share.
  const smallFilesAsOne = [flags, fromEnvironment, fromFile].some((layer) => "parallel" in layer) ? 1 : 4;
  return { kind: "run", run: chosenRun, config: { ...config, smallFilesAsOne, isClusterNamed: choice !== undefined } };
}

/**
 * Prepares shell completion against the cluster that the unfinished line names. Never fails, since an error message
 * would land in the middle of the prompt.
 */
async function parseCompletion(line: CommandLine, request: CompletionRequest): Promise<Parsed> {
  const { endpoint, context, config } = earlyFlags(request.words);
  const flags = Object.entries({ endpoint, context, config }).flatMap(([flag, value]) =>
    value ? [`--${flag}=${value}`] : [],
  );
  // `--print-config` resolves the settings, and with them the cluster, without needing a command.
  const parsed = await parseCommandLine({ ...line, commands: [], args: ["--print-config", ...flags] }).catch(
    () => undefined,
  );
  if (parsed?.kind !== "config") return { kind: "text", text: "" };
  return {
    kind: "run",
    run: (context) => complete(context, line.commands, request),
    config: { ...parsed.config, timeoutMs: completionTimeoutMs, quiet: true, verbose: false },
  };
}

/**
 * Returns the arguments, with the default filled in if the command is missing.
 *
 * @throws QuorumError `invalid_argument` if the command is unknown
 */
function withKnownCommand({ commands, args }: Pick<CommandLine, "commands" | "args">): readonly string[] {
  if (args.length === 0 || args[0] === "help")
    return withKnownCommand({ commands, args: [...args.slice(1), "--help"] });
  const {
    path,
    choices,
    operands: [word],
    isAmbiguous,
    pendingFlag,
  } = locate(commands, args);
  // Leave the line to yargs if its command is complete, if `word` may be the value of a flag, or if it asks for help.
  if (!choices || isAmbiguous || word === "help") return args;
  const parentCommand = ["quorumfs", ...path.map(({ names }) => names[0])].join(" ");
  if (word !== undefined) {
    const guesses = suggest(word, choices, { isInGroup: path.length > 0 });
    throw usageError(
      `unknown command ${JSON.stringify(word)}${guesses.length > 0 ? `; did you mean ${guesses.join(" or ")}?` : ""}`,
      parentCommand,
    );
  }
  const group = path.at(-1);
  if (!group || pendingFlag || args.some((arg) => /^(-h|--help|-V|--version)$/.test(arg))) return args;
  if (group.defaultCommand !== undefined) return [...args, group.defaultCommand];
  throw usageError(
    `${group.names[0]} needs a command: ${choices.map(({ names }) => names[0]).join(", ")}`,
    parentCommand,
  );
}

/** How a layer of settings names a cluster. */
interface ClusterChoice {
  readonly endpoint?: unknown;
  readonly context?: unknown;
}

/**
 * The cluster of the named context. If no setting names a cluster, falls back to the current context, then to the login
 * file in QUORUMFS_LOGIN.
 *
 * @returns undefined if the setting `endpoint` applies
 */
async function chosenCluster(
  { endpoint, context }: ClusterChoice = {},
  environment: Environment,
): Promise<ClusterAddress | undefined> {
  if (endpoint !== undefined && context !== undefined)
    throw invalidArgument("both an endpoint and a context are set; choose one");
  if (endpoint !== undefined) return undefined;
  const stored = await readContexts(environment);
  const contextName = typeof context === "string" ? context : stored.current;
  if (contextName !== undefined) {
    const { name, ...address } = findContext(stored, contextName);
    return { ...address, context: name };
  }
  const login = await loginInEnvironment(environment);
  if (!login) return localServerAddress(environment);
  // Keep the default endpoint too, for a tunnel to a cluster whose own address is unreachable. This is safe because the
  // login is valid for no other cluster.
  return { endpoints: [...new Set([...login.endpoints, ...commonSettings.endpoint.default])] };
}

function parserFor(
  { version, commands, args, environment }: CommandLine,
  callbacks: Pick<Registration, "onEnter" | "onParsed">,
): Argv {
  const parser = yargs()
    .scriptName("quorumfs")
    .usage("$0 COMMAND [options]\n\nFiles in a QuorumFS cluster. A file is BUCKET/PATH, for example files/notes.txt.")
    .options({ ...commonSettings })
    .option("config", {
      ...generalOptions.config,
      defaultDescription: environment[environmentName("config")] ?? "none",
    })
    .option("print-config", generalOptions["print-config"])
    .group(Object.keys({ ...commonSettings, ...generalOptions }), "Common options:")
    .version(version)
    .help()
    .alias({ help: "h", version: "V" })
    .example([
      ["$0 put notes.txt files/notes.txt", "Upload a file"],
      ["$0 cat files/notes.txt", "Print it"],
      ["$0 ls -r files", "List a bucket"],
      ["$0 sync ./site files/www", "Upload new and changed files from a directory"],
      ["$0 status", "The cluster at a glance"],
      ["source <($0 completion)", "Turn on completion in this shell"],
    ])
    .epilogue(
      "Common options can also be set in the environment (QUORUMFS_ENDPOINT, for example) or in the --config file.\n" +
        "Exit codes: 0 success, 2 invalid input, 3 not found, 4 condition not met, 5 unavailable or overloaded,\n" +
        "6 no quorum, 7 corrupt data, 8 permission denied, 9 unknown outcome or only some files done,\n" +
        "130 interrupted, 1 any other error.",
    )
    .parserConfiguration({
      "greedy-arrays": false,
      "parse-positional-numbers": false,
    })
    .locale("en")
    .strict()
    .exitProcess(false);
  skipUnusedHelp(parser);
  const named = commands.find(({ names }) => names.includes(args[0] ?? ""));
  for (const command of named ? [named] : commands) command.register({ parser, under: "quorumfs", ...callbacks });
  if (!beforeDoubleDash(args).includes("--print-config")) parser.demandCommand(1, "missing command");
  return parser.wrap(Math.min(110, parser.terminalWidth()));
}

/** yargs lays out a command's help in case its handler fails, which takes half of the parsing. Ours never fail. */
function skipUnusedHelp(parser: Argv): void {
  const internals = parser as { getInternalMethods?: () => { getUsageInstance(): object } };
  Object.assign(internals.getInternalMethods?.().getUsageInstance() ?? {}, { cacheHelpMessage: noop });
}

/** yargs can group options, but lists all commands in one block. */
function withHeadings(help: string, { commands }: CommandLine): string {
  return commands.reduce(
    (text, { heading, names }) => (heading ? text.replace(`\n  quorumfs ${names[0]} `, `\n\n${heading}:$&`) : text),
    help.replace("\n\nCommands:", ""),
  );
}

interface EarlyFlags {
  readonly config?: string;
  readonly context?: string;
  readonly endpoint?: string;
}

/** The flags that decide where other settings come from, and so must be known before the rest is parsed. */
function earlyFlags(args: readonly string[]): EarlyFlags {
  return Parser([...beforeDoubleDash(args)], {
    string: ["config", "context", "endpoint"],
    alias: { endpoint: "e", output: "o" },
    configuration: { "duplicate-arguments-array": false },
  }) as EarlyFlags;
}

async function parse(
  parser: Argv,
  args: readonly string[],
): Promise<{ text: string; values: Record<string, unknown>; failure: string | undefined }> {
  let text = "";
  let failure: string | undefined;
  parser.fail((message, error) => {
    failure ??= message ?? error.message;
  });
  const values = await parser.parseAsync(
    [...encodeOperands(args)],
    {},
    (_error: unknown, _values: unknown, output: string) => {
      text = output;
    },
  );
  return { text, values, failure };
}

function usageError(failure: string, command: string): QuorumError {
  const line = failure.replace(/\s*\n\s*/g, " ");
  const message = `${line.charAt(0).toLowerCase()}${line.slice(1)}${line.endsWith("?") ? "" : ";"} see ${command} --help`;
  return invalidArgument(message);
}
