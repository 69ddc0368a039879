/** Extracts the manual's code blocks, and records which ones a test has claimed. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { test } from "@jest/globals";
import { timeoutMs } from "../shell.js";

export const repository = fileURLToPath(new URL("../../../../../", import.meta.url));

const pages = [
  "README.md",
  "docs/guides/TUTORIAL.md",
  "docs/guides/ONE-MACHINE.md",
  "docs/guides/OPERATIONS.md",
  "docs/guides/MANY-MACHINES.md",
  "docs/guides/MONITORING.md",
  "docs/guides/NODES.md",
  "docs/guides/UPGRADE.md",
  "docs/guides/SECURITY.md",
  "docs/guides/AUDIT.md",
  "docs/guides/ENCRYPTION.md",
  "docs/guides/RECOVERY.md",
] as const;
export type Page = (typeof pages)[number];

const shellLanguages = ["", "sh", "bash", "shell", "console"];

export class Block {
  /** The commands. In a `console` block, only the text after the prompts. */
  readonly text: string;
  /** The rest of a `console` block. */
  readonly output: string;

  constructor(text: string, output = "") {
    this.text = text;
    this.output = output;
  }

  /** Replaces placeholders with values, as a reader would. */
  fill(values: Readonly<Record<string, string>>): Block {
    let { text } = this;
    for (const [placeholder, value] of Object.entries(values)) {
      if (!text.includes(placeholder)) throw new Error(`"${placeholder}" is not in the block:\n${text}`);
      text = text.replaceAll(placeholder, () => value);
    }
    return new Block(text, this.output);
  }

  /** Splits commands meant for different terminals. `count` ensures that a newly added command is not missed. */
  split(count: 2): [Block, Block];
  split(count: 3): [Block, Block, Block];
  split(count: 4): [Block, Block, Block, Block];
  split(count: number): Block[] {
    const commands = this.text.split(/(?<![\\|])\n/);
    if (commands.length !== count) throw new Error(`expected ${count} commands in the block:\n${this.text}`);
    return commands.map((command) => new Block(command, this.output));
  }
}

const all = pages.flatMap((page) => {
  const source = readFileSync(join(repository, page), "utf8");
  return [...source.matchAll(/^( *)```(\w*)\n([^]*?)\n *```$/gm)].map(([, indent = "", language = "", body = ""]) => {
    const lines = body.split("\n").map((line) => line.slice(indent.length));
    const isTyped = (line: string): boolean => language !== "console" || line.startsWith("$ ");
    const typed = lines.filter(isTyped).map((line) => (language === "console" ? line.slice(2) : line));
    const block = new Block(typed.join("\n"), lines.filter((line) => !isTyped(line)).join("\n"));
    return { page, block, needsClaim: shellLanguages.includes(language) };
  });
});

/**
 * Claims a block. Call it while the tests are being declared.
 *
 * @param part text that is in only one block of the page, or a pattern for it
 */
export function block(page: Page, part: string | RegExp): Block {
  const fits = (text: string): boolean => (typeof part === "string" ? text.includes(part) : part.test(text));
  const [found, ...others] = all.filter((each) => each.page === page && fits(each.block.text));
  if (!found || others.length > 0) throw new Error(`${found ? "several blocks" : "no block"} of ${page} with ${part}`);
  found.needsClaim = false;
  return found.block;
}

/** Declares a test that runs a block. @param declare for a test that needs more, such as `testWith("nft")` */
export function step(
  page: Page,
  part: string | RegExp,
  title: string,
  run: (block: Block) => Promise<unknown>,
  declare: typeof test.skip = test,
): void {
  const found = block(page, part);
  declare(`${page}: ${title}`, async () => void (await run(found)), timeoutMs);
}

/** Claims a block that no test here runs. */
export function notRun(page: Page, part: string | RegExp, _reason: string): void {
  block(page, part);
}

export function unclaimedBlocks(): readonly string[] {
  return all.filter(({ needsClaim }) => needsClaim).map(({ page, block }) => `${page}: ${block.text}`);
}
