import ignore from "ignore";

/** Selects files by their paths, relative to the directory that a command works on. */
export interface PathFilter {
  accepts(path: string): boolean;
  /** False if nothing in the directory can be accepted. @param directory ends with a slash */
  enters(directory: string): boolean;
}

export interface FilterRules {
  readonly include: readonly string[];
  readonly exclude: readonly string[];
  /** The contents of the ignore files. */
  readonly ignoreFiles: readonly string[];
  readonly onSkip: (path: string) => void;
}

// The `ignore` library caches every path that it checks, so the matcher is rebuilt after this many.
const cachedPathsMax = 10_000;

/**
 * A file passes if it is not excluded and, where there are patterns to include, matches one. Their order does not
 * matter.
 */
export function pathFilter({ include, exclude, ignoreFiles, onSkip }: FilterRules): PathFilter {
  // Users of the AWS CLI write `--exclude '*' --include '*.jpg'` to mean "only these files".
  const excluded = include.length > 0 ? exclude.filter((pattern) => pattern !== "*") : exclude;
  const isExcluded = matcher([...ignoreFiles.flatMap((text) => text.split("\n")), ...excluded.map(asRule)]);
  const isIncluded = include.length > 0 ? matcher(include.map(asRule)) : () => true;
  const reportIfSkipped = (path: string, passes: boolean): boolean => {
    if (!passes) onSkip(path);
    return passes;
  };
  return {
    accepts: (path) => reportIfSkipped(path, isIncluded(path) && !isExcluded(path)),
    enters: (directory) => reportIfSkipped(directory, !isExcluded(directory)),
  };
}

/**
 * Converts a flag's pattern to a .gitignore rule: a leading `#` is literal, and `./build` matches only at the top
 * level.
 */
function asRule(pattern: string): string {
  return pattern.replace(/^#/, "\\#").replace(/^\.\//, "/");
}

/** Keyboards and file systems differ in whether an accent is a character of its own, so both sides get one form. */
function matcher(rules: readonly string[]): (path: string) => boolean {
  if (rules.length === 0) return () => false;
  const normalized = rules.map((rule) => rule.normalize());
  const compile = () => ignore({ ignorecase: false, allowRelativePaths: true }).add(normalized);
  let compiled = compile();
  let checkCount = 0;
  return (path) => {
    checkCount += 1;
    if (checkCount % cachedPathsMax === 0) compiled = compile();
    return path !== "" && compiled.ignores(path.normalize());
  };
}

/** Matches the last segment of a path. */
export function nameMatcher(pattern: string): (path: string) => boolean {
  const matches = matcher([`/${pattern}`]);
  return (path) => matches(path.slice(path.lastIndexOf("/") + 1));
}
