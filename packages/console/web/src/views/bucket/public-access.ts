/** The dialog that opens folders of a bucket to everybody. It sends only the folders that the user has changed. */
import { computed, signal } from "alien-signals";
import type { PublicAccess, PublicFolder, SettingsRequest } from "../../../../src/api/index.js";
import { button } from "../../ui/button.js";
import { checkbox } from "../../ui/checkbox.js";
import { displayName } from "../../ui/display-name.js";
import { each, slot } from "../../ui/dynamic.js";
import { formatList } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { pathField, pathHint, pathLabel } from "../../ui/path-field.js";
import type { Signal } from "../../ui/scope.js";
import { segmented } from "../../ui/segmented.js";
import { note } from "../../ui/state.js";
import { type EditedBucket, settingsDialog } from "./edited-bucket.js";

const hints: Readonly<Record<PublicAccess | "kept", string>> = {
  none: "Nobody gets in without a key.",
  read: "Anybody who knows the name of a file can download it through an S3 gateway.",
  list: "Anybody can list and download the files through an S3 gateway.",
  kept: "This form cannot edit other rights, conditions or patterns. It leaves them as they are.",
};

interface Row {
  readonly id: number;
  /** The whole bucket is a choice of its own, so that a name which was left out never opens it. */
  readonly scope: Signal<"folder" | "bucket">;
  readonly prefix: Signal<string>;
  /** The path that the row opened with. */
  readonly stored: string | undefined;
  /** `kept` leaves the folder as it is. */
  readonly access: Signal<PublicAccess | "kept">;
  /** Set if the form cannot express its access. It can then only keep or close the folder. */
  readonly unusual: PublicFolder | undefined;
}

export function changePublicAccess(bucket: EditedBucket, editPolicy: () => unknown): Promise<void> {
  const { publicFolders, grants } = bucket.details();
  const before = new Map(publicFolders.map((folder) => [folder.path, accessOf(folder)]));
  let lastId = 0;
  const rowOf = (folder?: PublicFolder): Row => ({
    id: (lastId += 1),
    scope: signal<"folder" | "bucket">(folder?.path === "" ? "bucket" : "folder"),
    prefix: signal(folder?.path ?? ""),
    stored: folder?.path,
    access: signal(folder ? accessOf(folder) : "none"),
    unusual: folder?.isPlain === false ? folder : undefined,
  });
  const rows = signal(publicFolders.length > 0 ? publicFolders.map((folder) => rowOf(folder)) : [rowOf()]);
  const closesAll = signal(false);
  const request = (): Omit<SettingsRequest, "revision"> => {
    if (closesAll()) return { publicAccess: "none" };
    const open = rows().filter(({ access }) => access() !== "none");
    const after = new Map(open.map(({ scope, prefix, access }) => [scope() === "bucket" ? "" : prefix(), access()]));
    const closed = [...before.keys()].filter((prefix) => !after.has(prefix)).map((prefix) => [prefix, "none"] as const);
    const changed = [...after].flatMap(([prefix, access]) =>
      access === "kept" || access === before.get(prefix) ? [] : [[prefix, access] as const],
    );
    return { publicFolders: Object.fromEntries([...closed, ...changed]) };
  };
  const folderFields = (close: () => void): HTMLElement =>
    h(
      "div",
      { class: "stack" },
      each({
        parent: h("div", { class: "stack" }),
        items: () => rows(),
        key: ({ id }) => id,
        build: (row) =>
          rowFields(row(), {
            ofWholeBucket: before.get(""),
            remove: () => rows(rows().filter(({ id }) => id !== row().id)),
          }),
      }),
      h(
        "div",
        { class: "row" },
        button("Add a folder", () => rows([...rows(), rowOf()])),
        button("Edit as JSON", () => {
          close();
          editPolicy();
        }),
      ),
      grants.some(({ source }) => source === "key anonymous") &&
        note("warning", "The key anonymous opens this bucket too."),
    );
  return settingsDialog(bucket, {
    title: "Public access",
    build: (close) => [
      slot(() => (closesAll() ? undefined : folderFields(close))),
      checkbox({ label: "Close all public access, also by ACLs and by the key anonymous", value: closesAll }),
    ],
    request,
  });
}

function accessOf({ rights, isPlain }: PublicFolder): PublicAccess | "kept" {
  if (!isPlain) return "kept";
  return rights.includes("list") ? "list" : "read";
}

/** @param options.ofWholeBucket what was allowed in the whole bucket when the dialog opened */
function rowFields(
  { scope, prefix, stored, access, unusual }: Row,
  { ofWholeBucket, remove }: { readonly ofWholeBucket: PublicAccess | "kept" | undefined; readonly remove: () => void },
): HTMLElement {
  const scopeChoice = (): HTMLElement =>
    segmented({
      label: "In",
      labelled: true,
      value: scope,
      choices: [
        { value: "folder", label: "a part of the bucket" },
        { value: "bucket", label: "the whole bucket" },
      ],
    });
  const scopeField = (): HTMLElement | undefined => {
    // Slashes and stars alone would mean the whole bucket, too.
    const input = { required: true, pattern: String.raw`.*[^\s*\/].*`, title: "The name of a folder or file" };
    if (scope() === "folder") return pathField({ label: pathLabel, value: prefix, stored, hint: pathHint, input });
    if (access() === ofWholeBucket) return undefined;
    return checkbox({ label: "Make every file in this bucket public", value: signal(false), isRequired: true });
  };
  const isEditable = computed(() => !unusual && access() !== "none");
  const opening = [
    { value: "read", label: "read" },
    { value: "list", label: "read and list" },
  ] as const;
  const place = unusual?.path ? `In ${displayName(unusual.path)}` : "In the whole bucket";
  return h(
    "div",
    { class: "stack" },
    segmented({
      label: unusual ? `${place}, people without a key may` : "Without a key, people may",
      labelled: true,
      value: access,
      hint: () => hints[access()],
      choices: [
        { value: "none", label: "do nothing" },
        ...(unusual ? [{ value: "kept", label: `at most ${formatList(unusual.rights)}` } as const] : opening),
      ],
    }),
    slot(() => (isEditable() ? scopeChoice() : undefined)),
    slot(() => (isEditable() ? scopeField() : undefined)),
    h("div", { class: "row" }, button("Remove", remove)),
  );
}
