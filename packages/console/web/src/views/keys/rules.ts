/** Shows and edits what an access key may do. */
import { signal } from "alien-signals";
import type { AccessRule, KeyView } from "../../../../src/api/index.js";
import { bucketRights, type Right } from "../../rights.js";
import { checkboxes, fieldRow, selectField } from "../../ui/fields.js";
import { type Child, h } from "../../ui/h.js";
import { pathField, pathHint, pathLabel } from "../../ui/path-field.js";
import { rowEditor } from "../../ui/row-editor.js";
import { segmented } from "../../ui/segmented.js";
import { displayName } from "../../ui/display-name.js";

type ClusterAccess = "none" | "observe" | "operate";

const clusterHints: Readonly<Record<ClusterAccess, string>> = {
  none: "The key sees only the buckets that it has rights in.",
  observe: "The key also sees load, events, layout and the names of all files.",
  operate: "The key also changes nodes and keys, which amounts to full control.",
};

const isClusterRight = (right: Right): boolean => right === "observe" || right === "operate";

const isOnlyForCluster = ({ rights }: AccessRule): boolean => rights.every(isClusterRight);

/** Lists the rights to buckets and files. The six in `bucketRights` are shortened to `all`. */
export function rightsText(rights: readonly Right[]): string {
  const nonClusterRights = rights.filter((right) => !isClusterRight(right));
  if (!bucketRights.every((right) => nonClusterRights.includes(right))) return nonClusterRights.join(", ");
  return nonClusterRights.includes("bypass") ? "all, bypass" : "all";
}

/** @param others where else its rights come from */
export function ruleList(
  rules: readonly AccessRule[],
  { groups = [], policies = [], parent, limit }: Partial<Pick<KeyView, "groups" | "policies" | "parent" | "limit">>,
): HTMLElement {
  const named = (kind: string, name: string): Child => h("li", {}, h("span", { class: "muted" }, `${kind} `), name);
  const access = clusterAccessOf(rules);
  return h(
    "ul",
    { class: "break" },
    bucketRulesOf(rules).map(({ rights, bucket, prefix }) =>
      h(
        "li",
        {},
        rightsText(rights),
        h("span", { class: "muted" }, " in "),
        bucket === "*" ? "every bucket" : h("code", {}, prefix === "" ? bucket : `${bucket}/${displayName(prefix)}`),
      ),
    ),
    access !== "none" && h("li", {}, access, h("span", { class: "muted" }, " the cluster")),
    groups.map((name) => named("group", name)),
    policies.map((name) => named("policy", name)),
    parent && named("those of", parent),
    limit && h("li", { class: "muted" }, "limited by a policy"),
  );
}

function clusterAccessOf(rules: readonly AccessRule[]): ClusterAccess {
  const all = rules.flatMap(({ rights }) => rights);
  return (["operate", "observe"] as const).find((right) => all.includes(right)) ?? "none";
}

function bucketRulesOf(rules: readonly AccessRule[]): readonly AccessRule[] {
  return rules
    .map((rule) => ({ ...rule, rights: rule.rights.filter((right) => !isClusterRight(right)) }))
    .filter(({ rights }) => rights.length > 0);
}

/** @param existingRules undefined for a new key */
export function ruleEditor(
  existingRules: readonly AccessRule[] | undefined,
  buckets: readonly string[],
): { readonly rules: () => readonly AccessRule[]; readonly element: () => Child } {
  const defaultRule: AccessRule = { rights: ["read", "list"], bucket: buckets[0] ?? "*", prefix: "" };
  const rowOf = ({ rights, bucket, prefix }: AccessRule) => ({
    rights: signal<readonly Right[]>(rights.filter((right) => !isClusterRight(right))),
    clusterRights: rights.filter(isClusterRight),
    bucket: signal(bucket),
    prefix: signal(prefix),
    stored: prefix,
  });
  // A rule may name a bucket that does not exist yet.
  const names = new Set([...buckets, ...(existingRules ?? []).map(({ bucket }) => bucket), "*"]);
  const accessBefore = clusterAccessOf(existingRules ?? []);
  const access = signal(accessBefore);
  const editor = rowEditor({
    label: "Rules",
    noun: "rule",
    rows: (existingRules ?? [defaultRule]).filter((rule) => !isOnlyForCluster(rule)).map(rowOf),
    newRow: () => rowOf(defaultRule),
    build: ({ rights, bucket, prefix, stored }) => [
      fieldRow(
        selectField({
          label: "Bucket",
          value: bucket,
          choices: [...names].map((name) => [name, name === "*" ? "every bucket" : name]),
        }),
        pathField({
          label: pathLabel,
          hint: pathHint,
          value: prefix,
          stored,
          input: { placeholder: "the whole bucket", disabled: () => bucket() === "*" && prefix() === "" },
        }),
      ),
      checkboxes({
        label: "Rights",
        isLabelHidden: true,
        value: rights,
        choices: (["read", "list", "write", "delete", "purge", "admin", "bypass"] as const).map((right) => [
          right,
          right,
        ]),
      }),
    ],
  });
  const ruleOf = (row: ReturnType<typeof rowOf>): AccessRule => {
    const [bucket, prefix] = [row.bucket(), row.prefix()];
    const clusterRights = bucket === "*" && access() === accessBefore ? row.clusterRights : [];
    return { rights: [...row.rights(), ...clusterRights], bucket, prefix };
  };
  const rules = (): readonly AccessRule[] => {
    const shown = editor.rows().map(ruleOf);
    if (access() !== accessBefore) return withClusterAccess(shown, access());
    // Cluster rights stay in their rules: moving `operate` to another would open or close the internal buckets.
    const all = [...shown, ...(existingRules ?? []).filter(isOnlyForCluster)];
    return clusterAccessOf(all) === accessBefore ? all : withClusterAccess(all, accessBefore);
  };
  return {
    rules,
    element: () => [
      editor.element(),
      segmented({
        label: "Rights on the cluster",
        labelled: true,
        value: access,
        hint: () => clusterHints[access()],
        choices: (["none", "observe", "operate"] as const).map((value) => ({ value, label: value })),
      }),
    ],
  };
}

/**
 * Adds the cluster right to the rule for `*` if there is one, and otherwise as a rule of its own. A separate rule would
 * not always do: a rule for `*` covers internal buckets only if that same rule grants `operate`.
 */
function withClusterAccess(rules: readonly AccessRule[], access: ClusterAccess): readonly AccessRule[] {
  if (access === "none") return rules;
  const wildcardRule = rules.find(({ bucket }) => bucket === "*");
  if (!wildcardRule) return [...rules, { rights: [access], bucket: "*", prefix: "" }];
  return rules.map((rule) => (rule === wildcardRule ? { ...rule, rights: [...rule.rights, access] } : rule));
}
