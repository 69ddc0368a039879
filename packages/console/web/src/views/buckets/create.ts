/** The dialog that creates a bucket. It explains the choice of R, W and durability, which cannot be changed later. */
import { signal } from "alien-signals";
import type { BucketList, Durability } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { checkbox } from "../../ui/checkbox.js";
import { slot } from "../../ui/dynamic.js";
import { fieldRow, textField } from "../../ui/fields.js";
import { formDialog } from "../../ui/form-dialog.js";
import { h } from "../../ui/h.js";
import type { Signal } from "../../ui/scope.js";
import { segmented } from "../../ui/segmented.js";
import { note } from "../../ui/state.js";
import { toast } from "../../ui/toast.js";
import { choiceMeaning } from "./meaning.js";
import { quorumPicture } from "./quorum-picture.js";

interface Quorums {
  readonly read: Signal<number>;
  readonly write: Signal<number>;
  readonly durability: Signal<Durability>;
}

/** @returns whether a bucket was created */
export async function createBucket(list: BucketList): Promise<boolean> {
  const defaultChoice = list.choices.find(({ isDefault }) => isDefault);
  const name = signal("");
  const versioned = signal(false);
  const quorums: Quorums = {
    read: signal(defaultChoice?.readQuorum ?? 1),
    write: signal(defaultChoice?.writeQuorum ?? 1),
    durability: signal<Durability>("fsync"),
  };
  const created = await formDialog({
    title: "Create a bucket",
    action: "Create bucket",
    isWide: true,
    build: () => [
      textField({
        label: "Name",
        value: name,
        hint: "3 to 63 lower-case letters, digits, dashes and dots.",
        input: { required: true, maxlength: 63 },
      }),
      checkbox({ label: "Keep older versions of files", value: versioned }),
      h("details", {}, h("summary", {}, "Quorums and durability"), quorumChooser(list, quorums)),
    ],
    submit: () =>
      api.createBucket({
        name: name(),
        versioned: versioned(),
        readQuorum: quorums.read(),
        writeQuorum: quorums.write(),
        durability: quorums.durability(),
      }),
  });
  if (created) toast("good", `Created bucket ${created.name}`);
  return created !== undefined;
}

function quorumChooser({ replicas, choices }: BucketList, { read, write, durability }: Quorums): HTMLElement {
  const numbers = Array.from({ length: replicas }, (_, index) => ({ value: index + 1, label: index + 1 }));
  const meaning = (): HTMLElement => {
    if (read() + write() <= replicas) return noOverlapNote(replicas, read(), write());
    const choice = choices.find(
      (candidate) =>
        candidate.readQuorum === read() && candidate.writeQuorum === write() && candidate.durability === durability(),
    );
    return choiceMeaning({ replicas, read: read(), write: write(), choice });
  };
  return h(
    "div",
    { class: "stack chooser" },
    h("p", { class: "muted" }, "The defaults suit most buckets. They cannot be changed later."),
    fieldRow(
      segmented({ label: "R: answers for a read", labelled: true, value: read, choices: numbers }),
      segmented({ label: "W: copies for a write", labelled: true, value: write, choices: numbers }),
      segmented({
        label: "A copy counts once it is",
        labelled: true,
        value: durability,
        choices: [
          { value: "fsync", label: "on disk" },
          { value: "memory", label: "in memory" },
        ],
      }),
    ),
    h(
      "div",
      { class: "stack chosen", role: "status", "aria-label": "What this choice means" },
      slot(() => quorumPicture({ replicas, read: read(), write: write() })),
      slot(meaning),
    ),
  );
}

function noOverlapNote(replicas: number, read: number, write: number): HTMLElement {
  return note(
    "error",
    `R + W must be greater than N: with R ${read} and W ${write} of ${replicas}, a read could miss the newest write, `,
    "because it might ask only replicas that the write never reached. ",
    `Raise R to ${replicas - write + 1} or W to ${replicas - read + 1}.`,
  );
}
