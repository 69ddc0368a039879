/** Changes attributes by putting the file's content or manifest again, on condition that the file has not changed. */
import { type Condition, conditionFailed, hasEnvelope, keepingEnvelope, QuorumError } from "@quorumfs/core";
import type { Mutation } from "@quorumfs/proto";
import type { FoundFile } from "../../files/file-calls.js";
import type { FileInfo, PutResult } from "../../model/file.js";
import { fromHex } from "../../model/hex.js";
import type { ConditionOptions } from "../../options.js";
import type { TransferContext } from "../context.js";
import { locateChunks } from "../read/download.js";
import type { Lifetime } from "../lifetime.js";
import { commit, contentionError, backOffAfterConflict } from "./commit.js";
import { Upload } from "./upload.js";
import { copyEncrypting } from "./encryption.js";

export interface AttributeChange extends ConditionOptions {
  readonly name: string;
  readonly attributes: Map<string, string>;
  readonly inPlace?: boolean;
  readonly rewrap?: boolean | undefined;
  /** Changes the current version of a versioned file in place, unless it has been replaced. */
  readonly amend: (version: { readonly versionId: string; readonly ifVersion: number }) => Promise<PutResult>;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  readonly lifetime: Lifetime;
}

/** @throws QuorumError the same errors as `setAttributes` */
export async function changeAttributes(context: TransferContext, change: AttributeChange): Promise<PutResult> {
  const { name, timeoutMs, signal, lifetime, ifVersion } = change;
  const startedAtMs = context.clock.nowMs();
  for (let round = 1; ; round += 1) {
    const currentFile = await context.calls.get(name, { timeoutMs, ciphertext: true, ...(signal && { signal }) });
    checkConditions(currentFile.file, change);
    try {
      const { versionId, version } = currentFile.file;
      if (change.inPlace && versionId !== undefined) return await change.amend({ versionId, ifVersion: version });
      return await putAgain(context, currentFile, change);
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      if (error.code !== "precondition_failed" || ifVersion !== undefined) throw error;
      if (context.clock.nowMs() - startedAtMs >= timeoutMs) throw contentionError(name, timeoutMs, error);
    }
    await backOffAfterConflict(context, lifetime, round);
  }
}

function checkConditions({ name, version, etag }: FileInfo, { ifVersion, ifMatch }: ConditionOptions): void {
  const conditionError = (condition: Condition): QuorumError =>
    conditionFailed({ file: name, condition, currentVersion: version });
  if (ifVersion !== undefined && ifVersion !== version) throw conditionError({ kind: "version", counter: ifVersion });
  if (ifMatch !== undefined && ifMatch.toLowerCase() !== etag)
    throw conditionError({ kind: "etag", etag: etagOf(ifMatch) });
}

function etagOf(text: string): Uint8Array {
  return fromHex(text, { what: "etag", byteLength: 32 });
}

async function putAgain(context: TransferContext, currentFile: FoundFile, change: AttributeChange): Promise<PutResult> {
  const { name, rewrap, timeoutMs, signal, lifetime } = change;
  const stored = new Map(Object.entries(currentFile.file.attributes));
  const attributes = keepingEnvelope(change.attributes, { stored, rewrap });
  const { version, size, etag: etagText } = currentFile.file;
  const requestId = context.random.bytes(16);
  const condition = { test: { $case: "ifVersion", value: version } } as const;
  // `mayBeRepeated`: the client may retry while an attempt is still under way. `seenVersion` is set before sending.
  const mutation: Mutation = {
    requestId,
    mayHaveRun: false,
    mayBeRepeated: true,
    seenVersion: 0,
    condition,
    keepTagsOf: name,
  };
  const { dataKeys } = context;
  const isNewPlaintext = size > 0 && !change.inPlace && !hasEnvelope(currentFile.file);
  // The file is older than the demand for encryption. S3 encrypts it too when it is copied onto itself.
  if (isNewPlaintext && dataKeys.wantedIn(currentFile.file.bucket) && !dataKeys.obstacle) {
    const options = { attributes, mutation, timeoutMs, ...(signal && { signal }) };
    return lifetime.withChild((child) => copyEncrypting(context, currentFile, name, { options, lifetime: child }));
  }
  const etag = etagOf(etagText);
  const call = { attributes, keepModifiedAt: change.inPlace, mutation, timeoutMs, signal };
  if (currentFile.kind === "inline") {
    return context.calls.put(name, { body: { kind: "inline", bytes: currentFile.bytes, etag }, ...call });
  }
  const { manifest } = currentFile;
  const { owner, extents } = await locateChunks(context, currentFile, change);
  // A very large manifest is stored in chunks (pages), which belong to this mutation's upload.
  const upload = new Upload(context, { name, owner, upload: requestId, timeoutMs, lifetime });
  return commit(context, upload, { extents, size, etag, hashState: manifest.hashState, ...call });
}
