/**
 * The names in a ZIP file. A bucket allows paths that a disk cannot hold: those that lead out of the folder in which the
 * archive is unpacked, and a file beside a folder of the same name.
 */
import type { ChangedName } from "../api/index.js";

interface OpenFolder {
  /** In the bucket and in the archive, each relative to the selection. They are empty, or end with a slash. */
  readonly path: string;
  readonly name: string;
  /** The names in it so far. */
  readonly taken: Set<string>;
}

// Some programs drop control characters, which would turn `.\n.` into `..`. For others, a backslash is a slash.
const unsafePattern = /^\.\.?$|[\u0000-\u001f\\]/g;
const drivePattern = /(?<=^[A-Za-z]):/;

/** Takes the files in the order of a listing, in which those of one folder follow each other. */
export class ArchiveNames {
  readonly #onChange: ((change: ChangedName) => void) | undefined;
  readonly #top: OpenFolder = { path: "", name: "", taken: new Set() };
  /** The folders that lead to the last file. */
  #open: readonly OpenFolder[] = [];

  /** @param onChange is called once for a folder, and not for each file in it */
  constructor(onChange?: (change: ChangedName) => void) {
    this.#onChange = onChange;
  }

  /** @returns a name that ends with a slash for an empty file that stands for a folder */
  nameOf(path: string, size: number): string {
    const segments = path.split("/");
    let folder = this.#top;
    this.#open = segments.slice(0, -1).map((segment, depth) => {
      const open = this.#open[depth];
      folder =
        open?.path === `${folder.path}${segment}/` ? open : { ...this.#add(folder, segment, "/"), taken: new Set() };
      return folder;
    });
    return path.endsWith("/") && size === 0 ? folder.name : this.#add(folder, path.slice(folder.path.length), "").name;
  }

  #add(parent: OpenFolder, segment: string, end: "/" | ""): ChangedName {
    const safe = safeName(segment, { isAtTop: parent === this.#top });
    let unused = safe;
    for (let count = 2; parent.taken.has(unused); count += 1) unused = `${safe} (${count})`;
    parent.taken.add(unused);
    const entry = { path: parent.path + segment + end, name: parent.name + unused + end };
    if (unused !== segment) this.#onChange?.(entry);
    return entry;
  }
}

function safeName(segment: string, { isAtTop }: { readonly isAtTop: boolean }): string {
  if (segment === "") return percentEncoded("/");
  const name = segment.replace(unsafePattern, percentEncoded);
  return isAtTop ? name.replace(drivePattern, percentEncoded) : name;
}

function percentEncoded(text: string): string {
  return Buffer.from(text).toString("hex").toUpperCase().replace(/../g, "%$&");
}
