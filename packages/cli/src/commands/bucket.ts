import { isDeepStrictEqual } from "node:util";
import type { AuditSetting, BucketInfo, BucketStoreChange, StorePlan } from "@quorumfs/client";
import { invalidArgument, QuorumError, refused, siteRoleText } from "@quorumfs/core";
import { describeProtection, recordsLimitText } from "@quorumfs/diagnostics";
import { command, group } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import {
  protectionFacts,
  protectionOf,
  protectionOptions,
  quotaText,
  versioningText,
} from "../options/bucket-options.js";
import { allOption } from "../options/shared-options.js";
import {
  convertsFiles,
  storeChangeOf,
  storeFacts,
  storeOptions,
  storeText,
  withDefaultScheme,
} from "../options/store-options.js";
import { tableText } from "../output/table.js";
import { timeText } from "../output/wording.js";
import { set, settings as showSettings } from "./bucket-settings.js";

const auditSettings = ["off", "writes", "all"] as const;

const create = command({
  names: ["create"],
  operands: "<name>",
  shape: "NAME",
  describe: "Create a bucket; its quorums and durability cannot be changed later",
  options: {
    read: {
      alias: "R",
      type: "number",
      describe: "R: replicas that must answer a read; default: a majority, or what W allows",
      requiresArg: true,
    },
    write: {
      alias: "W",
      type: "number",
      describe: "W: replicas that must acknowledge a write; default: the smallest with R + W > N",
      requiresArg: true,
    },
    durability: {
      choices: ["fsync", "memory"] as const,
      default: "fsync" as const,
      describe: "Where W DataNodes must have a write before it is acknowledged: on disk or in memory",
      requiresArg: true,
    },
    audit: {
      choices: auditSettings,
      describe: "Record who writes and deletes files, or also who reads them; default: off, see `bucket audit`",
      requiresArg: true,
    },
    ...storeOptions,
    ...protectionOptions,
    "if-absent": {
      type: "boolean",
      default: false,
      describe: "Succeed if the bucket already exists with these settings",
    },
  },
  canBeSilent: true,
  examples: [
    ["$0 bucket create backups", "Majorities, on disk"],
    ["$0 bucket create config -R 1 -W 3", "Cheap reads; writes need every replica (N = 3)"],
    ["$0 bucket create cache --durability memory", "Fast; the newest writes can be lost when DataNodes crash"],
    ["$0 bucket create media --store 4+2", "Erasure coding: large files take 1.5 times their size"],
    ["$0 bucket create docs --versioning on --quota 500GiB", "Overwrites and deletes can be undone"],
    ["$0 bucket create vault --lock compliance:30d", "Nobody can destroy a version in its first 30 days"],
  ],
  async run({ operands: [name = ""], values }, context) {
    const { read, write, durability, audit } = values;
    const { versioning, objectLock, quotaBytes } = protectionOf(values);
    const protection = {
      ...(versioning && { versioning }),
      ...(objectLock && { objectLock }),
      ...(typeof quotaBytes === "number" && { quotaBytes }),
    };
    const store = storeChangeOf(values);
    const cluster = await context.cluster();
    const quorums = {
      ...(read === undefined ? {} : { readQuorum: read }),
      ...(write === undefined ? {} : { writeQuorum: write }),
    };
    const fixedSettings = { ...quorums, durability };
    try {
      const settings = {
        ...fixedSettings,
        ...protection,
        ...(audit !== undefined && { audit }),
        ...(store && { store }),
      };
      const bucket = await cluster.buckets.create(name, { ...operationOptions(context), ...settings });
      await context.printer.one(bucket, bucketBlock(bucket, await planOf(context, bucket)));
    } catch (thrown) {
      const alreadyExists =
        values["if-absent"] && thrown instanceof QuorumError && thrown.code === "precondition_failed";
      if (!alreadyExists) throw thrown;
      const bucket = await cluster.buckets.info(name, operationOptions(context)).catch((failure: unknown) => {
        // The bucket was refused for another reason.
        throw QuorumError.from(failure).code === "not_found" ? thrown : failure;
      });
      requireSameFixedSettings(bucket, fixedSettings);
      const wantedStore = await withDefaultScheme(cluster, store ?? {}, operationOptions(context));
      if (!isDeepStrictEqual({ ...bucket, ...protection }, { ...bucket }) || !storeMatches(bucket, wantedStore)) {
        throw refused(
          `bucket ${name} already exists, with other settings; change them with: quorumfs bucket set ${name}`,
        );
      }
      requireAudit(bucket, audit);
      await context.printer.one(bucket, `${name} already exists`);
    }
  },
});

function storeMatches(bucket: BucketInfo, requested: BucketStoreChange): boolean {
  const { store } = bucket;
  return !convertsFiles(bucket, requested) && (!store || (requested.afterMs ?? store.afterMs) === store.afterMs);
}

/** The cost and fault tolerance of a bucket's schemes. Undefined if it has none, or if the output is JSON. */
async function planOf(context: Context, { name, store }: BucketInfo): Promise<StorePlan | undefined> {
  if (!store || context.printer.format !== "table") return undefined;
  return (await context.cluster()).buckets.planStore(name, {}, operationOptions(context));
}

/** @throws QuorumError `precondition_failed` */
function requireAudit({ name, audit }: BucketInfo, requested: AuditSetting = audit): void {
  if (audit === requested) return;
  throw refused(
    `bucket ${name} already exists, with audit ${audit}; change that with: quorumfs bucket audit ${name} ${requested}`,
  );
}

/** @throws QuorumError `precondition_failed` */
function requireSameFixedSettings(bucket: BucketInfo, requested: Partial<BucketInfo>): void {
  const { name, readQuorum, writeQuorum, durability } = bucket;
  const { readQuorum: read = readQuorum, writeQuorum: write = writeQuorum } = requested;
  if (read === readQuorum && write === writeQuorum && requested.durability === durability) return;
  throw refused(
    `bucket ${name} already exists, with R=${readQuorum}, W=${writeQuorum} and durability ${durability}; these cannot be changed`,
  );
}

const list = command({
  names: ["list", "ls"],
  operands: "",
  shape: "",
  describe: "List buckets",
  options: allOption,
  examples: [["$0 bucket list", "All buckets and their quorums"]],
  run: ({ values: { all } }, context) => listBuckets(context, { internal: all }),
});

export async function listBuckets(context: Context, options: { readonly internal: boolean }): Promise<void> {
  const cluster = await context.cluster();
  const buckets = await cluster.buckets.list({ ...operationOptions(context), ...options });
  await printBuckets(context, buckets);
}

async function printBuckets(context: Context, buckets: readonly BucketInfo[]): Promise<void> {
  if (context.printer.format === "table") return context.printer.one({}, bucketTable(buckets));
  const rows = context.printer.rows<BucketInfo>({ line: () => "" });
  for (const bucket of buckets) await rows.add(bucket);
  await rows.end();
}

export function bucketTable(buckets: readonly BucketInfo[]): string {
  const ifStores = (cell: string) => (buckets.some(({ store }) => store) ? [cell] : []);
  return tableText(
    ["BUCKET", "N", "R", "W", "DURABILITY", "CREATED", "AUDIT", "VERSIONING", "QUOTA", ...ifStores("STORE")],
    buckets.map((bucket) => [
      bucket.name,
      bucket.replicas,
      bucket.readQuorum,
      bucket.writeQuorum,
      bucket.durability,
      timeText(bucket.createdAt),
      bucket.audit,
      bucket.objectLock ? "locked" : versioningText(bucket),
      quotaText(bucket),
      ...ifStores(storeText(bucket)),
    ]),
  );
}

const info = command({
  names: ["info"],
  completes: ["bucket"],
  operands: "<name>",
  shape: "NAME",
  describe: "Show a bucket's quorums, durability and erasure coding",
  options: {},
  examples: [["$0 bucket info files", "What its acknowledgements guarantee"]],
  async run({ operands: [name = ""] }, context) {
    const cluster = await context.cluster();
    const bucket = await cluster.buckets.info(name, operationOptions(context));
    await context.printer.one(bucket, bucketBlock(bucket, await planOf(context, bucket)));
  },
});

const audit = command({
  names: ["audit"],
  completes: ["bucket"],
  operands: "<name> <setting>",
  shape: "NAME off|writes|all",
  describe: "Choose what the audit log records of a bucket",
  details:
    "writes: who writes and deletes files, and whatever was refused for lack of permission. all: also who reads and lists them. " +
    "See `quorumfs audit show`.",
  options: {},
  canBeSilent: true,
  examples: [["$0 bucket audit builds writes", "From now on; needs the operate right"]],
  async run({ operands: [name = "", setting = ""] }, context) {
    const newSetting = auditSettings.find((candidate) => candidate === setting);
    if (!newSetting)
      throw invalidArgument(`the audit setting must be off, writes or all, got ${JSON.stringify(setting)}`);
    const cluster = await context.cluster();
    const updatedBucket = await cluster.buckets.setAudit(name, newSetting, operationOptions(context));
    await context.printer.one(updatedBucket, `${name}: audit ${updatedBucket.audit}`);
  },
});

const remove = command({
  names: ["delete", "rm"],
  completes: ["bucket"],
  operands: "<name>",
  shape: "NAME",
  describe: "Delete an empty bucket",
  options: {},
  canBeSilent: true,
  examples: [["$0 bucket delete backups", "All DataNodes must be up"]],
  async run({ operands: [name = ""] }, context) {
    const cluster = await context.cluster();
    await cluster.buckets.delete(name, operationOptions(context));
    await context.printer.one({ name, deleted: true }, `bucket ${name} deleted`);
  },
});

function bucketBlock(bucket: BucketInfo, plan: StorePlan | undefined): string {
  const { name, id, replicas, readQuorum, writeQuorum, durability, createdAt } = bucket;
  const where = durability === "fsync" ? "on disk" : "in memory";
  const facts: [string, string][] = [
    ["id", String(id)],
    ["created", timeText(createdAt)],
    ["replicas", `N = ${replicas}`],
    ["reads", `R = ${readQuorum}: a read needs answers from ${readQuorum} of ${replicas} replicas`],
    [
      "writes",
      `W = ${writeQuorum}: a write is acknowledged once ${writeQuorum} of ${replicas} replicas have it ${where}`,
    ],
    [
      "durability",
      durability === "fsync"
        ? durability
        : `${durability}: a node that crashes loses writes that had not reached its disk`,
    ],
    ...(plan
      ? [...storeFacts(bucket), ...planFacts(plan)]
      : [["survives", faultToleranceText(bucket)] satisfies [string, string]]),
    ["audit", auditTexts[bucket.audit]],
    ...Object.values(protectionFacts(bucket)),
  ];
  if (bucket.site) facts.push(["second site", siteRoleText(name, bucket.site)]);
  return [name, ...facts.map(([label, value]) => `  ${label.padEnd(13)} ${value}`)].join("\n");
}

function planFacts({ after, classes }: StorePlan): [label: string, value: string][] {
  const limit = recordsLimitText(after);
  const lines = [
    describeProtection(after),
    ...Object.entries(classes).map(([name, protection]) => `${name} as ${describeProtection(protection)}`),
    ...(limit === undefined ? [] : [limit]),
  ];
  return lines.map((line, index) => [index === 0 ? "protection" : "", line]);
}

const auditTexts: Readonly<Record<AuditSetting, string>> = {
  off: "off",
  writes: "writes: who writes and deletes files is recorded",
  all: "all: who reads, writes, lists and deletes files is recorded",
};

/**
 * How many replicas may be down. A read that finds an unfinished write must complete it, so it may need W replicas too.
 */
function faultToleranceText({ replicas, readQuorum, writeQuorum }: BucketInfo): string {
  const spare = replicas - Math.max(readQuorum, writeQuorum);
  if (spare === 0) return "writes need every replica, and so do reads that find an unfinished write";
  return `reads and writes work with ${spare} of ${replicas} replicas down`;
}

export const bucket = group({
  name: "bucket",
  describe: "Create, list, show, configure, audit and delete buckets",
  commands: [create, list, info, set, showSettings, audit, remove],
});
