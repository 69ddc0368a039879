/**
 * Files: the buckets, a folder, or one file, depending on the URL: `#/files`, `#/files/BUCKET/FOLDER/`,
 * `#/files/BUCKET/PATH`. A path that ends with a slash is a folder, unless `?file` follows (`isFile`). In a versioned
 * bucket, `?deleted` or `?at=TIME` shows a folder's deleted files, or its files at that time (`past`).
 */
import { route } from "../router.js";
import { keyed } from "../ui/dynamic.js";
import { h } from "../ui/h.js";
import { bucketChoice } from "./files/bucket-choice.js";
import { filePage } from "./files/file-page.js";
import { folderPage } from "./files/folder.js";
import { withSnapshotNote } from "./files/in-snapshot.js";

export function filesView(): HTMLElement {
  return h(
    "div",
    { class: "view" },
    keyed(
      () => route(),
      ({ view, segments, isFile, past }) => {
        if (view !== "files") return undefined;
        const [bucket, ...path] = segments;
        if (bucket === undefined || bucket === "") return bucketChoice();
        return withSnapshotNote(bucket, () =>
          path.length === 0 || (path.at(-1) === "" && !isFile)
            ? folderPage({ bucket, prefix: path.join("/"), past })
            : filePage({ bucket, path: path.join("/") }),
        );
      },
    ),
  );
}
