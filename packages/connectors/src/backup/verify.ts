/** Reads and checks everything that snapshots need. Data that several snapshots share is read once, unless damaged. */
import { countText, gapText, invalidArgument, noop, QuorumError } from "@quorumfs/core";
import { digestOf, iteratedSource } from "@quorumfs/platform";
import { openKeys } from "./access-keys.js";
import { isWholePack, readContents } from "./content.js";
import { liveNotes, type Page } from "./format.js";
import { rethrowUnlessCorrupt, packName, Repository, type SnapshotName } from "./repository.js";
import { type BackupRun, countSkipped } from "./run.js";
import { ContentKey, keyRefusal } from "./sealed-content.js";

export interface Damage {
  readonly snapshot: string;
  /** `BUCKET/PATH` of a file that cannot be restored. Absent if the damage is to a snapshot or a pack. */
  readonly name?: string;
  /** Set if a whole index page is lost: it covered the files from `name` to this one. */
  readonly lastName?: string;
  readonly message: string;
}

interface Finding {
  readonly damage: readonly Omit<Damage, "snapshot">[];
  /** How many files it costs. */
  readonly files: number;
}

export interface VerifyOptions {
  /** Default: all. */
  readonly snapshot: string | undefined;
  /** If given, it must be the key of the newest snapshot that has encrypted access keys or content. */
  readonly secretsKey: Uint8Array | undefined;
  readonly onDamage: (damage: Damage) => Promise<void>;
}

export interface VerifyResult {
  readonly snapshots: number;
  /** A file counts once for each snapshot that has it, here and in `damagedFiles`. */
  readonly files: number;
  readonly damagedFiles: number;
  readonly readBytes: number;
}

/** Writes nothing, and needs no cluster. */
export async function verifySnapshots(run: BackupRun, options: VerifyOptions): Promise<VerifyResult> {
  const repository = await Repository.open(run.backend);
  const names = options.snapshot ? [await repository.findSnapshot(options.snapshot)] : await repository.snapshots();
  if (names.length === 0) throw new QuorumError({ code: "not_found", message: "the backup has no snapshot yet" });
  // Ids of the packs and pages that are intact.
  const intactIds = new Set<string>();
  let { secretsKey } = options;
  let damagedFiles = 0;
  let readBytes = 0;

  async function damageOf(bucket: string, page: Page): Promise<Finding> {
    const entries = await repository.readPage(page).catch(rethrowUnlessCorrupt);
    if (entries instanceof QuorumError) {
      countSkipped(run, page.bytes, page.files);
      const range = { name: `${bucket}/${page.first}`, lastName: `${bucket}/${page.last}` };
      return { damage: [{ ...range, message: entries.message }], files: page.files };
    }
    const sealed = entries.find((entry) => entry.sealed);
    if (secretsKey && sealed) {
      if (keyRefusal(sealed, new ContentKey(secretsKey)))
        throw invalidArgument("--secrets-key is not the key that the snapshot was created with");
      secretsKey = undefined;
    }
    const unchecked = entries.filter(({ content, size }) => {
      const isChecked = content.every(({ pack }) => intactIds.has(pack));
      if (isChecked) countSkipped(run, size);
      return !isChecked;
    });
    const fileDamage: Omit<Damage, "snapshot">[] = [];
    const packMessages = new Set<string>();
    await readContents(run, unchecked, {
      async onPack(id, bytes) {
        readBytes += bytes?.length ?? 0;
        if (bytes && (await digestOf(iteratedSource([bytes]), { size: bytes.length })) === id) intactIds.add(id);
        else packMessages.add(`${packName(id)} is ${bytes ? "damaged" : "missing"}`);
      },
      async act(entry, content) {
        const { path, versionId } = entry;
        const isHashed = isWholePack(entry) && entry.content.every(({ pack }) => intactIds.has(pack));
        try {
          await (isHashed ? content.unhashed : content).writeTo(noop);
        } catch (thrown) {
          const versionPrefix = versionId === undefined ? "" : `version ${versionId}: `;
          fileDamage.push({ name: `${bucket}/${path}`, message: versionPrefix + rethrowUnlessCorrupt(thrown).message });
        }
      },
    });
    return { damage: [...[...packMessages].map((message) => ({ message })), ...fileDamage], files: fileDamage.length };
  }

  async function* damageIn(name: SnapshotName): AsyncGenerator<Finding> {
    const snapshot = await repository.readSnapshot(name).catch(rethrowUnlessCorrupt);
    if (snapshot instanceof QuorumError) {
      yield { damage: [{ message: snapshot.message }], files: 0 };
      return;
    }
    const gaps = snapshot.buckets.flatMap((bucket) =>
      (bucket.gaps ?? []).map((gap) => `${gapText(gap)} of bucket ${bucket.name}`),
    );
    for (const gap of gaps) run.reporter.note(`snapshot ${name.id} may lack ${gap}, which the cluster had lost`);
    if (snapshot.unreadable > gaps.length) {
      const files = countText(snapshot.unreadable - gaps.length, "file");
      run.reporter.note(`snapshot ${name.id} lacks ${files}, or their tags, that could not be saved`);
    }
    for (const note of liveNotes(snapshot.buckets)) run.reporter.note(`snapshot ${name.id}: ${note}`);
    if (secretsKey && snapshot.keys?.secrets === "encrypted") {
      openKeys(snapshot.keys, secretsKey);
      secretsKey = undefined;
    }
    for (const { name: bucket, pages } of snapshot.buckets) {
      for (const page of pages) {
        run.call.signal.throwIfAborted();
        if (intactIds.has(page.id)) {
          countSkipped(run, page.bytes, page.files);
          continue;
        }
        const finding = await damageOf(bucket, page);
        if (finding.damage.length === 0) intactIds.add(page.id);
        else yield finding;
      }
    }
  }

  for (const name of names) {
    for await (const { damage, files } of damageIn(name)) {
      if (await repository.isPruned(name.id)) {
        run.reporter.note(`snapshot ${name.id} was pruned meanwhile`);
        break;
      }
      damagedFiles += files;
      for (const one of damage) await options.onDamage({ snapshot: name.id, ...one });
    }
  }
  if (secretsKey) run.reporter.note("no snapshot has encrypted secrets, so --secrets-key was not checked");
  return { snapshots: names.length, files: run.progress.files, damagedFiles, readBytes };
}
