/** Ends a session, or all sessions of a person. */
import { signal } from "alien-signals";
import { api } from "../../api.js";
import { keyed } from "../../ui/dynamic.js";
import { textField } from "../../ui/fields.js";
import { formDialog } from "../../ui/form-dialog.js";
import { h } from "../../ui/h.js";
import { segmented } from "../../ui/segmented.js";
import { toast } from "../../ui/toast.js";

/** @param known fills in the fields */
export async function revokeSessions(role: string, known?: { person: string; session: string }): Promise<void> {
  const target = signal<"person" | "session">(known ? "session" : "person");
  const values = { person: signal(known?.person ?? ""), session: signal(known?.session ?? "") };
  const report = await formDialog({
    title: `Revoke sessions of ${role}`,
    action: "Revoke",
    isDanger: true,
    build: () => [
      segmented({
        label: "End",
        labelled: true,
        value: target,
        choices: [
          { value: "session", label: "one session" },
          { value: "person", label: "all of a person" },
        ],
      }),
      keyed(
        () => target(),
        (name) =>
          textField({
            label: name === "person" ? "Person" : "Session",
            value: values[name],
            hint: "As in the audit log.",
            input: { required: true },
          }),
      ),
      h("p", { class: "muted" }, "The person can log in again, unless you remove them at the provider."),
    ],
    submit: () =>
      api.revokeSessions(
        target() === "person" ? { role, person: values.person().trim() } : { session: values.session().trim() },
      ),
  });
  if (!report) return;
  const remark = report.unreached.length > 0 ? ". Some nodes did not answer, and learn of it later" : "";
  toast("good", `Revoked ${values[target()]()}${remark}`);
}
