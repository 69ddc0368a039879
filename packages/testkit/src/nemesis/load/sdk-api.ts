/** Sends load through QuorumFS's SDK. The SDK retries under one request id, so each call counts as one attempt. */
import type { QuorumFs } from "@quorumfs/client";
import { ignore, QuorumError } from "@quorumfs/core";
import { outcomeOf } from "@quorumfs/workload-generator";
import {
  type MutationResult,
  type Delete,
  type Failure,
  type FileApi,
  nativeEtagOf,
  pageSize,
  type SeenFile,
  splitName,
  valueOf,
  type Write,
  type WriteCondition,
} from "./file-api.js";

export class SdkApi implements FileApi {
  readonly mix = [
    ["get", 38],
    ["put", 24],
    ["put if absent", 7],
    ["put if version", 9],
    ["put if match", 4],
    ["delete", 6],
    ["list", 4],
    ["get big", 5],
    ["put big", 3],
  ] as const;
  readonly deletesMissingFiles = false;
  readonly #client: QuorumFs;

  constructor(client: QuorumFs) {
    this.#client = client;
  }

  async get(file: string, timeoutMs: number): Promise<SeenFile | undefined> {
    const found = await this.#client.get(file, { timeoutMs }).catch(ignore("not_found"));
    return found && seenFileOf(valueOf(found.content), found.file.version);
  }

  async list(directory: string, timeoutMs: number): Promise<ReadonlyMap<string, SeenFile>> {
    const { bucket, path: prefix } = splitName(directory);
    const entries = new Map<string, SeenFile>();
    for await (const entry of this.#client.list(bucket, { prefix, timeoutMs, pageSize })) {
      // Unlike the S3 ETag, the SDK's `etag` of these files is the SHA-256 of their content, and so is their `value`.
      if (entry.kind === "file") entries.set(entry.name, seenFileOf(entry.etag, entry.version));
    }
    return entries;
  }

  async put({ file, content, condition, timeoutMs, onAttempt }: Write): Promise<MutationResult> {
    await onAttempt();
    return this.#runMutation("write", async () => {
      return (await this.#client.put(file, content, { timeoutMs, ...optionOf(condition) })).file.version;
    });
  }

  async delete({ file, ifMatch, timeoutMs, onAttempt }: Delete): Promise<MutationResult> {
    const options = { timeoutMs, ...(ifMatch && { ifMatch: ifMatch.value }) };
    await onAttempt();
    return this.#runMutation("delete", async () => (await this.#client.delete(file, options)).version);
  }

  s3EtagOf({ value }: { readonly value: string }): string {
    return nativeEtagOf(value);
  }

  failureOf(thrown: unknown): Failure {
    const { code, message } = QuorumError.from(thrown);
    return { code, message };
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  /** @param mutate resolves with the new version */
  async #runMutation(kind: "write" | "delete", mutate: () => Promise<number>): Promise<MutationResult> {
    try {
      return { outcome: { kind: "done", version: await mutate() } };
    } catch (thrown) {
      const outcome = outcomeOf(kind, QuorumError.from(thrown));
      return outcome.kind === "condition_failed" ? { outcome } : { outcome, failure: this.failureOf(thrown) };
    }
  }
}

function seenFileOf(value: string, version: number): SeenFile {
  return { value, version, etag: nativeEtagOf(value) };
}

function optionOf(condition: WriteCondition | undefined) {
  switch (condition?.kind) {
    case undefined:
      return {};
    case "absent":
      return { ifAbsent: true };
    case "version":
      return { ifVersion: condition.version };
    case "value":
      return { ifMatch: condition.value };
  }
}
