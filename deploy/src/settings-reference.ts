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

/** Like {@link settingsOf}, but leaves out the flags that the server passes on, so that each is described once. */
export function ownSettingsOf(binary: Binary): readonly Setting[] {
  const others = binary === "quorumfs-server" ? binaries.filter((other) => other !== binary).flatMap(settingsOf) : [];
  const isPassedOn = (setting: Setting) =>
    !setting.flag.startsWith("log-") && others.some((other) => isDeepStrictEqual(other, setting));
  return settingsOf(binary).filter((setting) => !isPassedOn(setting));
}

const notSettings = ["config", "print-config", "version", "help"];

/** Parses a help text. It must not be wrapped, which holds when the output is not a terminal. */
export function parseHelp(help: string): readonly Setting[] {
  // The default of a list has brackets of its own: [default: ["*"]].
  const line =
    /^ +(?:-\w, )? *--(?<flag>[a-z-]+) {2,}(?<meaning>.*?)(?<notes>(?: {1,2}\[(?:[^[\]]|\[[^\]]*\])*\])+)$/gm;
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
    ["setting", "value", "default", "meaning"],
    settings.map(({ flag, type, byDefault, meaning }) => [`\`${flag}\``, type, byDefault, meaning]),
  );
}
