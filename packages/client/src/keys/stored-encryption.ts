import { encryptionOfFile, type NamedEncryption, QuorumError } from "@quorumfs/core";
import type { StatResult } from "../model/file.js";
import type { PutOptions, StatOptions } from "../options.js";

export type ReplacingOptions = Pick<PutOptions, "ifAbsent" | "keepEncryption" | "timeoutMs" | "signal">;

/** The encryption of the file that a write is about to replace. */
export async function storedEncryption(
  files: { stat(name: string, options: StatOptions): Promise<StatResult> },
  name: string,
  { ifAbsent, keepEncryption = true, timeoutMs, signal }: ReplacingOptions,
): Promise<NamedEncryption | undefined> {
  if (ifAbsent || !keepEncryption) return undefined;
  try {
    const call = { ...(timeoutMs !== undefined && { timeoutMs }), ...(signal && { signal }) };
    return encryptionOfFile((await files.stat(name, { ...call, encryptionOnly: true })).file);
  } catch (thrown) {
    // After a refusal, the write is refused too.
    // A lost record has taken its envelope with it, and a put is its cure.
    if (["not_found", "permission_denied", "corrupt"].includes(QuorumError.from(thrown).code)) return undefined;
    throw thrown;
  }
}
