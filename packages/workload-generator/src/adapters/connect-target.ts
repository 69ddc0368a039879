import { connect, type QuorumFs } from "@quorumfs/client";
import type { WorkloadConfig } from "../config.js";
import type { FileStore } from "../run/target.js";

/** @throws QuorumError */
export async function connectTarget(config: WorkloadConfig): Promise<QuorumFs | (FileStore & AsyncDisposable)> {
  const { endpoints, pinWrites, s3 } = config;
  if (!s3) return connect({ endpoints, pinWrites });
  const { S3Target } = await import("./s3-target.js");
  return new S3Target({ ...config, urls: s3, environment: process.env });
}
