import { type Clock, exitCodeOf, invalidArgument, type Log, QuorumError } from "@quorumfs/core";
import { closeNewFiles, processClock, protectOutput, tidyEnvironment } from "@quorumfs/platform";
import type { InferredOptionTypes } from "yargs";
import { withSourceLines } from "../../log/adapters/source-lines.js";
import type { Parsed, ParseOptions } from "../../settings/adapters/parse-settings.js";
import { checkSettings, type GivenSettings, withMentionedOrigins } from "../../settings/origins.js";
import { Secret } from "../../settings/secret.js";
import { type Settings, withDefaults } from "../../settings/settings.js";
import { type Guest, guestOf } from "../guest.js";
import { closeTimeoutMs as closeTimeoutMsDefault } from "../host.js";
import { type Launch, linkOf, onlyRole, type Values } from "../messages.js";
import { DriveWait, type Storage } from "./drive-wait.js";
import { closeInheritedStores, followParent, hasParent } from "./parent.js";
import { SignalWatch } from "./signal-watch.js";
import { conserveMemory } from "./thread-memory.js";

/** A handle to the service that a binary has started. */
export interface Running {
  /** The service's address, printed on stdout as `ready <text>` once it is serving. */
  readonly ready?: string;
  /** Settles if the service stops by itself; a rejection sets the exit code. If absent, only a signal stops it. */
  readonly ended?: Promise<unknown>;
  /** Is told why the process stops. */
  readonly log?: Log;
  /** Shuts the service down gracefully; called once. */
  close(): Promise<void>;
  /** After this long, `close` counts as failed. Default: 15 s. */
  readonly closeTimeoutMs?: number;
}

/** What a service gets from the process that it runs in. */
export interface Host extends Pick<Launch, "slot" | "admit"> {
  /** The settings behind its configuration, for the processes that it starts. */
  readonly values?: Values;
  /** Whether other services run on the same thread. */
  readonly isShared: boolean;
  /** Its pace belongs to this service. */
  readonly clock: Clock;
  /** A process that outlives a failed start disposes of this, to free the service's ports and stores. */
  readonly cleanup: AsyncDisposableStack;
  /** Released only after all of `cleanup` has succeeded, so that a store which stays open keeps its lock. */
  readonly locks?: DisposableStack;
  /** Prints a line for the person or program that has started the service. A secret first makes their file private. */
  readonly print: (line: string | Secret) => void;
}

interface Invocation {
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** For variables that were made from another program's settings, what the user has written. */
  readonly translated?: Readonly<Record<string, string>>;
}

export interface Binary<S extends Settings, Config> extends ParseOptions<S> {
  /** Whether it stores files or secrets, which other users of the machine must not read. */
  readonly storesData?: boolean;
  /** Rewrites another program's command line and variables into this one's. May throw a QuorumError. */
  readonly translate?: (given: Invocation) => Invocation | Promise<Invocation>;
  /** Finds out what `configOf` must know and cannot wait for, such as the addresses of names. May throw a QuorumError. */
  readonly prepare?: (values: InferredOptionTypes<S>) => Promise<void>;
  /** Validates the settings, and changes nothing; `--print-config` prints the result. May throw a QuorumError. */
  readonly configOf: (values: InferredOptionTypes<S>) => Config;
  /** The start waits until the drives of these paths are mounted. */
  readonly storageOf?: (config: Config, slot: Host["slot"]) => Storage;
  /** @param mayServe resolves when the parent process, if there is one, has prepared the cluster for clients */
  readonly start: (config: Config, mayServe: Promise<void>, host: Host) => Promise<Running>;
}

/**
 * The lifecycle of all our binaries: parse settings, wait for drives, start, print `ready`, wait for a signal to stop, close,
 * exit 0. A second signal ends the process at once. An error prints one line on stderr and exits with the status for
 * its error code. Under a host, the settings come parsed, and the host is told of each step.
 */
export async function runBinary<S extends Settings, Config>(binary: Binary<S, Config>): Promise<void> {
  // The reader of our output may have gone, which is no reason to stop serving.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  process.on("uncaughtExceptionMonitor", (error: unknown) => {
    if (error instanceof Error && error.stack) Reflect.set(error, "stack", withSourceLines(error.stack));
  });
  tidyEnvironment(process.env);
  conserveMemory();
  closeInheritedStores();
  // Until the service is up there is nothing to shut down gracefully, so a signal exits at once.
  const signalWatch = new SignalWatch(binary.name);
  const channel = followParent(() => signalWatch.stop("its parent process has ended"));
  const guest = channel && guestOf(linkOf(onlyRole, channel));
  void guest?.stop.then(() => signalWatch.stop("its parent process has told it to"));
  const order = await guest?.start;
  let settings: GivenSettings = { values: {}, origins: {} };
  try {
    const settled = await settle(binary, order, signalWatch);
    if (typeof settled === "string") return print(settled);
    const { values, config } = settled;
    settings = settled;
    // Keep the process alive: the clock's timers do not, and a binary may be waiting only for a retry or a signal.
    setInterval(() => undefined, 2 ** 30);
    const ofHost = { values, slot: order?.slot, admit: guest?.admit };
    const host = { ...ofHost, isShared: false, clock: processClock(), cleanup: new AsyncDisposableStack(), print };
    await serve(await binary.start(config, guest?.mayServe ?? Promise.resolve(), host), signalWatch, guest);
    // Exit explicitly, since timers and sockets in libraries could keep the process alive.
    process.exit(0);
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    guest?.reportEnding(error);
    // The host logs the reason. A dead disk fails again and again, and must not fill a JSON log with plain lines.
    if (order?.slot !== undefined && error.code !== "internal") process.exit(exitCodeOf(error.code));
    exitWithError(binary.name, withMentionedOrigins(error, settings));
  }
}

/** Reads the settings, and again whenever a drive arrives. @returns a text if the command only prints one */
async function settle<S extends Settings, Config>(
  binary: Binary<S, Config>,
  order: Awaited<Guest["start"]> | undefined,
  signalWatch: SignalWatch,
) {
  const given = { args: process.argv.slice(2), environment: process.env };
  const drives = binary.storageOf && new DriveWait(binary.name);
  for (let isFirst = true; ; isFirst = false) {
    const parsed = order && given.args.length === 0 ? undefined : await parse(binary, given);
    if (parsed?.kind === "text") return parsed.text;
    const values = { ...parsed?.values, ...withDefaults(binary.settings, { ...parsed?.values, ...order?.values }) };
    const origins = parsed?.origins ?? {};
    await binary.prepare?.(values);
    const config = checkSettings(binary.settings, { values, origins }, binary.configOf);
    if (parsed?.printConfig) return JSON.stringify(config, undefined, 2);
    if (isFirst) {
      require64Bits();
      if (binary.storesData) closeNewFiles();
      signalWatch.begin();
    }
    const storage = binary.storageOf?.(config, order?.slot);
    if (!storage || (await drives?.wait(storage, values["log-format"])) === "ready") return { values, origins, config };
  }
}

/** Loads the parser only now, because a role under a host has no need of it. */
async function parse<S extends Settings, Config>(binary: Binary<S, Config>, given: Invocation): Promise<Parsed<S>> {
  const { args, environment, translated } = (await binary.translate?.(given)) ?? given;
  const { parseSettings } = await import("../../settings/adapters/parse-settings.js");
  return parseSettings(binary, args, environment, translated);
}

export function printError(name: string, thrown: unknown): QuorumError {
  const error = QuorumError.from(thrown);
  process.stderr.write(`${name}: ${error.message}\n`);
  if (error.code === "internal" && error.cause instanceof Error)
    process.stderr.write(withSourceLines(`${error.cause.stack}\n`));
  return error;
}

export function exitWithError(name: string, thrown: unknown): never {
  process.exit(exitCodeOf(printError(name, thrown).code));
}

/** Stores are mapped into memory as a whole, and their pages have another layout with 32 bits. */
function require64Bits(): void {
  if (/64|s390x/.test(process.arch)) return;
  throw invalidArgument(`this Node.js is built for 32 bits (${process.arch}); use a 64-bit system and Node.js`);
}

async function serve(running: Running, signalWatch: SignalWatch, guest: Guest | undefined): Promise<void> {
  const signalled = signalWatch.next();
  if (running.ready !== undefined) print(`ready ${running.ready}`);
  guest?.reportReady(running.ready ?? "");
  let failure: { readonly thrown: unknown } | undefined;
  try {
    const reason = await Promise.race([signalled, running.ended?.then(() => undefined) ?? signalled]);
    const hasEnded = reason === undefined;
    running.log?.info("process.stopping", { reason: reason ?? "its work has ended" });
    // Print `ended`, so that the parent does not restart us. The exit code is not enough, since it is also 0 after a
    // signal.
    if (hasEnded && running.ready !== undefined && hasParent()) print("ended");
    if (hasEnded) guest?.reportEnding("left");
  } catch (thrown) {
    failure = { thrown };
    running.log?.error("process.stopping", { reason: QuorumError.from(thrown).message });
    guest?.reportEnding(QuorumError.from(thrown));
  }
  signalWatch.quitFromNowOn();
  await closeInTime(running);
  if (failure) throw QuorumError.from(failure.thrown);
}

export async function closeInTime(running: Running): Promise<void> {
  const { closeTimeoutMs = closeTimeoutMsDefault } = running;
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_resolve, reject) => {
    const message = `did not stop within ${closeTimeoutMs / 1000} s`;
    timer = setTimeout(() => reject(new QuorumError({ code: "internal", message })), closeTimeoutMs);
  });
  try {
    await Promise.race([running.close(), timeout]);
  } finally {
    clearTimeout(timer);
  }
}

function print(line: string | Secret): void {
  try {
    if (line instanceof Secret) protectOutput();
  } catch (thrown) {
    // The service is of use without that line.
    return void process.stderr.write(`${QuorumError.from(thrown).message}\n`);
  }
  const text = line instanceof Secret ? line.reveal() : line;
  process.stdout.write(text.endsWith("\n") ? text : `${text}\n`);
}
