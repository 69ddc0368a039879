/** The page's icons: strokes in a 20×20 box, in the current text colour. */
import { svg } from "./h.js";

const strokes = {
  overview: "M3 16V9m4.7 7V4m4.6 12v-5m4.7 5V7",
  layout: "M3 3h6v6H3zM11 3h6v6h-6zM3 11h6v6H3zM11 11h6v6h-6z",
  nodes: "M3 3.5h14v5.5H3zM3 11h14v5.5H3zM6 6.25h.01M6 13.75h.01",
  files: "M3 16V4h5l2 2.5h7V16z",
  buckets: "M3.5 5.5c0-3 13-3 13 0s-13 3-13 0l1.5 10c.2 2 9.8 2 10 0l1.5-10",
  workload: "M10 16.5a6.5 6.5 0 1 1 6.3-5M10 10l4.5-4",
  events: "M4 5h.01M4 10h.01M4 15h.01M8 5h8M8 10h8M8 15h8",
  keys: "M6.5 10.2a3.3 3.3 0 1 1 0 6.6 3.3 3.3 0 0 1 0-6.6M9 11l7.5-7.5M14 6l2.5 2.5",
  audit: "M10 2.5l6 2v5c0 4-2.5 6.5-6 8-3.5-1.5-6-4-6-8v-5zM7.5 10l2 2 3.2-4",
  account: "M10 3a3.2 3.2 0 1 1 0 6.4A3.2 3.2 0 0 1 10 3M3.5 17c.5-6.5 12.5-6.5 13 0",
  more: "M4.5 10h.5M9.75 10h.5M15 10h.5",
  edit: "M4 16l.7-3.3 8.6-8.6 2.6 2.6-8.6 8.6zM11.5 6l2.5 2.5",
  link: "M8.5 11.5l3-3M9 6l1.5-1.5a3.5 3.5 0 0 1 5 5L14 11M11 14l-1.5 1.5a3.5 3.5 0 0 1-5-5L6 9",
  restore: "M4 4v4h4M4.3 8A6 6 0 1 1 4.5 12.5",
  sun: "M10 6.5a3.5 3.5 0 1 1 0 7 3.5 3.5 0 0 1 0-7M10 1.5v2M10 16.5v2M1.5 10h2M16.5 10h2M4 4l1.4 1.4M14.6 14.6L16 16M4 16l1.4-1.4M14.6 5.4L16 4",
  moon: "M16.5 12A7 7 0 0 1 8 3.5 7 7 0 1 0 16.5 12z",
  auto: "M10 3a7 7 0 1 1 0 14 7 7 0 0 1 0-14v14",
  folder: "M3 15.5v-11h5l1.7 2h7.3v9z",
  file: "M5 2.5h6.5L15 6v11.5H5zM11.5 2.5V6H15",
  upload: "M10 13V4M6 7.5L10 3.5l4 4M4 16.5h12",
  download: "M10 4v9M6 9.5l4 4 4-4M4 16.5h12",
  trash: "M4 5.5h12M8 5.5V3.5h4v2M5.5 5.5l.8 11h7.4l.8-11M8.5 8.5v5M11.5 8.5v5",
  close: "M5 5l10 10M15 5L5 15",
  plus: "M10 4v12M4 10h12",
  chevron: "M8 5l5 5-5 5",
  vote: "M4 10.5l4 4 8-9",
  stop: "M5.5 5.5h9v9h-9z",
  play: "M6 4l10 6-10 6z",
  back: "M12 5l-5 5 5 5",
} as const;

export type IconName = keyof typeof strokes;

/** Hidden from screen readers: the text beside it, or the button's label, says what it means. */
export function icon(name: IconName): SVGSVGElement {
  return svg(
    "svg",
    { class: "icon", viewBox: "0 0 20 20", width: 20, height: 20, "aria-hidden": "true", focusable: "false" },
    svg("path", { d: strokes[name] }),
  );
}
