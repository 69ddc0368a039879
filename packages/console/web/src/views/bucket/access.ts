/** Who can reach a bucket, whether it is public, and its policy. */
import { effect } from "alien-signals";
import type { BucketDetails, GrantView, ReachView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { bucketRights, may, mayInCluster } from "../../rights.js";
import { linkTo } from "../../router.js";
import { button } from "../../ui/button.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { capitalized } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { itemList, listItem, panel } from "../../ui/panel.js";
import { displayName } from "../../ui/display-name.js";
import { pathText } from "../../ui/path-field.js";
import { untracked } from "../../ui/scope.js";
import { note } from "../../ui/state.js";
import { policyDraft, policyField } from "../keys/policies.js";
import { rightsText } from "../keys/rules.js";
import { type EditedBucket, settingsDialog } from "./edited-bucket.js";
import { changePublicAccess } from "./public-access.js";

/** A cluster can have 10,000 users. */
const reachShownMax = 50;

export function accessPanel(bucket: EditedBucket): HTMLElement {
  const reach = loadable((abort) => api.reach(bucket.name, abort));
  effect(() => {
    // Each change to the bucket reloads its details, and may have changed who can reach it.
    bucket.details();
    if (mayInCluster("operate")) untracked(reach.load);
  });
  const hidden = (): boolean => !may(bucketRights, { bucket: bucket.name });
  return panel(
    {
      title: "Access",
      actions: [
        h(
          "a",
          { class: "button plain", href: linkTo("keys", "check", bucket.name), hidden: () => !mayInCluster("operate") },
          "Check",
        ),
        button("Policy", () => changePolicy(bucket), { hidden }),
        button("Public access", () => changePublicAccess(bucket, () => changePolicy(bucket)), { hidden }),
      ],
    },
    errorNote(reach.errorText),
    slot(() => accessList(bucket.details(), reach.value())),
  );
}

function accessList({ grants, keys }: BucketDetails, reach: readonly ReachView[] | undefined): HTMLElement {
  // `keys` is null without the `operate` right. We then cannot tell whether the key `anonymous` opens the bucket.
  const publicGrants = grants.filter((grant) => grant.isPublic);
  // `reach` leaves out an ACL that only some gateways honor.
  const otherGrants = !reach ? grants : reach.some(({ who }) => who === "anonymous") ? [] : publicGrants;
  const moreCount = (reach?.length ?? 0) - reachShownMax;
  return h(
    "div",
    { class: "stack" },
    publicGrants.length > 0
      ? note("warning", "This bucket is public.")
      : note("good", keys ? "This bucket is private." : "Neither its policy nor its ACL makes this bucket public."),
    itemList(
      [...otherGrants.map(grantItem), ...(reach ?? []).slice(0, reachShownMax).map(reachItem)],
      keys ? reach && "Nobody has access to it." : "Seeing which keys have access takes the operate right.",
    ),
    moreCount > 0 && h("p", { class: "muted" }, `And ${moreCount} more.`),
  );
}

function grantItem({ to, isPublic, rights, paths, source }: GrantView): HTMLElement {
  const where = paths.includes("*") ? "" : ` in ${displayName(paths.join(", "))}`;
  const name = [h("strong", {}, isPublic ? capitalized(to) : to), h("span", { class: "muted small" }, ` by ${source}`)];
  return listItem(name, undefined, h("span", { class: "break" }, rights.join(", "), where));
}

function reachItem({ who, rules, sources, restricted }: ReachView): HTMLElement {
  const texts = rules.map(
    ({ rights, prefix }) => `${rightsText(rights)}${prefix && ` in ${displayName(pathText(prefix))}`}`,
  );
  const name = h("strong", {}, who === "anonymous" ? "Everybody" : who.replace("/", " "));
  const title = [name, " ", restricted && h("span", { class: "tag" }, "with restrictions")];
  return listItem(title, `by ${sources.join(", ")}`, h("span", { class: "break" }, texts.join("; ")));
}

function changePolicy(bucket: EditedBucket): Promise<void> {
  const { value, text } = policyDraft(bucket.details().settings.policy ?? "");
  const hint = "It applies to S3, the SDK and this console. An empty text removes the policy.";
  return settingsDialog(bucket, {
    title: "Bucket policy",
    isWide: true,
    build: () => policyField({ label: "Policy", value, hint, bucket: bucket.name }),
    request: () => ({ change: { policy: text() || null } }),
  });
}
