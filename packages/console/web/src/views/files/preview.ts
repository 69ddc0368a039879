/**
 * Shows an image, or the beginning of a text. The content is untrusted, so it is never parsed as HTML: text is set as
 * text, and an image gets a data URL, which has no access to the console even if opened in its own tab.
 */
import type { FileStat } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { formatBytes } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { displayName } from "../../ui/display-name.js";

const textBytesMax = 128 * 1024;
const imageBytesMax = 20 * 2 ** 20;
const imageName = /\.(png|jpe?g|gif|webp|avif|bmp|ico|svg)$/i;

export function previewPanel(stat: FileStat): HTMLElement {
  const preview = loadable((abort) => previewOf(stat, abort));
  preview.load();
  return h(
    "section",
    { class: "panel preview", "aria-labelledby": "preview" },
    h("header", {}, h("h2", { id: "preview" }, "Preview")),
    errorNote(preview.errorText),
    slot(() => preview.value() ?? (preview.errorText() === "" ? remark("Loading …") : undefined)),
  );
}

async function previewOf({ bucket, file: { path, size } }: FileStat, abort: AbortSignal): Promise<HTMLElement> {
  if (size === 0) return remark("This file is empty.");
  if (!imageName.test(path)) return textPreview(await api.readFirstBytes({ bucket, path }, textBytesMax, abort), size);
  if (size > imageBytesMax) return remark(`Images above ${formatBytes(imageBytesMax)} have no preview.`);
  return imagePreview(await api.readFirstBytes({ bucket, path }, imageBytesMax, abort), path);
}

function textPreview(bytes: ArrayBuffer, size: number): HTMLElement {
  const isTruncated = bytes.byteLength < size;
  // Decode as a stream, so that a multi-byte character cut off at the end is dropped.
  const text = new TextDecoder().decode(bytes, { stream: isTruncated });
  const invalidCount = text.split("\ufffd").length - 1;
  if (text.includes("\0") || invalidCount > text.length / 10) return remark("This file is neither text nor an image.");
  return h(
    "div",
    { class: "stack" },
    h("pre", { tabindex: 0, role: "group", "aria-label": "Content" }, text),
    isTruncated && remark(`The first ${formatBytes(bytes.byteLength)} of ${formatBytes(size)}.`),
  );
}

async function imagePreview(bytes: ArrayBuffer, path: string): Promise<HTMLElement> {
  // Browsers recognize all formats but SVG by their content.
  const reader = new FileReader();
  reader.readAsDataURL(new Blob([bytes], { type: /svg$/i.test(path) ? "image/svg+xml" : "image/png" }));
  await new Promise((resolve) => reader.addEventListener("loadend", resolve));
  const image = h("img", {
    src: typeof reader.result === "string" && reader.result,
    alt: `Preview of ${displayName(path)}`,
  });
  return image.decode().then(
    () => image,
    () => remark("This browser cannot show the image."),
  );
}

function remark(text: string): HTMLElement {
  return h("p", { class: "muted" }, text);
}
