/** Asks how a request would be decided, and shows the statement that decides. */
import { effect, signal } from "alien-signals";
import type { CheckAnswer, CheckRequest } from "../../../../src/api/index.js";
import { api, describeError } from "../../api.js";
import { route } from "../../router.js";
import { copyBox } from "../../ui/copy-box.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { fieldRow, suggestingField, textArea, textField } from "../../ui/fields.js";
import { capitalized } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { panel } from "../../ui/panel.js";
import { note } from "../../ui/state.js";
import { type Identities, indented } from "./policies.js";

/** `#/keys/check/BUCKET` begins with that bucket. */
export function checkPanel({ keys, groups, actions }: Identities): HTMLElement {
  const bucket = route().segments[1];
  const [who, action, resource, context] = [
    signal(""),
    signal("s3:GetObject"),
    signal(bucket ? `${bucket}/` : ""),
    signal(""),
  ];
  const answer = signal<CheckAnswer | undefined>(undefined);
  const errorText = signal("");
  const question = (): string => [who(), action(), resource(), context()].join("\n");
  // An answer must never stand beside another question.
  effect(() => {
    question();
    answer(undefined);
  });
  const check = async (): Promise<void> => {
    const asked = question();
    errorText("");
    try {
      const request = { who: who().trim(), action: action().trim(), resource: resource() };
      const answered = await api.checkAccess({ ...request, context: parseContext(context()) });
      if (asked === question()) answer(answered);
    } catch (error) {
      answer(undefined);
      errorText(capitalized(describeError(error)));
    }
  };
  const onsubmit = (event: Event): void => {
    event.preventDefault();
    void check();
  };
  const names = new Set([
    ...keys.flatMap(({ name, label, userName }) => [label ?? userName, name]),
    ...groups.map(({ name }) => `group/${name}`),
    "anonymous",
  ]);
  return panel(
    { title: "Check access" },
    h(
      "form",
      { class: "stack", onsubmit },
      fieldRow(
        suggestingField({
          label: "Who",
          value: who,
          suggestions: [...names],
          input: { required: true, placeholder: "key, role or group/NAME" },
        }),
        suggestingField({ label: "Action", value: action, suggestions: actions, input: { required: true } }),
        textField({ label: "File or bucket", value: resource, input: { placeholder: "BUCKET/PATH" } }),
      ),
      textArea({
        label: "Context",
        value: context,
        hint: "Optional: KEY=VALUE, one a line. For a role, jwt:sub and jwt:groups describe the person.",
        input: { placeholder: "aws:SourceIp=10.0.0.7" },
      }),
      h("div", { class: "row" }, h("button", { class: "button primary" }, "Check")),
      errorNote(() => errorText()),
      h(
        "div",
        { role: "status" },
        slot(() => answerView(answer())),
      ),
    ),
  );
}

function parseContext(text: string): NonNullable<CheckRequest["context"]> {
  const lines = text.split("\n").filter((line) => line.trim() !== "");
  return Object.fromEntries(
    lines.map((line) => {
      const [key = "", ...value] = line.split("=");
      if (value.length === 0) throw new Error(`The line “${line}” of the context is not KEY=VALUE.`);
      return [key.trim(), value.join("=").trim()];
    }),
  );
}

function answerView(answer: CheckAnswer | undefined): HTMLElement | undefined {
  if (!answer) return undefined;
  const { allowed, reason, statement } = answer;
  return h(
    "div",
    { class: "stack" },
    note(allowed ? "good" : "error", h("strong", {}, allowed ? "Yes" : "No"), `: ${reason}.`),
    statement && copyBox("Deciding statement", indented(statement)),
  );
}
