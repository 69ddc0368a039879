/** The versions of a file, each of which can be downloaded, restored and deleted. */
import { signal } from "alien-signals";
import type { BulkReport, RestoreRequest, VersionPage, VersionView } from "../../../../src/api/index.js";
import { api, type FileName } from "../../api.js";
import { may } from "../../rights.js";
import { reportOutcome } from "../../ui/report-outcome.js";
import { button, iconButton } from "../../ui/button.js";
import { checkbox } from "../../ui/checkbox.js";
import { confirm } from "../../ui/confirm.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { formDialog } from "../../ui/form-dialog.js";
import { formatBytes, formatTime } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { loadable } from "../../ui/loadable.js";
import { itemList, listItem, panel } from "../../ui/panel.js";
import { bypassLabel } from "./delete.js";
import { legalHoldButton } from "./legal-hold.js";
import { acceptsVersionLoss } from "./version-loss.js";

export function historyPanel(file: FileName, onChanged: () => void): HTMLElement {
  const history = signal<VersionPage | undefined>(undefined);
  const pages = loadable(async (abort) => {
    const earlierPages = history();
    const page = await api.versions(file, earlierPages?.nextAfter ?? undefined, abort);
    history({ versions: [...(earlierPages?.versions ?? []), ...page.versions], nextAfter: page.nextAfter });
  });
  pages.load();
  const list = (): HTMLElement | undefined => {
    const versions = history()?.versions;
    // 0 if the file is deleted.
    const currentVersion = versions?.find(({ isLatest, isDeleteMarker }) => isLatest && !isDeleteMarker)?.version ?? 0;
    return (
      versions &&
      itemList(
        versions.map((version) => item({ file, version, currentVersion, onChanged })),
        "This file has no versions.",
      )
    );
  };
  return panel(
    { title: "History" },
    errorNote(pages.errorText),
    slot(list),
    button("Load older", pages.load, { class: "button more", hidden: () => !history()?.nextAfter }),
  );
}

interface Shown {
  readonly file: FileName;
  readonly version: VersionView;
  readonly currentVersion: number;
  readonly onChanged: () => void;
}

/** S3 gives the id `null` to a version that was written while versioning was off or suspended. */
function versionName(versionId: string): string {
  return versionId === "null" ? "version without an id" : `version ${versionId}`;
}

function item(shown: Shown): HTMLElement {
  const { file, version, onChanged } = shown;
  const { versionId, isLatest, isDeleteMarker, size, modifiedAtMs, legalHold, retention } = version;
  const name = isDeleteMarker ? `the deletion of ${formatTime(modifiedAtMs)}` : versionName(versionId);
  const remove = may("purge", file) && !legalHold && iconButton("trash", `Remove ${name}`, () => purgeVersion(shown));
  if (isDeleteMarker) return listItem(formatTime(modifiedAtMs), "deleted", remove);
  const title = [formatTime(modifiedAtMs), " ", isLatest && h("span", { class: "tag tone-good" }, "current")];
  const label = `Download ${name}`;
  const href = api.contentUrl({ ...file, versionId });
  const details = [
    name,
    formatBytes(size),
    legalHold && "held",
    retention && `retained until ${formatTime(retention.untilMs)}`,
  ];
  return listItem(title, details.filter(Boolean).join(" · "), [
    !isLatest && legalHold && legalHoldButton(file, { ...version, name }, onChanged),
    !isLatest &&
      may(["read", "write"], file) &&
      button("Restore", () => restoreVersion(shown), { class: "button plain", "aria-label": `Restore ${name}` }),
    may("read", file) &&
      h(
        "a",
        { class: "button plain only-icon", href, download: "", "aria-label": label, title: label },
        icon("download"),
      ),
    remove,
  ]);
}

async function restoreVersion(shown: Shown): Promise<void> {
  const text = `The file gets back the content and the metadata that it had on ${formatTime(shown.version.modifiedAtMs)}.`;
  if (!(await confirm({ title: "Restore this version?", text, action: "Restore", isHarmless: true }))) return;
  const { bucket, path } = shown.file;
  // A null version that is restored lives on in its copy.
  if (shown.version.versionId !== "null" && !(await acceptsVersionLoss({ bucket, paths: [path] }))) return;
  const restored = api.restoreFiles(requestOf(shown)).then(throwFailure);
  await reportOutcome(restored, { what: "restore it", done: "Restored the version" });
  shown.onChanged();
}

async function purgeVersion(shown: Shown): Promise<void> {
  const { isLatest, isDeleteMarker, modifiedAtMs, retention } = shown.version;
  const what = isDeleteMarker ? "deletion" : "version";
  const bypasses = signal(false);
  await formDialog({
    title: `Remove this ${what}?`,
    action: "Remove",
    isDanger: true,
    build: () => [
      h(
        "p",
        {},
        `The ${what} of ${formatTime(modifiedAtMs)} is removed for good.`,
        isLatest && " The version before it, if there is one, becomes the current one.",
      ),
      retention?.mode === "governance" &&
        may("bypass", shown.file) &&
        checkbox({ label: bypassLabel, value: bypasses }),
    ],
    submit: async () => {
      throwFailure(await api.purgeVersions(requestOf(shown), { bypassGovernance: bypasses() }));
      shown.onChanged();
    },
  });
}

function requestOf({ file: { bucket, path }, version: { versionId }, currentVersion }: Shown): RestoreRequest {
  return { bucket, files: [{ path, versionId, currentVersion }] };
}

function throwFailure({ failures }: BulkReport): void {
  if (failures[0]) throw new Error(failures[0].message);
}
