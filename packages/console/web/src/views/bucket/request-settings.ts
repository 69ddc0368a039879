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

const encryptionKinds = [
  ["", "Not demanded"],
  ["AES256", "SSE-S3"],
  ["aws:kms", "SSE-KMS"],
] as const;

export const requestSettingRows = {
  encryption: {
    title: "Encryption",
    text: ({ settings }) => {
      const [kind, key] = splitEncryption(settings.encryption);
      return `${new Map<string, string>(encryptionKinds).get(kind)}${key && `, with the key ${key}`}.`;
    },
    change: changeEncryption,
  },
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
  policyMeaning: choiceRow("policyMeaning", "Policies from S3", [
    ["", "Apply to all callers"],
    ["minio", "Apply only to callers without a key, as in MinIO"],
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
  kind: "acl" | "leadingSlash" | "policyMeaning",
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

function splitEncryption(encryption = ""): readonly [kind: string, key: string] {
  return encryption.startsWith("aws:kms:") ? ["aws:kms", encryption.slice("aws:kms:".length)] : [encryption, ""];
}

function changeEncryption(bucket: EditedBucket): Promise<void> {
  const before = splitEncryption(bucket.details().settings.encryption);
  const [kind, key] = [signal(before[0]), signal(before[1])];
  const withKey = () => (key().trim() === "" ? ("aws:kms" as const) : (`aws:kms:${key().trim()}` as const));
  const warning =
    "Only S3 gateways and consoles that have the key can then write and read new files. " +
    "SSE-S3 needs no key if all DataNodes encrypt their disks.";
  return settingsDialog(bucket, {
    title: "Encryption",
    build: () => [
      selectField({ label: "Setting", value: kind, choices: encryptionKinds }),
      keyed(
        () => kind(),
        (chosen) =>
          h("div", { class: "stack" }, [
            ...(chosen === "aws:kms" ? [textField({ label: "Key, or empty for the default key", value: key })] : []),
            h("p", { class: "muted" }, chosen === "" ? "Encrypted files stay encrypted." : warning),
          ]),
      ),
    ],
    request: () => ({ change: { encryption: kind() === "" ? null : kind() === "AES256" ? "AES256" : withKey() } }),
  });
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
