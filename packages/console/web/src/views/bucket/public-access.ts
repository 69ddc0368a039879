/** The dialog that opens folders of a bucket to everybody. It sends only the folders that the user has changed. */
import { signal } from "alien-signals";
import type { GrantView, PublicAccess, SettingsRequest } from "../../../../src/api/index.js";
import { button } from "../../ui/button.js";
import { displayName } from "../../ui/display-name.js";
import { each, slot } from "../../ui/dynamic.js";
import { textField } from "../../ui/fields.js";
import { h } from "../../ui/h.js";
import { pathHint, pathLabel } from "../../ui/path-field.js";
import type { Signal } from "../../ui/scope.js";
import { segmented } from "../../ui/segmented.js";
import { note } from "../../ui/state.js";
import { type EditedBucket, settingsDialog } from "./edited-bucket.js";

const hints: Readonly<Record<PublicAccess, string>> = {
  none: "Nobody gets in without a key.",
  read: "Anybody who knows the name of a file can download it through an S3 gateway.",
  list: "Anybody can list and download the files through an S3 gateway.",
};

interface Row {
  readonly id: number;
  readonly prefix: Signal<string>;
  readonly access: Signal<PublicAccess>;
}

export function changePublicAccess(bucket: EditedBucket): Promise<void> {
  const publicGrants = bucket.details().grants.filter(({ isPublic }) => isPublic);
  const policyGrants = publicGrants.filter(({ source }) => source !== "key anonymous");
  const before = foldersIn(policyGrants);
  const newRow = ([prefix, access]: readonly [string, PublicAccess], id: number): Row => ({
    id,
    prefix: signal(prefix),
    access: signal(access),
  });
  const rows = signal(before.size > 0 ? [...before].map(newRow) : [newRow(["", "none"], 0)]);
  const open = () =>
    new Map(rows().flatMap(({ prefix, access }) => (access() === "none" ? [] : [[prefix(), access()]])));
  const request = (): Omit<SettingsRequest, "revision"> => {
    const after = open();
    if (after.size === 0) return { publicAccess: "none" };
    const closed = [...before.keys()].filter((prefix) => !after.has(prefix)).map((prefix) => [prefix, "none"] as const);
    const changed = [...after].filter(([prefix, access]) => before.get(prefix) !== access);
    return { publicFolders: Object.fromEntries([...closed, ...changed]) };
  };
  const allText = publicGrants.map(({ rights, paths }) => `${rights.join(", ")} in ${displayName(paths.join(", "))}`);
  const closingText = `Saving closes all public access: ${[...allText, "any public ACL of a single file"].join("; ")}.`;
  return settingsDialog(bucket, {
    title: "Public access",
    build: () => [
      each({
        parent: h("div", { class: "stack" }),
        items: () => rows(),
        key: ({ id }) => id,
        build: (row) => rowFields(row()),
      }),
      button("Add a folder", () => rows([...rows(), newRow(["", "none"], rows().length)])),
      slot(() => (open().size === 0 ? h("p", { class: "muted" }, closingText) : undefined)),
      publicGrants.length > policyGrants.length &&
        note("warning", "The key anonymous opens this bucket too. “Do nothing” everywhere also removes its rules."),
    ],
    request,
  });
}

function rowFields({ prefix, access }: Row): HTMLElement {
  const prefixField = (): HTMLElement =>
    textField({ label: pathLabel, value: prefix, hint: pathHint, input: { placeholder: "the whole bucket" } });
  return h(
    "div",
    { class: "stack" },
    segmented({
      label: "Without a key, people may",
      labelled: true,
      value: access,
      hint: () => hints[access()],
      choices: [
        { value: "none", label: "do nothing" },
        { value: "read", label: "read" },
        { value: "list", label: "read and list" },
      ],
    }),
    slot(() => (access() === "none" ? undefined : prefixField())),
  );
}

/** The folders that everybody may read, by their paths as people write them. */
function foldersIn(grants: readonly GrantView[]): ReadonlyMap<string, PublicAccess> {
  const pathsWith = (right: string) => grants.flatMap(({ rights, paths }) => (rights.includes(right) ? paths : []));
  const folders = pathsWith("read").filter((path) => path.endsWith("*"));
  const written = (path: string): string => {
    const isName = path.endsWith("/*") && pathsWith("read").includes(path.slice(0, -2));
    return isName ? path.slice(0, -2) : path.replace(/(^|\/)\*$/, "$1");
  };
  return new Map(folders.map((path) => [written(path), pathsWith("list").includes(path) ? "list" : "read"]));
}
