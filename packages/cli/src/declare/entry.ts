import { invalidArgument, QuorumError } from "@quorumfs/core";
import { isMap, isNode, isScalar, isSeq, Lexer, LineCounter, parseDocument, Parser } from "yaml";

type Path = readonly (string | number)[];

// Far more than any declaration needs.
const depthMax = 64;
/** Within these documents, S3 gives `""` a meaning, as for a tag without a value. */
const withEmptyTexts = new Set<Path[number]>(["policy", "limit", "jwks", "tags", "cors", "website", "notifications"]);

/** A value in a YAML or JSON file. Errors about it name its line. */
export class Entry {
  readonly value: unknown;
  readonly #path: Path;
  readonly #locationOf: (path: Path) => string;

  private constructor(value: unknown, path: Path, locationOf: (path: Path) => string) {
    this.value = value;
    this.#path = path;
    this.#locationOf = locationOf;
  }

  /** @throws QuorumError `invalid_argument` */
  static parse(text: string, file: string): Entry {
    checkNesting(text, file);
    const lineCounter = new LineCounter();
    // Pretty errors would quote the text, in which somebody may have put a secret.
    const document = parseDocument(text, { lineCounter, merge: true, prettyErrors: false });
    const locationAt = (offset: number) => `${file}:${Math.max(1, lineCounter.linePos(offset).line)}`;
    const [error] = [...document.errors, ...document.warnings];
    if (error) throw invalidArgument(`${locationAt(error.pos[0])}: ${error.message}`);
    let root: Entry;
    try {
      root = new Entry(document.toJS(), [], (path) => locationAt(offsetOf(document.contents, path) ?? 0));
    } catch (thrown) {
      throw invalidArgument(`${file}: ${QuorumError.from(thrown).message}`);
    }
    root.#refuseBlanks();
    return root;
  }

  /** A template leaves a value blank when its variable is not set, so a blank must never mean "none" or "all". */
  #refuseBlanks(): void {
    if (typeof this.value !== "object" || this.value === null) return;
    if (this.#path.length > depthMax) throw this.error("values are nested too deeply");
    const mayBeEmpty = this.#path.some((step) => withEmptyTexts.has(step));
    for (const child of this.isMap ? this.entries().map(([, entry]) => entry) : this.items()) {
      const { value } = child;
      if (value === null || (!mayBeEmpty && typeof value === "string" && value.trim() === ""))
        throw child.error(`${child.#title("an")} is blank; give it a value, or leave it out`);
      child.#refuseBlanks();
    }
  }

  /** @throws QuorumError `invalid_argument` unless it is a map with only these fields */
  fields<Name extends string>(names: readonly Name[]): Partial<Record<Name, Entry>> {
    const fields: Partial<Record<Name, Entry>> = {};
    for (const [key, entry] of this.entries()) {
      const name = names.find((candidate) => candidate === key);
      if (name === undefined) throw entry.error(`unknown field ${JSON.stringify(key)}; use ${names.join(", ")}`);
      fields[name] = entry;
    }
    return fields;
  }

  entries(): (readonly [string, Entry])[] {
    if (!this.isMap) throw this.#typeError("a map of names and values");
    return Object.entries(this.value ?? {}).map(([key, value]) => [key, this.#child(key, value)]);
  }

  get isMap(): boolean {
    return typeof this.value === "object" && this.value !== null && !Array.isArray(this.value);
  }

  items(): Entry[] {
    if (!Array.isArray(this.value)) throw this.#typeError("a list");
    return this.value.map((item, index) => this.#child(index, item));
  }

  text(): string {
    if (typeof this.value === "string") return this.value;
    throw this.#typeError("text; put quotes around numbers");
  }

  /** A word or a number, as a flag would take it. Helm, which reads YAML 1.1, turns `on` and `off` into booleans. */
  word(): string {
    if (typeof this.value === "boolean") return this.value ? "on" : "off";
    if (typeof this.value === "string" || typeof this.value === "number") return String(this.value);
    throw this.#typeError("a single value");
  }

  oneOf<Word extends string>(words: readonly Word[]): Word {
    const word = words.find((candidate) => candidate === this.word());
    if (word === undefined) throw this.#typeError(`one of ${words.join(", ")}`);
    return word;
  }

  count(): number {
    if (typeof this.value === "number" && Number.isInteger(this.value) && this.value > 0) return this.value;
    throw this.#typeError("a whole number from 1");
  }

  flag(): boolean {
    if (typeof this.value === "boolean") return this.value;
    throw this.#typeError("true or false");
  }

  /** Runs a check, and adds this entry's line to what it throws. */
  check<Result>(action: () => Result): Result {
    try {
      return action();
    } catch (thrown) {
      throw this.withLocation(thrown);
    }
  }

  /** Adds this entry's line to an error. */
  withLocation(thrown: unknown): QuorumError {
    if (thrown instanceof LocatedError) return thrown;
    const { code, message, details } = QuorumError.from(thrown);
    return new LocatedError({ code, message: `${this.#locationOf(this.#path)}: ${message}`, details, cause: thrown });
  }

  error(message: string, code: QuorumError["code"] = "invalid_argument"): QuorumError {
    return this.withLocation(new QuorumError({ code, message }));
  }

  #typeError(what: string): QuorumError {
    return this.error(`${this.#title("each")} must be ${what}`);
  }

  #title(article: "an" | "each"): string {
    const last = this.#path.at(-1) ?? "the file";
    return typeof last === "number" ? `${article} item of ${this.#path.at(-2)}` : last;
  }

  #child(key: string | number, value: unknown): Entry {
    return new Entry(value, [...this.#path, key], this.#locationOf);
  }
}

/** An error whose message already names a line. */
class LocatedError extends QuorumError {}

/** The offset in the text of the value at this path, or of the alias that the path goes through. */
function offsetOf(node: unknown, [step, ...rest]: Path): number | undefined {
  const start = (of: unknown) => (isNode(of) ? of.range?.[0] : undefined);
  if (step === undefined) return undefined;
  if (isSeq(node)) return offsetOf(node.items[Number(step)], rest) ?? start(node.items[Number(step)]);
  const pair = isMap(node) ? node.items.find(({ key }) => isScalar(key) && String(key.value) === step) : undefined;
  return pair && (offsetOf(pair.value, rest) ?? start(pair.key));
}

/** Stops at the first bracket too many. A full parse would take seconds and hundreds of MiB for a megabyte of them. */
function checkNesting(text: string, file: string): void {
  let line = 1;
  const parser = new Parser(() => (line += 1));
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      if (token.type === "error" && /^[\]}]$/.test(token.source))
        throw invalidArgument(`${file}:${line}: ${token.message}`);
    }
    if (parser.stack.length > depthMax) throw invalidArgument(`${file}:${line}: values are nested too deeply`);
  }
}
