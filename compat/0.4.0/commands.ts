/**
 * Command lines with every command and flag that this release has added. They run against the main machine in
 * `sites/`, in its directory, which also has `notes.txt`.
 */
const vault =
  "--kms-vault=https://vault.example/v1/transit --kms-vault-ca=ca.pem --kms-vault-timeout=2s --kms-default-key=main";
const vaultWithFile = `${vault} --kms-vault-token-file=token.txt`;

export const commands: readonly (readonly string[])[] = [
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

/** These run on the two machines in `sites/`, whose contexts are `main` and `backup`. */
export const siteCommands: readonly (readonly string[])[] = [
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

/** This runs on their data directories, before they start. */
export const salvageCommand =
  "quorumfs salvage backup rescued --versions --encrypt-with node.key --metadata-dir backup -o json";

const gateway = "--website-port=8080 --website-domain=web.example --minio-metrics=public";
const keySources = [
  "--kms-key-file=kms.keys --kms-auto-encryption=true",
  `--kms-secret-key=main:${"A".repeat(43)}=`,
  vaultWithFile,
  `${vault} --kms-vault-token=a-token`,
];

/** As flags here, and the same again from the environment. */
export const settings: readonly string[] = [
  "quorumfs-supernode --copy-dir=copy --console-login=first-key",
  "quorumfs-local --website-port=8080",
  `quorumfs-s3 ${gateway}`,
  `quorumfs-server ${gateway} --one-process=false`,
  "quorumfs-workload --seed=1 --s3=http://s3.example --verify=true --conditions=false --deletes=false",
  ...["local", "s3", "server"].flatMap((name) => keySources.map((flags) => `quorumfs-${name} ${flags}`)),
];
