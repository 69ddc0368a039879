/**
 * The sequential register model that a history is checked against. Versions may be only partly known: a write whose
 * version was not reported has a lower bound, from its predecessor, until an observation reveals the version.
 */

/** The value number that means "the file does not exist". */
export const absent = -1;

export interface RegisterState {
  /** Number of the value, or {@link absent}. */
  readonly content: number;
  /** Lowest version that the state can have; the version itself if `exact`. */
  readonly version: number;
  readonly exact: boolean;
  /** Versions above `version` that observations have ruled out, ascending; empty if `exact`. */
  readonly excluded: readonly number[];
}

const noVersions: readonly number[] = [];

export const initialState: RegisterState = { content: absent, version: 0, exact: true, excluded: noVersions };

/** The condition of a change. `none` always holds. */
export type Test =
  | { readonly kind: "none" }
  | { readonly kind: "absent" }
  | { readonly kind: "exists" }
  | { readonly kind: "version"; readonly version: number }
  | { readonly kind: "value"; readonly value: number };

/** What an operation saw. */
export type Observed =
  | { readonly kind: "absent" }
  | { readonly kind: "found"; readonly value: number; readonly version: number | undefined }
  | { readonly kind: "refused"; readonly test: Test; readonly currentVersion: number | undefined };

export interface Change {
  readonly test: Test;
  readonly content: number;
  /** The resulting version, if it was reported. */
  readonly version: number | undefined;
}

/**
 * Applies an observation. Returns the same object if the observation fits and adds no information, a narrower state if
 * it reveals or rules out a version, and undefined if it contradicts the state.
 */
export function observe(state: RegisterState, observation: Observed): RegisterState | undefined {
  switch (observation.kind) {
    case "absent":
      return state.content === absent ? state : undefined;
    case "found":
      if (state.content !== observation.value) return undefined;
      return observation.version === undefined ? state : withVersion(state, observation.version);
    case "refused":
      return observeRefusal(state, observation.test, observation.currentVersion);
  }
}

function observeRefusal(
  state: RegisterState,
  test: Test,
  currentVersion: number | undefined,
): RegisterState | undefined {
  if (currentVersion === 0 && state.content !== absent) return undefined;
  let narrowedState: RegisterState | undefined = state;
  if (currentVersion !== undefined && currentVersion !== 0) {
    narrowedState = state.content === absent ? undefined : withVersion(state, currentVersion);
  }
  return narrowedState && assumeTestFailed(narrowedState, test);
}

/** Narrows the state, given that `test` failed. */
function assumeTestFailed(state: RegisterState, test: Test): RegisterState | undefined {
  const fileExists = state.content !== absent;
  switch (test.kind) {
    case "none":
      return undefined;
    case "absent":
      return fileExists ? state : undefined;
    case "exists":
      return fileExists ? undefined : state;
    case "version":
      return fileExists ? withoutVersion(state, test.version) : state;
    case "value":
      return state.content === test.value ? undefined : state;
  }
}

/** Narrows the state, given that `test` passed. */
function assumeTestPassed(state: RegisterState, test: Test): RegisterState | undefined {
  const fileExists = state.content !== absent;
  switch (test.kind) {
    case "none":
      return state;
    case "absent":
      return fileExists ? undefined : state;
    case "exists":
      return fileExists ? state : undefined;
    case "version":
      return fileExists ? withVersion(state, test.version) : undefined;
    case "value":
      return state.content === test.value ? state : undefined;
  }
}

/** The state after a change, or undefined if the change cannot happen in it. */
export function change(state: RegisterState, { test, content, version }: Change): RegisterState | undefined {
  const before = assumeTestPassed(state, test);
  if (before === undefined) return undefined;
  // Deleting an absent file makes no new version.
  if (content === absent && before.content === absent) return version === undefined ? before : undefined;
  if (version === undefined) return { content, version: before.version + 1, exact: false, excluded: noVersions };
  return version > before.version ? { content, version, exact: true, excluded: noVersions } : undefined;
}

function withVersion(state: RegisterState, version: number): RegisterState | undefined {
  if (state.exact) return state.version === version ? state : undefined;
  if (version < state.version || state.excluded.includes(version)) return undefined;
  return { content: state.content, version, exact: true, excluded: noVersions };
}

function withoutVersion(state: RegisterState, version: number): RegisterState | undefined {
  if (state.exact) return state.version === version ? undefined : state;
  if (version < state.version || state.excluded.includes(version)) return state;
  let lowest = state.version;
  const excluded = [...state.excluded, version].sort((a, b) => a - b);
  while (excluded[0] === lowest) {
    excluded.shift();
    lowest += 1;
  }
  return { content: state.content, version: lowest, exact: false, excluded };
}
