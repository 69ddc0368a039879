/**
 * SeaweedFS fills a page of versions in the order of its directories, where `a` has its versions in `a.versions`, and
 * continues after the page's highest key. So a page that ends at `a-1` lacks some or all versions of `a`, and one that
 * ends at `b/1` lacks some or all of `b.txt` and `b-old/`. Those keys follow from the last one, and are asked for again.
 */
import type { SourceVersion } from "../history/version.js";
import type { Page } from "./source-listing.js";

type Pages = (prefix: string, query?: Readonly<Record<string, string>>) => AsyncIterable<Page>;

const beforeSlash = " !\"#$%&'()*+,-.".split("");

/** Each key's versions come together, but the keys are not all in order. */
export async function* seaweedVersions(pages: Pages, prefix = ""): AsyncGenerator<SourceVersion> {
  let before = doubtsAt("", prefix);
  for await (const { versions, next } of pages(prefix)) {
    const { keys, folders } = doubtsAt(next?.["key-marker"] ?? "", prefix);
    const isSure = (key: string): boolean =>
      !keys.includes(key) && !before.keys.includes(key) && !folders.some((folder) => isBeside(folder, key));
    yield* versions.filter(({ key }) => key.startsWith(prefix) && isSure(key));
    for (const key of keys) {
      if (!before.keys.includes(key)) yield* seaweedVersionsOf(pages, key);
      if (!folders.includes(key) || before.folders.includes(key)) continue;
      for (const sibling of await prefixesBeside(pages, key)) yield* seaweedVersions(pages, sibling);
    }
    before = { keys, folders };
  }
}

export async function* seaweedVersionsOf(pages: Pages, key: string): AsyncGenerator<SourceVersion> {
  let nullVersion: SourceVersion | undefined;
  let isFirst = true;
  for await (const { versions, next } of pages(key)) {
    const own = versions.filter((version) => version.key === key);
    if (isFirst && !next) return yield* own;
    isFirst = false;
    // It is not in `.versions`, and comes before all other keys.
    nullVersion = own.find(({ id }) => id === "null");
    if (nullVersion || next?.["key-marker"] !== key) break;
  }
  for await (const { versions } of pages(`${key}.versions`)) {
    yield* versions.filter((version) => version.key === key && version.id !== nullVersion?.id);
    if (versions.at(-1)?.key !== key) break;
  }
  if (nullVersion) yield nullVersion;
}

/** What a page that ends at `last` may lack: the versions of `keys`, and what is beside `folders`. */
function doubtsAt(last: string, prefix: string) {
  const stems = [...last.matchAll(/[ -/]|$/g)].map(({ index }) => last.slice(0, index));
  const keys = stems.filter((stem) => stem !== "" && stem.startsWith(prefix));
  return { keys, folders: keys.filter((stem) => last[stem.length] === "/") };
}

function isBeside(folder: string, key: string): boolean {
  return key.startsWith(folder) && beforeSlash.includes(key.charAt(folder.length));
}

/** Each listing reads the whole parent directory, so one request finds out which are worth it. */
async function prefixesBeside(pages: Pages, folder: string): Promise<readonly string[]> {
  const prefixes = beforeSlash.map((character) => folder + character);
  for await (const { versions, folders, next } of pages(folder, { delimiter: "/" })) {
    if (next) break;
    const names = [...folders, ...versions.map(({ key }) => key)];
    return prefixes.filter((prefix) => names.some((name) => name.startsWith(prefix)));
  }
  return prefixes;
}
