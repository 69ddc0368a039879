import { sideBySide } from "../side-by-side.js";
import type { Sides } from "./reconcile.js";

export interface ComparedPath {
  readonly path: string;
  /** True only if the listings alone prove that source and target are equal. */
  readonly isEqual: boolean;
  /** Whether the target's listing has the path. */
  readonly isListed: boolean;
}

export async function* comparedPaths({ source, target, deletes }: Sides, after: string): AsyncGenerator<ComparedPath> {
  for await (const [path, [file, copy]] of sideBySide([source.list(after), target.list(after)], (one) => one.path))
    if (file ?? deletes)
      yield { path, isEqual: Boolean(file && copy && target.isCopyOf(copy, file)), isListed: Boolean(copy) };
}
