/** The view state of each visited folder, so that Back and reload restore it. */
import { listen } from "../../ui/listen.js";
import { onEnd } from "../../ui/scope.js";
import type { Order } from "./arrange.js";
import type { Folder } from "./listing.js";

export interface Place {
  readonly filter: string;
  readonly order: Order;
  readonly rows: number;
  /** Path of the row that last had the focus. */
  readonly current: string | undefined;
  readonly scrollY: number;
}

const placesMax = 100;
const storageKey = "quorumfs-place";

const places = new Map(takeStored());
const keyOf = ({ bucket, prefix, past }: Folder): string => `${past ?? ""}/${bucket}/${prefix}`;

export function placeIn(folder: Folder): Place | undefined {
  return places.get(keyOf(folder));
}

/** Saves the state when the surrounding scope ends or the page unloads. */
export function rememberPlace(folder: Folder, read: () => Place): void {
  const key = keyOf(folder);
  onEnd(() => {
    places.delete(key);
    places.set(key, read());
    for (const old of [...places.keys()].slice(0, -placesMax)) places.delete(old);
  });
  listen("pagehide", () => sessionStorage.setItem(storageKey, JSON.stringify([[key, read()]])));
}

/** The state contains file names, so it is stored only across a reload. Browsers may block even that. */
function takeStored(): readonly (readonly [string, Place])[] {
  try {
    const text = sessionStorage.getItem(storageKey);
    sessionStorage.removeItem(storageKey);
    return JSON.parse(text ?? "[]") as [string, Place][];
  } catch {
    return [];
  }
}
