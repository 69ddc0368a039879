/** Which changes of a bucket are sent to which webhook. */
import { signal } from "alien-signals";
import type { NotificationRule } from "../../../../src/api/index.js";
import { bucketRights } from "../../rights.js";
import { checkboxes, fieldRow, selectField, textField } from "../../ui/fields.js";
import { capitalized, formatList } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { displayName } from "../../ui/display-name.js";
import { pathField, pathHint, pathLabel, pathText } from "../../ui/path-field.js";
import type { EditedBucket } from "./edited-bucket.js";
import { type RuleForm, rulePanel, withoutBlanks } from "./rule-panel.js";

const eventChoices = [
  ["s3:ObjectCreated:*", "writes"],
  ["s3:ObjectRemoved:*", "deletes"],
] as const;

export function notificationPanel(bucket: EditedBucket): HTMLElement {
  const targets = () => bucket.details().targets;
  return rulePanel({
    bucket,
    kind: "notifications",
    title: "Notifications",
    noun: "notification rule",
    needs: bucketRights,
    canAdd: () => targets().length > 0,
    empty:
      targets().length > 0
        ? "No rules. Changes are not sent anywhere."
        : ["There is no webhook to send changes to. ", h("code", {}, "quorumfs notify serve"), " registers one."],
    describe: (rule) => [
      [capitalized(formatList(eventChoicesOf(rule).map(([, word]) => word))), " go to ", h("strong", {}, rule.target)],
      rule.prefix || rule.suffix ? displayName(`in ${pathText(rule.prefix ?? "", rule.suffix)}`) : "the whole bucket",
    ],
    form: (rule, id) =>
      ruleForm(rule ?? { id, target: targets()[0] ?? "", events: eventChoices.map(([event]) => event) }, targets()),
  });
}

/** `s3:ObjectCreated:Put` means the same as `s3:ObjectCreated:*`, and so on. */
function eventChoicesOf({ events }: NotificationRule) {
  return eventChoices.filter(([pattern]) => events.some((event) => event.startsWith(pattern.slice(0, -1))));
}

function ruleForm(original: NotificationRule, targets: readonly string[]): RuleForm<NotificationRule> {
  const [target, prefix, suffix] = [
    signal(original.target),
    signal(original.prefix ?? ""),
    signal(original.suffix ?? ""),
  ];
  const events = signal<NotificationRule["events"]>(eventChoicesOf(original).map(([event]) => event));
  return {
    build: () => [
      selectField({ label: "Target", value: target, choices: targets.map((name) => [name, name]) }),
      checkboxes({ label: "Send", value: events, choices: eventChoices }),
      fieldRow(
        pathField({
          label: pathLabel,
          value: prefix,
          stored: original.prefix,
          hint: pathHint,
          input: { placeholder: "anything" },
        }),
        textField({ label: "Path ends with", value: suffix, input: { placeholder: "anything" } }),
      ),
    ],
    rule: () =>
      withoutBlanks<NotificationRule>({
        ...original,
        target: target(),
        events: events(),
        prefix: prefix(),
        suffix: suffix(),
      }),
  };
}
