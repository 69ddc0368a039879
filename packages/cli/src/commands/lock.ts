import type { FileInfo } from "@quorumfs/client";
import { invalidArgument, withPlaintextSize } from "@quorumfs/core";
import { command } from "../command.js";
import { operationOptions } from "../context.js";
import { parseEnd } from "../options/moment.js";
import { literalOption } from "../options/shared-options.js";
import { bypassOption, versionIdOption } from "../options/version-options.js";
import { lockText, printable } from "../output/wording.js";
import { forEachFile } from "../transfer/for-each-file.js";
import { selectRemote } from "../transfer/remote-files.js";
import { findChosenVersions } from "../transfer/remote-versions.js";

export const lock = command({
  names: ["lock"],
  operands: "<remote>",
  shape: "BUCKET/PATH [--until TIME] [--hold on|off]",
  describe: "Protect a version against being purged, in a bucket with Object Lock",
  details: "The file can still be overwritten and deleted, which keeps the version. stat shows its lock.",
  options: {
    until: {
      type: "string",
      describe: "Retain it until this time (2030-01-01), or for this long (90d); none removes the retention",
      requiresArg: true,
    },
    mode: {
      choices: ["governance", "compliance"] as const,
      describe: "compliance: nobody can shorten the retention; default: its present mode, or else governance",
      requiresArg: true,
    },
    hold: {
      choices: ["on", "off"] as const,
      describe: "A legal hold protects it until the hold is lifted",
      requiresArg: true,
    },
    recursive: {
      alias: "r",
      type: "boolean",
      default: false,
      describe: "The current version of every file under the path",
    },
    ...versionIdOption,
    ...bypassOption,
    ...literalOption,
  },
  canBeSilent: true,
  examples: [
    ["$0 lock vault/db.tar --until 2030-01-01 --mode compliance", "Nobody can purge it before 2030"],
    ["$0 lock -r vault/case-17 --hold on", "Keep these until further notice"],
  ],
  async run({ operands: [remote = ""], values }, context) {
    const { until, mode, hold } = values;
    if (until === undefined && hold === undefined) throw invalidArgument("give --until or --hold");
    const retainUntil = until === undefined || until === "none" ? undefined : parseEnd("until", until, context.clock);
    if (mode && !retainUntil) throw invalidArgument("--mode needs a time in --until");
    const cluster = await context.cluster();
    const selection = selectRemote(remote, values);
    const rows = context.printer.rows<FileInfo>({
      line: (file) => `${printable(file.name)}  version ${file.versionId}  ${lockText(file.lock)}`,
    });
    try {
      await forEachFile(context, findChosenVersions(context, selection, { versionId: values["version-id"] }), {
        act: async ({ name, versionId }) => {
          const { file } = await cluster.stat(name, { ...operationOptions(context), versionId });
          const retention = retainUntil
            ? { mode: mode ?? file.lock?.retention?.mode ?? "governance", until: retainUntil }
            : null;
          const result = await cluster.lock(name, {
            ...operationOptions(context),
            versionId: file.versionId,
            ...(until !== undefined && { retention }),
            ...(hold && { legalHold: hold === "on" }),
            bypassGovernance: values["bypass-governance"],
          });
          await rows.add(withPlaintextSize(result.file));
        },
      });
    } finally {
      await rows.end();
    }
  },
});
