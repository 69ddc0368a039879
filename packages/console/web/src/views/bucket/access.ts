/** The keys that can reach a bucket, and whether it is public. */
import { signal } from "alien-signals";
import type { BucketDetails, GrantView, KeyView, PublicAccess } from "../../../../src/api/index.js";
import { bucketRights, may, mayInCluster } from "../../rights.js";
import { linkTo } from "../../router.js";
import { button } from "../../ui/button.js";
import { slot } from "../../ui/dynamic.js";
import { textField } from "../../ui/fields.js";
import { capitalized } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { itemList, listItem, panel } from "../../ui/panel.js";
import { segmented } from "../../ui/segmented.js";
import { displayName } from "../../ui/display-name.js";
import { note } from "../../ui/state.js";
import { rightsText } from "../keys/rules.js";
import { type EditedBucket, settingsDialog } from "./edited-bucket.js";

const hints: Readonly<Record<PublicAccess, string>> = {
  none: "Nobody gets in without a key.",
  read: "Anybody who knows the name of a file can download it through an S3 gateway.",
  list: "Anybody can list and download the files through an S3 gateway.",
};

export function accessPanel(bucket: EditedBucket): HTMLElement {
  return panel(
    {
      title: "Access",
      actions: [
        h("a", { class: "button plain", href: linkTo("keys"), hidden: () => !mayInCluster("operate") }, "All keys"),
        button("Public access", () => changePublicAccess(bucket), {
          hidden: () => !may(bucketRights, { bucket: bucket.name }),
        }),
      ],
    },
    slot(() => accessList(bucket.details())),
  );
}

function accessList({ grants, keys }: BucketDetails): HTMLElement {
  // `keys` is null without the `operate` right. We then cannot tell whether the key `anonymous` opens the bucket.
  const isPublic = grants.some((grant) => grant.isPublic);
  return h(
    "div",
    { class: "stack" },
    isPublic
      ? note("warning", "This bucket is public.")
      : note("good", keys ? "This bucket is private." : "Neither its policy nor its ACL makes this bucket public."),
    itemList(
      [...grants.map(grantItem), ...(keys ?? []).flatMap(keyItem)],
      keys ? "No access key has a rule for it." : "Seeing which keys have access takes the operate right.",
    ),
  );
}

function grantItem({ to, isPublic, rights, paths, source }: GrantView): HTMLElement {
  const where = paths.includes("*") ? "" : ` in ${displayName(paths.join(", "))}`;
  const name = [h("strong", {}, isPublic ? capitalized(to) : to), h("span", { class: "muted small" }, ` by ${source}`)];
  return listItem(name, undefined, h("span", { class: "break" }, rights.join(", "), where));
}

function keyItem({ name, rules, state }: KeyView): readonly HTMLElement[] {
  const texts = rules.flatMap(({ rights, prefix }) => {
    const text = rightsText(rights);
    return text === "" ? [] : `${text}${prefix && ` in ${displayName(prefix)}*`}`;
  });
  if (texts.length === 0) return [];
  const title = [h("strong", {}, name), " ", state !== "active" && h("span", { class: "tag" }, state)];
  return [listItem(title, undefined, h("span", { class: "break" }, texts.join("; ")))];
}

function changePublicAccess(bucket: EditedBucket): Promise<void> {
  const publicGrants = bucket.details().grants.filter(({ isPublic }) => isPublic);
  const policyGrants = publicGrants.filter(({ source }) => source !== "key anonymous");
  const rights = policyGrants.flatMap((grant) => grant.rights);
  const access = signal<PublicAccess>((["list", "read"] as const).find((right) => rights.includes(right)) ?? "none");
  const prefix = signal(policyGrants[0]?.paths[0]?.replace(/\*$/, "") ?? "");
  const prefixField = (): HTMLElement =>
    textField({ label: "Only below this prefix", value: prefix, input: { placeholder: "the whole bucket" } });
  return settingsDialog(bucket, {
    title: "Public access",
    build: () => [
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
      policyGrants.length > 0 &&
        h("p", { class: "muted" }, "This replaces all that the policy and the ACL allow to everybody."),
      publicGrants.length > policyGrants.length &&
        note("warning", "The key anonymous opens this bucket too. “Do nothing” also removes its rules for the bucket."),
    ],
    request: () => ({ publicAccess: access(), prefix: prefix() }),
  });
}
