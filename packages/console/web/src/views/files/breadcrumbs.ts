/** The breadcrumb trail. */
import type { FileName } from "../../api.js";
import { linkTo, linkToFolder } from "../../router.js";
import { h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { displayName } from "../../ui/display-name.js";
import type { Folder } from "./listing.js";

/**
 * Splits a path into folders, with their slashes, and possibly a final file. A folder can be just a slash, as in
 * `a//b`.
 */
function partsOf(path: string): readonly string[] {
  return path.match(/[^/]*\/|[^/]+$/gu) ?? [];
}

export function breadcrumbs({ bucket, path, past }: FileName & Pick<Folder, "past">): HTMLElement {
  const parts = partsOf(path);
  const steps = [
    { text: "Files", href: linkTo("files") },
    { text: bucket, href: linkToFolder({ bucket, prefix: "", past }) },
    ...parts.map((part, index) => {
      const folder = parts.slice(0, index + 1).join("");
      const text = part === "/" ? part : displayName(part.replace(/\/$/, ""));
      return { text, href: linkToFolder({ bucket, prefix: folder, past }) };
    }),
  ];
  return h(
    "nav",
    { "aria-label": "Location" },
    h(
      "ol",
      { class: "trail" },
      steps.map(({ text, href }, index) =>
        h(
          "li",
          {},
          index > 0 && icon("chevron"),
          index === steps.length - 1 ? h("span", { "aria-current": "page" }, text) : h("a", { href }, text),
        ),
      ),
    ),
  );
}
