/** One file's metadata and the vote on it. */
import type { FileStat } from "../../../../src/api/index.js";
import { api, describeError, type FileName, RequestError } from "../../api.js";
import { linkTo } from "../../router.js";
import { confirm } from "../../ui/confirm.js";
import { slot } from "../../ui/dynamic.js";
import { enumerate, formatBytes, formatCount, formatTime } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { loaded } from "../../ui/loaded.js";
import { shownName } from "../../ui/shown-name.js";
import { shape } from "../../ui/state.js";
import { toast } from "../../ui/toast.js";
import { explainPanel } from "./explain.js";
import { previewPanel } from "./preview.js";
import { trail } from "./trail.js";

/** What is shown when there is no such file. */
const absent = { isAbsent: true } as const;

/** The etag of a multipart upload is not a SHA-256. */
const isOfParts = (etag: string): boolean => etag.startsWith("0".repeat(16));

export function filePage(file: FileName): HTMLElement {
  const stat = loaded<FileStat | typeof absent>(async (abort) => {
    try {
      return await api.stat(file, abort);
    } catch (error) {
      if (error instanceof RequestError && error.error?.code === "not_found") return absent;
      throw error;
    }
  });
  stat.load();
  return h(
    "div",
    { class: "stack" },
    h(
      "section",
      { class: "panel", "aria-label": "File" },
      h("header", {}, trail(file.bucket, file.path)),
      slot(() => {
        if (stat.fault() !== "")
          return h("p", { class: "note tone-error", role: "alert" }, shape("error"), stat.fault());
        const known = stat.value();
        if (!known) return h("p", { class: "muted", role: "status" }, "Loading the file …");
        if ("isAbsent" in known)
          return h("p", { class: "note" }, shape("info"), "This file does not exist, or has been deleted.");
        return facts(known);
      }),
    ),
    slot(() => {
      const known = stat.value();
      return known && "file" in known ? previewPanel(known) : undefined;
    }),
    explainPanel(file),
  );
}

function facts({ bucket, file, attributes, vote }: FileStat): HTMLElement {
  const name = { bucket, path: file.path };
  const folder = file.path.split("/").slice(0, -1);
  const remove = async (): Promise<void> => {
    if (await deleteFile(name, file.version)) location.hash = linkTo("files", bucket, ...folder, "");
  };
  return h(
    "div",
    { class: "stack" },
    h(
      "div",
      { class: "row" },
      h("a", { class: "button primary", href: api.contentUrl(name), download: "" }, icon("download"), "Download"),
      h("button", { type: "button", class: "button danger", onclick: () => void remove() }, icon("trash"), "Delete"),
    ),
    h(
      "dl",
      { class: "facts" },
      fact("Size", `${formatBytes(file.size)}${file.size >= 1024 ? ` (${formatCount(file.size)} bytes)` : ""}`),
      fact("Version", formatCount(file.version)),
      fact("Modified", formatTime(file.modifiedAtMs)),
      fact(isOfParts(file.etag) ? "Etag of its parts" : "SHA-256", h("code", {}, file.etag)),
      fact(
        "Held by",
        `nodes ${enumerate(inOrder(vote.acknowledged))} of ${enumerate(inOrder(vote.replicas))}, ` +
          (vote.durability === "fsync" ? "on disk" : "in memory"),
      ),
      Object.entries(attributes).map(([key, value]) => fact(key, value)),
    ),
  );
}

function inOrder(ids: readonly number[]): readonly number[] {
  return [...ids].sort((a, b) => a - b);
}

function fact(name: string, value: string | Node): readonly Node[] {
  return [h("dt", {}, name), h("dd", {}, value)];
}

/** Deletes a file after asking, and only the version that was shown. @returns whether it is gone */
async function deleteFile(file: FileName, version: number): Promise<boolean> {
  const name = shownName(file.path);
  const sure = await confirm({
    title: "Delete this file?",
    text: [
      h("code", {}, `${file.bucket}/${name}`),
      ` is deleted for everyone, provided it is still at version ${version}.`,
    ],
    action: "Delete",
  });
  if (!sure) return false;
  try {
    await api.deleteFile(file, version);
    toast("good", `Deleted ${name}`);
    return true;
  } catch (error) {
    toast("error", `Could not delete ${name}: ${describeError(error)}`);
    return false;
  }
}
