/** A file's metadata and S3 tags. */
import { signal } from "alien-signals";
import type { FileStat, Pair } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { may } from "../../rights.js";
import { button } from "../../ui/button.js";
import { textField } from "../../ui/fields.js";
import { formDialog } from "../../ui/form-dialog.js";
import { h } from "../../ui/h.js";
import { panel } from "../../ui/panel.js";
import { rowEditor } from "../../ui/row-editor.js";
import { displayName } from "../../ui/display-name.js";

export function metadataPanel(stat: FileStat, onSaved: () => void): HTMLElement {
  const { bucket, file, metadata, tags } = stat;
  const edit = button("Edit", () => editMetadata(stat, onSaved), {
    "aria-label": "Edit metadata and tags",
    hidden: () => !may("write", { bucket, path: file.path }),
  });
  const tag = ({ name, value }: Pair) =>
    h("span", { class: "tag" }, displayName(value === "" ? name : `${name}: ${value}`));
  return panel(
    { title: "Metadata and tags", actions: edit },
    metadata.length + tags.length === 0
      ? h("p", { class: "muted" }, "This file has none.")
      : h(
          "dl",
          { class: "facts" },
          metadata.map(({ name, value }) => [h("dt", {}, displayName(name)), h("dd", {}, displayName(value))]),
          tags.length > 0 && [h("dt", {}, "Tags"), h("dd", { class: "tags" }, tags.map(tag))],
        ),
  );
}

async function editMetadata({ bucket, file, ...stat }: FileStat, onSaved: () => void): Promise<void> {
  const metadata = pairEditor({ label: "Metadata", noun: "field", example: "content-type" }, stat.metadata);
  const tags = pairEditor({ label: "Tags", noun: "tag", example: "project" }, stat.tags);
  const request = () => ({ version: file.version, metadata: metadata.pairs(), tags: tags.pairs() });
  await formDialog({
    title: "Metadata and tags",
    action: "Save",
    isWide: true,
    build: () => [metadata.element(), tags.element()],
    submit: () => api.changeMetadata({ bucket, path: file.path }, request()).then(onSaved),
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
