/** The commands that copy: how each is called, and what it is asked to copy. */
import { join } from "node:path";
import type { Bucket } from "./bucket.js";
import type { Case } from "./cases.js";
import { allSettings, type View } from "./oracle.js";
import { basicStores, type StoreName } from "./stores.js";

export interface Route extends Pick<Case, "flags" | "consent" | "lacksSecretsKey" | "key"> {
  readonly from: Bucket;
  readonly to: Bucket;
  /** For the files of this case. */
  readonly directory: string;
}

export interface Command {
  /** The source's and the target's. A pair that is listed twice is twice as likely. */
  readonly stores: readonly (readonly [StoreName, StoreName])[];
  /** A case has any of them. */
  readonly flags: string[];
  /** Flags that accept a loss. A case has one at most. */
  readonly consents: readonly string[];
  readonly damage: readonly ("source" | "target" | "backup" | "later restore point")[];
  /** Whether the command makes the bucket, with its policy. Otherwise the user does. */
  readonly makesBucket?: boolean;
  /** Whether the copy has the name of the source's bucket. */
  readonly keepsName?: boolean;
  /** Whether the user gives a new target Object Lock if the source has it. */
  readonly needsObjectLock?: boolean;
  /** At the target. */
  readonly needsOperator?: boolean;
  /** Whether it has to refuse a target that lacks the source's Deny. Otherwise the user answers for the place. */
  readonly checksDenials?: boolean;
  /** Whether, by the manual, it refuses this even with a full key and an empty target. */
  readonly refuses?: (given: Case, source: View) => boolean;
  /** Whether it is asked to replace even a copy that is current, and with it the tags that the target has set. */
  readonly replaces?: (given: Case) => boolean;
  /** Whether its copy shares the bytes of the original, and so their damage too. */
  readonly sharesBytes?: boolean;
  /** What the oracle compares. */
  readonly asked: (given: Case) => string[];
  /** Saves the source, for a command that does not read it directly. */
  readonly backup?: (route: Route) => string[];
  readonly copy: (route: Route) => string[];
}

const ours = ["plain", "named keys", "encrypted disks"] as const;
const all = [...ours, "minio"] as const;
const pairs = (sources, targets) => sources.flatMap((from) => targets.map((to) => [from, to]));
const toBasic = pairs(["plain"], basicStores);
const always = () => true;
const ifOverwrite = ({ flags }: Case) => flags.includes("--overwrite");
const sameStore = ours.map((name) => [name, name]);
const areApart = ([from, to]) => from !== to;

const emptyFiles = "encryption of empty files";
const file = ["metadata", "tags", "encryption", emptyFiles];
/** An empty file hides nothing, so it is copied even where its AES256 from encrypted disks cannot be kept. */
const unlessUnmarked = (asked: string[], { stores: [from, to] }: Case, keepers: StoreName[] = []) =>
  asked.filter((part) => part !== emptyFiles || from !== "encrypted disks" || [from, ...keepers].includes(to));
/** `replicate` tests a store with empty objects, and deletes them if it may. */
const scratch = ({ key, target, source }: Case) =>
  key?.lacks.includes("DeleteObject") || (target && (target.bucket ?? source.bucket).versioning?.endsWith("retention"))
    ? []
    : ["no scratch objects"];
const bucket = [...file, "acl", "locks", "versions", "version-ids", ...allSettings, "rights of anonymous"];
const consentsTo = (...parts: string[]) => [
  "--allow-plaintext",
  "--allow-exposure",
  ...parts.map((part) => `--allow-loss=${part}`),
];
const ofFiles = consentsTo("tags", "acl", "metadata");
const ofReplicas = [...ofFiles, "--allow-loss=copy-locks"];
const withinCluster = ofFiles.filter((flag) => flag !== "--allow-plaintext");
const ofBuckets = consentsTo("tags", "acl", "versions", "version-ids", "lifecycle", "settings", "users");
const at = ({ store }: Bucket) => ["--endpoint", store.endpoint];

export const placeOf = ({ directory }: Route) => join(directory, "backup");
const secretsKey = ({ directory, lacksSecretsKey }: Route) =>
  lacksSecretsKey ? [] : ["--secrets-key", join(directory, "backup.key")];

/** @param operands after the place */
export const backupLine = (route: Route, cluster: Bucket, ...operands: string[]) => [
  ...["backup", "create", placeOf(route), ...operands],
  ...at(cluster),
  ...(["--allow-plaintext", "--allow-loss=users"].includes(route.consent) ? [route.consent] : []),
  ...secretsKey(route),
];
const restoreLine = (route: Route, ...operands: string[]) => [
  ...["backup", "restore", placeOf(route), ...operands],
  ...at(route.to),
  ...secretsKey(route),
  ...route.flags,
];
const replicateLine = ({ from, directory, flags }: Route, ...target: string[]) => [
  ...["replicate", from.name, ...target, "--once", "--state-file", join(directory, "replication.json")],
  ...at(from),
  ...flags,
];

export const commands: Record<string, Command> = {
  "backup and restore of everything": {
    stores: pairs(["plain", ...ours], ours).filter(areApart),
    flags: ["--overwrite"],
    consents: ofBuckets,
    damage: ["source", "target", "backup", "later restore point"],
    replaces: ifOverwrite,
    makesBucket: true,
    keepsName: true,
    checksDenials: true,
    refuses: ({ lacksSecretsKey }) => lacksSecretsKey,
    asked: (given) => unlessUnmarked([...bucket, "rights of reader"], given),
    backup: (route) => backupLine(route, route.from),
    copy: (route) => restoreLine(route),
  },
  "backup and restore under another name": {
    stores: [...sameStore, ...pairs(ours, ours)],
    flags: ["--overwrite"],
    consents: ofBuckets,
    damage: ["source", "target", "backup"],
    replaces: ifOverwrite,
    makesBucket: true,
    checksDenials: true,
    // Such a copy gets no rules that publish or expire its files.
    refuses: ({ source }, { settings }) =>
      Boolean(source.bucket.isPublic ?? settings["acl of the bucket"] ?? settings["lifecycle"]),
    asked: (given) => unlessUnmarked(bucket, given),
    backup: (route) =>
      backupLine(route, route.from, route.from.name, ...(route.key?.isNoOperator ? ["--no-keys"] : [])),
    copy: (route) => restoreLine(route, route.from.name, "--to", route.to.name),
  },
  import: {
    stores: [...pairs(["minio"], ours), ...pairs(all, ours).filter(areApart)],
    flags: [],
    consents: ofBuckets,
    damage: ["source"],
    makesBucket: true,
    keepsName: true,
    checksDenials: true,
    needsOperator: true,
    // Only MinIO gives out its users.
    asked: ({ stores: [from] }) => [...bucket, ...(from === "minio" ? ["rights of reader"] : [])],
    copy: ({ from, to }) => [
      ...["import", from.store.url, "--again", ...at(to)],
      ...(to.store.keyFile ? ["--kms-key-file", to.store.keyFile] : []),
    ],
  },
  "replicate to a cluster": {
    stores: pairs(ours, ours),
    flags: ["--overwrite", "--verify"],
    replaces: ifOverwrite,
    consents: ofReplicas,
    needsObjectLock: true,
    damage: ["source"],
    checksDenials: true,
    // It uses a target's named keys only if they are the bucket's default, and what has one travels as ciphertext.
    refuses: ({ stores: [from, to] }, { versions }) => to !== from && versions.some((one) => one.encryption),
    asked: (given) => unlessUnmarked([...file, "acl", "copy-locks", "deletes", "no scratch objects"], given),
    copy: (route) => replicateLine(route, `quorumfs://${route.to.store.endpoint}/${route.to.name}`),
  },
  "replicate to S3": {
    stores: [...pairs(ours, all).filter(areApart), ...toBasic],
    flags: ["--overwrite", "--verify"],
    consents: ofReplicas,
    needsObjectLock: true,
    damage: ["source"],
    checksDenials: true,
    // It cannot see an S3 store's policy, nor decrypt what has a named key.
    refuses: ({ stores, source }, { versions }) =>
      source.denial?.in.startsWith("the bucket's") ||
      (stores[0] === "named keys" && versions.some((one) => one.encryption)),
    asked: (given) =>
      unlessUnmarked([...file, "more tags", "copy-locks", "deletes", ...scratch(given)], given, [
        "named keys",
        "minio",
      ]),
    copy: (route) => replicateLine(route, `s3://${route.to.name}`, "--s3-endpoint", route.to.store.url),
  },
  cp: {
    sharesBytes: true,
    replaces: always,
    stores: sameStore,
    flags: [],
    consents: withinCluster,
    damage: ["source"],
    refuses: (_, { versions }) => !versions.some((one) => one.isLatest),
    asked: () => [...file, "acl"],
    copy: ({ from, to }) => ["cp", "-r", `${from.name}/`, `${to.name}/`, ...at(from)],
  },
  sync: {
    sharesBytes: true,
    stores: sameStore,
    flags: ["--delete"],
    consents: withinCluster,
    damage: ["source"],
    asked: ({ flags }) => [...file, "more tags", "acl", ...(flags.includes("--delete") ? ["deletes"] : [])],
    copy: ({ from, to, flags }) => ["sync", from.name, to.name, "--allow-empty", ...at(from), ...flags],
  },
  "mc cp": {
    stores: [...pairs(all, all), ...toBasic],
    replaces: always,
    flags: [],
    consents: ofFiles,
    damage: ["source"],
    asked: () => file,
    copy: ({ from, to }) => ["mc", "cp", "--recursive", `from/${from.name}/`, `to/${to.name}/`],
  },
  "mc mirror": {
    stores: [...pairs(all, all), ...toBasic],
    flags: ["--overwrite", "--remove"],
    consents: ofFiles,
    damage: ["source"],
    asked: ({ flags }) => [...file, "more tags", ...(flags.includes("--remove") ? ["deletes"] : [])],
    copy: ({ from, to, flags }) => ["mc", "mirror", ...flags, `from/${from.name}`, `to/${to.name}`],
  },
};
