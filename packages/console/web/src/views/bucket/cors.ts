/** Which web pages may use a bucket through an S3 gateway. */
import { signal } from "alien-signals";
import type { CorsRule } from "../../../../src/api/index.js";
import { checkboxes, fieldRow, textField } from "../../ui/fields.js";
import { h } from "../../ui/h.js";
import type { EditedBucket } from "./edited-bucket.js";
import { type RuleForm, rulePanel } from "./rule-panel.js";

const defaultRule: CorsRule = { origins: [], methods: ["GET", "HEAD"], headers: ["*"], exposeHeaders: ["ETag"] };

export function corsPanel(bucket: EditedBucket): HTMLElement {
  return rulePanel({
    bucket,
    kind: "cors",
    title: "CORS",
    noun: "CORS rule",
    needs: ["admin"],
    empty: ["No rules. Each gateway's ", h("code", { class: "nowrap" }, "--cors-origin"), " applies."],
    describe: ({ origins, methods }) => [origins.includes("*") ? "Any origin" : origins.join(", "), methods.join(", ")],
    form: (rule) => ruleForm(rule ?? defaultRule),
  });
}

function ruleForm(original: CorsRule): RuleForm<CorsRule> {
  const listSignal = (items: readonly string[] = []) => signal(items.join(", "));
  const splitList = (text: string): string[] => text.split(/[\s,]+/).filter((word) => word !== "");
  const [origins, headers, exposed] = [
    listSignal(original.origins),
    listSignal(original.headers),
    listSignal(original.exposeHeaders),
  ];
  const methods = signal(original.methods);
  return {
    build: () => [
      textField({
        label: "Origins",
        value: origins,
        hint: "Separated by commas. Each may contain one *.",
        input: { required: true, placeholder: "https://app.example.com" },
      }),
      checkboxes({
        label: "Methods",
        value: methods,
        choices: ["GET", "HEAD", "PUT", "POST", "DELETE"].map((method) => [method, method]),
      }),
      fieldRow(
        textField({ label: "Headers that scripts may send", value: headers }),
        textField({ label: "Headers that scripts may read", value: exposed }),
      ),
    ],
    rule: () => ({
      ...original,
      // Browsers send origins without a trailing slash, so an origin with one would never match.
      origins: splitList(origins()).map((origin) => origin.replace(/\/$/, "")),
      methods: methods(),
      ...((original.headers ?? headers()) && { headers: splitList(headers()) }),
      ...((original.exposeHeaders ?? exposed()) && { exposeHeaders: splitList(exposed()) }),
    }),
  };
}
