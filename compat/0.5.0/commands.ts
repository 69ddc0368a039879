/**
 * Command lines with every command and flag that this release has added. They run on the two machines in `sites/`,
 * whose contexts are `main` and `backup`.
 */
export const commands: readonly (readonly string[])[] = [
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
  ["quorumfs site follow photos --site backup --force --yes --context main -o json"],
  ["quorumfs site remove main --force --context backup -o json"],
  ["quorumfs site restore-users photos own --yes --context backup -o json"],
];

const vault =
  "--kms-vault=https://vault.example/v1/transit --kms-vault-ca=ca.pem --kms-vault-timeout=2s --kms-default-key=main";

/** As flags here, and the same again from the environment. */
export const settings: readonly string[] = [
  "quorumfs-local --kms-secret-key-file=kms.keys",
  "quorumfs-s3 --kms-secret-key-file=kms.keys --console-url=https://console.example",
  "quorumfs-server --kms-secret-key-file=kms.keys --lifecycle-day=1h",
  "quorumfs-supernode --kms-secret-key-file=kms.keys --console-join-command=join",
  "quorumfs-supernode --kms-key-file=kms.keys --kms-auto-encryption=true",
  `quorumfs-supernode --kms-secret-key=main:${"A".repeat(43)}=`,
  `quorumfs-supernode ${vault} --kms-vault-token-file=token.txt`,
  `quorumfs-supernode ${vault} --kms-vault-token=a-token`,
];
