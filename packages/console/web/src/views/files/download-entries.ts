import type { FileEntry } from "../../../../src/api/index.js";
import { api, describeError } from "../../api.js";
import { h } from "../../ui/h.js";
import { toast } from "../../ui/toast.js";
import type { Folder } from "./listing.js";

/** A single file is downloaded directly, anything else as a ZIP file. */
export async function downloadEntries({ bucket, prefix }: Folder, entries: readonly FileEntry[]): Promise<void> {
  const save = (href: string): void => h("a", { href, download: "" }).click();
  const [first] = entries;
  if (entries.length === 1 && first?.kind === "file")
    return save(api.contentUrl({ bucket, path: first.path, versionId: first.past?.versionId }));
  toast("info", "Preparing a ZIP file …");
  try {
    save(await api.archiveUrl({ bucket, prefix, names: entries.map(({ path }) => path.slice(prefix.length)) }));
  } catch (error) {
    toast("error", `Could not download: ${describeError(error)}`);
  }
}
