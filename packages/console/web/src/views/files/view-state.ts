/** The view state of each visited folder, so that Back and reload restore it. */
import { listen } from "../../ui/listen.js";
import { onCleanup } from "../../ui/scope.js";
import type { Order } from "./arrange.js";
import type { Folder } from "./listing.js";

export interface ViewState {
  readonly filter: string;
  readonly order: Order;
  /** How many rows are shown at most. It grows as the user scrolls down. */
  readonly rows: number;
  /** Path of the row that last had the focus. */
  readonly current: string | undefined;
  readonly scrollY: number;
}

const statesMax = 100;
const storageKey = "quorumfs-place";

const states = new Map(takeStored());
const keyOf = ({ bucket, prefix, past }: Folder): string => `${past ?? ""}/${bucket}/${prefix}`;

export function savedViewState(folder: Folder): ViewState | undefined {
  return states.get(keyOf(folder));
}

/** Saves the state when the surrounding scope ends or the page unloads. */
export function rememberViewState(folder: Folder, read: () => ViewState): void {
  const key = keyOf(folder);
  onCleanup(() => {
    states.delete(key);
    states.set(key, read());
    for (const oldKey of [...states.keys()].slice(0, -statesMax)) states.delete(oldKey);
  });
  listen("pagehide", () => sessionStorage.setItem(storageKey, JSON.stringify([[key, read()]])));
}

/** The state contains file names, so it is stored only across a reload. Browsers may block even that. */
function takeStored(): readonly (readonly [string, ViewState])[] {
  try {
    const text = sessionStorage.getItem(storageKey);
    sessionStorage.removeItem(storageKey);
    return JSON.parse(text ?? "[]") as [string, ViewState][];
  } catch {
    return [];
  }
}
