/** The retention and the legal hold of an object in an S3 store. */
import type { FileLock } from "@quorumfs/client";
import { dateOf } from "../backup/adapters/host.js";
import type { S3Client, S3Head } from "../s3/s3-client.js";

/** A store shows a lock only to a key that may read it. */
export function lockIn({ header }: S3Head): FileLock {
  const mode = header("x-amz-object-lock-mode").toLowerCase();
  const until = dateOf(header("x-amz-object-lock-retain-until-date"));
  const isRetained = (mode === "governance" || mode === "compliance") && !Number.isNaN(until.getTime());
  return {
    ...(isRetained && { retention: { mode, until } }),
    legalHold: header("x-amz-object-lock-legal-hold") === "ON",
  };
}

export async function addLock(s3: S3Client, key: string, { retention, legalHold }: Partial<FileLock>): Promise<void> {
  if (legalHold) await s3.putDocument(key, "legal-hold", "<LegalHold><Status>ON</Status></LegalHold>");
  if (!retention) return;
  const mode = `<Mode>${retention.mode.toUpperCase()}</Mode>`;
  const until = `<RetainUntilDate>${retention.until.toISOString()}</RetainUntilDate>`;
  await s3.putDocument(key, "retention", `<Retention>${mode}${until}</Retention>`);
}
