import { resolve } from "node:path";
import { checkBucketName, invalidArgument, parseDuration } from "@quorumfs/core";
import { type FlagValues, logFlags, Secret } from "@quorumfs/service/flags";

export interface CatalogConfig {
  readonly schema: string;
  /** Empty means all buckets except the internal ones. */
  readonly buckets: readonly string[];
  /** Whether the table `chunk` is filled. */
  readonly chunks: boolean;
  /** How often each bucket is compared with a full listing. */
  readonly rescanEveryMs: number;
  /** End when up to date, or at the first failure. */
  readonly once: boolean;
}

/** @throws QuorumError `invalid_argument` */
export function checkConfig(config: CatalogConfig): CatalogConfig {
  if (!/^(?!pg_)[a-z_][a-z0-9_]{0,62}$/.test(config.schema)) {
    throw invalidArgument(
      "--schema must be up to 63 lower-case letters, digits or underscores, and not begin with a digit or pg_",
    );
  }
  if (config.rescanEveryMs < 1000) throw invalidArgument("--rescan-every must be at least 1s");
  for (const bucket of config.buckets) checkBucketName(bucket);
  return config;
}

/** The flags of the command line, which can also be set in the environment or a file. */
export const flags = {
  postgres: {
    type: "string",
    describe: "postgres://USER@HOST[,HOST...]/DATABASE; the password may be in PGPASSWORD",
  },
  schema: { type: "string", default: "public", describe: "Schema of the tables; created if it is missing" },
  endpoint: {
    alias: "e",
    type: "string",
    array: true,
    default: ["127.0.0.1:7000"],
    describe: "HOST:PORT of the SuperNode; several are tried in turn",
  },
  bucket: {
    type: "string",
    array: true,
    default: [],
    defaultDescription: "all",
    describe: "Keep only this bucket in the catalog; repeatable",
  },
  chunks: { type: "boolean", default: true, describe: "Fill the table chunk, which needs the right to read files" },
  "rescan-every": { type: "string", default: "24h", describe: "Compare each bucket with a full listing this often" },
  once: { type: "boolean", default: false, describe: "Exit as soon as the tables are up to date" },
  ...logFlags,
} as const;

/** @throws QuorumError `invalid_argument` */
export function binaryConfigOf(values: FlagValues<typeof flags>) {
  const { postgres = "", schema, chunks, once } = values;
  if (!/^postgres(ql)?:\/\//.test(postgres))
    throw invalidArgument("--postgres must be a URL like postgres://USER@HOST/DATABASE");
  const rescanEveryMs = parseDuration(values["rescan-every"]);
  return {
    postgres: new Secret(postgres),
    endpoints: values.endpoint.flatMap((list) => String(list).split(",")),
    catalog: checkConfig({ schema, buckets: values.bucket.map(String), chunks, rescanEveryMs, once }),
    logging: { directory: resolve(values["log-dir"]), level: values["log-level"], console: values["log-format"] },
  };
}
