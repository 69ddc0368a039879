/** In a versioned bucket: the switch between a folder's files, its deleted files, and the folder at an earlier time. */
import { signal } from "alien-signals";
import type { BucketView, PastView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { linkToFolder } from "../../router.js";
import { textField } from "../../ui/fields.js";
import { h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { hourMs, localTimeText } from "../../ui/time.js";
import type { Folder } from "./listing.js";

export type Versioning = Pick<BucketView, "versioning" | "hasLock">;

/** While it loads, this is that of a bucket that has never been versioned. */
export function versioningOf(bucket: string): () => Versioning {
  const list = loadable((abort) => api.buckets(abort));
  list.load();
  return () => list.value()?.buckets.find(({ name }) => name === bucket) ?? { versioning: null, hasLock: false };
}

export function pastSwitch(folder: Folder, isVersioned: () => boolean): HTMLElement {
  const link = (label: string, past: PastView | undefined): HTMLElement =>
    h("a", { href: linkToFolder({ ...folder, past }), "aria-current": past === folder.past && "page" }, label);
  return h(
    "nav",
    { class: "segmented", "aria-label": "Versions", hidden: () => folder.past === undefined && !isVersioned() },
    link("Current", undefined),
    link("Deleted", "deleted"),
    link("Earlier", typeof folder.past === "number" ? folder.past : Date.now() - hourMs),
  );
}

export function timeChooser(folder: Folder, atMs: number): HTMLElement {
  const time = signal(localTimeText(atMs));
  const show = (event: Event): void => {
    event.preventDefault();
    // The input has whole seconds, and so do the times in the list. Include all of that second.
    location.hash = linkToFolder({ ...folder, past: Date.parse(time()) + 999 });
  };
  const input = { type: "datetime-local", step: 1, required: true, min: "2000-01-01T00:00" };
  return h(
    "form",
    { class: "row time-chooser", onsubmit: show },
    textField({ label: "As it was on", value: time, input }),
    h("button", { class: "button" }, "Show"),
  );
}
