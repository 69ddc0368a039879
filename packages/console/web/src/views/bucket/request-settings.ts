/** The settings that say how S3 gateways answer a bucket's requests. */
import { signal } from "alien-signals";
import { bucketRights } from "../../rights.js";
import { button } from "../../ui/button.js";
import { checkbox } from "../../ui/checkbox.js";
import { keyed } from "../../ui/dynamic.js";
import { checkboxes, fieldRow, selectField, textField } from "../../ui/fields.js";
import { h } from "../../ui/h.js";
import { type EditedBucket, type SettingRow, settingsDialog } from "./edited-bucket.js";

const blockFlags = [
  ["blockPublicAcls", "Refuse new public ACLs"],
  ["ignorePublicAcls", "Ignore public ACLs"],
  ["blockPublicPolicy", "Refuse a new public policy"],
  ["restrictPublicBuckets", "Ignore a public policy"],
] as const;

export const requestSettingRows = {
  encryption: choiceRow("encryption", "Encryption", [
    ["", "Not demanded"],
    ["AES256", "S3 writes fail unless all DataNodes encrypt"],
  ]),
  acl: {
    ...choiceRow("acl", "ACL", [
      ["", "None"],
      ["public-read", "public-read"],
      ["public-read-write", "public-read-write"],
      ["authenticated-read", "authenticated-read"],
    ]),
    needs: bucketRights,
  },
  publicAccessBlock: {
    title: "Public block",
    text: ({ settings: { publicAccessBlock: block } }) =>
      block
        ? blockFlags.flatMap(([flag, text]) => (block[flag] ? `${text}.` : [])).join(" ") || "Nothing is blocked."
        : "None.",
    change: changeBlock,
    needs: bucketRights,
  },
  leadingSlash: choiceRow("leadingSlash", "Leading slash", [
    ["", "Kept in S3 keys"],
    ["drop", "Dropped from S3 keys, as in MinIO"],
  ]),
  tags: {
    title: "Tags",
    text: ({ settings: { tags = {} } }) =>
      Object.entries(tags)
        .map((tag) => tag.join("="))
        .join(", ") || "None.",
    change: changeTags,
  },
} satisfies Record<string, SettingRow>;

/** A setting that is one of a few words. The empty word stands for its absence. */
function choiceRow(
  kind: "acl" | "encryption" | "leadingSlash",
  title: string,
  choices: readonly (readonly [value: string, text: string])[],
): SettingRow {
  return {
    title,
    text: ({ settings }) => `${new Map(choices).get(settings[kind] ?? "")}.`,
    change: (bucket) => {
      const value = signal<string>(bucket.details().settings[kind] ?? "");
      return settingsDialog(bucket, {
        title,
        build: () => selectField({ label: "Setting", value, choices }),
        request: () => ({ change: { [kind]: value() || null } }),
      });
    },
  };
}

function changeBlock(bucket: EditedBucket): Promise<void> {
  const before = bucket.details().settings.publicAccessBlock;
  // A block with all flags off is not the same as none: it makes every gateway honor ACLs.
  const hasBlock = signal(before !== undefined);
  const flags = signal<readonly string[]>(blockFlags.flatMap(([flag]) => (before?.[flag] === false ? [] : flag)));
  const block = () => ({
    blockPublicAcls: flags().includes("blockPublicAcls"),
    ignorePublicAcls: flags().includes("ignorePublicAcls"),
    blockPublicPolicy: flags().includes("blockPublicPolicy"),
    restrictPublicBuckets: flags().includes("restrictPublicBuckets"),
  });
  return settingsDialog(bucket, {
    title: "Public access block",
    build: () => [
      checkbox({ label: "This bucket has a block", value: hasBlock }),
      keyed(
        () => hasBlock(),
        (isOn) =>
          isOn
            ? checkboxes({ label: "What it does", value: flags, choices: blockFlags })
            : h("p", { class: "muted" }, "Without one, each gateway decides whether ACLs count."),
      ),
    ],
    request: () => ({ change: { publicAccessBlock: hasBlock() ? block() : null } }),
  });
}

function changeTags(bucket: EditedBucket): Promise<void> {
  const tagOf = ([key, value]: readonly [string, string]) => ({ key: signal(key), value: signal(value) });
  const tags = signal([...Object.entries(bucket.details().settings.tags ?? {}).map(tagOf), tagOf(["", ""])]);
  const fields = ({ key, value }: ReturnType<typeof tagOf>, index: number): HTMLElement =>
    fieldRow(textField({ label: `Key ${index + 1}`, value: key }), textField({ label: `Value ${index + 1}`, value }));
  return settingsDialog(bucket, {
    title: "Tags",
    build: () => [
      keyed(
        () => tags(),
        (list) => h("div", { class: "stack" }, list.map(fields)),
      ),
      h("p", { class: "muted" }, "A tag with an empty key is removed."),
      button("Add a tag", () => tags([...tags(), tagOf(["", ""])])),
    ],
    request: () => {
      const pairs = tags().flatMap(({ key, value }) => (key() === "" ? [] : [[key(), value()] as const]));
      return { change: { tags: pairs.length > 0 ? Object.fromEntries(pairs) : null } };
    },
  });
}
