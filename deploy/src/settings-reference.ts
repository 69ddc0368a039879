/** Builds the settings reference from each binary's `--help`, so that the two cannot disagree. */
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { isDeepStrictEqual } from "node:util";
import { table } from "./markdown.js";

export interface Setting {
  readonly flag: string;
  readonly type: string;
  readonly byDefault: string;
  readonly meaning: string;
}

const scripts = {
  "quorumfs-server": "packages/server/bin/quorumfs-server.js",
  "quorumfs-supernode": "packages/server/bin/quorumfs-supernode.js",
  "quorumfs-datanode": "packages/datanode/bin/quorumfs-datanode.js",
  "quorumfs-s3": "packages/s3-gateway/bin/quorumfs-s3.js",
} as const;

export type Binary = keyof typeof scripts;

export const binaries: readonly Binary[] = [
  "quorumfs-server",
  "quorumfs-supernode",
  "quorumfs-datanode",
  "quorumfs-s3",
];

export const clone = fileURLToPath(new URL("../../", import.meta.url));

/** Runs a built binary without inherited settings, and returns what it prints. */
export function run(
  binary: Binary,
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): string {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("QUORUMFS_"));
  const env = { ...Object.fromEntries(inherited), ...environment };
  return execFileSync(process.execPath, [clone + scripts[binary], ...args], { encoding: "utf8", env });
}

/** A binary's settings. `--config`, `--print-config`, `--help` and `--version` are only flags, so they are left out. */
export function settingsOf(binary: Binary): readonly Setting[] {
  return parseHelp(run(binary, ["--help"]));
}

/** The settings by section of the page. Those that the binaries share, or that the server passes on, appear once. */
export function settingsSections(): readonly (readonly [name: string, settings: readonly Setting[]])[] {
  const has = (settings: readonly Setting[], setting: Setting) =>
    settings.some((other) => isDeepStrictEqual(other, setting));
  const server = settingsOf("quorumfs-server");
  const roles = binaries
    .filter((binary) => binary !== "quorumfs-server")
    .map((binary) => ({ binary, settings: settingsOf(binary) }));
  const shared = server.filter((setting) => roles.every(({ settings }) => has(settings, setting)));
  const isAboutKeys = ({ flag }: Setting) => flag.startsWith("kms-");
  const isOwn = (setting: Setting) => !has(shared, setting) && !isAboutKeys(setting);
  return [
    ["all commands", shared],
    ["named keys", server.filter(isAboutKeys)],
    ["quorumfs-server", server.filter((setting) => !roles.some(({ settings }) => has(settings, setting)))],
    ...roles.map(({ binary, settings }) => [binary, settings.filter(isOwn)] as const),
  ];
}

const notSettings = ["config", "print-config", "version", "help"];

/** Parses a help text. It must not be wrapped, which holds when the output is not a terminal. */
export function parseHelp(help: string): readonly Setting[] {
  // The default of a list has brackets of its own: [default: ["*"]].
  const line =
    /^ +(?:-\w, )? *--(?<flag>[a-z\d-]+) {2,}(?<meaning>.*?)(?<notes>(?: {1,2}\[(?:[^[\]]|\[[^\]]*\])*\])+)$/gm;
  return [...help.matchAll(line)].flatMap(({ groups: { flag = "", meaning = "", notes = "" } = {} }) => {
    if (notSettings.includes(flag)) return [];
    const said = [...notes.matchAll(/\[((?:[^[\]]|\[[^\]]*\])*)\]/g)].map(([, note = ""]) =>
      note.replaceAll(/["[\]]/g, ""),
    );
    const of = (what: string) => said.find((note) => note.startsWith(what))?.slice(what.length);
    return [{ flag, type: of("choices: ") ?? said[0] ?? "", byDefault: of("default: ") ?? "", meaning }];
  });
}

export function settingsTable(settings: readonly Setting[]): string {
  return table(
    ["setting", "default", "meaning"],
    settings.map(({ flag, type, byDefault, meaning }) => [`\`${flag}\`${valueNote(type)}`, byDefault, meaning]),
  );
}

/** Names lists and choices. The other types are plain from a setting's default and meaning. */
function valueNote(type: string): string {
  if (["string", "number", "boolean"].includes(type)) return "";
  return ` (${type === "array" ? "list" : type})`;
}
