/**
 * The uploads, in every view. The tray stays at the bottom of the window while it has work or a question, and then
 * moves to the end of the page, where it covers nothing.
 */
import { computed, effect, signal } from "alien-signals";
import { linkToFile, linkToFolder } from "../../router.js";
import { button, iconButton } from "../../ui/button.js";
import { each, slot } from "../../ui/dynamic.js";
import { formatBytes, formatCount, plural } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { listen } from "../../ui/listen.js";
import { onCleanup, untracked } from "../../ui/scope.js";
import { displayName } from "../../ui/display-name.js";
import { stateBadge, type Tone } from "../../ui/state.js";
import { toast } from "../../ui/toast.js";
import { fractionDone, rateText } from "./progress.js";
import {
  cancelUploads,
  canRetry,
  clearEndedUploads,
  resolveConflicts,
  isFolder,
  isUnfinished,
  retryUploads,
  type Upload,
  uploads,
  type UploadState,
} from "./queue.js";

const rowsMax = 30;
/** From the top of the tray to the end of its summary, with the navigation bar of a phone, in px. */
const summaryHeight = 130;
/** What needs attention comes first. */
const stateOrder: readonly UploadState[] = ["exists", "failed", "sending", "waiting", "cancelled", "stored", "skipped"];
const tones: Partial<Record<UploadState, Tone>> = {
  exists: "warning",
  failed: "error",
  cancelled: "warning",
  stored: "good",
};

const inState = (targetState: UploadState): readonly Upload[] => uploads().filter(({ state }) => state === targetState);

export function uploadTray(): HTMLElement {
  const isExpanded = signal(true);
  const hasUnfinished = computed(() => uploads().some(isUnfinished));
  const isRunning = computed(() => inState("sending").length > 0);
  const rate = rateText(() => isRunning());
  effect(() => {
    if (hasUnfinished()) listen("beforeunload", (event) => event.preventDefault());
  });
  const toggle = iconButton("chevron", "Show each file", () => isExpanded(!untracked(isExpanded)), {
    "aria-expanded": () => String(isExpanded()),
  });
  const isDone = computed(() => uploads().length > 0 && !hasUnfinished() && inState("failed").length === 0);
  effect(() => {
    if (!isDone()) return;
    // On a long page, the tray leaves the window.
    const frame = requestAnimationFrame(() => {
      if (tray.getBoundingClientRect().top > innerHeight - summaryHeight) toast("info", summary());
    });
    onCleanup(() => cancelAnimationFrame(frame));
  });
  const tray: HTMLElement = h(
    "section",
    {
      class: () => (isDone() ? "tray" : "tray busy"),
      "aria-labelledby": "uploads",
      hidden: () => uploads().length === 0,
      // Most buttons here disappear when they are pressed, and would take the keyboard focus with them.
      onclick: ({ target }) => {
        if (target instanceof Element && target.closest("button")) toggle.focus();
      },
    },
    h(
      "header",
      { class: "row" },
      h("h2", { id: "uploads" }, "Uploads"),
      h(
        "div",
        { class: "row end" },
        button("Retry all", retryUploads, { hidden: () => !uploads().some(canRetry) }),
        button("Cancel all", cancelUploads, { hidden: () => !hasUnfinished() }),
        toggle,
        iconButton("close", "Clear finished", clearEndedUploads, { hidden: () => hasUnfinished() }),
      ),
    ),
    h("progress", {
      max: 1,
      value: () => fractionDone(uploads()),
      "aria-label": "All uploads",
      hidden: () => !isRunning(),
    }),
    h(
      "p",
      { class: "row small second" },
      h("span", { role: "status", "aria-busy": () => String(isRunning()) }, summary),
      h("span", { class: "end" }, rate),
    ),
    replaceQuestion(),
    h(
      "div",
      { class: "tray-files", hidden: () => !isExpanded() },
      each({
        parent: h("ul"),
        items: () => stateOrder.flatMap((state) => inState(state).slice(0, rowsMax)).slice(0, rowsMax),
        key: ({ id, state }) => `${id} ${state}`,
        build: (item) => uploadRow(untracked(item)),
      }),
      h(
        "p",
        { class: "muted small", hidden: () => uploads().length <= rowsMax },
        () => `and ${formatCount(uploads().length - rowsMax)} more`,
      ),
    ),
  );
  return tray;
}

function summary(): string {
  const others = (["skipped", "failed", "cancelled"] as const).flatMap((state) => {
    const { length } = inState(state);
    return length === 0 ? [] : [`${formatCount(length)} ${state}`];
  });
  const total = plural(uploads().length, uploads().some(isFolder) ? "item" : "file");
  return [`${formatCount(inState("stored").length)} of ${total} uploaded`, ...others].join(", ");
}

function replaceQuestion(): DocumentFragment {
  const count = computed(() => inState("exists").length);
  const hasConflicts = computed(() => count() > 0);
  const question = (): string =>
    count() === 1 ? "1 file already exists. Replace it?" : `${formatCount(count())} files already exist. Replace them?`;
  return slot(() =>
    hasConflicts()
      ? h(
          "div",
          { class: "note tone-warning row" },
          h("span", { role: "alert" }, question),
          h(
            "span",
            { class: "small", hidden: () => inState("sending").length === 0 },
            "Your answer also applies to the files still to come.",
          ),
          h(
            "div",
            { class: "row end" },
            button("Skip all", () => resolveConflicts("skip")),
            button("Replace all", () => resolveConflicts("replace")),
          ),
        )
      : undefined,
  );
}

function uploadRow(upload: Upload): HTMLElement {
  const { file, content, state, message } = upload;
  const name = displayName(file.path);
  const href = isFolder(upload) ? linkToFolder({ ...file, prefix: file.path }) : linkToFile(file);
  // An upload is a plain object, so this reads `uploads` in order to run again when there is progress.
  const sentBytes = (): number => {
    uploads();
    return upload.sentBytes;
  };
  return h(
    "li",
    {},
    h(
      "div",
      {},
      h("a", { href, title: `${file.bucket}/${name}` }, name.replace(/^.*\/(?=.)/s, "")),
      h(
        "p",
        { class: "row small muted" },
        stateBadge({ tone: tones[state] ?? "info", word: state }),
        h("span", {}, state === "sending" && (() => `${formatBytes(sentBytes())} of `), formatBytes(content.size)),
      ),
      message !== "" && h("p", { class: "small break tone-error" }, message),
    ),
    rowActions(upload, name),
  );
}

function rowActions(upload: Upload, name: string): Child {
  const action = (verb: string, act: () => void): Child =>
    button(verb, act, { class: "button plain", "aria-label": `${verb} ${name}` });
  if (upload.state === "exists")
    return [
      action("Skip", () => resolveConflicts("skip", [upload])),
      action("Replace", () => resolveConflicts("replace", [upload])),
    ];
  if (canRetry(upload)) return action("Retry", () => retryUploads([upload]));
  return isUnfinished(upload) && action("Cancel", () => cancelUploads([upload]));
}
