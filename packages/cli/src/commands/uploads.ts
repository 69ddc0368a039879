import type { AbortedUpload, UnfinishedUpload } from "@quorumfs/client";
import { formatBytes, invalidArgument, nameNodes, type NodeFailure, notFound, unavailable } from "@quorumfs/core";
import { command, group } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { parseCutOff } from "../options/moment.js";
import { tableText } from "../output/table.js";
import { printable, timeText } from "../output/wording.js";
import { partialSuccess, Reported } from "../transfer/for-each-file.js";
import { scopeOf, splitRemote } from "../transfer/remote-files.js";

const idleOption = {
  idle: {
    type: "string",
    describe: "Only uploads that have made no progress for this long, like 1h",
    requiresArg: true,
  },
} as const;

const list = command({
  names: ["list", "ls"],
  operands: "[remote]",
  shape: "[BUCKET[/PATH]]",
  describe: "List uploads that are in progress or were interrupted, including S3 multipart uploads",
  options: idleOption,
  stopsWhenOutputCloses: true,
  examples: [
    ["$0 uploads list", "In all buckets"],
    ["$0 uploads list files/backups/ --idle 1h", "Those that seem to be abandoned"],
  ],
  async run({ operands: [remote], values: { idle } }, context) {
    const { printer } = context;
    const { uploads, unreachable } = await find(context, remote, idle);
    if (printer.format === "table") {
      await printer.one({}, uploads.length > 0 ? uploadTable(uploads) : "no unfinished uploads");
    } else {
      const rows = printer.rows<UnfinishedUpload>({ line: () => "" });
      for (const upload of uploads) await rows.add(upload);
      await rows.end();
    }
    await reportUnreachable(context, unreachable);
  },
});

const abort = command({
  names: ["abort"],
  operands: "[remote]",
  shape: "[BUCKET/PATH]",
  describe: "Abort unfinished uploads and free their space; files are never affected",
  options: {
    id: { type: "string", describe: "Only the upload with this id", requiresArg: true },
    recursive: {
      alias: "r",
      type: "boolean",
      default: false,
      describe: "All uploads in a folder, or with a * at its end, under a prefix; without an operand, in all buckets",
    },
    ...idleOption,
  },
  canBeSilent: true,
  examples: [
    ["$0 uploads abort files/disk.img", "The uploads to one name"],
    ["$0 uploads abort -r --idle 1h", "All that seem to be abandoned"],
  ],
  async run({ operands: [remote], values: { id, recursive, idle } }, context) {
    if (!recursive && (remote === undefined || splitRemote(remote).rest === "")) {
      throw invalidArgument("name a file as BUCKET/PATH, or add -r to abort all uploads in a folder");
    }
    const listing = await find(context, remote, idle);
    const selectedUploads = listing.uploads.filter(
      ({ name, uploadId }) => (recursive || name === remote) && (id === undefined || uploadId === id.toLowerCase()),
    );
    const cluster = await context.cluster();
    const unreachable = [...listing.unreachable];
    const rows = context.printer.rows<AbortedRow>({ line: abortedLine });
    for (const { name, uploadId } of selectedUploads) {
      const aborted = await cluster.uploads.abort(name, { ...operationOptions(context), uploadId });
      unreachable.push(...aborted.unreachable);
      await rows.add({ name, uploadId, ...aborted });
    }
    await rows.end();
    await reportUnreachable(context, unreachable);
    if (selectedUploads.length === 0 && !recursive) {
      throw notFound(`${remote} has no such unfinished upload`);
    }
  },
});

type AbortedRow = AbortedUpload & Pick<UnfinishedUpload, "name" | "uploadId">;

async function find(
  context: Context,
  remote: string | undefined,
  idle: string | undefined,
): Promise<{ readonly uploads: readonly UnfinishedUpload[]; readonly unreachable: readonly NodeFailure[] }> {
  const activeUntilMs = idle === undefined ? Infinity : parseCutOff("idle", idle, context.clock);
  const location = remote === undefined ? undefined : await scopeOf(context, remote);
  const cluster = await context.cluster();
  const options = operationOptions(context);
  const buckets = location ? [location.bucket] : (await cluster.buckets.list(options)).map(({ name }) => name);
  const lists = [];
  for (const bucket of buckets)
    lists.push(await cluster.uploads.list(bucket, { ...options, prefix: location?.prefix ?? "" }));
  return {
    uploads: lists
      .flatMap(({ uploads }) => uploads)
      .filter(
        ({ name, activeAt }) =>
          activeAt.getTime() <= activeUntilMs && (location?.covers(splitRemote(name).rest) ?? true),
      ),
    unreachable: lists.flatMap(({ unreachable }) => unreachable),
  };
}

function uploadTable(uploads: readonly UnfinishedUpload[]): string {
  return tableText(
    ["ID", "KIND", "ON DISK", "LAST ACTIVE", "NAME"],
    uploads.map(({ uploadId, isS3, storedBytes, activeAt, name }) => [
      uploadId,
      isS3 ? "s3" : "native",
      formatBytes(storedBytes),
      timeText(activeAt),
      name,
    ]),
  );
}

function abortedLine({ name, uploadId, freedBytes, keptBytes }: AbortedRow): string {
  const keptText = keptBytes > 0 ? `; ${formatBytes(keptBytes)} will be freed once no vote can need them` : "";
  return `${printable(name)}  upload ${uploadId}  freed ${formatBytes(freedBytes)}${keptText}`;
}

/** Reports each unreachable node once, and ends the command as a partial success. */
async function reportUnreachable(context: Context, unreachable: readonly NodeFailure[]): Promise<void> {
  const known = (await context.cluster()).layout.knownNodes();
  const errors = [...new Map(unreachable.map(({ node, reason }) => [node, reason]))].map(([node, reason]) =>
    unavailable(`${nameNodes(known, node)} was left out: ${reason}`),
  );
  for (const error of errors) context.printer.problem(error);
  const [first] = errors;
  if (first) throw new Reported(first, partialSuccess);
}

export const uploads = group({
  name: "uploads",
  describe: "List and abort unfinished uploads",
  commands: [list, abort],
});
