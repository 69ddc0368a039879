/** A user of the SDK who creates, purges, restores, amends and reads the versions of a few shared files. */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import type { FileInfo, QuorumFs } from "@quorumfs/client";
import { inlineBytesMax, QuorumError } from "@quorumfs/core";
import type { Prng } from "../simulation/prng.js";
import {
  markerValue,
  type SeenVersion,
  type VersionOperation,
  type VersionOutcome,
  type VersionRequest,
} from "./history.js";

export interface VersionUserOptions {
  /** Unique within the run. */
  readonly name: string;
  readonly client: QuorumFs;
  readonly bucket: string;
  readonly files: number;
  /** The fraction of puts that are large enough to be stored as a chunk. */
  readonly largeShare: number;
  /** The minimum size of a large version. Default: just above the inline limit. */
  readonly largeBytes?: number | undefined;
  /** The user purges only files with more versions than this, so that old versions remain for the final check. */
  readonly versionsKept: number;
  /** Each call picks one of these timeouts at random. */
  readonly timeoutsMs: readonly number[];
  readonly random: Prng;
  readonly nowMs: () => number;
  /** Receives each operation when it begins. */
  readonly history: VersionOperation[];
}

/** The state of the bucket after the load has ended. */
export interface Inventory {
  readonly versions: number;
  /** The number of distinct chunks. A restored version shares the chunk of its source. */
  readonly chunks: number;
}

interface CallOptions {
  readonly timeoutMs: number;
  readonly requestId?: string;
  readonly mayHaveRun?: true;
}

/** Purges are about as frequent as new versions, so that histories stay short. */
const weights = { put: 20, delete: 6, restore: 8, purge: 34, amend: 8, read: 12, list: 16 } as const;

export class VersionUser {
  readonly #options: VersionUserOptions;
  /** The versions of each file as far as this user knows, newest first. Others may have purged them since. */
  readonly #knownVersions = new Map<string, readonly SeenVersion[]>();
  #nameCount = 0;

  constructor(options: VersionUserOptions) {
    this.#options = options;
  }

  /** Performs one random operation. @throws QuorumError with a code that no fault explains */
  async act(): Promise<void> {
    const { bucket, files, versionsKept, random } = this.#options;
    const file = `${bucket}/file${random.below(files)}`;
    const knownVersions = this.#knownVersions.get(file) ?? [];
    const target = knownVersions[random.chance(0.5) ? 0 : random.below(knownVersions.length)];
    const kind = random.weighted(weights);
    if (kind === "put") await this.#put(file);
    else if (kind === "delete") await this.#delete(file);
    else if (kind === "list" || !target || (kind === "purge" && knownVersions.length <= versionsKept))
      await this.#list();
    else if (kind === "purge") await this.#purge(file, target);
    // Read the current version instead of a null version, whose id may have been reused, or a marker, which has no
    // content.
    else if (target.isNull || target.value === markerValue) await this.#read(file, "current");
    else if (kind === "restore") await this.#restore(file, target);
    else if (kind === "amend") await this.#amend(file, target.id);
    else await this.#read(file, target.id);
  }

  /**
   * Lists all versions and reads each in full, which proves that its chunks exist. No other client may be writing.
   *
   * @throws QuorumError naming a version that cannot be read
   */
  async audit(timeoutMs: number): Promise<Inventory> {
    const { client, bucket } = this.#options;
    const chunks = new Set<string>();
    let versions = 0;
    await this.#listWith({ timeoutMs });
    for await (const entry of client.versions(bucket, { timeoutMs })) {
      if (entry.kind !== "version") continue;
      const { name, versionId, etag, size, isDeleteMarker } = entry;
      versions += 1;
      if (isDeleteMarker) continue;
      if (size > inlineBytesMax) chunks.add(etag);
      try {
        const { content } = await client.get(name, { versionId, timeoutMs });
        if (hash("sha256", content) !== etag)
          throw new QuorumError({ code: "corrupt", message: "the content does not match its etag" });
      } catch (cause) {
        const { code, message } = QuorumError.from(cause);
        throw new QuorumError({ code, message: `version ${versionId} of ${name} cannot be read: ${message}`, cause });
      }
    }
    return { versions, chunks: chunks.size };
  }

  #put(file: string): Promise<void> {
    const { client, random, largeShare, largeBytes = inlineBytesMax } = this.#options;
    const line = `${this.#uniqueName()}|`;
    const content = Buffer.alloc((random.chance(largeShare) ? largeBytes : 0) + line.length, line);
    const value = hash("sha256", content);
    return this.#perform(file, { kind: "create", value }, async (callOptions) => [
      seenVersionOf((await client.put(file, content, callOptions)).file, value),
    ]);
  }

  #delete(file: string): Promise<void> {
    return this.#perform(file, { kind: "create", value: markerValue }, async (callOptions) => {
      const { version, versionId } = await this.#options.client.delete(file, { ...callOptions, evenIfAbsent: true });
      return versionId === undefined ? [] : [{ id: version, value: markerValue, isNull: versionId === "null" }];
    });
  }

  #restore(file: string, { id, value }: SeenVersion): Promise<void> {
    return this.#perform(file, { kind: "create", value, source: id }, async (callOptions) => [
      seenVersionOf((await this.#options.client.restore(file, { ...callOptions, versionId: String(id) })).file, value),
    ]);
  }

  #purge(file: string, target: SeenVersion): Promise<void> {
    const id = target.isNull ? "null" : target.id;
    // One time in ten, the target stays in the known versions, so that later requests may name a purged version.
    const others = (this.#knownVersions.get(file) ?? []).filter((version) => version !== target);
    if (this.#options.random.chance(0.9)) this.#knownVersions.set(file, others);
    return this.#perform(file, { kind: "purge", id }, async (callOptions) => {
      await this.#options.client.delete(file, { ...callOptions, versionId: String(id) });
      return [];
    });
  }

  #amend(file: string, id: number): Promise<void> {
    const label = this.#uniqueName();
    return this.#perform(file, { kind: "amend", id, label }, async (callOptions) => {
      await this.#options.client.setAttributes(
        file,
        { [labelName(id)]: label },
        { ...callOptions, versionId: String(id) },
      );
      return [];
    });
  }

  #read(file: string, id: number | "current"): Promise<void> {
    return this.#perform(file, { kind: "read", id }, async ({ timeoutMs }) => {
      const versionId = id === "current" ? undefined : String(id);
      const result = await this.#options.client.get(file, { timeoutMs, versionId });
      const seen = seenVersionOf(result.file, hash("sha256", result.content));
      return [seen.isNull ? this.#identify(file, seen) : seen].filter((version) => version !== undefined);
    });
  }

  /**
   * A read does not show a null version's sequence number: one that a purge has made current again has a new version
   * number. Its content identifies it, if a single request has written that.
   */
  #identify(file: string, { value }: SeenVersion): SeenVersion | undefined {
    const [origin, ...others] = this.#options.history.filter(
      (past) => past.file === file && past.request.kind === "create" && past.request.value === value,
    );
    return origin?.outcome.kind === "done" && others.length === 0 ? origin.outcome.versions[0] : undefined;
  }

  async #list(): Promise<void> {
    const { random, timeoutsMs } = this.#options;
    await this.#listWith({ timeoutMs: random.pick(timeoutsMs), pageSize: random.pick([1, 3, 1000]) }).catch(
      requireExpectedError,
    );
  }

  async #listWith(options: { readonly timeoutMs: number; readonly pageSize?: number }): Promise<void> {
    const { name, client, bucket, files, nowMs, history } = this.#options;
    const startedAt = nowMs();
    const versionsByFile = new Map<string, SeenVersion[]>();
    for (let index = 0; index < files; index += 1) versionsByFile.set(`${bucket}/file${index}`, []);
    for await (const entry of client.versions(bucket, options)) {
      if (entry.kind !== "version") continue;
      const seenVersion = seenVersionOf(entry, entry.isDeleteMarker ? markerValue : entry.etag);
      versionsByFile.get(entry.name)?.push({ ...seenVersion, id: entry.sequence });
    }
    for (const [file, versions] of versionsByFile) {
      const outcome = { kind: "done", versions } as const;
      history.push({ client: name, file, request: { kind: "list" }, startedAt, endedAt: nowMs(), outcome });
      this.#knownVersions.set(file, versions);
    }
  }

  /**
   * Sends a request and records its outcome. Some requests with an unknown outcome are retried under the same request
   * id, and must not take effect twice.
   */
  async #perform(
    file: string,
    request: VersionRequest,
    send: (callOptions: CallOptions) => Promise<readonly SeenVersion[]>,
  ): Promise<void> {
    const { name, random, timeoutsMs, nowMs, history } = this.#options;
    const startFields = { client: name, file, request, startedAt: nowMs() };
    const operation: VersionOperation = { ...startFields, endedAt: Infinity, outcome: { kind: "unknown" } };
    history.push(operation);
    for (let retryOptions: Omit<CallOptions, "timeoutMs"> | undefined; ;) {
      try {
        const versions = await send({ timeoutMs: random.pick(timeoutsMs), ...retryOptions });
        if (request.kind === "create")
          this.#knownVersions.set(file, [...versions, ...(this.#knownVersions.get(file) ?? [])]);
        operation.outcome = { kind: "done", versions };
        break;
      } catch (thrown) {
        const error = requireExpectedError(thrown);
        const outcome = outcomeOf(error);
        // A retry that had no effect says nothing about the earlier attempts.
        if (!retryOptions || outcome.kind !== "failed") operation.outcome = outcome;
        const { requestId } = error.details;
        // An amendment cannot be repeated, since `setAttributes` takes no request id.
        const isRepeatable = error.code === "unknown_outcome" && request.kind !== "amend";
        if (!isRepeatable || requestId === undefined || random.chance(0.5)) break;
        retryOptions = { requestId, mayHaveRun: true };
      }
    }
    operation.endedAt = nowMs();
  }

  #uniqueName(): string {
    return `${this.#options.name}-${(this.#nameCount += 1)}`;
  }
}

/** A restore copies attributes, so the label's name includes the id of the version that it was set on. */
function labelName(id: number): string {
  return `label-of-${id}`;
}

function seenVersionOf({ version, versionId = "null", attributes }: FileInfo, value: string): SeenVersion {
  const isNull = versionId === "null";
  const id = isNull ? version : Number(versionId);
  return { id, value, isNull, label: attributes[labelName(id)] };
}

function outcomeOf({ code }: QuorumError): VersionOutcome {
  if (code === "not_found") return { kind: "not_found" };
  return { kind: code === "unknown_outcome" || code === "corrupt" ? "unknown" : "failed" };
}

/** Returns an error that a fault can explain. @throws anything else, since that is a bug */
export function requireExpectedError(thrown: unknown): QuorumError {
  const bugCodes = ["internal", "invalid_argument", "permission_denied"];
  if (!(thrown instanceof QuorumError) || bugCodes.includes(thrown.code)) throw thrown;
  return thrown;
}
