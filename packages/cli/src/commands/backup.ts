import { command, group } from "../command.js";
import { allowLossOption } from "../transfer/judgement.js";

const text = { type: "string", requiresArg: true } as const;
const toggle = { type: "boolean", default: false } as const;

const s3Options = {
  "s3-endpoint": { ...text, describe: "URL of the S3 store", defaultDescription: "AWS_ENDPOINT_URL" },
  "s3-region": { ...text, describe: "Its region", defaultDescription: "AWS_REGION or us-east-1" },
} as const;

const secretsKey = { ...text, describe: "File with the key that the snapshot was created with" } as const;

const placeHelp = "PLACE is a directory, or s3://BUCKET[/PREFIX] with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.";

// Loaded on demand, so that its libraries do not slow down the start of other commands.
const load = () => import("../backup/run-backup.js");

const create = command({
  names: ["create"],
  operands: "<place> [buckets..]",
  shape: "PLACE [BUCKET...]",
  completes: ["local", "bucket"],
  describe: "Add a snapshot of all buckets and access keys, or of some buckets",
  details: `${placeHelp}\nOnly what has changed is copied. An interrupted run continues when you run it again.`,
  options: {
    "secrets-key": {
      ...text,
      describe:
        "Keep the secrets of access keys, and the content of encrypted disks, encrypted with the key in this file",
    },
    "plain-secrets": { ...toggle, describe: "Keep the secrets unencrypted" },
    "allow-plaintext": {
      ...toggle,
      describe: "Without --secrets-key, keep the content of encrypted disks unencrypted",
    },
    ...allowLossOption,
    "allow-unmounted": { ...toggle, describe: "Write to PLACE although a disk that belongs there is not mounted" },
    "new-place": { ...toggle, describe: "Go on although PLACE lacks the backup that it had, as with a new disk" },
    keys: { type: "boolean", describe: "Include access keys", defaultDescription: "unless buckets are named" },
    full: { ...toggle, describe: "Copy every file again, to replace what is damaged in the backup" },
    live: {
      type: "boolean",
      describe: "Read buckets while they change; --no-live reads each at one moment, or fails",
      defaultDescription: "only where necessary",
    },
    ...s3Options,
  },
  canBeSilent: true,
  examples: [
    ["$0 backup create /mnt/backup --secrets-key backup.key", "Everything, to a directory"],
    ["$0 backup create s3://backups/prod files", "One bucket, to the store at AWS_ENDPOINT_URL"],
  ],
  run: async ({ operands: [place = "", ...buckets], values }, context) =>
    (await load()).create(context, { ...values, place, buckets }),
});

const list = command({
  names: ["list", "ls"],
  operands: "<place>",
  shape: "PLACE",
  completes: ["local"],
  describe: "List the snapshots, newest first",
  details: placeHelp,
  options: s3Options,
  stopsWhenOutputCloses: true,
  examples: [["$0 backup list /mnt/backup", "Show the id, time and size of each"]],
  run: async ({ operands: [place = ""], values }, context) => (await load()).list(context, { ...values, place }),
});

const verify = command({
  names: ["verify"],
  operands: "<place>",
  shape: "PLACE",
  completes: ["local"],
  describe: "Check every byte of a backup, and name the files that are damaged",
  details: `${placeHelp}\nIt needs no cluster, and exits with 7 if it finds damage.`,
  options: {
    snapshot: { ...text, describe: "Id of the snapshot to check", defaultDescription: "all" },
    "secrets-key": { ...text, describe: "Also check that the key in this file opens the secrets" },
    ...s3Options,
  },
  examples: [["$0 backup verify /mnt/backup", "Check all snapshots"]],
  run: async ({ operands: [place = ""], values }, context) => (await load()).verify(context, { ...values, place }),
});

const restore = command({
  names: ["restore"],
  operands: "<place> [part]",
  shape: "PLACE [BUCKET[/PATH]]",
  completes: ["local", "remote"],
  describe: "Bring back a snapshot, or one bucket, directory or file of it",
  details: `${placeHelp}\nNothing is deleted, and a file that differs is reported and left alone unless you add --overwrite.`,
  options: {
    snapshot: { ...text, describe: "Id of the snapshot", defaultDescription: "the newest, unless in doubt" },
    to: { ...text, describe: "Restore the bucket under this name" },
    overwrite: { ...toggle, describe: "Replace files that differ or are damaged, even newer ones" },
    "allow-exposure": { ...toggle, describe: "Restore files even where others can read what was hidden from them" },
    "allow-plaintext": {
      ...toggle,
      describe: "Restore files from encrypted disks although this cluster cannot encrypt them",
    },
    ...allowLossOption,
    "dry-run": { ...toggle, describe: "Only show what would be done; -v names each file" },
    keys: {
      type: "boolean",
      describe: "Restore missing access keys",
      defaultDescription: "only in a full restore into another cluster",
    },
    files: { ...toggle, default: true, describe: "Restore files; --no-files leaves only buckets and keys" },
    "secrets-key": secretsKey,
    ...s3Options,
  },
  canBeSilent: true,
  examples: [
    ["$0 backup restore /mnt/backup --secrets-key backup.key", "Everything, into a new cluster"],
    ["$0 backup restore /mnt/backup files/www --overwrite", "Undo changes in a directory"],
    ["$0 backup restore /mnt/backup files --to files-old", "Beside the present bucket"],
  ],
  run: async ({ operands: [place = "", part], values }, context) =>
    (await load()).restore(context, { ...values, place, part }),
});

const get = command({
  names: ["get"],
  operands: "<place> <remote> [local]",
  shape: "PLACE BUCKET/PATH [LOCAL]",
  completes: ["local", "remote", "local"],
  describe: "Write one file of a snapshot to a local path; - is standard output",
  details: `${placeHelp}\nIt needs no cluster.`,
  options: {
    snapshot: { ...text, describe: "Id of the snapshot", defaultDescription: "the newest, unless in doubt" },
    overwrite: { ...toggle, describe: "Replace the local file if it exists" },
    "secrets-key": secretsKey,
    ...s3Options,
  },
  canBeSilent: true,
  examples: [["$0 backup get /mnt/backup files/notes.txt old-notes.txt", "The file as it was last saved"]],
  run: async ({ operands: [place = "", remote = "", local = "."], values }, context) =>
    (await load()).get(context, { ...values, place, remote, local }),
});

const prune = command({
  names: ["prune"],
  operands: "<place> [snapshots..]",
  shape: "PLACE [SNAPSHOT...]",
  completes: ["local", "text"],
  describe: "Remove snapshots, and the data that no other snapshot needs",
  details: `${placeHelp}\nWithout ids or --keep flags, it removes only what interrupted runs have left.`,
  options: {
    "keep-last": { type: "number", requiresArg: true, describe: "Keep this many of the newest snapshots" },
    "keep-within": { ...text, describe: "Keep those that are at most this old, and the newest" },
    "dry-run": { ...toggle, describe: "Only show what would be removed" },
    ...s3Options,
  },
  canBeSilent: true,
  examples: [["$0 backup prune /mnt/backup --keep-last 7 --keep-within 30d", "Keep a month, and at least seven"]],
  run: async ({ operands: [place = "", ...snapshots], values }, context) =>
    (await load()).prune(context, { ...values, place, snapshots }),
});

export const backup = group({
  name: "backup",
  describe: "Back up files, buckets and access keys to a directory or an S3 store, and restore them",
  commands: [create, list, verify, restore, get, prune],
});
