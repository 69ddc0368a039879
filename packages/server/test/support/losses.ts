import type { FileLoss } from "@quorumfs/client";

/** Whether an entry of `quorumfs recover report` is about this file: by its name, or by a range of names. */
export function covers({ name: from, range }: FileLoss, name: string): boolean {
  if (!range) return name === from;
  return name >= from && (range.to === undefined ? name.startsWith(`${from.split("/")[0]}/`) : name <= range.to);
}
