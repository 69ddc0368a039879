/**
 * What a path covers where people write it, in a command, a file for `apply` or the console:
 *
 * - `team` is the file `team` and the folder `team/`, but not `team-secret/`.
 * - `team/` is only the folder.
 * - `team*` is every path that begins with `team`.
 *
 * Stored rules, S3 and the SDK have only prefixes. So `team` is stored as two rules: one for `team/`, and one for
 * `team/<file>`, a prefix that also covers the file `team`. Whatever knows only prefixes takes it for a part of the
 * folder, and so merely misses the file.
 */
const fileSuffix = "/<file>";

/** The prefixes to store for a path as it is written. */
export function storedPrefixes(written: string): readonly [string] | readonly [folder: string, file: string] {
  if (written.endsWith("*")) return [written.slice(0, -1)];
  return isName(written) ? [`${written}/`, written + fileSuffix] : [written];
}

/** How to write one stored prefix. */
export function writtenPrefix(prefix: string): string {
  return prefix === "" || prefix.endsWith("/") ? prefix : `${prefix}*`;
}

/** The file that a stored prefix stands for, if it is the second of {@link storedPrefixes}. */
export function fileOfPrefix(prefix: string): string | undefined {
  if (!prefix.endsWith(fileSuffix)) return undefined;
  const file = prefix.slice(0, -fileSuffix.length);
  return isName(file) ? file : undefined;
}

/** @param path that of a file, never the prefix of a listing: to list `team` would reveal `team-secret/` */
export function prefixCovers(prefix: string, path: string): boolean {
  return path.startsWith(prefix) || path === fileOfPrefix(prefix);
}

/** Whether a path can name both a file and a folder. */
export function isName(path: string): boolean {
  return /[^/*]$/.test(path);
}

/** A lifecycle or notification rule. */
interface BucketRule {
  readonly id: string;
  readonly prefix?: string;
}

interface RuleLists {
  readonly lifecycle?: readonly BucketRule[] | null | undefined;
  readonly notifications?: readonly BucketRule[] | null | undefined;
}

export function storedBucketRules<Rule extends BucketRule>(rules: readonly Rule[]): Rule[] {
  return rules.flatMap((rule) => {
    if (rule.prefix === undefined) return [rule];
    const [prefix, ofFile] = storedPrefixes(rule.prefix);
    return [{ ...rule, prefix }, ...(ofFile === undefined ? [] : [{ ...rule, id: fileRuleId(rule), prefix: ofFile }])];
  });
}

/** The inverse of {@link storedBucketRules}. */
export function writtenBucketRules<Rule extends BucketRule>(rules: readonly Rule[]): Rule[] {
  return withNames(rules).map(({ rule, name }) =>
    rule.prefix === undefined ? rule : { ...rule, prefix: name ?? writtenPrefix(rule.prefix) },
  );
}

/** What S3 clients see. To them, the rule for `team` is one rule, with the prefix `team/`. */
export function s3BucketRules<Rule extends BucketRule>(stored: readonly Rule[]): Rule[] {
  return withNames(stored).map(({ rule }) => rule);
}

/** The inverse of {@link s3BucketRules}: a rule that has kept its id and its prefix still covers its file. */
export function storedS3BucketRules<Rule extends BucketRule>(rules: readonly Rule[], before: readonly Rule[]): Rule[] {
  const names = new Map(withNames(before).map(({ rule, name }) => [rule.id, name]));
  const ids = new Set(rules.map(({ id }) => id));
  return rules.flatMap((rule) => {
    const name = names.get(rule.id);
    const isKept = name !== undefined && rule.prefix === `${name}/` && !ids.has(fileRuleId(rule));
    return isKept ? storedBucketRules([{ ...rule, prefix: name }]) : [rule];
  });
}

/** The id under which S3 clients see one of the stored rules. */
export function s3RuleId(rule: BucketRule, stored: readonly BucketRule[]): string {
  const before = fileOfPrefix(rule.prefix ?? "") === undefined ? undefined : stored[stored.indexOf(rule) - 1];
  return before && withNames([before, rule]).length === 1 ? before.id : rule.id;
}

function fileRuleId({ id }: BucketRule): string {
  return `${id}/file`;
}

/** Joins the two stored rules of each name: `rule` is the folder's, and `name` is then set. */
function withNames<Rule extends BucketRule>(rules: readonly Rule[]): { rule: Rule; name?: string }[] {
  const joined: { rule: Rule; name?: string }[] = [];
  for (const [index, rule] of rules.entries()) {
    const [before, name] = [rules[index - 1], fileOfPrefix(rule.prefix ?? "")];
    // The SDK can change or remove either half.
    const isHalf =
      before &&
      name !== undefined &&
      JSON.stringify(storedBucketRules([{ ...before, prefix: name }])) === JSON.stringify([before, rule]);
    if (isHalf) joined.splice(-1, 1, { rule: before, name });
    else joined.push({ rule });
  }
  return joined;
}

/** A bucket's settings, or a change of them, with {@link storedBucketRules}. */
export function storedSettings<Settings extends RuleLists>(settings: Settings): Settings {
  return withRules(settings, storedBucketRules);
}

/** The inverse of {@link storedSettings}. */
export function writtenSettings<Settings extends RuleLists>(settings: Settings): Settings {
  return withRules(settings, writtenBucketRules);
}

function withRules<Settings extends RuleLists>(
  settings: Settings,
  convert: (rules: readonly BucketRule[]) => BucketRule[],
): Settings {
  const { lifecycle, notifications } = settings;
  return {
    ...settings,
    ...(lifecycle && { lifecycle: convert(lifecycle) }),
    ...(notifications && { notifications: convert(notifications) }),
  };
}
