/** What `--help` says of a flag; texts for people are left out. */
export interface Flag {
  readonly alias?: string;
  readonly type?: string;
  readonly choices?: readonly string[];
  readonly default?: unknown;
}

/** The flags of a page of help, by name. Each has a line: `-r, --recursive  Its text  [boolean] [default: false]`. */
export function flagsOf(help: string): Readonly<Record<string, Flag>> {
  const lines = help.matchAll(/^ +(?:-(\w), )?--([\w-]+) .*?((?: \[[^\n]*\])?)$/gm);
  return Object.fromEntries(
    [...lines].map(([, alias, name = "", tags = ""]) => {
      const type = /\[(array|boolean|number|string)\]/.exec(tags)?.[1];
      const choices = /\[choices: ([^\]]*)\]/.exec(tags)?.[1];
      const given = /\[default: (.*)\]$/.exec(tags)?.[1];
      const flag: Flag = {
        ...(alias !== undefined && { alias }),
        ...(type !== undefined && { type }),
        ...(choices !== undefined && { choices: choices.split(", ").map((choice) => choice.replaceAll('"', "")) }),
        ...defaultOf(given),
      };
      return [name, flag];
    }),
  );
}

/** A default that is described in words, such as `size of the volume`, is not compared. */
function defaultOf(text: string | undefined): { readonly default?: unknown } {
  if (text === undefined) return {};
  try {
    // Minutes have two spellings.
    return { default: JSON.parse(text.replace(/(?<=\d)min"$/, 'm"')) as unknown };
  } catch {
    return {};
  }
}
