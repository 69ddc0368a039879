import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

/** Every file below a directory, by its relative path. */
export function filesBelow(directory: string): [name: string, content: Buffer][] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((name) => statSync(join(directory, name)).isFile())
    .map((name) => [name, readFileSync(join(directory, name))]);
}

/** Searches a directory as a thief would. @returns `WHAT in FILE` for each secret that it finds */
export function leaksIn(directory: string, secrets: Readonly<Record<string, string>>): string[] {
  return filesBelow(directory).flatMap(([file, content]) =>
    Object.entries(secrets)
      .filter(([, text]) => spellingsOf(text).some((spelling) => content.includes(spelling)))
      .map(([what]) => `${what} in ${file}`),
  );
}

/** The copy of a SuperNode's store has its rows in base64, where a text has three spellings. */
function spellingsOf(text: string): string[] {
  return [text, ...[0, 1, 2].map((skipped) => Buffer.from(text.slice(skipped)).toString("base64").slice(0, -4))];
}
