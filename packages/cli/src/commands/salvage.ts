import { formatBytes, invalidArgument, QuorumError } from "@quorumfs/core";
import type { Finding, SalvageSummary } from "@quorumfs/datanode/salvage";
import { command } from "../command.js";
import { printable } from "../output/wording.js";
import { partialSuccess, Reported } from "../transfer/for-each-file.js";

const paths = { type: "string", array: true, nargs: 1, requiresArg: true } as const;

export const salvage = command({
  names: ["salvage"],
  operands: "<directories..>",
  shape: "DIR... OUT",
  completes: ["local"],
  describe: "Write what a stopped or broken data directory holds as plain files, without a cluster",
  details:
    "DIR is a server's data directory, MinIO's drive, a disk, or a folder with several of them; name all that you have. " +
    "It is only read. Intact files go to OUT/BUCKET/PATH, and all others are reported. " +
    "The exit code is 9 if anything is, or may be, lost or old.",
  options: {
    versions: { type: "boolean", default: false, describe: "Also write older versions, to OUT/_versions" },
    "encrypt-with": { ...paths, describe: "The file or command with the key; repeat it if the nodes have several" },
    "metadata-dir": { ...paths, describe: "Where the nodes' --metadata-dir is now, if it has moved" },
  },
  examples: [
    ["$0 salvage /data /mnt/usb/rescued", "A single machine"],
    ["$0 salvage /mnt/a /mnt/b rescued --versions", "Two disks, with all versions"],
  ],
  async run({ operands, values }, { printer, stopping }) {
    const [output, directories] = [operands.at(-1), operands.slice(0, -1)];
    if (output === undefined || directories.length === 0)
      throw invalidArgument("name the data directory, and then a new directory for the files");
    // Loaded only now, because no other command needs the code of the stores.
    const { salvage } = await import("@quorumfs/datanode/salvage");
    const rows = printer.rows<Finding>({ under: "findings", line: findingText });
    let summary: SalvageSummary = { files: 0, bytes: 0, losses: 0 };
    const endProgress = printer.progress(() => writtenText(summary));
    summary = await salvage({
      directories,
      output,
      metadataDirectories: values["metadata-dir"] ?? [],
      keySources: values["encrypt-with"] ?? [],
      withVersions: values.versions,
      onFinding: (finding) => rows.add(finding),
      onProgress: (soFar) => (summary = soFar),
      onReading: ({ directory, step, percent }) => printer.note(`${directory}: ${step}, ${percent} %`),
      signal: stopping,
    }).finally(endProgress);
    const verdict = summary.losses === 0 ? "nothing is lost" : `not everything was found; see ${output}/_report.jsonl`;
    await rows.end({ value: summary, text: `${writtenText(summary)} to ${output}; ${verdict}` });
    if (summary.losses > 0) throw new Reported(new QuorumError({ code: "corrupt", message: verdict }), partialSuccess);
  },
});

function writtenText({ files, bytes }: SalvageSummary): string {
  return `wrote ${files} intact ${files === 1 ? "file" : "files"} (${formatBytes(bytes)})`;
}

function findingText({ kind, name, versionId, file, reason }: Finding): string {
  const what = name === undefined ? "" : `${name}${versionId === undefined ? "" : ` (version ${versionId})`}: `;
  return printable(`${kind}: ${what}${reason}${file === undefined || file === name ? "" : `; see ${file}`}`);
}
