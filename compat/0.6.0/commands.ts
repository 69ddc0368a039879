/** Command lines with every flag and result that this release has added. These run after those of 0.3.0. */
export const commands: readonly (readonly string[])[] = [
  [
    "quorumfs bucket set history --policy-meaning minio -o json",
    "quorumfs-workload -e ENDPOINT --compare 2/2 --ops 5 --concurrency 1 --files 2 --seed 1 --progress none -o json",
  ],
];

/** These run on the machine in `machine/`, in its directory. The bucket `secrets` encrypts, and `notes` has lost files. */
export const machineCommands: readonly (readonly string[])[] = [
  ["quorumfs put letter.txt secrets/again -o json"],
  [
    "quorumfs stat secrets/again -o json",
    "quorumfs ls secrets -o json",
    "quorumfs get secrets/again again.txt -o json",
    "quorumfs get notes/note-100 lost.txt -o json",
    "quorumfs recover report -o json",
  ],
];

/** These run on the sites of 0.5.0, after its commands have promoted the copy. */
export const previewCommands: readonly string[] = [
  "quorumfs site follow photos --site backup --dry-run --context main -o json",
  "quorumfs site restore-users photos own --dry-run --context backup -o json",
];

/** This runs after its commands have restored the users. */
export const undoCommand = "quorumfs site restore-users photos own --undo --yes --context backup -o json";

/** As flags here, and the same again from the environment. */
export const settings: readonly string[] = [
  "quorumfs-supernode --minio-rules=true",
  "quorumfs-server --minio-rules=true",
  "quorumfs-workload --seed=1 --compare=1/3,2/2",
];
