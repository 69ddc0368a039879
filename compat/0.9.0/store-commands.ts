/** Command lines that need TLS, a second site or lost files. They run on the recorded stores, in their directories. */
import type { Groups } from "./commands.js";
import { vaultWithFile } from "./settings.js";

/** On the cluster in `1d06c879`. `secret.txt` has the secret of the key that is named here. */
export const secureCommands: Groups = [
  ["quorumfs login ENDPOINT --access-key QFSREADERREADERREADE --secret-key-file secret.txt -o json"],
  ["quorumfs login --file supernode-1/admin-login.json -o json"],
  [
    "quorumfs token --valid 1h -o json",
    "quorumfs cert client reader --valid 1d",
    "quorumfs supernode token --valid 1h -o json",
    "quorumfs supernode list -o json",
    "quorumfs supernode remove nowhere.invalid:7000 -o json",
    "quorumfs audit show --bucket files --path notes --key admin --outcome ok --since 2020-01-01T00:00:00Z --until 0s -n 1 -o json",
    "quorumfs audit verify -o json",
    "quorumfs context add secure --login supernode-1/admin-login.json -o json",
  ],
  ["quorumfs logout ENDPOINT -o json"],
];

/** On the main machine in `0.4.0/sites`. */
export const snapshotCommands: Groups = [
  ["quorumfs bucket create album -o json", "quorumfs bucket create moved -o json"],
  ["quorumfs put notes.txt album/a --salvaged=false -o json"],
  ["quorumfs snapshot create album monday --lock-until 1d -o json"],
  ["quorumfs put notes.txt album/b -o json"],
  [
    "quorumfs snapshot list album --space -o json",
    "quorumfs snapshot ls album -o json",
    "quorumfs snapshot diff album monday -o json",
    "quorumfs snapshot lock album monday --until 2d -o json",
    "quorumfs kms rewrap --kms-key-file kms.keys --dry-run -o json",
    "quorumfs backup create ./album-backup album --live -o json",
  ],
  ["quorumfs snapshot restore album monday --yes -o json"],
  ["quorumfs snapshot delete album undo1-monday -o json"],
  ["quorumfs snapshot schedule album --every 1h --keep 2 --lock 1h -o json"],
  ["quorumfs snapshot schedule album --off -o json"],
  [
    "quorumfs bucket set album --website --website-index a --website-error a --acl private --leading-slash drop -o json",
    "quorumfs bucket set moved --website-redirect https://example.com --encryption none -o json",
  ],
  // These are refused.
  [
    `quorumfs kms rewrap --kms-key-file kms.keys ${vaultWithFile} -o json`,
    `quorumfs import no-url --accept-losses 1 --accept-source none --kms-key-file kms.keys ${vaultWithFile} -o json`,
    "quorumfs recover cat files/none 1 --encrypted -o json",
  ],
];

/** On both machines there, whose contexts are `main` and `backup`. */
export const siteCommands: Groups = [
  ["quorumfs site status --context main -o json", "quorumfs site status --context backup -o json"],
  ["quorumfs site demote photos --context main -o json"],
  ["quorumfs site promote photos --force=false --yes --context backup -o json"],
  ["quorumfs site follow photos --site backup --yes --context main -o json"],
  ["quorumfs site stop photos --context backup -o json"],
  ["quorumfs site add backup --as main --users --context main -o json"],
  ["quorumfs site replicate pages backup --settings --users=false --as main --context main -o json"],
  // Refused, since a bucket is replicated there.
  ["quorumfs site remove backup --context main -o json"],
];

/** On their data directories, before they start. */
export const salvageCommand =
  "quorumfs salvage backup rescued --versions --encrypt-with node.key --metadata-dir backup -o json";

/** On the machines in `0.5.0/sites`, whose contexts are `main` and `backup`. */
export const failoverCommands: Groups = [
  [
    "quorumfs df --context main -o json",
    "quorumfs kms status --context main -o json",
    "quorumfs kms rewrap --kms-secret-key-file kms.keys --dry-run --context main -o json",
    "quorumfs snapshot restore photos audit --only-deleted --dry-run --context main -o json",
  ],
  // These are refused.
  [
    "quorumfs kms keep none 1 --context main -o json",
    "quorumfs kms forget none 1 --yes --context main -o json",
    "quorumfs import no-url --allow-plaintext --kms-secret-key-file kms.keys --context main -o json",
  ],
  ["quorumfs site replicate pages backup --snapshot-days 7 --as main --context main -o json"],
  ["quorumfs site promote photos --force --yes --context backup -o json"],
  [
    "quorumfs site follow photos --site backup --dry-run --context main -o json",
    "quorumfs site restore-users photos own --dry-run --context backup -o json",
  ],
  ["quorumfs site follow photos --site backup --force --yes --context main -o json"],
  ["quorumfs site remove main --force --context backup -o json"],
  ["quorumfs site restore-users photos own --yes --context backup -o json"],
  ["quorumfs site restore-users photos own --undo --yes --context backup -o json"],
];

/** On `0.6.0/machine`, where the bucket `secrets` encrypts and `notes` has lost files. */
export const machineCommands: Groups = [
  ["quorumfs put letter.txt secrets/again -o json"],
  [
    "quorumfs stat secrets/again -o json",
    "quorumfs ls secrets -o json",
    "quorumfs get secrets/again again.txt -o json",
    "quorumfs get notes/note-100 lost.txt -o json",
    "quorumfs recover report -o json",
  ],
];

/** On `backup` in `0.7.0/machines`, which remembers auto-encryption but is started without its flag. */
export const encryptingCommands: Groups = [
  ["quorumfs put letter.txt secrets/again --encryption aws:kms:other -o json"],
  ["quorumfs kms end-auto-encryption -o json"],
];

/** On `main` there, after its unproven files have come back. */
export const recoveryCommands: Groups = [["quorumfs recover finish --drop-unproven --yes -o json"]];

/** On `backup` in `0.8.0/sites`, which encrypts its disks. The restore has closed the bucket `closed`. */
export const sealedCommands: Groups = [
  [
    "quorumfs decrypt backup/_quorumfs/supernode/admin-login.json --encrypt-with node.key",
    "quorumfs login ENDPOINT --secret-file backup/_quorumfs/secret --encrypt-with node.key --no-use -o json",
    "quorumfs backup get ./sealed letters/sealed letter.txt --secrets-key backup.key -o json",
    "quorumfs bucket set closed --open -o json",
  ],
];
