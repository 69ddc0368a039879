/** What the panels of a bucket's page share. */
import type { BucketDetails, SettingsRequest } from "../../../../src/api/index.js";
import { api, RequestError } from "../../api.js";
import type { Right } from "../../rights.js";
import { formDialog } from "../../ui/form-dialog.js";
import type { Child } from "../../ui/h.js";
import { toast } from "../../ui/toast.js";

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

export interface SettingDialog {
  readonly title: string;
  readonly action?: string;
  readonly isWide?: boolean;
  readonly isDanger?: boolean;
  readonly build: () => Child;
}

/** Asks for a change, makes it, and reloads the page's data. */
export async function changeDialog(
  bucket: EditedBucket,
  { submit, ...dialog }: SettingDialog & { readonly submit: () => Promise<unknown> },
): Promise<void> {
  const save = async (): Promise<boolean> => {
    await submit();
    // The dialog stays open until the page has the new revision. With the old one, the next change would be refused.
    await bucket.reload();
    return true;
  };
  const isSaved = await formDialog({ action: "Save", ...dialog, submit: save });
  if (isSaved) toast("good", `Saved the settings of ${bucket.name}`);
  // The user may have cancelled because somebody else has changed the settings.
  else await bucket.reload();
}

/** Like {@link changeDialog}. The change fails instead of overwriting one that somebody else has made meanwhile. */
export function settingsDialog(
  bucket: EditedBucket,
  { request, ...dialog }: SettingDialog & { readonly request: () => Omit<SettingsRequest, "revision"> },
): Promise<void> {
  const { revision } = bucket.details();
  const submit = async (): Promise<void> => {
    try {
      await api.changeSettings(bucket.name, { ...request(), revision });
    } catch (error) {
      const isRefused = error instanceof RequestError && error.status === 412;
      // A 412 can have other causes, so blame another user only if the revision has really changed.
      if (!isRefused || (await api.bucket(bucket.name)).revision === revision) throw error;
      throw new Error("Somebody else has changed these settings. Cancel to see them, and try again.", { cause: error });
    }
  };
  return changeDialog(bucket, { ...dialog, submit });
}
