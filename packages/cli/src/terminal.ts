/** Standard input, output and error, as the commands see them. */
export interface Terminal {
  readonly columns: number;
  /** Whether standard output is a terminal with colours; false with `NO_COLOR`. */
  readonly hasColours: boolean;
  /** For content; results go through the printer. Resolves when the data has been written. @throws OutputClosed */
  write(data: string | Uint8Array): Promise<void>;
  /** For the printer, before a secret: makes the output file private. @throws QuorumError if it cannot */
  protectOutput?(): void;
  /** One line on standard error. */
  writeError(line: string): void;
  /** Whether standard input is a pipe. */
  readonly inputIsPipe: boolean;
  /** Streams standard input. */
  input(): AsyncIterable<Uint8Array>;
  /**
   * Shows progress on standard error, if that is a terminal and the operation takes a while.
   *
   * @param line returns the current text, at most `columns` wide
   * @returns a function that ends the display
   */
  progress(line: (columns: number) => string): () => void;
  /** Opens a full-screen view. Returns undefined if input or output is not a terminal that supports one. */
  screen(): Screen | undefined;
  /** Prompts on standard error for a line of text; `hidden` turns off the echo. Undefined without a terminal. */
  ask(question: string, options: { readonly hidden: boolean }): Promise<string | undefined>;
  /** Prompts on standard error for yes or no. Undefined without a terminal. */
  confirm(question: string): Promise<boolean | undefined>;
}

/** A full-screen view. The previous content is restored when it is closed or the process exits. */
export interface Screen {
  /** The current size. */
  readonly size: { readonly columns: number; readonly rows: number };
  /** Draws lines from the top, clipped to the screen. Drops the frame if the previous one is still being written. */
  draw(lines: readonly string[]): void;
  /** Reports a key by its name (`up`, `pagedown`, `tab`, `escape`, `ctrl-c`), or by its character. */
  onKey(listener: (key: string) => void): void;
  onResize(listener: () => void): void;
  /** Idempotent. */
  close(): void;
}

/** The reader of our output has closed it (`quorumfs ls ... | head`): a reason to stop, not an error. */
export class OutputClosed extends Error {
  override readonly name = "OutputClosed";
}
