/** What a command of `mc` declares, and what it gets. */
import { allowedLosses, CopyJudgement, invalidArgument } from "@quorumfs/core";
import { holdsSecret, protectOutput } from "@quorumfs/platform";
import type { Alias, Aliases } from "./adapters/aliases.js";
import { print, printError, statLocal } from "./adapters/local.js";
import { Remote } from "./remote.js";

const toggle = { type: "boolean" } as const;
const text = { type: "string" } as const;

/** Those of all commands, because flags may come before a command's name. */
export const flags = {
  "config-dir": { ...text, short: "C" },
  quiet: { ...toggle, short: "q" },
  help: { ...toggle, short: "h" },
  version: { ...toggle, short: "v" },
  recursive: { ...toggle, short: "r" },
  "ignore-existing": { ...toggle, short: "p" },
  "with-lock": { ...toggle, short: "l" },
  count: { ...text, short: "c" },
  exit: { ...toggle, short: "x" },
  insecure: toggle,
  json: toggle,
  "no-color": toggle,
  "disable-pager": toggle,
  "with-versioning": toggle,
  "cluster-read": toggle,
  maintenance: toggle,
  force: toggle,
  overwrite: toggle,
  remove: toggle,
  "allow-exposure": toggle,
  "allow-plaintext": toggle,
  "allow-loss": text,
  api: text,
  path: text,
  region: text,
  attr: text,
  user: { ...text, short: "u" },
  group: { ...text, short: "g" },
  policy: text,
  name: text,
  description: text,
  "access-key": text,
  "secret-key": text,
  event: text,
  prefix: text,
  suffix: text,
  "expire-days": text,
  "expiry-days": text,
  "noncurrent-expire-days": text,
} as const;

export type Flag = keyof typeof flags;

export interface McCommand {
  /** The current name, and then those that `mc` once had. */
  readonly names: readonly string[];
  /** As the help shows them. Those in brackets are optional, and `...` allows more. */
  readonly operands: string;
  readonly flags?: readonly Flag[];
  run(operands: readonly string[], mc: Invocation): Promise<void>;
}

export class Invocation {
  readonly aliases: Aliases;
  readonly judgement: CopyJudgement;
  readonly #values: Readonly<Record<string, unknown>>;

  constructor(values: Readonly<Record<string, unknown>>, aliases: Aliases) {
    this.#values = values;
    this.aliases = aliases;
    const losses = this.text("allow-loss");
    const allowed = allowedLosses({
      "allow-loss": losses === undefined ? [] : [losses],
      "allow-exposure": this.has("allow-exposure"),
      "allow-plaintext": this.has("allow-plaintext"),
    });
    this.judgement = new CopyJudgement(allowed, {
      note: (line) => printError(`mc: ${line}\n`),
      problem: ({ message }) => printError(`mc: <ERROR> ${message}\n`),
    });
  }

  /** @throws QuorumError `invalid_argument` for `--force=no` and the like */
  has(flag: Flag): boolean {
    const value = this.#values[flag];
    if (value === undefined || value === "false") return false;
    if (value === true || value === "true") return true;
    throw invalidArgument(`--${flag} takes true or false`);
  }

  /** @throws QuorumError `invalid_argument` */
  text(flag: Flag): string | undefined {
    const value = this.#values[flag];
    if (value === undefined || typeof value === "string") return value;
    throw invalidArgument(`--${flag} needs a value`);
  }

  /** @throws QuorumError `invalid_argument` */
  count(flag: Flag): number | undefined {
    const value = this.text(flag);
    if (value === undefined || /^[1-9]\d{0,8}$/.test(value)) return value === undefined ? value : Number(value);
    throw invalidArgument(`--${flag} takes a whole number above 0`);
  }

  /** @returns undefined if the operand begins with no alias, and so is a local path */
  find(operand: string): Remote | undefined {
    const alias = this.aliases.find(operand.split("/")[0] ?? "");
    return alias && this.remoteAt(alias, operand);
  }

  /** Only a path that exists counts, so that a mistyped alias is reported as one. */
  async isLocal(operand: string): Promise<boolean> {
    return !this.find(operand) && (await statLocal(operand)) !== undefined;
  }

  remoteAt(alias: Alias, operand: string): Remote {
    return new Remote(alias, operand, { isInsecure: this.has("insecure") });
  }

  /** `ALIAS[/BUCKET[/KEY]]`, once its server answers. @throws QuorumError */
  async remote(operand = "", needs?: "bucket" | "key"): Promise<Remote> {
    const remote = this.find(operand);
    if (!remote) {
      const [name = ""] = operand.split("/");
      const noAlias = `there is no alias ${name}; add it with \`mc alias set\``;
      if (await this.isLocal(operand))
        throw invalidArgument(`only mb, ls, cat, cp and mirror take a local path${name && `, and ${noAlias}`}`);
      throw invalidArgument(name === "" ? `\`${operand}\` does not exist` : noAlias);
    }
    if (needs && remote[needs] === "") throw invalidArgument(`\`${operand}\` names no ${needs}`);
    await remote.awaitServer();
    return remote;
  }

  /** For settings, which cannot be limited to a prefix by the operand. @throws QuorumError */
  async bucket(operand = ""): Promise<Remote> {
    const remote = await this.remote(operand, "bucket");
    if (remote.key !== "") throw invalidArgument(`\`${operand}\` must name a whole bucket`);
    return remote;
  }

  /** @param fields what `--json` prints instead */
  say(line: string, fields: object = {}): Promise<void> {
    if (holdsSecret(fields)) protectOutput();
    return print(`${this.has("json") ? JSON.stringify({ status: "success", ...fields }) : line}\n`);
  }
}
