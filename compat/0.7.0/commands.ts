/** Command lines with every command and flag that this release has added. These run after those of 0.6.0. */
export const commands: readonly (readonly string[])[] = [
  ["quorumfs bucket create gallery -o json"],
  ["quorumfs put notes.txt gallery/logos/a --encryption default -o json"],
  ["quorumfs bucket set gallery --add-public read --prefix logos/ -o json"],
  ["quorumfs bucket set gallery --remove-public --prefix logos/ -o json"],
  ["quorumfs backup create ./gallery-backup gallery -o json"],
  [
    "quorumfs backup get ./gallery-backup gallery/logos/a saved.txt --overwrite -o json",
    // These are refused.
    "quorumfs backup get ./gallery-backup gallery/logos/a --snapshot none -o json",
    "quorumfs backup get s3:// gallery/logos/a --s3-endpoint http://127.0.0.1:1 --s3-region here -o json",
  ],
];

/** These run on the machine `backup` in `machines/`, which remembers auto-encryption but is started without its flag. */
export const encryptingCommands: readonly (readonly string[])[] = [
  ["quorumfs put letter.txt secrets/again --encryption aws:kms:other -o json"],
  ["quorumfs kms end-auto-encryption -o json"],
];

/** These run on the machine `main`, after its unproven files have come back. */
export const recoveryCommands: readonly (readonly string[])[] = [
  ["quorumfs recover finish --drop-unproven --yes -o json"],
];

/** As flags here, and the same again from the environment. */
export const settings: readonly string[] = ["quorumfs-s3 --s3-threads=1", "quorumfs-server --s3-threads=1"];
