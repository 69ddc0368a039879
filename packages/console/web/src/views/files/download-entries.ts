import type { ArchiveTicket, FileEntry } from "../../../../src/api/index.js";
import { api, describeError, isTransient } from "../../api.js";
import { confirm } from "../../ui/confirm.js";
import { displayName } from "../../ui/display-name.js";
import { formatCount, plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { toast } from "../../ui/toast.js";
import type { Folder } from "./listing.js";

const askEveryMs = 2_000;
/** The page stops asking about a download that the browser has not begun by then, or that the server says nothing of. */
const silenceMsMax = 60_000;

/** A single file is downloaded directly, anything else as a ZIP file. */
export async function downloadEntries({ bucket, prefix }: Folder, entries: readonly FileEntry[]): Promise<void> {
  const save = (href: string): void => h("a", { href, download: "" }).click();
  const [first] = entries;
  if (entries.length === 1 && first?.kind === "file")
    return save(api.contentUrl({ bucket, path: first.path, versionId: first.past?.versionId }));
  toast("info", "Preparing a ZIP file …");
  try {
    const ticket = await api.archive({ bucket, prefix, names: entries.map(({ path }) => path.slice(prefix.length)) });
    if (ticket.changedCount > 0 && !(await confirmChangedNames(ticket))) return;
    save(api.archiveUrl(ticket.id));
    const failure = await failureOf(ticket);
    if (failure !== undefined) toast("error", `The ZIP file is incomplete: ${displayName(failure)}`);
  } catch (error) {
    toast("error", `Could not download: ${describeError(error)}`);
  }
}

function confirmChangedNames({ changedNames, changedCount }: ArchiveTicket): Promise<boolean> {
  const code = (name: string) => h("code", {}, displayName(name));
  const unlisted = changedCount - changedNames.length;
  return confirm({
    title: `Download with ${plural(changedCount, "changed name")}?`,
    text: [
      "Some names cannot be unpacked as they are. In the ZIP file:",
      changedNames.map(({ path, name }) => [h("br"), code(path), " becomes ", code(name)]),
      unlisted > 0 && [h("br"), `and ${formatCount(unlisted)} more`],
    ],
    action: "Download",
    isHarmless: true,
  });
}

/** Waits for the end of the download. A browser tells neither the page nor the user why one has broken off. */
async function failureOf({ id }: ArchiveTicket): Promise<string | undefined> {
  for (let silenceMs = 0; silenceMs < silenceMsMax; silenceMs += askEveryMs) {
    await new Promise((resolve) => setTimeout(resolve, askEveryMs));
    try {
      const status = await api.archiveStatus(id);
      if (status.state === "failed") return status.message;
      if (status.state === "ended") break;
      if (status.state === "sending") silenceMs = 0;
    } catch (error) {
      if (!isTransient(error)) break;
    }
  }
  return undefined;
}
