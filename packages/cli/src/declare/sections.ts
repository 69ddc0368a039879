/** Reads a file that declares buckets, notification targets, and who may do what. */
import { hash } from "node:crypto";
import { parse } from "node:path";
import { checkTargetName } from "@quorumfs/core";
import { type DeclaredBucket, readBucket } from "./buckets.js";
import { type DeclaredGroup, type DeclaredPolicy, readGroup, readPolicy } from "./documents.js";
import { Entry } from "./entry.js";
import { opensBucket } from "./given.js";
import { type DeclaredKey, readKey, readRole, type Sources } from "./keys.js";

export interface NamedEntry {
  readonly entry: Entry;
  readonly name: string;
}

export interface Section<Item extends NamedEntry> {
  readonly entry: Entry;
  readonly items: readonly Item[];
}

/** A section that the file lacks is undefined, and nothing of its kind is pruned. */
export interface Declaration {
  readonly root: Entry;
  /** All that tells the file from others. A file that has no say about access needs none. */
  readonly name: string | undefined;
  readonly targets: Section<NamedEntry> | undefined;
  readonly buckets: Section<DeclaredBucket> | undefined;
  readonly policies: Section<DeclaredPolicy> | undefined;
  readonly groups: Section<DeclaredGroup> | undefined;
  readonly keys: Section<DeclaredKey> | undefined;
  readonly roles: Section<DeclaredKey> | undefined;
}

/** @throws QuorumError `invalid_argument`, with the line of the mistake */
export async function readDeclaration(text: string, sources: Sources): Promise<Declaration> {
  const root = Entry.parse(text, sources.file === "-" ? "standard input" : sources.file);
  const {
    name: fileName,
    buckets,
    policies,
    groups,
    keys,
    roles,
    notificationTargets,
  } = root.fields(["name", "buckets", "policies", "groups", "keys", "roles", "notificationTargets"]);
  if (fileName && !/^\P{Cc}{1,255}$/u.test(fileName.text())) throw fileName.error("a name has 1 to 255 characters");
  const declaration = {
    root,
    name: fileName?.text(),
    targets: await readSection(notificationTargets, (entry) => {
      entry.check(() => checkTargetName(entry.value));
      return { entry, name: entry.text() };
    }),
    buckets: await readSection(buckets, readBucket),
    policies: await readSection(policies, readPolicy),
    groups: await readSection(groups, readGroup),
    keys: await readSection(keys, (entry) => readKey(entry, sources)),
    roles: await readSection(roles, (entry) => readRole(entry, sources)),
  };
  const twin = declaration.roles?.items.find((role) => declaration.keys?.items.some(({ name }) => name === role.name));
  if (twin) throw twin.entry.error(`${twin.name} is declared twice, as a key and as a role`);
  const granting = policies ?? groups ?? keys ?? roles ?? declaration.buckets?.items.find(opensBucket)?.entry;
  if (granting && !fileName) {
    // The digest keeps `staging/store.yaml` and `production/store.yaml` from being offered the same name.
    const stem = /^[a-z][\w-]*/i.exec(parse(sources.file).name)?.[0] ?? "access";
    const line = `name: ${stem}-${hash("sha256", text).slice(0, 6)}`;
    throw granting.error(`a file that grants access needs a name that no other file has; add a line like \`${line}\``);
  }
  return declaration;
}

async function readSection<Item extends NamedEntry>(
  entry: Entry | undefined,
  read: (item: Entry) => Item | Promise<Item>,
): Promise<Section<Item> | undefined> {
  if (!entry) return undefined;
  const items: Item[] = [];
  for (const itemEntry of entry.items()) {
    const item = await read(itemEntry);
    if (items.some(({ name }) => name === item.name)) throw itemEntry.error(`${item.name} is declared twice`);
    items.push(item);
  }
  return { entry, items };
}
