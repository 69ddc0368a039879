/** A file's metadata and S3 tags. */
import { signal } from "alien-signals";
import type { FileStat, Pair } from "../../../../src/api/index.js";
import { api, RequestError } from "../../api.js";
import { may } from "../../rights.js";
import { button } from "../../ui/button.js";
import { editDialog } from "../../ui/edit-dialog.js";
import { textField } from "../../ui/fields.js";
import { h } from "../../ui/h.js";
import { panel } from "../../ui/panel.js";
import { rowEditor } from "../../ui/row-editor.js";
import { displayName } from "../../ui/display-name.js";
import { acceptsVersionLoss } from "./version-loss.js";

export function metadataPanel(stat: FileStat, onChanged: () => void): HTMLElement {
  const edit = button("Edit", () => editMetadata(stat, onChanged), {
    "aria-label": "Edit metadata and tags",
    hidden: () => !may("write", { bucket: stat.bucket, path: stat.file.path }),
  });
  return panel({ title: "Metadata and tags", actions: edit }, pairList(stat));
}

function pairList({ metadata, tags }: FileStat): HTMLElement {
  if (metadata.length + tags.length === 0) return h("p", { class: "muted" }, "This file has none.");
  const tag = ({ name, value }: Pair) =>
    h("span", { class: "tag" }, displayName(value === "" ? name : `${name}: ${value}`));
  return h(
    "dl",
    { class: "facts" },
    metadata.map(({ name, value }) => [h("dt", {}, displayName(name)), h("dd", {}, displayName(value))]),
    tags.length > 0 && [h("dt", {}, "Tags"), h("dd", { class: "tags" }, tags.map(tag))],
  );
}

async function editMetadata(stat: FileStat, onChanged: () => void): Promise<void> {
  const name = { bucket: stat.bucket, path: stat.file.path };
  const metadata = pairEditor({ label: "Metadata", noun: "field", example: "content-type" }, stat.metadata);
  const tags = pairEditor({ label: "Tags", noun: "tag", example: "project" }, stat.tags);
  const change = { bucket: name.bucket, paths: [name.path] };
  const isInPlace = signal(false);
  if (stat.versionId)
    api.nullVersions(change).then(
      ({ versions }) => isInPlace(versions.some(({ isLatest }) => !isLatest)),
      () => undefined,
    );
  const inPlaceText = "Versioning is suspended, so saving changes this version itself. Its old metadata is not kept.";
  await editDialog({
    title: "Metadata and tags",
    isWide: true,
    build: () => [metadata.element(), tags.element(), h("p", { hidden: () => !isInPlace() }, inPlaceText)],
    values: () => ({ metadata: metadata.pairs(), tags: tags.pairs() }),
    revision: stat.revision,
    save: (changes, revision) => {
      const send = (acceptsLoss: boolean) =>
        api.changeMetadata(name, { version: stat.file.version, ...changes, acceptsLoss }, revision);
      return send(false).catch(async (error: unknown) => {
        // A user who may not change a version in place may still write a new one.
        const mayRetry = error instanceof RequestError && error.status === 403 && changes.metadata;
        if (!mayRetry || !(await acceptsVersionLoss({ ...change, sparesCurrent: true }))) throw error;
        return send(true);
      });
    },
    reload: async () => {
      // A failure here must not pass for that of the change.
      const now = await api
        .stat(name)
        .catch((error: unknown) => (error instanceof RequestError && error.status === 404 ? undefined : stat));
      onChanged();
      return now && { revision: now.revision, show: () => pairList(now) };
    },
  });
}

function pairEditor({ example, ...words }: { label: string; noun: string; example: string }, pairs: readonly Pair[]) {
  const rowOf = ({ name, value }: Pair) => ({ name: signal(name), value: signal(value) });
  const { rows, element } = rowEditor({
    ...words,
    rows: pairs.map(rowOf),
    newRow: () => rowOf({ name: "", value: "" }),
    build: ({ name, value }) =>
      h(
        "div",
        { class: "pair" },
        textField({ label: "Name", isLabelHidden: true, value: name, input: { required: true, placeholder: example } }),
        textField({ label: "Value", isLabelHidden: true, value, input: { placeholder: "value" } }),
      ),
  });
  return { element, pairs: () => rows().map((row): Pair => ({ name: row.name(), value: row.value() })) };
}
