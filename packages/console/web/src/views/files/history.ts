/** The versions of a file, each of which can be downloaded and restored. */
import { signal } from "alien-signals";
import type { VersionPage, VersionView } from "../../../../src/api/index.js";
import { api, type FileName } from "../../api.js";
import { may } from "../../rights.js";
import { reportOutcome } from "../../ui/report-outcome.js";
import { button } from "../../ui/button.js";
import { confirm } from "../../ui/confirm.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { formatBytes, formatTime } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { loadable } from "../../ui/loadable.js";
import { itemList, listItem, panel } from "../../ui/panel.js";

export function historyPanel(file: FileName, onRestored: () => void): HTMLElement {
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
    const restore = (version: VersionView): Promise<void> => restoreVersion(file, version, currentVersion, onRestored);
    return (
      versions &&
      itemList(
        versions.map((version) => item(file, version, restore)),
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

function item(file: FileName, version: VersionView, restore: (version: VersionView) => unknown): HTMLElement {
  const { versionId, isLatest, isDeleteMarker, size, modifiedAtMs } = version;
  if (isDeleteMarker) return listItem(formatTime(modifiedAtMs), "deleted");
  const title = [formatTime(modifiedAtMs), " ", isLatest && h("span", { class: "tag tone-good" }, "current")];
  const name = `version ${version.version}`;
  const label = `Download ${name}`;
  const href = api.contentUrl({ ...file, versionId });
  return listItem(title, `${name} · ${formatBytes(size)}`, [
    !isLatest &&
      may(["read", "write"], file) &&
      button("Restore", () => restore(version), { class: "button plain", "aria-label": `Restore ${name}` }),
    may("read", file) &&
      h(
        "a",
        { class: "button plain only-icon", href, download: "", "aria-label": label, title: label },
        icon("download"),
      ),
  ]);
}

async function restoreVersion(
  { bucket, path }: FileName,
  { versionId, modifiedAtMs }: VersionView,
  currentVersion: number,
  onRestored: () => void,
): Promise<void> {
  const text = `The file gets back the content and the metadata that it had on ${formatTime(modifiedAtMs)}.`;
  if (!(await confirm({ title: "Restore this version?", text, action: "Restore", isHarmless: true }))) return;
  const restored = api.restoreFiles({ bucket, files: [{ path, versionId, currentVersion }] }).then(({ failures }) => {
    if (failures[0]) throw new Error(failures[0].message);
  });
  await reportOutcome(restored, { what: "restore it", done: "Restored the version" });
  onRestored();
}
