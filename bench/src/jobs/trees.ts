/** The local files that the jobs work on. */
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { seededDraw } from "@quorumfs/workload-generator";

export const trees = ["small", "photos", "large"] as const;

export interface Sizes {
  readonly files: number;
  readonly photos: number;
  readonly largeMib: number;
  readonly seed: number;
}

const filesPerFolder = 20;

/** `small` is like a source tree, with a median of 3 KB. `photos` have 150 KB to 4 MB. `large` is one file. */
export async function makeTrees(directory: string, { files, photos, largeMib, seed }: Sizes): Promise<void> {
  const draw = seededDraw(seed);
  const between = (least: number, most: number, share: number) => Math.round(least * (most / least) ** share);
  for (const tree of trees) mkdirSync(join(directory, tree));
  for (let file = 0; file < files; file += 1) {
    const folder = Math.floor(file / filesPerFolder);
    const path = join(directory, `small/${Math.floor(folder / filesPerFolder)}/${folder % filesPerFolder}`);
    mkdirSync(path, { recursive: true });
    // The mean of two draws makes the extremes rare.
    const bytes = between(100, 100_000, (draw() + draw()) / 2);
    writeFileSync(join(path, `${file}.dat`), randomBytes(bytes));
  }
  for (let photo = 0; photo < photos; photo += 1)
    writeFileSync(join(directory, `photos/${photo}.jpg`), randomBytes(between(150_000, 4_000_000, draw())));
  await writeFile(join(directory, "large/image"), mebibytes(largeMib));
}

function* mebibytes(count: number): Generator<Uint8Array> {
  for (let made = 0; made < count; made += 1) yield randomBytes(2 ** 20);
}
