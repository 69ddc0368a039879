/**
 * The form for everything that is stored already. It sends what the user has changed and nothing else, together with the
 * revision that the user has seen. So it can undo neither what it does not show, nor what others have done meanwhile.
 */
import { signal } from "alien-signals";
import { RequestError } from "../api.js";
import { changedFields } from "./changes.js";
import { keyed } from "./dynamic.js";
import { type FormOptions, formDialog } from "./form-dialog.js";
import { type Child, h } from "./h.js";
import { untracked } from "./scope.js";

export interface Edit<Values, Revision> extends Omit<FormOptions, "action"> {
  /** Default: `Save`. */
  readonly action?: string;
  /** The form makes a change even as it opens, such as adding or removing something. All its values are sent. */
  readonly isCommand?: boolean;
  readonly values: () => Values;
  readonly revision: Revision;
  readonly save: (changes: Partial<Values>, revision: Revision) => Promise<unknown>;
  /** Reloads the page's data. @returns undefined if the thing has been deleted */
  readonly reload: () => Promise<{ readonly revision: Revision; readonly show: () => Child } | undefined>;
}

/** @returns whether a change was saved */
export async function editDialog<Values extends object, Revision>(edit: Edit<Values, Revision>): Promise<boolean> {
  const { values, revision, reload } = edit;
  const before = untracked(values);
  const current = signal<Awaited<ReturnType<typeof reload>>>(undefined);
  const requireCurrent = async (): Promise<void> => {
    const now = await reload();
    if (now?.revision === revision) return;
    current(now);
    const advice = now ? " Cancel, and edit it again." : "";
    throw new Error(`Somebody else has ${now ? "changed" : "deleted"} this meanwhile, so nothing was saved.${advice}`);
  };
  const submit = async (): Promise<boolean> => {
    const changes = edit.isCommand ? values() : changedFields(before, values());
    if (!edit.isCommand && Object.keys(changes).length === 0) return requireCurrent().then(() => false);
    try {
      await edit.save(changes, revision);
    } catch (error) {
      // These have other causes too, so blame somebody else only if the revision has really changed.
      if (error instanceof RequestError && [404, 412].includes(error.status)) await requireCurrent();
      throw error;
    }
    // The dialog stays open until the page has the new revision. With the old one, the next change would be refused.
    await reload();
    return true;
  };
  const afterError = (): Child =>
    keyed(
      () => current(),
      (now) =>
        now &&
        h("section", { class: "current", "aria-label": "As it is now" }, h("h3", {}, "As it is now"), now.show()),
    );
  return (await formDialog({ action: "Save", ...edit, afterError, submit })) ?? false;
}
