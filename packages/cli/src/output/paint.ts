import { styleText } from "node:util";

export type Style = "bold" | "dim" | "red" | "yellow" | "green" | "inverse";

/** Adds colours to text, or leaves it as it is. */
export type Paint = (style: Style | undefined, text: string) => string;

export function paintWith(hasColours: boolean): Paint {
  if (!hasColours) return (_style, text) => text;
  return (style, text) =>
    style === undefined || text === "" ? text : styleText(style, text, { validateStream: false });
}
