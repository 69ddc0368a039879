/** States and severities always have a shape and a word; colour only reinforces them. */
import type { ConditionLevel, NodeState, Severity } from "../../../src/api/index.js";
import { type Child, h, svg } from "./h.js";

export type Tone = "good" | "info" | "warning" | "error";

export interface StateStyle {
  readonly tone: Tone;
  readonly word: string;
}

const nodeStateStyles: Readonly<Record<NodeState, StateStyle>> = {
  up: { tone: "good", word: "up" },
  suspect: { tone: "warning", word: "suspect" },
  waiting: { tone: "error", word: "waiting" },
  down: { tone: "error", word: "down" },
};

export function nodeStateStyle(state: NodeState): StateStyle {
  return nodeStateStyles[state];
}

/** A disc for good, a ring for information, a triangle for a warning, a cross for an error. */
export function toneIcon(tone: Tone): SVGSVGElement {
  const box = svg("svg", { viewBox: "0 0 12 12", width: 12, height: 12, "aria-hidden": "true", class: `tone-${tone}` });
  box.append(shapeOf(tone));
  return box;
}

function shapeOf(tone: Tone): SVGElement {
  switch (tone) {
    case "good":
      return svg("circle", { class: "shape", cx: 6, cy: 6, r: 4 });
    case "info":
      return svg("circle", { class: "shape open", cx: 6, cy: 6, r: 4 });
    case "warning":
      return svg("path", { class: "shape", d: "M6 2 11 10.5H1z" });
    case "error":
      return svg("path", { class: "shape open", d: "M2.5 2.5l7 7M9.5 2.5l-7 7" });
  }
}

export function stateBadge(style: StateStyle): HTMLSpanElement {
  return h("span", { class: `state tone-${style.tone}` }, toneIcon(style.tone), style.word);
}

export function note(tone: Tone, ...text: readonly Child[]): HTMLElement {
  return h("p", { class: `note tone-${tone}` }, toneIcon(tone), h("span", {}, text));
}

const severityTones: Readonly<Record<Severity, Tone>> = { info: "info", warning: "warning", error: "error" };

export function severityTone(severity: Severity): Tone {
  return severityTones[severity];
}

const levelTones: Readonly<Record<ConditionLevel, Tone>> = {
  good: "good",
  info: "info",
  warning: "warning",
  error: "error",
};

export function levelTone(level: ConditionLevel): Tone {
  return levelTones[level];
}
