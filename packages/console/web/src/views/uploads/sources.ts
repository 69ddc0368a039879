/** Where uploads come from: files and folders that are dropped on the page or chosen in a dialog. */
import { signal } from "alien-signals";
import { describeError } from "../../api.js";
import { button } from "../../ui/button.js";
import { formatCount } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { listen } from "../../ui/listen.js";
import { untracked } from "../../ui/scope.js";
import { displayName } from "../../ui/display-name.js";
import { toast } from "../../ui/toast.js";
import type { Folder } from "../files/listing.js";
import { acceptsVersionLoss } from "../files/version-loss.js";
import { addUploads } from "./queue.js";

/** Limited, because the page keeps a handle for each file. */
const filesMax = 100_000;

interface LocalFile {
  /** Relative to the folder that it is uploaded into. That of an empty folder ends with a slash. */
  readonly path: string;
  readonly content: File;
}

export function uploadButtons(folder: Folder): Child {
  const picker = (webkitdirectory: boolean): HTMLInputElement => {
    const input = h("input", { type: "file", multiple: true, webkitdirectory, hidden: true });
    input.addEventListener("change", () => {
      void upload(
        folder,
        Array.from(input.files ?? [], (content) => ({ path: content.webkitRelativePath || content.name, content })),
      );
      input.value = "";
      if (webkitdirectory)
        toast("info", "The browser leaves out empty folders. To upload them too, drop the folder here.");
    });
    return input;
  };
  const [files, folders] = [picker(false), picker(true)];
  return [
    files,
    folders,
    button([icon("folder"), "Upload folder"], () => folders.click()),
    button([icon("upload"), "Upload files"], () => files.click(), { class: "button primary" }),
  ];
}

/**
 * The whole window accepts drops, because a near miss would make the browser navigate to the file. During a drag, an
 * overlay takes the pointer. A drop on anything else is lost if that element is removed just then, as a toast may be.
 */
export function dropTarget(folder: Folder): HTMLElement {
  const hovered = signal<EventTarget | null>(null);
  const hasFiles = ({ dataTransfer }: DragEvent): boolean => dataTransfer?.types.includes("Files") === true;
  listen("dragenter", (event) => {
    if (!hasFiles(event)) return;
    hovered(event.target);
    // Until the next dragover, this decides whether the element accepts a drop.
    event.preventDefault();
  });
  // Within the page, the pointer enters the next element before it leaves the last.
  listen("dragleave", ({ target }) => {
    if (target === untracked(hovered)) hovered(null);
  });
  // The pointer has no events during a drag. So the overlay cannot stay in the way if the end of one was missed.
  listen("pointermove", () => hovered(null));
  listen("dragover", (event) => {
    if (hasFiles(event)) event.preventDefault();
  });
  listen("drop", (event) => {
    hovered(null);
    if (!hasFiles(event)) return;
    event.preventDefault();
    // The items are only valid until this handler returns.
    const dropped = [...(event.dataTransfer?.items ?? [])].flatMap(
      (item) => item.webkitGetAsEntry() ?? item.getAsFile() ?? [],
    );
    void upload(folder, walk(dropped, ""));
  });
  return h(
    "div",
    { class: "drop-target", hidden: () => hovered() === null },
    h("p", { class: "break" }, icon("upload"), `Drop to upload into ${folder.bucket}/${displayName(folder.prefix)}`),
  );
}

async function upload(
  { bucket, prefix }: Folder,
  source: Iterable<LocalFile> | AsyncIterable<LocalFile>,
): Promise<void> {
  const files = [];
  try {
    for await (const { path, content } of source) {
      if (files.length === filesMax)
        throw new Error(`for more than ${formatCount(filesMax)} files, use quorumfs put -r`);
      files.push({ file: { bucket, path: prefix + path }, content });
    }
  } catch (error) {
    return toast("error", `Nothing was uploaded: ${describeError(error)}`);
  }
  if (files.length === 0) toast("info", "That folder has no files to upload.");
  else if (await acceptsVersionLoss({ bucket, paths: files.map(({ file }) => file.path), sparesCurrent: true }))
    addUploads(files);
}

async function* walk(entries: readonly (FileSystemEntry | File)[], prefix: string): AsyncGenerator<LocalFile> {
  for (const entry of entries) {
    const path = prefix + entry.name;
    if (entry instanceof File) yield { path, content: entry };
    else if (isFile(entry))
      yield { path, content: await new Promise<File>((resolve, reject) => entry.file(resolve, reject)) };
    else if (isDirectory(entry)) {
      // A reader returns about a hundred entries at a time.
      const reader = entry.createReader();
      const next = () => new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject));
      let batch = await next();
      // A folder without files exists only as an empty file with the folder's name, as in S3.
      if (batch.length === 0) yield { path: `${path}/`, content: new File([], entry.name) };
      for (; batch.length > 0; batch = await next()) yield* walk(batch, `${path}/`);
    }
  }
}

const isFile = (entry: FileSystemEntry): entry is FileSystemFileEntry => entry.isFile;
const isDirectory = (entry: FileSystemEntry): entry is FileSystemDirectoryEntry => entry.isDirectory;
