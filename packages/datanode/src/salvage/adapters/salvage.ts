/** `quorumfs salvage`: the files of stopped or broken DataNodes as plain files, without a cluster. */
import { existsSync, readdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { type CancelSignal, QuorumError, unlessThrown } from "@quorumfs/core";
import { localError, readKey } from "@quorumfs/platform";
import { Bucket } from "@quorumfs/proto";
import {
  type DamagedStore,
  hasDataKeys,
  type KeyRing,
  occasionally,
  filesOfEntries,
  readContentFile,
  readDamagedStore,
  readDataKeys,
  unsealed,
} from "@quorumfs/storage";
import { unprovenRecordsOf, unprovenTable } from "../../damage/unproven-records.js";
import { voteRowChecks } from "../../store/records/row-checks.js";
import { rowSearch } from "../../store/records/row-search.js";
import { type Finding, isLoss } from "../finding.js";
import { FoundChunks, type FoundSubdirectory } from "../found-chunks.js";
import { FoundRecords, type FoundStore } from "../found-records.js";
import { Salvager } from "../salvager.js";
import { findRemains } from "./find-remains.js";
import { OutputDirectory } from "./output-directory.js";

export type { Finding };

type DataKeys = KeyRing["keys"];

export interface SalvageOptions {
  /** Data directories, or any directories that hold some. Nothing in them is changed. */
  readonly directories: readonly string[];
  readonly metadataDirectories: readonly string[];
  /** New or empty. */
  readonly output: string;
  /** Files or commands with the operator's keys, as for `--encrypt-with`. */
  readonly keySources: readonly string[];
  /** Also writes the older versions. */
  readonly withVersions: boolean;
  readonly onFinding: (finding: Finding) => Promise<void>;
  readonly onProgress: (summary: SalvageSummary) => void;
  /** Called every few seconds while a large store is read, before the first file is written. */
  readonly onReading?: (progress: {
    readonly directory: string;
    readonly step: string;
    readonly percent: number;
  }) => void;
  readonly signal: CancelSignal;
}

export interface SalvageSummary {
  /** The files and versions that were written intact. */
  readonly files: number;
  readonly bytes: number;
  /** The findings which say that something is, or may be, missing or old. */
  readonly losses: number;
}

/**
 * @throws QuorumError `invalid_argument`, `not_found`: a directory is unusable; `permission_denied`: a key is missing or
 *   wrong; `resource_exhausted`: the output is full; `cancelled`
 */
export async function salvage(options: SalvageOptions): Promise<SalvageSummary> {
  const { withVersions, signal } = options;
  const remains = findRemains(options.directories, options.metadataDirectories);
  const findings = [...remains.findings];
  const operatorKeys: Uint8Array[] = [];
  for (const source of options.keySources) operatorKeys.push(await readKey(source));
  const keys = keysOf(remains.homes, operatorKeys, findings);
  const stampsBefore = remains.stores.map(stampOf);
  const unproven: FoundStore[] = [];
  const opened: DamagedStore[] = [];
  const failing = new Set<string>();
  try {
    const stores = remains.stores.flatMap((store): readonly FoundStore[] => {
      try {
        // Afterwards, the rows are read for the files, which have a report of their own.
        let { onReading } = options;
        const tables = readDamagedStore({
          ...store,
          keys: keys.get(store.home),
          rowChecks: voteRowChecks,
          search: rowSearch,
          onProgress: occasionally(
            (progress) => onReading?.({ directory: store.directory, ...progress }),
            () => performance.now(),
          ),
          onLateDamage: () => void failing.add(store.directory),
        });
        onReading = undefined;
        opened.push(tables);
        unproven.push(...doubtfulPartsOf(store, tables));
        return [{ ...store, tables }];
      } catch (thrown) {
        const reason = `cannot read ${store.directory}: ${QuorumError.from(thrown).message}`;
        findings.push({ kind: store.kind === "current" ? "lost" : "note", reason });
        return [];
      }
    });
    const records = new FoundRecords([...stores, ...unproven], bucketNamesIn(remains.controlStores, operatorKeys));
    const chunks = new FoundChunks(remains.homes.flatMap((home) => subdirectoriesIn(home, keys.get(home), findings)));

    const summary = { files: 0, bytes: 0, losses: 0 };
    const onFinding = (finding: Finding): Promise<void> => {
      if (isLoss(finding)) summary.losses += 1;
      output.report(finding);
      return options.onFinding(finding);
    };
    const onFile = (bytes: number): void => {
      summary.files += 1;
      summary.bytes += bytes;
      options.onProgress(summary);
    };
    const output = new OutputDirectory({ path: options.output, sources: remains.roots, onRenamed: onFinding });
    try {
      for (const finding of findings) await onFinding(finding);
      const newDraft = () => output.newDraft();
      await new Salvager({ records, chunks, newDraft, withVersions, onFinding, onFile, signal }).run();
      for (const directory of failing)
        await onFinding({
          kind: "lost",
          reason: `pages of ${directory} went bad meanwhile, so files may be missing; try again`,
        });
      for (const store of remains.stores.filter((one, at) => stampOf(one) !== stampsBefore[at])) {
        const reason = `${store.directory} has changed meanwhile, so files may be missing; stop its server, and try again`;
        await onFinding({ kind: "possibly old", reason });
      }
    } finally {
      output.close();
    }
    return summary;
  } finally {
    for (const store of opened) store.close();
  }
}

/** The records that a store cannot vouch for, as stores of their own. */
function doubtfulPartsOf(store: Omit<FoundStore, "tables">, tables: DamagedStore): readonly FoundStore[] {
  const scanned = (name: string) => (name === "records" ? tables.unproven(name) : tables.table(name));
  const journaled = (name: string) => (name === "node" ? tables.table(name) : tables.unreplayed(name));
  // A mend, or a rebuild that had no room for the original, leaves no other copy of these.
  const kept = (name: string) =>
    name === "records" ? unprovenRecordsOf(tables.table(unprovenTable)) : tables.table(name);
  return [
    { ...store, kind: "unproven", tables: { ...tables, table: scanned } },
    { ...store, kind: "unproven", tables: { ...tables, table: kept } },
    { ...store, kind: "unreplayed", tables: { ...tables, table: journaled } },
  ];
}

/** The data keys of each node that encrypts. */
function keysOf(
  homes: readonly string[],
  operatorKeys: readonly Uint8Array[],
  findings: Finding[],
): ReadonlyMap<string, DataKeys> {
  const keys = new Map<string, DataKeys>();
  for (const home of homes.filter(hasDataKeys)) {
    const results = operatorKeys.map((key) => readDataKeys(home, key));
    const found = results.find((result) => typeof result === "object");
    if (found) keys.set(home, found);
    else if (results.includes("damaged"))
      findings.push({ kind: "lost", reason: `the data keys in ${home} are damaged` });
    else {
      const advice = results.length === 0 ? "pass its key with --encrypt-with" : "no key of --encrypt-with fits";
      throw new QuorumError({ code: "permission_denied", message: `the data in ${home} is encrypted; ${advice}` });
    }
  }
  return keys;
}

function subdirectoriesIn(home: string, keys: DataKeys | undefined, findings: Finding[]): readonly FoundSubdirectory[] {
  const namesIn = (directory: string): readonly string[] => {
    try {
      return existsSync(directory) ? readdirSync(directory) : [];
    } catch (error) {
      // The files that need these chunks are reported themselves.
      findings.push({ kind: "note", reason: localError(`cannot read ${directory}`, error).message });
      return [];
    }
  };
  // A damaged file in the quarantine may have the blocks that its replacement has lost.
  const subdirectories = namesIn(join(home, "chunks")).filter((name) => /^(\d+|quarantine)$/.test(name));
  return subdirectories
    .map((name) => join(home, "chunks", name))
    .map((directory) => ({
      names: () => filesOfEntries(namesIn(directory)),
      read: (name, part) => readContentFile(join(directory, name), { keys, ...part }),
    }));
}

/** The names of the buckets as the SuperNodes have them, in case no DataNode does any more. */
function bucketNamesIn(
  controlStores: readonly string[],
  operatorKeys: readonly Uint8Array[],
): ReadonlyMap<number, string> {
  const names = new Map<number, string>();
  for (const directory of controlStores) {
    try {
      const keys = operatorKeys.map((key) => readDataKeys(dirname(directory), key));
      using store = readDamagedStore({ directory, keys: keys.find((result) => typeof result === "object") });
      for (const { key, value } of store.table("buckets").rows()) {
        const row = unsealed(key, value);
        const bucket = row && Bucket.decode(row);
        if (bucket) names.set(bucket.id, bucket.name);
      }
    } catch {
      // A bucket without a name still gets a folder.
    }
  }
  return names;
}

/** Changes with every commit of a running node. */
function stampOf({ directory }: { readonly directory: string }): string {
  const timeOf = (name: string) => unlessThrown(() => statSync(join(directory, name)).mtimeMs) ?? 0;
  return ["journal-0", "journal-1"].map(timeOf).join();
}
