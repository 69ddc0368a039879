/** One file: its facts, content, metadata, history, and the vote on it. */
import { signal } from "alien-signals";
import type { FileStat } from "../../../../src/api/index.js";
import { api, type FileName, RequestError } from "../../api.js";
import { may, snapshotSources } from "../../rights.js";
import { linkToFile, linkToFolder } from "../../router.js";
import { button } from "../../ui/button.js";
import { keyed } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { formatList, formatBytes, formatCount, formatTime } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { loadable } from "../../ui/loadable.js";
import { panel } from "../../ui/panel.js";
import { note } from "../../ui/state.js";
import { restoreSnapshot } from "../bucket/snapshot-changes.js";
import { renameEntry } from "./actions.js";
import { deleteEntries } from "./delete.js";
import { explainPanel } from "./explain.js";
import { historyPanel } from "./history.js";
import { legalHoldButton } from "./legal-hold.js";
import { metadataPanel } from "./metadata.js";
import { type Versioning, versioningOf } from "./past.js";
import { previewPanel } from "./preview.js";
import { shareFile } from "./share.js";
import { breadcrumbs } from "./breadcrumbs.js";

/** The etag of a multipart upload or an encrypted file is not the SHA-256 of a download. */
function etagLabel({ file, attributes }: FileStat): string {
  if (file.etag.startsWith("0".repeat(16))) return "Etag of its parts";
  return "s3:envelope" in attributes ? "Etag of its ciphertext" : "SHA-256";
}

export function filePage(file: FileName): HTMLElement {
  const versioning = versioningOf(file.bucket);
  const reloadCount = signal(0);
  const reload = (): void => reloadCount(reloadCount() + 1);
  return h(
    "div",
    {},
    keyed(
      () => reloadCount(),
      () => panels(file, versioning, reload),
    ),
  );
}

function panels(file: FileName, versioning: () => Versioning, reload: () => void): HTMLElement {
  /** Null if there is no such file. */
  const stat = loadable((abort) =>
    api.stat(file, abort).catch((error: unknown) => {
      if (error instanceof RequestError && error.error?.code === "not_found") return null;
      throw error;
    }),
  );
  stat.load();
  const ifExists = (build: (known: FileStat) => HTMLElement) =>
    keyed(stat.value, (fileStat) => (fileStat ? build(fileStat) : undefined));
  return h(
    "div",
    { class: "stack page" },
    h(
      "header",
      { class: "page-head" },
      breadcrumbs(file),
      ifExists((fileStat) => actions(fileStat, versioning)),
    ),
    errorNote(stat.errorText),
    keyed(stat.value, (fileStat) =>
      fileStat === null ? note("info", "This file does not exist, or has been deleted.") : undefined,
    ),
    h(
      "div",
      { class: "file-columns" },
      h(
        "div",
        { class: "stack page" },
        ifExists(previewPanel),
        keyed(
          () => versioning().versioning !== null && may("list", file),
          (hasHistory) => (hasHistory ? historyPanel(file, reload) : undefined),
        ),
      ),
      h(
        "div",
        { class: "stack page" },
        ifExists((fileStat) => facts(fileStat, versioning, reload)),
        ifExists((fileStat) => metadataPanel(fileStat, reload)),
      ),
    ),
    may("read", file) && !snapshotSources.has(file.bucket) && explainPanel(file),
  );
}

function actions({ bucket, file }: FileStat, versioning: () => Versioning): HTMLElement {
  const name = { bucket, path: file.path };
  const entry = { kind: "file", ...file } as const;
  const folder = { bucket, prefix: file.path.slice(0, file.path.lastIndexOf("/") + 1) };
  const remove = async (): Promise<void> => {
    if (await deleteEntries(folder, [entry], { versioning })) location.hash = linkToFolder(folder);
  };
  const rename = async (): Promise<void> => {
    const { outcome, path } = await renameEntry(folder, entry);
    if (outcome) location.hash = linkToFile({ bucket, path });
  };
  return h(
    "div",
    { class: "row end" },
    may("delete", name) && button("Delete", remove, { class: "button danger" }),
    may(["write", "delete"], name) && button("Rename", rename),
    restoreButton(name),
    button([icon("link"), "Share"], () => shareFile(name)),
    h("a", { class: "button primary", href: api.contentUrl(name), download: "" }, icon("download"), "Download"),
  );
}

/** Only for the file of a snapshot. */
function restoreButton({ bucket: readAs, path }: FileName): Child {
  const bucket = snapshotSources.get(readAs);
  if (bucket === undefined || !may("admin", { bucket })) return undefined;
  return button("Restore this file", () => restoreSnapshot({ bucket, name: readAs.slice(`${bucket}--`.length) }, path));
}

function facts(stat: FileStat, versioning: () => Versioning, reload: () => void): HTMLElement {
  const { bucket, file, vote, retention, legalHold } = stat;
  const holdButton = keyed(
    () => versioning().hasLock,
    (hasLock) => (hasLock ? h("div", {}, legalHoldButton({ bucket, path: file.path }, stat, reload)) : undefined),
  );
  const fact = (name: string, value: Child): Child => [h("dt", {}, name), h("dd", {}, value)];
  const nodes = (ids: readonly number[]): string =>
    `${ids.length === 1 ? "node" : "nodes"} ${formatList(ids.toSorted((a, b) => a - b))}`;
  const isOnAll = vote.replicas.every((id) => vote.acknowledged.includes(id));
  const holders = isOnAll ? nodes(vote.acknowledged) : `${nodes(vote.acknowledged)} of ${nodes(vote.replicas)}`;
  const medium = vote.durability === "fsync" ? "on disk" : "in memory";
  return panel(
    { title: "File", actions: holdButton },
    h(
      "dl",
      { class: "facts" },
      fact("Size", `${formatBytes(file.size)}${file.size >= 1024 ? ` (${formatCount(file.size)} bytes)` : ""}`),
      fact("Version", stat.versionId === "null" ? "without an id" : (stat.versionId ?? formatCount(file.version))),
      fact("Modified", formatTime(file.modifiedAtMs)),
      fact(etagLabel(stat), h("code", {}, file.etag)),
      fact("Held by", `${holders}, ${medium}`),
      retention && fact("Retained", `until ${formatTime(retention.untilMs)}, in ${retention.mode} mode`),
      legalHold && fact("Legal hold", "on"),
    ),
  );
}
