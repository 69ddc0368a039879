/**
 * Shows an image, a PDF file, a video, a sound, or the beginning of a text. The content is untrusted, so it is never
 * parsed as HTML: text is set as text, and an image gets a data URL, which has no access to the console even if opened
 * in its own tab. The others come from the server, with a type that is no page's.
 */
import { signal } from "alien-signals";
import type { FileStat } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { formatBytes } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { onCleanup } from "../../ui/scope.js";
import { displayName } from "../../ui/display-name.js";

const textBytesMax = 128 * 1024;
const imageBytesMax = 20 * 2 ** 20;
const vagueType = /^$|\/(octet-stream|x-www-form-urlencoded)$/;
const imageName = /\.(png|jpe?g|gif|webp|avif|bmp|ico|svg)$/i;

export function previewPanel(stat: FileStat): HTMLElement {
  const { previewType, file } = stat;
  const isStreamed = previewType !== null && file.size > 0;
  return h(
    "section",
    { class: "panel preview", "aria-labelledby": "preview" },
    h("header", {}, h("h2", { id: "preview" }, "Preview")),
    isStreamed ? streamedPreview(stat, previewType) : loadedPreview(stat),
  );
}

/** The browser fetches the ranges that it needs, so the size does not matter. */
function streamedPreview({ bucket, file: { path } }: FileStat, type: string): Child {
  const [src, title] = [api.previewUrl({ bucket, path }), `Preview of ${displayName(path)}`];
  if (type === "application/pdf") {
    return navigator.pdfViewerEnabled ? h("iframe", { src, title }) : remark("This browser cannot show PDF files.");
  }
  const hasFailed = signal(false);
  const attributes = { src, controls: true, preload: "metadata", "aria-label": title, onerror: () => hasFailed(true) };
  const player = h(type.startsWith("video/") ? "video" : "audio", attributes);
  // A player that has left the page would keep one of the browser's six connections.
  onCleanup(() => {
    player.removeAttribute("src");
    player.load();
  });
  return slot(() => (hasFailed() ? remark("This browser cannot play the file.") : player));
}

function loadedPreview(stat: FileStat): Child {
  const preview = loadable((abort) => previewOf(stat, abort));
  preview.load();
  return [
    errorNote(preview.errorText),
    slot(() => preview.value() ?? (preview.errorText() === "" ? remark("Loading …") : undefined)),
  ];
}

/** The stored type decides. The name counts only where that says nothing, as many S3 clients' defaults do. */
function imageTypeOf({ file: { path }, attributes }: FileStat): string | undefined {
  const stored = attributes["content-type"]?.split(";")[0]?.trim().toLowerCase() ?? "";
  const isImage = stored.startsWith("image/");
  if (!isImage && !(vagueType.test(stored) && imageName.test(path))) return undefined;
  // Browsers recognize all formats but SVG by their content.
  return (isImage ? stored === "image/svg+xml" : /svg$/i.test(path)) ? "image/svg+xml" : "image/png";
}

async function previewOf(stat: FileStat, abort: AbortSignal): Promise<HTMLElement> {
  const {
    bucket,
    file: { path, size },
  } = stat;
  const type = imageTypeOf(stat);
  if (size === 0) return remark("This file is empty.");
  if (type === undefined) return textPreview(await api.readFirstBytes({ bucket, path }, textBytesMax, abort), size);
  if (size > imageBytesMax) return remark(`Images above ${formatBytes(imageBytesMax)} have no preview.`);
  return imagePreview(new Blob([await api.readFirstBytes({ bucket, path }, imageBytesMax, abort)], { type }), path);
}

function textPreview(bytes: ArrayBuffer, size: number): HTMLElement {
  const isTruncated = bytes.byteLength < size;
  // Decode as a stream, so that a multi-byte character cut off at the end is dropped.
  const text = new TextDecoder().decode(bytes, { stream: isTruncated });
  const invalidCount = text.split("\ufffd").length - 1;
  if (text.includes("\0") || invalidCount > text.length / 10) return remark("This kind of file has no preview.");
  return h(
    "div",
    { class: "stack" },
    h("pre", { tabindex: 0, role: "group", "aria-label": "Content" }, text),
    isTruncated && remark(`The first ${formatBytes(bytes.byteLength)} of ${formatBytes(size)}.`),
  );
}

async function imagePreview(content: Blob, path: string): Promise<HTMLElement> {
  const reader = new FileReader();
  reader.readAsDataURL(content);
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
