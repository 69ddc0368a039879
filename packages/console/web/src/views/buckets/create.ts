/** The form that creates a bucket: its name, R, W and durability, with an explanation of the choice. */
import { computed, signal } from "alien-signals";
import type { BucketList, Durability, QuorumChoice } from "../../../../src/api/index.js";
import { api, describeError } from "../../api.js";
import { slot } from "../../ui/dynamic.js";
import { h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import type { Loaded } from "../../ui/loaded.js";
import { untracked } from "../../ui/scope.js";
import { segmented } from "../../ui/segmented.js";
import { shape } from "../../ui/state.js";
import { toast } from "../../ui/toast.js";
import { choiceMeaning } from "./meaning.js";
import { quorumPicture } from "./quorum-picture.js";

// The cluster checks the remaining rules, such as no two dots in a row.
const namePattern = /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;

export function createPanel(list: Loaded<BucketList>): HTMLElement {
  const replicas = computed(() => list.value()?.replicas ?? 0);
  return h(
    "section",
    { class: "panel", "aria-labelledby": "create" },
    h("header", {}, h("h2", { id: "create" }, "Create a bucket")),
    slot(() => (replicas() === 0 ? h("p", { class: "muted" }, "Loading the choices …") : form(list, replicas()))),
  );
}

function form(list: Loaded<BucketList>, replicas: number): HTMLElement {
  const choices = list.value()?.choices ?? [];
  const usual = choices.find(({ isDefault }) => isDefault);
  const majority = Math.floor(replicas / 2) + 1;
  const read = signal(usual?.readQuorum ?? majority);
  const write = signal(usual?.writeQuorum ?? majority);
  const durability = signal<Durability>(usual?.durability ?? "fsync");
  const fault = signal("");
  const numbers = Array.from({ length: replicas }, (_, index) => index + 1);
  const overlaps = computed(() => read() + write() > replicas);
  const name = h("input", {
    type: "text",
    id: "bucket-name",
    autocomplete: "off",
    spellcheck: "false",
    autocapitalize: "none",
    maxlength: 63,
    required: true,
    "aria-describedby": "bucket-hint bucket-fault",
    "aria-invalid": () => fault() !== "",
    oninput: () => fault(""),
  });

  const create = async (): Promise<void> => {
    if (!namePattern.test(name.value)) {
      fault("Use 3 to 63 characters: a-z, 0-9 and, except at the ends, - and .");
      name.focus();
      return;
    }
    if (!untracked(overlaps)) return;
    try {
      const request = {
        name: name.value,
        readQuorum: untracked(read),
        writeQuorum: untracked(write),
        durability: untracked(durability),
      };
      const made = await api.createBucket(request);
      toast("good", `Created bucket ${made.name}`);
      name.value = "";
      list.load();
    } catch (error) {
      fault(describeError(error));
    }
  };

  return h(
    "form",
    {
      class: "chooser",
      novalidate: true,
      onsubmit: (event) => {
        event.preventDefault();
        void create();
      },
    },
    h(
      "div",
      { class: "stack" },
      h(
        "div",
        { class: "field" },
        h("label", { for: "bucket-name" }, "Name"),
        name,
        h("p", { class: "hint", id: "bucket-hint" }, "3 to 63 characters: a-z, 0-9 and, except at the ends, - and ."),
        h("p", { class: "fault", id: "bucket-fault", role: "alert" }, () => fault()),
      ),
      presets(replicas, (r, w) => {
        read(r);
        write(w);
      }),
      segmented({
        label: "R: replicas that must answer a read",
        labelled: true,
        value: read,
        choices: numbers.map((value) => ({ value, label: value })),
      }),
      segmented({
        label: "W: replicas that must acknowledge a write",
        labelled: true,
        value: write,
        choices: numbers.map((value) => ({ value, label: value })),
      }),
      segmented({
        label: "A write is acknowledged once these replicas have it",
        labelled: true,
        value: durability,
        choices: [
          { value: "fsync", label: "on disk" },
          { value: "memory", label: "in memory" },
        ],
      }),
      h(
        "button",
        {
          type: "submit",
          class: "button primary create",
          "aria-disabled": () => (overlaps() ? undefined : "true"),
        },
        icon("plus"),
        "Create bucket",
      ),
    ),
    h(
      "div",
      { class: "stack chosen", role: "status", "aria-label": "What this choice means" },
      slot(() => quorumPicture({ replicas, read: read(), write: write() })),
      slot(() => {
        const found = choices.find(
          (choice: QuorumChoice) =>
            choice.readQuorum === read() && choice.writeQuorum === write() && choice.durability === durability(),
        );
        return overlaps()
          ? choiceMeaning({ replicas, read: read(), write: write(), found })
          : noOverlap(replicas, read(), write());
      }),
    ),
  );
}

/** Buttons for common choices of R and W. */
function presets(replicas: number, choose: (read: number, write: number) => void): HTMLElement {
  const majority = Math.floor(replicas / 2) + 1;
  const offered: readonly (readonly [string, number, number])[] = [
    ["Majorities", majority, majority],
    ["Cheapest reads", 1, replicas],
    ["Cheaper reads", Math.max(1, majority - 1), Math.min(replicas, replicas + 2 - majority)],
  ];
  const distinct = offered.filter(
    ([, r, w], index) => offered.findIndex(([, r2, w2]) => r2 === r && w2 === w) === index,
  );
  return h(
    "div",
    { class: "row", role: "group", "aria-label": "Starting points" },
    distinct.map(([label, r, w]) =>
      h("button", { type: "button", class: "button", onclick: () => choose(r, w) }, `${label}: R ${r}, W ${w}`),
    ),
  );
}

function noOverlap(replicas: number, read: number, write: number): HTMLElement {
  return h(
    "p",
    { class: "note tone-error" },
    shape("error"),
    h(
      "span",
      {},
      `R + W must be greater than N: with R ${read} and W ${write} of ${replicas}, a read could miss the newest write, because it might ask only replicas that the write ` +
        `never reached. Raise R to ${replicas - write + 1} or W to ${replicas - read + 1}.`,
    ),
  );
}
