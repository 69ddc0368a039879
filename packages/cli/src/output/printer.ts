import type { OperationTrace, QuorumError } from "@quorumfs/core";
import { holdsSecret } from "@quorumfs/platform";
import type { OutputFormat } from "../settings.js";
import { OutputClosed, type Terminal } from "../terminal.js";
import { traceText } from "./trace-text.js";
import { printable, printableLines } from "./wording.js";

// Output is batched up to this size, because a write to a pipe costs far more than formatting a line.
const chunkChars = 64 * 1024;

export interface RowsOptions<Row> {
  /** Formats a row as readable text, in one line or several. */
  readonly line: (row: Row) => string;
  /** Printed above the first row. */
  readonly header?: string;
  /** With `json`, the rows go in an object under this key, next to what `end` adds. Default: a plain array. */
  readonly under?: string;
  /** Printed before the rows: with `json` and `under`, as members of the object; with `jsonl`, as its own line. */
  readonly first?: { readonly value: object; readonly text: string };
}

/** Streams rows, so that a listing of any length uses constant memory. */
export interface Rows<Row> {
  add(row: Row): Promise<void>;
  /** @param extra further members of the object, for `under`; `jsonl` gives them a line of their own */
  end(extra?: { readonly value: object; readonly text: string }): Promise<void>;
}

export interface PrinterOptions {
  /** If false, output to a closed pipe is dropped instead of throwing `OutputClosed`. Default: true. */
  readonly failsOnClosedOutput?: boolean;
  /** Drops results, unless they were asked for as JSON. */
  readonly isSilent?: boolean;
  /** Shows no progress. */
  readonly isQuiet?: boolean;
  readonly isVerbose?: boolean;
}

/**
 * Results on standard output, problems on standard error, in the format that was asked for. Every result comes as an
 * object too, even if only its text is printed. If that has a secret, the output file is first made private.
 */
export class Printer {
  readonly #terminal: Terminal;
  readonly format: OutputFormat;
  readonly #options: PrinterOptions;
  #pendingText = "";
  #writing: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(terminal: Terminal, format: OutputFormat, options: PrinterOptions = {}) {
    this.#terminal = terminal;
    this.format = format;
    this.#options = { failsOnClosedOutput: true, ...options };
  }

  with(options: PrinterOptions): Printer {
    return new Printer(this.#terminal, this.format, { ...this.#options, ...options });
  }

  rows<Row extends object>(options: RowsOptions<Row>): Rows<Row> {
    this.#protect(options.first?.value);
    const rows = this.#formattedRows(options);
    return {
      add: (row) => {
        this.#protect(row);
        return rows.add(row);
      },
      end: (extra) => {
        this.#protect(extra?.value);
        return rows.end(extra);
      },
    };
  }

  #protect(result: object | undefined): void {
    if (result && holdsSecret(result)) this.#terminal.protectOutput?.();
  }

  #formattedRows<Row>(options: RowsOptions<Row>): Rows<Row> {
    switch (this.format) {
      case "table":
        return this.#tableRows(options);
      case "json":
        return this.#jsonRows(options);
      case "jsonl":
        return this.#jsonlRows(options);
    }
  }

  #jsonlRows<Row>({ first }: RowsOptions<Row>): Rows<Row> {
    if (first) this.#pendingText += `${JSON.stringify(first.value)}\n`;
    return {
      add: (row) => this.#print(`${JSON.stringify(row)}\n`),
      end: (extra) => this.#finish(extra ? `${JSON.stringify(extra.value)}\n` : ""),
    };
  }

  #tableRows<Row>({ line, header, first }: RowsOptions<Row>): Rows<Row> {
    if (first) this.#pendingText += `${first.text}\n`;
    let isFirst = true;
    return {
      add: (row) => {
        const headerLine = isFirst && header !== undefined ? `${header}\n` : "";
        isFirst = false;
        return this.#print(`${headerLine}${line(row)}\n`);
      },
      end: (extra) => this.#finish(extra && extra.text !== "" ? `${extra.text}\n` : ""),
    };
  }

  #jsonRows<Row>({ under, first }: RowsOptions<Row>): Rows<Row> {
    const before = first ? `${JSON.stringify(first.value).slice(1, -1)},` : "";
    const [open, close] = under === undefined ? ["[", "]"] : [`{${before}${JSON.stringify(under)}:[`, "]"];
    let count = 0;
    return {
      add: (row) => {
        count += 1;
        return this.#print(`${count === 1 ? open : ","}\n${JSON.stringify(row)}`);
      },
      end: (extra) => {
        const members = under === undefined ? "" : `${extra ? `,${JSON.stringify(extra.value).slice(1, -1)}` : ""}}`;
        return this.#finish(`${count === 0 ? open : "\n"}${close}${members}\n`);
      },
    };
  }

  /** Prints results that are all at hand, as one text for people. */
  async list(items: readonly object[], text: () => string): Promise<void> {
    if (this.format === "table") return this.one(items, text());
    const rows = this.rows({ line: () => "" });
    for (const item of items) await rows.add(item);
    await rows.end();
  }

  /** Prints a single result. */
  async one(value: object, text: string): Promise<void> {
    this.#protect(value);
    switch (this.format) {
      case "table":
        return this.#finish(`${text}\n`);
      case "json":
        return this.#finish(`${JSON.stringify(value, undefined, 2)}\n`);
      case "jsonl":
        return this.#finish(`${JSON.stringify(value)}\n`);
    }
  }

  /**
   * Like {@link one}, for a text that is saved and read again, such as YAML or a key file. It is written exactly, since
   * the escapes for a terminal would change what it says.
   */
  async document(value: object, text: string): Promise<void> {
    if (this.format !== "table") return this.one(value, text);
    this.#protect(value);
    await this.flush();
    await this.#terminal.write(`${text}\n`);
  }

  /**
   * Prints one of an endless series of results. JSON is printed as one line each, since an array would never be closed.
   */
  line(value: object, text: string): Promise<void> {
    this.#protect(value);
    return this.#finish(`${this.format === "table" ? text : JSON.stringify(value)}\n`);
  }

  /** Prints a result that has the same text in every format. */
  async text(value: object, text: string): Promise<void> {
    this.#protect(value);
    await this.#finish(text);
  }

  /** Prints a message for people on standard error. Omitted with JSON output. */
  note(text: string): void {
    if (this.format === "table") this.#terminal.writeError(printable(text));
  }

  /** Prints on standard error, whatever the flags are. With JSON output, it is a line of JSON. */
  warning(warning: string): void {
    this.#terminal.writeError(
      this.format === "table" ? printable(`quorumfs: warning: ${warning}`) : JSON.stringify({ warning }),
    );
  }

  /** Like {@link Terminal.progress}, unless `--quiet` was given. */
  progress(line: (columns: number) => string): () => void {
    return this.#options.isQuiet ? () => undefined : this.#terminal.progress(line);
  }

  /** A line on standard error, only with `--verbose`. */
  detail(text: string): void {
    if (!this.#options.isVerbose) return;
    this.#terminal.writeError(
      printable(this.format === "table" ? `quorumfs: ${text}` : JSON.stringify({ detail: text })),
    );
  }

  problem(error: QuorumError): void {
    if (this.format !== "table") {
      this.#terminal.writeError(JSON.stringify({ error: problemOf(error) }));
      return;
    }
    this.#terminal.writeError(printable(`quorumfs: ${error.message}${requestIdSuffix(error)}`));
    if (error.details.trace) this.trace(error.details.trace);
  }

  /** Prints an operation's trace on standard error. JSON output has it in the result instead. */
  trace(trace: OperationTrace | undefined): void {
    if (trace && this.format === "table") this.#terminal.writeError(printableLines(traceText(trace)));
  }

  /** Batches text that arrives during a write, so slow results appear line by line and fast ones in chunks. */
  async #print(text: string): Promise<void> {
    this.#pendingText += text;
    if (this.#failure) throw this.#failure.error;
    if (this.#pendingText.length >= chunkChars) return this.flush();
    this.#writing ??= this.#write();
  }

  async #finish(text: string): Promise<void> {
    this.#pendingText += text;
    await this.flush();
  }

  async flush(): Promise<void> {
    if (this.#pendingText !== "") this.#writing ??= this.#write();
    await this.#writing;
    if (this.#failure) throw this.#failure.error;
  }

  /** Never rejects: the next print reports a failure. */
  async #write(): Promise<void> {
    const isSilent = this.#options.isSilent && this.format === "table";
    try {
      while (this.#pendingText !== "") {
        const text = this.#pendingText;
        this.#pendingText = "";
        // Safe for JSON too: what `printableLines` escapes occurs only in strings, where an escape keeps the value.
        await (isSilent ? undefined : this.#terminal.write(printableLines(text)));
      }
    } catch (error) {
      if (this.#options.failsOnClosedOutput || !(error instanceof OutputClosed)) this.#failure = { error };
    } finally {
      this.#writing = undefined;
    }
  }
}

/** The request id to search for in DataNode logs. Omitted for errors that the caller caused. */
function requestIdSuffix({ code, message, details: { requestId } }: QuorumError): string {
  if (requestId === undefined || message.includes(requestId)) return "";
  switch (code) {
    case "invalid_argument":
    case "not_found":
    case "precondition_failed":
    case "cancelled":
      return "";
    case "unavailable":
    case "resource_exhausted":
    case "quorum_unavailable":
    case "corrupt":
    case "permission_denied":
    case "unknown_outcome":
    case "internal":
    case "unimplemented":
      return ` [request ${requestId}]`;
  }
}

/** The JSON form of an error. Omits `mayHaveRun`, which only says whether one unanswered request was sent. */
function problemOf(error: QuorumError): object {
  const { mayHaveRun: _, ...details } = error.details;
  return { code: error.code, message: error.message, details };
}
