/** What a key may do, and whether it works. */
import type { KeyView } from "../../../../src/api/index.js";
import { type Child, h } from "../../ui/h.js";
import { stateBadge, type Tone } from "../../ui/state.js";
import { ruleList } from "./rules.js";

const tones: Readonly<Record<KeyView["state"], Tone>> = {
  active: "good",
  disabled: "info",
  expired: "warning",
  revoked: "error",
  refused: "warning",
};

export function stateCell({ state, refusal }: KeyView): Child {
  return [
    stateBadge({ tone: tones[state], word: state }),
    refusal && h("div", { class: "muted small break" }, refusal),
  ];
}

export function rightsCell(key: KeyView): Child {
  const mapped = Object.entries(key.trust?.groupByClaim ?? {}).map(([claim, group]) => `${group} for ${claim}`);
  return ruleList(key.rules, { ...key, groups: [...key.groups, ...mapped] });
}
