import { writeSync } from "node:fs";
import { isMainThread } from "node:worker_threads";
import { type Log, type LogFields, noop } from "@quorumfs/core";
import winston from "winston";
import { type LogLevel, logLevels } from "../log-flags.js";
import { LogFile } from "./log-file.js";
import { withSourceLines } from "./source-lines.js";

export interface ProcessLogOptions {
  /** `supernode`, `datanode` and so on. Appears in every line and in the file name. */
  readonly component: string;
  /** Distinguishes instances of a component, such as a node's id. */
  readonly id?: string | number;
  /** Where to write `<component>-<id>.log` as JSON lines; created if missing. If omitted, no file is written. */
  readonly directory?: string;
  readonly level: LogLevel;
  /** What goes to stderr: lines for people, JSON lines, or nothing. */
  readonly console: "human" | "json" | "none";
}

export interface ProcessLog extends Log {
  /** Waits until everything is written, at most two seconds. Idempotent. */
  close(): Promise<void>;
}

/** A disk that takes longer than this to write the last lines must not hold up the end of the process. */
const closeTimeoutMs = 2000;

/** Creates a winston log that writes JSON lines to a rotated file, and lines to stderr. */
export function createLog(options: ProcessLogOptions): ProcessLog {
  const file = options.directory === undefined ? undefined : logFileOf(options, options.directory);
  const transports: winston.transport[] = [];
  if (options.console !== "none") transports.push(consoleTransportOf(options.console));
  if (file) transports.push(new winston.transports.Stream({ stream: file, format: winston.format.json({ replacer }) }));
  const logger = winston.createLogger({
    level: options.level,
    silent: transports.length === 0,
    format: winston.format.combine(winston.format.timestamp(), errorFormat(), withComponent(options)()),
    transports,
  });
  logger.on("error", () => undefined);
  let closing: Promise<void> | undefined;
  return {
    ...wrap(logger, logLevels.indexOf(options.level)),
    close: () => (closing ??= closeLogger(logger, file)),
  };
}

/**
 * Drops what is below the level before winston spends anything on it.
 *
 * @param levelIndex the level's position in `logLevels`, from 0 for `error` to 3 for `debug`
 */
function wrap(logger: winston.Logger, levelIndex: number): Log {
  return {
    error: (event, fields) => void logger.error(event, fields),
    warn: levelIndex >= 1 ? (event, fields) => void logger.warn(event, fields) : noop,
    info: levelIndex >= 2 ? (event, fields) => void logger.info(event, fields) : noop,
    debug: levelIndex >= 3 ? (event, fields) => void logger.debug(event, fields) : noop,
    child: (fields) => wrap(logger.child(fields), levelIndex),
  };
}

function logFileOf({ component, id }: ProcessLogOptions, directory: string): LogFile {
  const gapLine = (lines: number) =>
    JSON.stringify({ component, id, level: "warn", lines, message: "log.lines-left-out", timestamp: new Date() });
  return new LogFile({ directory, name: id === undefined ? component : `${component}-${id}`, gapLine });
}

function consoleTransportOf(kind: "human" | "json"): winston.transport {
  return new winston.transports.Console({
    stderrLevels: [...logLevels],
    format: kind === "json" ? winston.format.json({ replacer }) : winston.format.printf(humanLine),
    ...(!isMainThread && { log: writeFromThread }),
  });
}

/** A pipe takes this much as a whole, or not at all. */
const atomicBytesMax = 4096;
let queuedLines = 0;

/**
 * A thread's own `process.stderr` holds lines back while that thread is busy, as in a rebuild. So it only gets those that
 * might be torn, or cannot be written now, and any that would overtake these.
 */
function writeFromThread(info: winston.Logform.TransformableInfo, done: () => void): void {
  let rest = Buffer.from(`${String(info[Symbol.for("message")])}\n`);
  try {
    if (queuedLines === 0 && rest.length <= atomicBytesMax) rest = rest.subarray(writeSync(2, rest));
  } catch {
    // The pipe is full.
  }
  if (rest.length > 0) {
    queuedLines += 1;
    process.stderr.write(rest, () => (queuedLines -= 1));
  }
  done();
}

/** `12:00:00.123 warn datanode-2 peer.lost peer=3 reason="connection refused"` */
function humanLine(info: winston.Logform.TransformableInfo): string {
  const { timestamp, level, message, component, id, ...fields } = info;
  const time = String(timestamp).slice(11, 23);
  const source = id === undefined ? String(component) : `${text(component)}-${text(id)}`;
  const pairs = Object.entries(fields).map(([name, value]) => `${name}=${text(value)}`);
  return [time, level.padEnd(5), source, String(message), ...pairs].join(" ");
}

function text(value: unknown): string {
  const plain = typeof value === "string" ? value : (JSON.stringify(value, replacer) ?? String(value));
  return typeof value === "string" && /[\s"=\p{Cc}]/u.test(plain) ? JSON.stringify(plain) : plain;
}

/** By default, errors serialize to empty objects and bigints cannot be serialized at all. */
function replacer(_key: string, value: unknown): unknown {
  if (value instanceof Error) return describeError(value);
  return typeof value === "bigint" ? value.toString() : value;
}

const errorFormat = winston.format((info) => {
  for (const [name, value] of Object.entries(info)) if (value instanceof Error) info[name] = describeError(value);
  return info;
});

/** Adds the component and id to each line, overriding any fields with the same names. */
function withComponent({ component, id }: ProcessLogOptions): winston.Logform.FormatWrap {
  return winston.format((info) => Object.assign(info, { component }, id === undefined ? {} : { id }));
}

function describeError(error: Error): LogFields {
  const code = "code" in error ? error.code : undefined;
  const cause = error.cause instanceof Error ? describeError(error.cause) : error.cause;
  return {
    message: error.message,
    ...(code !== undefined && { code }),
    ...(cause !== undefined && { cause }),
    ...(code === undefined || code === "internal" ? { stack: error.stack && withSourceLines(error.stack) } : {}),
  };
}

async function closeLogger(logger: winston.Logger, file: LogFile | undefined): Promise<void> {
  const timeout = new Promise<void>((resolve) => void setTimeout(resolve, closeTimeoutMs).unref());
  await Promise.race([flush(logger, file), timeout]);
  logger.close();
}

/** The logger is finished when the transports have taken all lines, and the file when its stream has written them. */
async function flush(logger: winston.Logger, file: LogFile | undefined): Promise<void> {
  await new Promise<void>((resolve) => logger.once("finish", resolve).end());
  if (file) await new Promise<void>((resolve) => file.end(() => resolve()));
}
