/** A client's data keys, which the leading SuperNode wraps and unwraps (PROTOCOL.md, "Data keys for clients"). */
import {
  type Clock,
  encryptionFor,
  envelopeOf,
  isInternalBucket,
  type Log,
  type Method,
  parseFileName,
  pause,
  QuorumError,
  type Random,
  s3EnvelopeAttribute,
  Semaphore,
} from "@quorumfs/core";
import { objectKeyBytes } from "@quorumfs/platform";
import { AccessServiceService } from "@quorumfs/proto";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import type { FileInfo } from "../model/file.js";
import { backoffMs } from "../retry/backoff.js";

export interface FileKey {
  readonly dataKey: Uint8Array;
  /** The attribute `s3:envelope`. */
  readonly envelope: string;
  /** Absent for the key of an existing file. */
  readonly wrappedAtMs?: number;
}

interface KeyCall {
  /** See `PutOptions`. */
  readonly encryption?: string | undefined;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

interface DataKeysOptions {
  readonly control: ControlPlane;
  readonly view: () => ClusterView;
  readonly hasTls: boolean;
  readonly useNamedKeys: boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** DataNodes check the rights for each read anyway. This bounds how long a withdrawn named key goes on working. */
const cachedMs = 60_000;
const cachedMax = 1024;
/** The SuperNode reads a segment, or calls Vault, for each. */
const callsMax = 64;
/** As long as a gateway relies on the record of named keys. */
const wrappingFreshMs = 1000;

export class DataKeys {
  readonly #options: DataKeysOptions;
  /** By the file's name and envelope, oldest first. */
  readonly #cached = new Map<string, FileKey & { readonly untilMs: number }>();
  readonly #calls = new Semaphore({ unitsMax: callsMax });
  #hasWarned = false;

  constructor(options: DataKeysOptions) {
    this.#options = options;
  }

  /** Why this client gets no data keys; undefined if it does. */
  get obstacle(): string | undefined {
    const { view, hasTls, useNamedKeys } = this.#options;
    if (!useNamedKeys) return "this client was connected with useNamedKeys: false";
    if (!view().namedKeys) return "the leading SuperNode has no named keys, or runs a release before 0.6.0";
    if (!hasTls) return "data keys travel only over TLS, which this connection lacks";
    // With earlier ones, a repeated put could take effect twice.
    return view().acceptsOwnUploads ? undefined : "some DataNodes run a release before 0.6.0";
  }

  /** Whether DataNodes refuse plaintext in the bucket. */
  isRequiredIn(bucket: string): boolean {
    const view = this.#options.view();
    return (
      encryptionFor({ encryption: view.encryptionOf(bucket), areDisksEncrypted: view.areDisksEncrypted }) !== undefined
    );
  }

  /** Whether new content in the bucket should get a key of its own. */
  isWantedIn(bucket: string): boolean {
    const view = this.#options.view();
    if (view.encryptionOf(bucket)) return this.isRequiredIn(bucket);
    return view.namedKeys?.encryptsByDefault === true && !isInternalBucket(bucket);
  }

  /** Whether a write has to call {@link create}. For a bucket that is newer than the view, only the SuperNode knows. */
  mayEncrypt(name: string): boolean {
    const { view, useNamedKeys, log } = this.#options;
    if (!useNamedKeys || !view().namedKeys) return false;
    const { bucket } = parseFileName(name);
    const { obstacle } = this;
    if (!obstacle)
      return this.isWantedIn(bucket) || (view().bucketId(bucket) === undefined && !isInternalBucket(bucket));
    if (!this.#hasWarned && this.isWantedIn(bucket)) {
      this.#hasWarned = true;
      log.warn("kms.not-usable", { bucket, reason: obstacle });
    }
    return false;
  }

  /** A key for new content. @returns undefined if the bucket's files need none */
  async create(name: string, call: KeyCall): Promise<FileKey | undefined> {
    if (call.encryption) return this.wrap(name, this.#options.random.bytes(objectKeyBytes), call);
    if (!this.mayEncrypt(name)) return undefined;
    const creating = this.#wrap(name, { dataKey: this.#options.random.bytes(objectKeyBytes), always: false }, call);
    if (this.isWantedIn(parseFileName(name).bucket)) return creating;
    // The bucket is unknown here. Its DataNodes refuse the plaintext if they must, with the usual errors.
    return creating.catch(() => undefined);
  }

  /** Wraps the key whether or not the bucket asks for encryption. */
  async wrap(name: string, dataKey: Uint8Array, call: KeyCall): Promise<FileKey> {
    const key = await this.#wrap(name, { dataKey, always: true }, call);
    if (key) return key;
    throw new QuorumError({ code: "internal", message: `the SuperNode has not wrapped the data key of ${name}` });
  }

  /**
   * Call this before the vote, since the named key may have been rotated during the upload. A failure need not waste
   * that upload: DataNodes refuse a version that is being retired.
   */
  async renew(name: string, key: FileKey, call: KeyCall): Promise<FileKey> {
    const { dataKey, wrappedAtMs = Infinity } = key;
    if (this.#options.clock.nowMs() - wrappedAtMs < wrappingFreshMs) return key;
    return this.wrap(name, dataKey, call).catch(() => key);
  }

  /**
   * @param call.versionId as in the read that has found the file
   * @returns undefined if the file has been replaced or rewrapped since then
   */
  async open(
    file: FileInfo,
    call: KeyCall & { readonly versionId?: string | undefined },
  ): Promise<FileKey | undefined> {
    const { name, bucket, path } = file;
    const envelope = file.attributes[s3EnvelopeAttribute] ?? "";
    const cached = this.#cached.get(name + envelope);
    if (cached && this.#options.clock.nowMs() < cached.untilMs) return cached;
    const request = { bucket, path, versionId: call.versionId, wrapped: envelopeOf(file)?.wrapped ?? "" };
    const { dataKey } = await this.#ask(AccessServiceService.getDataKey, request, call);
    return dataKey && this.#remember(name, { dataKey, envelope });
  }

  /** @throws QuorumError `permission_denied` */
  requireUsable(): void {
    const { obstacle } = this;
    if (obstacle) throw new QuorumError({ code: "permission_denied", message: `cannot encrypt: ${obstacle}` });
  }

  async #wrap(
    name: string,
    wanted: { dataKey: Uint8Array; always: boolean },
    call: KeyCall,
  ): Promise<FileKey | undefined> {
    const wrappedAtMs = this.#options.clock.nowMs();
    const request = { ...parseFileName(name), ...wanted, encryption: call.encryption };
    const { envelope } = await this.#ask(AccessServiceService.wrapDataKey, request, call);
    return envelope ? { ...this.#remember(name, { dataKey: wanted.dataKey, envelope }), wrappedAtMs } : undefined;
  }

  /** Waits out an election or an outage of Vault for as long as the operation would wait for DataNodes. */
  async #ask<Request, Response>(method: Method<Request, Response>, request: Request, call: KeyCall): Promise<Response> {
    const { control, clock, random } = this.#options;
    const { signal } = call;
    const deadlineMs = clock.nowMs() + call.timeoutMs;
    this.requireUsable();
    for (let round = 1; ; round += 1) {
      try {
        return await this.#calls.run(
          () => control.ask(method, request, { timeoutMs: deadlineMs - clock.nowMs(), signal }),
          signal,
        );
      } catch (cause) {
        const { code, message, retryable } = QuorumError.from(cause);
        // Whatever became of this call, it has changed no file.
        if (signal?.aborted) throw new QuorumError({ code: "cancelled", message, cause });
        if (code === "resource_exhausted" || (!retryable && code !== "unknown_outcome")) throw cause;
        const pauseMs = backoffMs(round, random);
        if (clock.nowMs() + pauseMs >= deadlineMs)
          throw new QuorumError({ code: "unavailable", message: `cannot use the named keys: ${message}`, cause });
        await pause(clock, pauseMs, signal);
      }
    }
  }

  #remember(name: string, key: FileKey): FileKey {
    const id = name + key.envelope;
    this.#cached.delete(id);
    if (this.#cached.size >= cachedMax) this.#cached.delete(this.#cached.keys().next().value ?? id);
    this.#cached.set(id, { ...key, untilMs: this.#options.clock.nowMs() + cachedMs });
    return key;
  }
}
