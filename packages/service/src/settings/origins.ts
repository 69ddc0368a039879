/**
 * Says where a refused setting came from. The checks see only values, so they cannot know whether the user has written a
 * flag, a variable of ours or of MinIO's, or a line in a file.
 */
import { isDeepStrictEqual } from "node:util";
import { QuorumError } from "@quorumfs/core";
import type { Settings } from "./settings.js";

/** For each setting that was given, what the user has written: `--port`, `QUORUMFS_PORT`, or `port in settings.json`. */
export type Origins = Readonly<Record<string, string>>;

type Values = Readonly<Record<string, unknown>>;

export interface GivenSettings<V extends Values = Values> {
  readonly values: V;
  readonly origins: Origins;
}

/** @param layers where settings come from, the one that takes precedence first */
export function originsOf(layers: readonly { values: Values; nameOf: (flag: string) => string }[]): Origins {
  return Object.fromEntries(
    layers.toReversed().flatMap(({ values, nameOf }) => Object.keys(values).map((flag) => [flag, nameOf(flag)])),
  );
}

/** Leaves out the settings that have their defaults. */
export function changedValues(settings: Settings, values: Values): Values {
  const isChanged = (flag: string) =>
    values[flag] !== undefined && !isDeepStrictEqual(values[flag], settings[flag]?.default);
  return Object.fromEntries(Object.keys(settings).flatMap((flag) => (isChanged(flag) ? [[flag, values[flag]]] : [])));
}

/**
 * Runs a check of the settings. If it refuses them, it is repeated with fewer, to find those that it takes to get this
 * refusal. So `check` must not change anything.
 *
 * @throws the check's error, with their origins
 */
export function checkSettings<V extends Values, Config>(
  settings: Settings,
  { values, origins }: GivenSettings<V>,
  check: (values: V) => Config,
): Config {
  try {
    return check(values);
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    if (error.code !== "invalid_argument") throw thrown;
    const given = Object.keys(origins);
    const isRefusedWithOnly = (kept: readonly string[]): boolean => {
      const defaults = given.flatMap((flag) => (kept.includes(flag) ? [] : [[flag, settings[flag]?.default] as const]));
      try {
        check({ ...values, ...Object.fromEntries(defaults) });
        return false;
      } catch (other) {
        return QuorumError.from(other).message === error.message;
      }
    };
    throw withOrigins(error, fewest(given, isRefusedWithOnly), origins);
  }
}

function fewest(flags: readonly string[], suffice: (flags: readonly string[]) => boolean): readonly string[] {
  // Single ones come first, since some can be left out only in pairs, as a certificate and its key.
  const fewer = [[], ...flags.map((flag) => [flag]), ...flags.map((_, index) => flags.toSpliced(index, 1))];
  const found = fewer.find((some) => some.length < flags.length && suffice(some));
  return found ? fewest(found, suffice) : flags;
}

/** For a refusal that cannot be repeated: adds the origins of the settings whose flags or paths it mentions. */
export function withMentionedOrigins(error: QuorumError, { values, origins }: GivenSettings): QuorumError {
  // The second form is that of yargs, for a value that is none of the choices.
  const flags = Array.from(error.message.matchAll(/(?:--|Argument: )([a-z][\w-]*)/g), ([, flag]) => flag);
  const words = error.message.split(/[\s"',:;]+/);
  const isMentioned = (flag: string) =>
    flags.includes(flag) || words.some((word) => word.includes("/") && word === values[flag]);
  const unseen = Object.keys(origins).filter((flag) => origins[flag] !== `--${flag}`);
  return withOrigins(error, unseen.filter(isMentioned), origins);
}

function withOrigins(error: QuorumError, flags: readonly string[], origins: Origins): QuorumError {
  const { code, message, details, cause } = error;
  const unnamed = new Set(flags.flatMap((flag) => origins[flag] ?? []).filter((origin) => !message.includes(origin)));
  if (unnamed.size === 0) return error;
  return new QuorumError({ code, message: `${message} (from ${[...unnamed].join(", ")})`, details, cause });
}
