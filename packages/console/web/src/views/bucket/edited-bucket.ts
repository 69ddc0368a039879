/** What the panels of a bucket's page share. */
import type { BucketDetails, SettingsRequest } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import type { Right } from "../../rights.js";
import { changedFields } from "../../ui/changes.js";
import { type Edit, editDialog } from "../../ui/edit-dialog.js";
import { type Child, h } from "../../ui/h.js";
import { toast } from "../../ui/toast.js";
import { indented } from "../keys/policies.js";

export interface EditedBucket {
  readonly name: string;
  readonly details: () => BucketDetails;
  readonly reload: () => Promise<void>;
}

/** A line of the panel "Settings". */
export interface SettingRow {
  readonly title: string;
  readonly text: (details: BucketDetails) => string;
  readonly change: (bucket: EditedBucket) => Promise<void>;
  /** The rights that a change takes. Default: `admin`. */
  readonly needs?: readonly Right[];
  readonly isPossible?: (details: BucketDetails) => boolean;
}

type BucketEdit<Values, Revision> = Omit<Edit<Values, Revision>, "revision" | "reload">;

/** Edits the part of a bucket that has this revision. */
export async function changeDialog<Values extends object, Name extends "revision" | "auditRevision" | "storeRevision">(
  bucket: EditedBucket,
  revision: Name,
  edit: BucketEdit<Values, BucketDetails[Name]> & { readonly show: (details: BucketDetails) => Child },
): Promise<void> {
  const reload = async () => {
    await bucket.reload();
    const now = bucket.details();
    return { revision: now[revision], show: () => edit.show(now) };
  };
  const isSaved = await editDialog({ ...edit, revision: bucket.details()[revision], reload });
  if (isSaved) toast("good", `Saved the settings of ${bucket.name}`);
}

/** Edits some of a bucket's settings. */
export function settingsDialog(
  bucket: EditedBucket,
  {
    request,
    ...dialog
  }: Omit<BucketEdit<never, never>, "values" | "save"> & { readonly request: () => Omit<SettingsRequest, "revision"> },
): Promise<void> {
  const seen = bucket.details().settings;
  return changeDialog(bucket, "revision", {
    ...dialog,
    values: request,
    save: (_, revision) => api.changeSettings(bucket.name, { ...request(), revision }),
    show: ({ settings }) =>
      Object.entries(changedFields(seen, settings)).map(([name, value]) =>
        h("pre", {}, `${name}: ${indented(typeof value === "string" ? value : JSON.stringify(value ?? null))}`),
      ),
  });
}
