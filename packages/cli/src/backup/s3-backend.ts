/** Loaded on demand, since a backup in a directory needs no S3 client. */
import { s3CredentialsOf, s3Backend, s3StoreOf } from "@quorumfs/connectors";
import type { BackupRun } from "@quorumfs/connectors/backup";
import { parseBucketPrefix } from "../replicate/target-address.js";
import type { Environment } from "../settings.js";

type Options = BackupRun["call"] &
  Pick<BackupRun, "clock" | "random"> &
  Readonly<Record<"endpoint" | "region", string | undefined>> & { readonly environment: Environment };

export function s3BackendAt(url: string, { environment, endpoint, region, ...options }: Options): BackupRun["backend"] {
  return s3Backend({
    ...parseBucketPrefix(url.slice("s3://".length)),
    ...s3StoreOf(environment, { endpoint, region }),
    credentials: s3CredentialsOf(environment),
    ...options,
  });
}
