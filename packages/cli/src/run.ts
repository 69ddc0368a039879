import { connect, type Login, type QuorumFs, type RenewedLogin } from "@quorumfs/client";
import { type Clock, exitCodeOf, QuorumError, silentLog } from "@quorumfs/core";
import { LocalDigests } from "./adapters/local-digests.js";
import { connectAsBefore, connectWithServerKey } from "./adapters/local-server.js";
import { clusterCacheOptions, followSuperNodes, loginInUse, openLoginFile } from "./adapters/logins.js";
import { type CommandLine, parseCommandLine } from "./adapters/parse-command-line.js";
import { beforeDoubleDash } from "./command.js";
import type { Context } from "./context.js";
import { Printer } from "./output/printer.js";
import { retryNotices, verboseLog, withWarnings } from "./output/sdk-log.js";
import type { CommonConfig } from "./settings.js";
import { OutputClosed, type Terminal } from "./terminal.js";
import { Reported } from "./transfer/for-each-file.js";
import type { UploadCheckpoints } from "./transfer/upload-checkpoint.js";

export interface CommandRun extends CommandLine {
  readonly terminal: Terminal;
  readonly clock: Clock;
  readonly checkpoints: UploadCheckpoints;
  /** Closed when the command ends. Default: the user's cache. */
  readonly digests?: LocalDigests | undefined;
  /** The limit on open files; undefined if there is none. */
  readonly filesMax?: number | undefined;
  /** Connects to a cluster; tests pass their own. */
  readonly connectTo?: typeof connect;
  /** Aborted by Ctrl-C: start no new work. */
  readonly stopping: AbortSignal;
  /** Aborted shortly after `stopping`: abandon work in progress. */
  readonly signal: AbortSignal;
  /** Once this is called, the first Ctrl-C does not end the process: the command ends by itself. */
  readonly delayExit?: () => void;
}

// A short timeout, so that a user who mistyped the address does not wait for the whole deadline.
const connectTimeoutMs = 5000;
// A server on this machine answers sooner, unless it is very busy. The command then only takes the longer way.
const asBeforeTimeoutMs = 1000;

/** Runs one command line. @returns its exit code */
export async function runCommandLine(options: CommandRun): Promise<number> {
  const { terminal, stopping, args, digests = new LocalDigests(options) } = options;
  let printer = new Printer(terminal, wantsJson(args) ? "json" : "table");
  const advice = new Set<string>();
  try {
    const parsed = await parseCommandLine(options);
    switch (parsed.kind) {
      case "text":
        await terminal.write(parsed.text.endsWith("\n") ? parsed.text : `${parsed.text}\n`);
        return 0;
      case "config":
        await terminal.write(`${JSON.stringify(parsed.config, undefined, 2)}\n`);
        return 0;
      case "run":
        printer = new Printer(terminal, parsed.config.output, {
          isQuiet: parsed.config.quiet,
          isVerbose: parsed.config.verbose,
        });
        await withCluster(
          {
            ...options,
            config: withinFileLimit(parsed.config, options.filesMax, printer),
            printer,
            digests,
            advise: (line) => void advice.add(line),
          },
          parsed.run,
        );
        return stopping.aborted ? 130 : 0;
    }
  } catch (thrown) {
    const code = reportFailure(thrown, printer, stopping);
    for (const line of advice) printer.note(`quorumfs: ${line}`);
    return code;
  } finally {
    digests.close();
  }
}

/**
 * Caps `--parallel` at half the open-file limit, since each transfer holds a file open. The other half is for
 * connections: running out of those would look like DataNode failures.
 */
function withinFileLimit(config: CommonConfig, filesMax = Infinity, printer: Printer): CommonConfig {
  const parallel = Math.max(1, Math.floor(filesMax / 2));
  if (config.parallel * (config.smallFilesAsOne ?? 1) <= parallel) return config;
  if (config.parallel <= parallel) return { ...config, smallFilesAsOne: 1 };
  printer.note(
    `quorumfs: working on ${parallel} files at once instead of ${config.parallel}, because this process may only open ${filesMax}; see ulimit -n`,
  );
  return { ...config, parallel, smallFilesAsOne: 1 };
}

function reportFailure(thrown: unknown, printer: Printer, stopping: AbortSignal): number {
  if (thrown instanceof OutputClosed) return 0;
  if (thrown instanceof Reported) return stopping.aborted ? 130 : thrown.exitCode;
  const error = QuorumError.from(thrown);
  // After Ctrl-C, the user needs no message, unless the operation may have taken effect anyway.
  const shouldReport = !stopping.aborted || error.code === "unknown_outcome";
  if (shouldReport) printer.problem(error);
  return stopping.aborted ? 130 : exitCodeOf(error.code);
}

async function withCluster(
  options: Omit<Context, "cluster" | "clusterId" | "connect" | "loginOf"> & Pick<CommandRun, "connectTo">,
  run: (context: Context) => Promise<void>,
): Promise<void> {
  const { config, printer, clock, environment, connectTo = connect } = options;
  const notices = config.quiet ? silentLog : retryNotices(clock, (line) => printer.note(line));
  const details = config.verbose ? verboseLog((line) => printer.detail(line)) : notices;
  const log = withWarnings(details, (text) => printer.warning(text));
  const startedAtMs = clock.nowMs();
  const timeoutMs = Math.min(connectTimeoutMs, config.timeoutMs);
  const logins: RenewedLogin[] = [];
  const serverLogins = new Map<string, Login>();
  const open: Context["connect"] = async (address, extraOptions) => {
    const { endpoints, context, loginFile } = address;
    printer.detail(`connecting to ${endpoints.join(", ")}${context === undefined ? "" : ` (context ${context})`}`);
    const login = loginFile === undefined ? undefined : await openLoginFile(loginFile, options, log);
    if (login) logins.push(login);
    const connectWith = async (ofServer: Login, limitMs = timeoutMs): Promise<QuorumFs> => {
      const client = await connectTo({ endpoints, timeoutMs: limitMs, log, login: ofServer, ...extraOptions });
      serverLogins.set(endpoints.join(), ofServer);
      return client;
    };
    const asBefore = await connectAsBefore(address, environment, (earlier) =>
      connectWith(earlier, Math.min(timeoutMs, asBeforeTimeoutMs)),
    );
    if (asBefore) return asBefore;
    const cache = await clusterCacheOptions({ endpoints, login: login?.current }, environment);
    try {
      return await connectTo({ endpoints, timeoutMs, log, ...cache, ...(login && { login }), ...extraOptions });
    } catch (thrown) {
      const isRefused = QuorumError.from(thrown).code === "permission_denied";
      const client = isRefused && (await connectWithServerKey(address, environment, connectWith));
      if (!client) throw thrown;
      return client;
    }
  };
  let cluster: Promise<QuorumFs> | undefined;
  let clusterId: Promise<string> | undefined;
  const sharedConnection: Context["cluster"] = (extraOptions) =>
    (cluster ??= open(config, extraOptions).catch((error: unknown) => {
      // Forget the failed connection: the SuperNode may be up by the next call.
      cluster = undefined;
      throw error;
    }));
  try {
    await run({
      ...options,
      cluster: sharedConnection,
      connect: open,
      loginOf: async (address) =>
        (await loginInUse(address, environment)) ?? serverLogins.get(address.endpoints.join()),
      clusterId: () =>
        (clusterId ??= sharedConnection().then(async (client) => (await client.status({ timeoutMs })).clusterId)),
    });
  } finally {
    const client = await cluster?.catch(() => undefined);
    if (client) {
      // Adds any SuperNodes that have joined the cluster to the stored login.
      await followSuperNodes(client, config, environment).catch((error: unknown) =>
        printer.detail(`the stored login was not updated: ${QuorumError.from(error).message}`),
      );
      await client.close();
    }
    for (const login of logins) await login.close();
    printer.detail(`finished after ${Math.round(clock.nowMs() - startedAtMs)} ms`);
  }
}

/** Scans the raw arguments, so that parse errors are printed as JSON too. */
function wantsJson(args: readonly string[]): boolean {
  return beforeDoubleDash(args).some(
    (arg, index) =>
      /^(-o|--output)=?jsonl?$/.test(arg) || (/^(-o|--output)$/.test(args[index - 1] ?? "") && /^jsonl?$/.test(arg)),
  );
}
