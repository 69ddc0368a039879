import type { PutOptions, PutResult } from "@quorumfs/client";
import { formatBytes, invalidArgument, isBucketEncryption, QuorumError } from "@quorumfs/core";
import { LocalFileReader } from "../adapters/read-local.js";
import { command } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { explainOption, literalTargetOption } from "../options/shared-options.js";
import { absentOption, conditionOptions, conditionsOf, requireOneFile } from "../options/condition-options.js";
import { filterOf, filterOptions } from "../options/filter-options.js";
import { fileBlock, fileLine, printable } from "../output/wording.js";
import { checkTarget, dryRunOption, requireBucket } from "../transfer/dry-run.js";
import { preserveOption, typeAttribute } from "../transfer/file-metadata.js";
import { forEachFile } from "../transfer/for-each-file.js";
import { linksOption } from "../transfer/local-file.js";
import { pipedInput } from "../transfer/piped-input.js";
import { splitRemote } from "../transfer/remote-files.js";
import { uploadSalvaged } from "../transfer/salvaged-file.js";
import type { FileMeter } from "../transfer/transfer-meter.js";
import { isOneFile, type UploadItem, uploadsOf } from "../transfer/upload-plan.js";
import { checkpointBytesMin, encrypts, isResumable, upload, type Upload } from "../transfer/upload.js";

interface UploadResult extends PutResult {
  readonly resumedBytes?: number;
}

export const put = command({
  names: ["put", "upload"],
  operands: "<paths..>",
  shape: "LOCAL... BUCKET/PATH",
  completes: ["local", "either"],
  describe: "Upload files of any size; - is standard input",
  options: {
    recursive: { alias: "r", type: "boolean", default: false, describe: "Upload directories and everything in them" },
    links: linksOption,
    ...filterOptions,
    ...preserveOption,
    ...dryRunOption,
    ...literalTargetOption,
    append: { type: "boolean", default: false, describe: "Append to the file, or create it" },
    resume: {
      type: "boolean",
      default: false,
      describe: "Continue an interrupted upload of the same files; data sent in the last 24 hours is not sent again",
    },
    salvaged: { type: "boolean", default: false, describe: "Put back files that salvage has written to _encrypted" },
    encryption: {
      type: "string",
      describe: "AES256, aws:kms, aws:kms:KEY, or default, which takes nothing over from the replaced file",
      requiresArg: true,
    },
    "allow-empty": {
      type: "boolean",
      default: false,
      describe: "Let a pipe without any data replace a file that has content",
    },
    ...absentOption,
    ...conditionOptions,
    ...explainOption,
    attribute: {
      type: "string",
      array: true,
      describe: "NAME=VALUE to keep with the version; repeatable",
      requiresArg: true,
    },
  },
  canBeSilent: true,
  examples: [
    ["$0 put notes.txt files/notes.txt", "Upload a file"],
    ["$0 put *.log files/logs/", "Upload several files under their own names"],
    ["$0 put -r site files/www", "Upload a directory"],
    ["tar c site | $0 put - files/site.tar", "Upload from a pipe"],
    ["$0 put disk.img files/disk.img --resume", "Continue after an interruption"],
    ["date | $0 put - files/dates --append", "Append to a file"],
    ["$0 put lock files/lock --if-absent", "Upload only if the file does not exist"],
    ["$0 put state.json files/state.json --if-version 7", "Replace the file only if it is at version 7"],
  ],
  async run({ operands, values }, baseContext) {
    const context = { ...baseContext, explain: values.explain };
    const target = operands.at(-1);
    const sources = operands.slice(0, -1);
    if (target === undefined || sources.length === 0) {
      throw invalidArgument("put needs local files and a target: quorumfs put LOCAL... BUCKET/PATH");
    }
    const { recursive, links, append, resume, explain, literal: isLiteral, preserve = recursive } = values;
    if (append && values.preserve) throw invalidArgument("--append and --preserve cannot be used together");
    if (append && explain) throw invalidArgument("--append and --explain cannot be used together");
    const isSingle = await isOneFile(sources);
    if (isLiteral && !isSingle) throw invalidArgument("--literal works with a single file only");
    const conditions = conditionsOf(values);
    requireOneFile({ conditions, isMany: !isSingle });
    if (values.encryption !== undefined && (append || values.salvaged))
      throw invalidArgument("--encryption cannot be used with --append or --salvaged");
    const options = {
      ...conditions,
      ...encryptionOptionsOf(values.encryption),
      ifAbsent: values["if-absent"],
      attributes: attributesOf(values.attribute ?? []),
    };
    if (append) checkAppendFlags({ isSingle, resume, ...options });
    if (values.salvaged && (append || resume || values.preserve || values.attribute || sources.includes("-")))
      throw invalidArgument(
        "--salvaged takes files, and cannot be used with --append, --resume, --preserve or --attribute",
      );
    const send = async (path: string | undefined, name: string, meter: FileMeter): Promise<UploadResult> => {
      if (append) return appendTo(context, { path, name, meter });
      if (path === undefined)
        return fromStandardInput(context, { name, meter, options, canBeEmpty: values["allow-empty"] });
      if (values.salvaged) return uploadSalvaged(context, { path, name, meter, options });
      const { result, resumedBytes, isOutdated } = await upload(context, {
        path,
        name,
        meter,
        options,
        resume,
        preserve,
      });
      if (isOutdated) {
        context.printer.note(
          `quorumfs: another client has changed ${name} since; to overwrite that, upload it again without --resume`,
        );
      }
      return resumedBytes > 0 ? { ...result, resumedBytes } : result;
    };
    const uploads = uploadsOf({
      sources,
      target,
      isSingle,
      isLiteral,
      find: { recursive, links },
      filterFor: (directory) => filterOf(context, values, directory),
    });
    if (values["dry-run"]) {
      await requireBucket(context, splitRemote(target).bucket);
      return requireSomeFiles(context, await printUploads(context, { uploads, options, append }));
    }
    const rows = context.printer.rows({ line: isSingle ? fileBlock : fileLine });
    try {
      const doneCount = await forEachFile(context, uploads, {
        bytesOf: (item) => (item.kind === "file" ? item.size : 0),
        act: async (item, meter) => {
          if (item.kind === "problem") throw item.problem;
          const { path, name } = item;
          const { file, ...vote } = await send(path, name, meter);
          context.printer.trace(vote.trace);
          await rows.add({ ...file, ...vote, ...(path === undefined ? {} : { local: path }) });
        },
      });
      requireSomeFiles(context, doneCount);
    } finally {
      await rows.end();
    }
  },
});

function requireSomeFiles({ stopping }: Context, files: number): void {
  if (files === 0 && !stopping.aborted) throw invalidArgument("found no files to upload");
}

interface ReportedUpload {
  readonly name: string;
  /** Undefined means standard input. */
  readonly local: string | undefined;
  readonly size: number | undefined;
  /** The version that would be overwritten or appended to. */
  readonly replaces: number | undefined;
  readonly dryRun: true;
}

/** Prints what would be uploaded and replaced. @returns the number of files */
async function printUploads(
  context: Context,
  job: { uploads: AsyncIterable<UploadItem>; options: PutOptions; append: boolean },
): Promise<number> {
  const { uploads, options, append } = job;
  const rows = context.printer.rows<ReportedUpload>({
    line: ({ name, local = "-", size, replaces }) =>
      [
        `would ${append ? "append" : "upload"}  ${printable(local)} -> ${printable(name)}`,
        ...(size === undefined ? [] : [formatBytes(size)]),
        ...(replaces === undefined ? [] : [`${append ? "appends to" : "replaces"} version ${replaces}`]),
      ].join("  "),
  });
  try {
    return await forEachFile(context, uploads, {
      act: async (item) => {
        if (item.kind === "problem") throw item.problem;
        const { path: local, name, size } = item;
        // Open the file, so that an unreadable one fails as in a real run. Skip pipes, which would lose data.
        if (local !== undefined && size !== undefined) await (await LocalFileReader.open(local)).close();
        const existing = await checkTarget(context, name, options);
        await rows.add({ name, local, size, replaces: existing?.version, dryRun: true });
      },
    });
  } finally {
    await rows.end();
  }
}

/**
 * Standard input has no checkpoint for --resume. A user who can send the same data again can continue with --repeat.
 */
async function fromStandardInput(
  context: Context,
  {
    name,
    meter,
    options,
    canBeEmpty,
  }: { name: string; meter: FileMeter; options: Upload["options"]; canBeEmpty: boolean },
): Promise<PutResult> {
  const cluster = await context.cluster();
  const input = await pipedInput(context, { name, canBeEmpty });
  const isEncrypted = encrypts(cluster, name, options);
  let durableBytes = 0;
  try {
    return await cluster.put(name, input, {
      ...operationOptions(context),
      ...options,
      attributes: { ...typeAttribute([name], options.attributes), ...options.attributes },
      ...(options.requestId === undefined ? {} : { resume: true }),
      onProgress: (progress) => {
        if (!isEncrypted) durableBytes = progress.bytes;
        meter.progress(progress);
      },
    });
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    const { requestId } = error.details;
    if (
      durableBytes >= checkpointBytesMin &&
      requestId !== undefined &&
      isResumable(error, { resume: options.requestId !== undefined })
    ) {
      context.advise(
        `the uploaded part is kept for 24 hours; to continue, send the same data again with --repeat ${requestId}`,
      );
    }
    throw error;
  }
}

async function appendTo(
  context: Context,
  { path, name, meter }: { path: string | undefined; name: string; meter: FileMeter },
): Promise<PutResult> {
  const cluster = await context.cluster();
  const options = {
    ...operationOptions(context),
    onProgress: (progress: Parameters<FileMeter["progress"]>[0]) => meter.progress(progress),
  };
  if (path === undefined) return cluster.append(name, context.terminal.input(), options);
  await using reader = await LocalFileReader.open(path);
  try {
    const { size } = reader;
    return await cluster.append(name, reader, { ...options, ...(size === undefined ? {} : { size }) });
  } catch (thrown) {
    throw reader.failure ?? thrown;
  }
}

function checkAppendFlags(
  options: { isSingle: boolean; resume: boolean } & Pick<
    PutOptions,
    "ifAbsent" | "ifVersion" | "ifMatch" | "requestId" | "attributes"
  >,
): void {
  const { isSingle, resume, ifAbsent, attributes = {}, ...conditions } = options;
  const hasConflictingFlags =
    resume ||
    ifAbsent ||
    [...Object.values(conditions), ...Object.keys(attributes)].some((value) => value !== undefined);
  if (!isSingle) throw invalidArgument("--append works with a single file only");
  if (hasConflictingFlags)
    throw invalidArgument("--append cannot be used with conditions, attributes, --repeat or --resume");
}

function attributesOf(pairs: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    pairs.map((pair) => {
      const equals = pair.indexOf("=");
      if (equals < 1) throw invalidArgument(`--attribute ${JSON.stringify(pair)} is not NAME=VALUE`);
      return [pair.slice(0, equals), pair.slice(equals + 1)];
    }),
  );
}

function encryptionOptionsOf(encryption: string | undefined): Upload["options"] {
  if (encryption === undefined) return {};
  if (encryption === "default") return { keepEncryption: false };
  if (isBucketEncryption(encryption)) return { encryption };
  throw invalidArgument("--encryption takes AES256, aws:kms, aws:kms:KEY or default");
}
