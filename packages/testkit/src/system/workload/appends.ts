/**
 * Models appends as register writes. An append writes the content it found plus its fragment, on condition that this
 * content is still current. Later reads, or their etags, reveal which content that was. A lost, duplicated or misplaced
 * fragment therefore shows up as content that no write produced, or as a violated condition.
 *
 * A content's name is the ids of its fragments, joined with `+`.
 */
import type { Operation } from "@quorumfs/workload-generator";
import type { Contents } from "./contents.js";
import type { Append } from "./history.js";

/** The name of a content in the history, or a placeholder if only its etag is known so far. */
export function nameOfEtag(contents: Contents, etag: string): string {
  return contents.nameByEtag(etag) ?? `${placeholderPrefix}${etag}`;
}

/** Starts the placeholder name of a content of which only the etag is known. */
const placeholderPrefix = "etag ";

// The longest run of unobserved appends that the search tries. Longer runs are very rare.
const unobservedAppendsMax = 3;

/** @param operations with contents named by {@link nameOfEtag} */
export function asWrites(history: {
  readonly operations: readonly Operation[];
  readonly appends: readonly Append[];
  readonly contents: Contents;
}): readonly Operation[] {
  const { appends, contents } = history;
  const operations = history.operations.map((operation) => withResolvedName(operation, contents));
  const names = namesByFile(operations, appends, contents);
  // If more etags have names now, start again: those names may help to identify further ones.
  if (resolveEtags(operations, { names, appends, contents })) return asWrites({ operations, appends, contents });
  return [...operations, ...appends.map((append) => asWrite(append, names.get(append.file) ?? new Set(), contents))];
}

function asWrite(append: Append, names: ReadonlySet<string>, contents: Contents): Operation {
  const { file, client, startedAt, endedAt, fragment, outcome } = append;
  const base = { kind: "write", file, client, startedAt, endedAt } as const;
  const resultName = outcome.kind === "done" ? nameOfEtag(contents, outcome.etag) : nameUpToFragment(fragment, names);
  const writeOutcome =
    outcome.kind === "done" ? ({ kind: "done", version: outcome.version } as const) : { kind: outcome.kind };
  // The fragment was never read, so the append may or may not have happened.
  if (resultName === undefined) return { ...base, value: `unseen+${fragment}`, outcome: writeOutcome };
  const previousName = resultName.slice(0, -`+${fragment}`.length);
  const condition =
    resultName === fragment ? ({ kind: "absent" } as const) : ({ kind: "value", value: previousName } as const);
  return { ...base, value: resultName, condition, outcome: writeOutcome };
}

/** Finds a content that contains `fragment`, and returns its prefix up to and including that fragment. */
function nameUpToFragment(fragment: string, names: ReadonlySet<string>): string | undefined {
  for (const name of names) {
    const ids = name.split("+");
    const at = ids.indexOf(fragment);
    if (at >= 0) return ids.slice(0, at + 1).join("+");
  }
  return undefined;
}

function withResolvedName(operation: Operation, contents: Contents): Operation {
  if (operation.kind !== "read" || operation.outcome.kind !== "found") return operation;
  const { value } = operation.outcome;
  if (!value.startsWith(placeholderPrefix)) return operation;
  return {
    ...operation,
    outcome: { ...operation.outcome, value: nameOfEtag(contents, value.slice(placeholderPrefix.length)) },
  };
}

function namesByFile(
  operations: readonly Operation[],
  appends: readonly Append[],
  contents: Contents,
): Map<string, Set<string>> {
  const names = new Map<string, Set<string>>();
  const add = (file: string, name: string): void => {
    if (name.startsWith(placeholderPrefix)) return;
    const fileNames = names.get(file);
    if (fileNames) fileNames.add(name);
    else names.set(file, new Set([name]));
  };
  for (const operation of operations) {
    if (operation.kind === "write") add(operation.file, operation.value);
    if (operation.kind === "read" && operation.outcome.kind === "found") add(operation.file, operation.outcome.value);
  }
  for (const { file, outcome } of appends) if (outcome.kind === "done") add(file, nameOfEtag(contents, outcome.etag));
  return names;
}

/** Identifies unknown etags by applying possible appends to known contents. @returns whether any was identified */
function resolveEtags(
  operations: readonly Operation[],
  { names, appends, contents }: { names: Map<string, Set<string>>; appends: readonly Append[]; contents: Contents },
): boolean {
  const unresolvedEtags = new Map<string, Set<string>>();
  const addIfUnresolved = (file: string, etag: string): void => {
    if (contents.nameByEtag(etag) !== undefined) return;
    unresolvedEtags.set(file, (unresolvedEtags.get(file) ?? new Set()).add(etag));
  };
  for (const { kind, file, outcome } of operations) {
    if (kind === "read" && outcome.kind === "found" && outcome.value.startsWith(placeholderPrefix))
      addIfUnresolved(file, outcome.value.slice(placeholderPrefix.length));
  }
  for (const { file, outcome } of appends) if (outcome.kind === "done") addIfUnresolved(file, outcome.etag);
  let resolvedAny = false;
  for (const [file, etags] of unresolvedEtags) {
    const fragments = appends.filter((append) => append.file === file).map(({ fragment }) => fragment);
    let candidateNames = [...(names.get(file) ?? []), ...fragments];
    for (let added = 0; added < unobservedAppendsMax && etags.size > 0; added += 1) {
      // `contents.append` also records the etag of each candidate, so `nameByEtag` finds those that match.
      candidateNames = candidateNames.flatMap((name) => {
        const ids = name.split("+");
        return fragments
          .filter((fragment) => !ids.includes(fragment))
          .map((fragment) => contents.append(name, fragment));
      });
      for (const etag of etags) if (contents.nameByEtag(etag) !== undefined && etags.delete(etag)) resolvedAny = true;
      if (resolvedAny) break;
    }
  }
  return resolvedAny;
}
