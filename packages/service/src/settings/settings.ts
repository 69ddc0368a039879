import { invalidArgument } from "@quorumfs/core";
import type { InferredOptionTypes, Options } from "yargs";

/** A binary's flags by name, such as `data-dir`. A `secret` is refused on the command line. */
export type Settings = Readonly<Record<string, Options & { readonly secret?: true }>>;

/** The parsed values of these flags. */
export type FlagValues<S extends Settings> = InferredOptionTypes<S>;

export const environmentPrefix = "QUORUMFS_";

/** The variable that sets a flag: `QUORUMFS_DATA_DIR` for `data-dir`. */
export function environmentName(flag: string): string {
  return environmentPrefix + flag.replaceAll("-", "_").toUpperCase();
}

/**
 * Reads these settings from the environment. Other variables are ignored, because several binaries may share one
 * environment.
 *
 * @throws QuorumError `invalid_argument`
 */
export function settingsFromEnvironment(
  settings: Settings,
  environment: Readonly<Record<string, unknown>>,
): Record<string, string | string[]> {
  const values: Record<string, string | string[]> = {};
  for (const [flag, option] of Object.entries(settings)) {
    const value = environment[environmentName(flag)];
    if (typeof value !== "string" || value === "") continue;
    if (option.type === "boolean") values[flag] = String(parseSwitch(environmentName(flag), value));
    else values[flag] = isList(option) ? value.split(",") : value;
  }
  return values;
}

/** yargs would take every text but `true` for off, which could leave encryption off without a word. */
function parseSwitch(variable: string, text: string): boolean {
  if (/^(true|on|yes|1)$/i.test(text)) return true;
  if (/^(false|off|no|0)$/i.test(text)) return false;
  throw invalidArgument(`${variable} must be true or false`);
}

/** Whether the flag takes several values: repeated on the command line, or comma-separated in the environment. */
export function isList(option: Options): boolean {
  return option.type === "array" || option.array === true;
}

/** Completes values that have been parsed elsewhere. `given` may also have the variables of these settings. */
export function withDefaults<S extends Settings>(settings: S, given: Readonly<Record<string, unknown>>): FlagValues<S> {
  const values = Object.entries(settings).map(([flag, option]): [string, unknown] => [
    flag,
    given[flag] ?? option.default,
  ]);
  return { ...Object.fromEntries(values), ...settingsFromEnvironment(settings, given) } as FlagValues<S>;
}
