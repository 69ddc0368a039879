/** A panel in which the user adds, edits and removes a bucket's rules of one kind. */
import type { BucketDetails } from "../../../../src/api/index.js";
import { may, type Right } from "../../rights.js";
import { button, iconButton } from "../../ui/button.js";
import { editedCopy } from "../../ui/changes.js";
import { keyed } from "../../ui/dynamic.js";
import { type Child, h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { itemList, listItem, panel } from "../../ui/panel.js";
import { type EditedBucket, settingsDialog } from "./edited-bucket.js";

export type RuleSetting = "lifecycle" | "cors" | "notifications";
type RuleOf<RuleKind extends RuleSetting> = NonNullable<BucketDetails["settings"][RuleKind]>[number];

export interface RuleForm<Rule> {
  readonly build: () => Child;
  /** The rule with the current values of the fields. Properties that the form does not show are kept. */
  readonly rule: () => Rule;
}

export function rulePanel<RuleKind extends RuleSetting>(options: {
  bucket: EditedBucket;
  kind: RuleKind;
  title: string;
  /** What buttons and titles call a rule, such as `lifecycle rule`. */
  noun: string;
  /** The rights that a key needs in order to change these rules. */
  needs: readonly Right[];
  empty: Child;
  footer?: Child;
  canAdd?: () => boolean;
  describe: (rule: RuleOf<RuleKind>) => readonly [title: Child, details: Child];
  /** @param rule undefined for a new rule, which then gets `id` */
  form: (rule: RuleOf<RuleKind> | undefined, id: string) => RuleForm<RuleOf<RuleKind>>;
}): HTMLElement {
  const { bucket, kind, noun, describe, canAdd = () => true } = options;
  const rules = (): readonly RuleOf<RuleKind>[] => bucket.details().settings[kind] ?? [];
  const isReadOnly = (): boolean => !may(options.needs, { bucket: bucket.name });
  const requestFor = (list: readonly RuleOf<RuleKind>[]) => ({ change: { [kind]: list.length > 0 ? list : null } });
  /** An index past the last rule adds a new one. */
  const edit = (index: number): Promise<void> => {
    const list = rules();
    const stored = list[index];
    const form = options.form(stored, unusedId(list));
    const rule = stored ? editedCopy(stored, form.rule) : form.rule;
    const title = `${stored ? "Edit the" : "Add a"} ${noun}`;
    const request = () => requestFor(list.toSpliced(index, 1, rule()));
    return settingsDialog(bucket, { title, isWide: true, isCommand: !stored, build: form.build, request });
  };
  const remove = (rule: RuleOf<RuleKind>, index: number): Promise<void> => {
    const remainingRules = rules().toSpliced(index, 1);
    return settingsDialog(bucket, {
      title: `Remove this ${noun}?`,
      action: "Remove",
      isDanger: true,
      isCommand: true,
      build: () => h("ul", { class: "items" }, listItem(...describe(rule))),
      request: () => requestFor(remainingRules),
    });
  };
  const item = (rule: RuleOf<RuleKind>, index: number): HTMLElement =>
    listItem(...describe(rule), [
      iconButton("edit", `Edit ${noun} ${index + 1}`, () => edit(index), { hidden: isReadOnly }),
      iconButton("trash", `Remove ${noun} ${index + 1}`, () => remove(rule, index), { hidden: isReadOnly }),
    ]);
  const add = button([icon("plus"), "Add"], () => edit(rules().length), {
    "aria-label": `Add a ${noun}`,
    hidden: () => isReadOnly() || !canAdd(),
  });
  return panel(
    { title: options.title, actions: add },
    // A reload that changes no rule must not take the focus away.
    keyed(
      () => JSON.stringify(rules()),
      () => itemList(rules().map(item), options.empty),
    ),
    options.footer,
  );
}

function unusedId(rules: readonly { readonly id?: string }[]): string {
  let number = rules.length + 1;
  while (rules.some(({ id }) => id === `rule-${number}`)) number += 1;
  return `rule-${number}`;
}

/** Drops the fields that are undefined or empty, because a rule omits what is not set. */
export function withoutBlanks<Rule extends object>(rule: { [Field in keyof Rule]: Rule[Field] | undefined }): Rule {
  return Object.fromEntries(Object.entries(rule).filter(([, value]) => value !== undefined && value !== "")) as Rule;
}
