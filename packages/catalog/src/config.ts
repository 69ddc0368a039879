import { checkBucketName, invalidArgument } from "@quorumfs/core";

export interface CatalogConfig {
  readonly schema: string;
  /** Empty: all but the internal ones. */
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
