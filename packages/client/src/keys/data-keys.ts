/** A client's data keys, which the leading SuperNode wraps and unwraps (PROTOCOL.md, "Data keys for clients"). */
import {
  type Clock,
  encryptionFor,
  envelopeOf,
  formatEncryption,
  invalidArgument,
  isInternalBucket,
  keyRecordFile,
  type Method,
  type NamedEncryption,
  parseFileName,
  pause,
  QuorumError,
  type Random,
  s3EnvelopeAttribute,
  Semaphore,
} from "@quorumfs/core";
import { objectKeyBytes, storedMarkOf } from "@quorumfs/platform";
import { AccessServiceService } from "@quorumfs/proto";
import { LRUCache } from "lru-cache";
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

type VersionCall = KeyCall & { readonly versionId?: string | undefined };

interface Attempt {
  readonly requestId: Uint8Array;
  /** Absent for parts that were described without their hashes. */
  readonly contentHash?: Uint8Array;
  readonly envelope: string;
}

interface DataKeysOptions {
  readonly control: ControlPlane;
  readonly view: () => ClusterView;
  readonly hasTls: boolean;
  readonly useNamedKeys: boolean;
  readonly keepEncryption?: boolean | undefined;
  readonly clock: Clock;
  readonly random: Random;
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
  /** By the file's name and envelope. */
  readonly #cached = new LRUCache<string, FileKey & { readonly untilMs: number }>({ max: cachedMax });
  readonly #calls = new Semaphore({ unitsMax: callsMax });
  #encryptsByDefault = false;

  constructor(options: DataKeysOptions) {
    this.#options = options;
  }

  /** Why this client gets no data keys, and what to do; undefined if it does. */
  get obstacle(): string | undefined {
    const { view, hasTls, useNamedKeys } = this.#options;
    if (!useNamedKeys) return "this client was connected with useNamedKeys: false; leave that out";
    if (!hasTls) return "data keys travel only over TLS, which this connection lacks; turn TLS on, or use an S3 client";
    const { namedKeys } = view();
    if (!namedKeys || namedKeys.leaderLacksKeys)
      return "the leading SuperNode has no named keys; start it with the gateways' --kms- flags";
    return undefined;
  }

  /** See `ConnectOptions`. */
  get keepEncryption(): boolean {
    return this.#options.keepEncryption ?? true;
  }

  /** A leader without named keys whose store is an old copy may say nothing, which does not turn auto-encryption off. */
  get encryptsByDefault(): boolean {
    return (this.#encryptsByDefault = this.#options.view().namedKeys?.encryptsByDefault ?? this.#encryptsByDefault);
  }

  /** Whether the bucket's default needs a named key. It then goes before the key of a file. */
  hasDefaultKey(bucket: string): boolean {
    const view = this.#options.view();
    return (
      encryptionFor({ encryption: view.encryptionOf(bucket), areDisksEncrypted: view.areDisksEncrypted }) !== undefined
    );
  }

  /** @returns undefined if new content in the bucket needs no key of its own */
  wantedIn(bucket: string, ofFile?: NamedEncryption): NamedEncryption | undefined {
    const view = this.#options.view();
    return encryptionFor({
      encryption: view.encryptionOf(bucket),
      areDisksEncrypted: view.areDisksEncrypted,
      encryptsByDefault: this.encryptsByDefault && !isInternalBucket(bucket),
      ofFile,
    });
  }

  /** False if a write can skip all questions of encryption, as in a cluster without named keys. */
  concerns(name: string): boolean {
    const { view, hasTls, useNamedKeys } = this.#options;
    // Such a client, as a gateway is, decides on encryption by itself.
    if (!useNamedKeys && !this.keepEncryption) return false;
    // Without TLS, every caller sees the record of named keys. Unlike `hasEnvelopes`, it leaves out clients' own keys.
    const mayHaveUsedKeys = hasTls ? view().hasEnvelopes : view().bucketId(keyRecordFile.bucket) !== undefined;
    const mayHaveKeys = this.encryptsByDefault || view().namedKeys !== undefined || mayHaveUsedKeys;
    return mayHaveKeys && !isInternalBucket(parseFileName(name).bucket);
  }

  /** Whether a write has to call {@link create}. For a bucket that is newer than the view, only the SuperNode knows. */
  mayEncrypt(name: string, ofFile?: NamedEncryption): boolean {
    if (!this.concerns(name)) return false;
    const { bucket } = parseFileName(name);
    if (this.wantedIn(bucket, ofFile)) return true;
    return !this.obstacle && this.#options.view().bucketId(bucket) === undefined;
  }

  /** A key for new content. @returns undefined if the bucket's files need none */
  async create(name: string, call: KeyCall): Promise<FileKey | undefined> {
    if (call.encryption) return this.wrap(name, this.#options.random.bytes(objectKeyBytes), call);
    if (!this.mayEncrypt(name)) return undefined;
    const creating = this.#wrap(name, { dataKey: this.#options.random.bytes(objectKeyBytes), always: false }, call);
    if (this.wantedIn(parseFileName(name).bucket)) return creating;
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
  async open(file: FileInfo, call: VersionCall): Promise<FileKey | undefined> {
    const { name, bucket, path } = file;
    const envelope = file.attributes[s3EnvelopeAttribute] ?? "";
    const cached = this.#cached.get(name + envelope);
    if (cached && this.#options.clock.nowMs() < cached.untilMs) return cached;
    const request = { bucket, path, versionId: call.versionId, wrapped: envelopeOf(file)?.wrapped ?? "" };
    const { dataKey } = await this.#ask(AccessServiceService.getDataKey, request, call);
    return dataKey && this.#remember(name, { dataKey, envelope });
  }

  /**
   * A repeated write succeeds if an earlier attempt has. Their ciphertexts always differ, so no DataNode can tell
   * whether they had the same content.
   *
   * @param file as the write has returned it. That has the attempt's own envelope if the attempt has taken effect, and
   * also if the file has changed since an earlier one did.
   * @throws QuorumError `invalid_argument` if they had not; `unknown_outcome`
   */
  async requireSameContent(file: FileInfo, attempt: Attempt, call: KeyCall): Promise<void> {
    const { name } = file;
    const differs = await this.#differs(file, attempt, call).catch((cause: unknown) => {
      const { message } = QuorumError.from(cause);
      throw new QuorumError({
        code: "unknown_outcome",
        message: `cannot tell whether ${name} has the content of this attempt or of an earlier one (${message}); read it, or write it with a new id`,
        details: { requestId: attempt.requestId.toHex() },
        cause,
      });
    });
    if (differs)
      throw invalidArgument(`an earlier write with this id has stored other content as ${name}; use a new id`);
  }

  async #differs(file: FileInfo, attempt: Attempt, call: KeyCall): Promise<boolean> {
    const { requestId, contentHash, envelope } = attempt;
    const { bucket, path, versionId } = file;
    if (!contentHash || !storedMarkOf(file)) {
      if (file.attributes[s3EnvelopeAttribute] !== envelope)
        throw invalidArgument("one of them has no hash of its content");
      return false;
    }
    const request = { bucket, path, versionId, requestId, contentHash };
    return (await this.#ask(AccessServiceService.compareWrite, request, call)).differs;
  }

  /** @throws QuorumError `permission_denied` */
  requireUsable(name: string, encryption?: string): void {
    const { obstacle } = this;
    if (!obstacle) return;
    const { bucket } = parseFileName(name);
    const wanted = this.wantedIn(bucket);
    const reason = wanted ? `bucket ${bucket} takes only encrypted content` : `${name} needs a named key`;
    const neededEncryption = encryption ?? (wanted && formatEncryption(wanted));
    throw new QuorumError({
      code: "permission_denied",
      message: `${reason}, but ${obstacle}`,
      details: neededEncryption ? { neededEncryption } : {},
    });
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
  async #ask<Request extends Record<"bucket" | "path", string>, Response>(
    method: Method<Request, Response>,
    request: Request,
    call: KeyCall,
  ): Promise<Response> {
    const { control, clock, random } = this.#options;
    const { signal } = call;
    const deadlineMs = clock.nowMs() + call.timeoutMs;
    this.requireUsable(`${request.bucket}/${request.path}`, call.encryption);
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
    this.#cached.set(name + key.envelope, { ...key, untilMs: this.#options.clock.nowMs() + cachedMs });
    return key;
  }
}
