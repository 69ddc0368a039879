/** While a bucket's versioning is suspended, asks before a write or a delete removes versions for good. */
import type { NullVersionReport } from "../../../../src/api/index.js";
import { api, describeError } from "../../api.js";
import { confirm } from "../../ui/confirm.js";
import { displayName } from "../../ui/display-name.js";
import { formatBytes, formatCount, formatTime, plural } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { note } from "../../ui/state.js";
import { toast } from "../../ui/toast.js";

export const suspensionRule =
  "A write or a delete removes, for good, the file's version that was written while versioning was off or suspended.";

/** The most that the server takes. */
const filesPerRequest = 1000;
const versionsShown = 5;

export interface Change {
  readonly bucket: string;
  /** The files that are written or deleted. */
  readonly paths: readonly string[];
  /** No current version is at stake: it is moved, say, or the user is asked before it is replaced. */
  readonly sparesCurrent?: boolean;
}

/** @returns whether to go on. It does not ask if nothing would be lost. */
export async function acceptsVersionLoss({ bucket, paths, sparesCurrent }: Change, abort?: AbortSignal) {
  const lost: NullVersionReport["versions"][number][] = [];
  const unchecked: NullVersionReport["failures"][number][] = [];
  for (let start = 0; start < paths.length; start += filesPerRequest) {
    const request = { bucket, paths: paths.slice(start, start + filesPerRequest) };
    const report = await api.nullVersions(request, abort).catch((error: unknown) => {
      if (!abort?.aborted) toast("error", `Nothing was changed: ${describeError(error)}`);
    });
    if (!report) return false;
    if (!report.isSuspended) return true;
    lost.push(...report.versions.filter(({ isLatest }) => !(isLatest && sparesCurrent)));
    unchecked.push(...report.failures);
  }
  if (lost.length + unchecked.length === 0) return true;
  return confirm({
    title: "Remove versions for good?",
    text: `This bucket's versioning is suspended. ${suspensionRule} Other versions stay.`,
    details: [
      lost.length > 0 && lostList(lost),
      unchecked[0] &&
        note(
          "warning",
          `${plural(unchecked.length, "file")} could not be checked: ${displayName(unchecked[0].message)}`,
        ),
    ],
    action: "Remove and continue",
  });
}

function lostList(versions: NullVersionReport["versions"]): Child {
  const bytes = versions.reduce((sum, { size }) => sum + size, 0);
  const item = ({ path, size, modifiedAtMs }: (typeof versions)[number]): Child =>
    h("li", {}, h("code", {}, displayName(path)), ` (${formatBytes(size)}, written ${formatTime(modifiedAtMs)})`);
  return [
    h("p", {}, `You would lose ${plural(versions.length, "version")} (${formatBytes(bytes)}):`),
    h(
      "ul",
      { class: "break" },
      versions.slice(0, versionsShown).map(item),
      versions.length > versionsShown &&
        h("li", { class: "muted" }, `and ${formatCount(versions.length - versionsShown)} more`),
    ),
  ];
}
