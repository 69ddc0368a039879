/**
 * Refuses to store an object under a version of a named key that a rewrap is counting, or has called unneeded
 * (PROTOCOL.md, "Named keys"). The coordinator does this because all writers pass it, also those that cannot read the
 * record, and because a check after the vote would come too late for the object that was replaced.
 *
 * The record is cached without a time limit: a rewrap calls `follow` on every node before it relies on a change.
 */
import {
  CancelSource,
  chunksOf,
  type Clock,
  envelopeOf,
  findVersion,
  keyRecordFile,
  type KeyVersion,
  keyVersionText,
  noop,
  parseKeyRecord,
  QuorumError,
  type RecordedVersion,
  s3EnvelopeAttribute,
  type Value,
  versionIn,
} from "@quorumfs/core";
import type { Buckets } from "../../cluster/buckets.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { MutateResult } from "../../vote/coordinator/operations.js";
import type { ChunkAssembler } from "../pieces/chunk-assembler.js";
import { asPromise, type CurrentFiles, startCancellable } from "./current-file.js";

interface KeyFenceOptions {
  readonly buckets: Pick<Buckets, "lookUp">;
  readonly store: Pick<ClusterStore, "view">;
  readonly current: Pick<CurrentFiles, "read">;
  readonly assembler: Pick<ChunkAssembler, "whole">;
  readonly clock: Clock;
}

/** Half of a client's default timeout, so that it can still try another node. */
const readTimeoutMs = 5000;
/** A small cluster is counted within this time. */
const retryAfterMs = 500;

export class KeyFence {
  readonly #options: KeyFenceOptions;
  readonly #running = new Set<Promise<unknown>>();
  #cached: Promise<readonly RecordedVersion[]> | undefined;
  /** The versions that the local replica refuses. A restart ends all connections, and so needs to remember none. */
  #sealed: readonly RecordedVersion[] = [];

  constructor(options: KeyFenceOptions) {
    this.#options = options;
  }

  /** Runs a vote that stores these attributes. @throws QuorumError `permission_denied`, `unavailable` instead */
  guard<Result>(attributes: ReadonlyMap<string, string> | undefined, vote: () => Promise<Result>): Promise<Result> {
    const used = versionUsedBy(attributes);
    if (!used) return vote();
    const running = this.#check(used).then(vote);
    this.#running.add(running);
    return running.finally(() => this.#running.delete(running));
  }

  /** Applies `guard` to puts. Those without an envelope stay free of promises. */
  guardPuts(mutate: Coordinator["mutate"]): Coordinator["mutate"] {
    return (request, done) => {
      const { intent } = request;
      if (intent.kind !== "put" || !intent.attributes.has(s3EnvelopeAttribute)) return mutate(request, done);
      return startCancellable(
        (signal) => this.guard(intent.attributes, () => asPromise<MutateResult>((end) => mutate(request, end), signal)),
        done,
      );
    };
  }

  /** Resolves once no vote is running that was checked against an earlier record. */
  async follow(): Promise<void> {
    await this.#options.buckets.lookUp(keyRecordFile.bucket);
    this.#cached = undefined;
    await Promise.allSettled(this.#running);
  }

  /** Extends the fence to the local replica, against the late ACCEPTs of writes that have failed. */
  async seal(): Promise<void> {
    const versions = await this.#reload();
    const added = versions.filter((one) => refusalOf([one], one) && !findVersion(this.#sealed, one));
    this.#sealed = [...this.#sealed, ...added];
  }

  /** Whether the local replica must refuse a new object. If its fence has been lifted, a retry will pass. */
  isSealed(value: Value): boolean {
    const used = this.#sealed.length > 0 && versionUsedBy(value.attributes);
    if (!used || !findVersion(this.#sealed, used)) return false;
    this.#reload().catch(noop);
    return true;
  }

  async #check(used: KeyVersion): Promise<void> {
    if (this.#cached && !refusalOf(await this.#cached, used)) return;
    // Nobody tells this node when a version is needed again.
    const refusal = refusalOf(await this.#reload(), used);
    if (refusal) throw refusal;
  }

  #reload(): Promise<readonly RecordedVersion[]> {
    const sealed = this.#sealed;
    const unseal = (versions: readonly RecordedVersion[]) => {
      // Only a read that began after the last seal may lift it.
      if (this.#sealed === sealed) this.#sealed = sealed.filter((one) => refusalOf(versions, one));
      return versions;
    };
    return (this.#cached = this.#read().then(unseal, (cause: unknown) => {
      this.#cached = undefined;
      const message = `cannot read the record of named keys: ${QuorumError.from(cause).message}`;
      throw new QuorumError({ code: "unavailable", message, cause });
    }));
  }

  async #read(): Promise<readonly RecordedVersion[]> {
    const { store, current, assembler, clock } = this.#options;
    const [bucket, { path }, signal] = [
      store.view.bucketNamed(keyRecordFile.bucket),
      keyRecordFile,
      new CancelSource(),
    ];
    const file = bucket && (await current.read({ bucket, path, deadlineMs: clock.nowMs() + readTimeoutMs }, signal));
    if (!file) return [];
    const { content, size } = file.value;
    const fragments = content.kind === "inline" ? [content.bytes] : [];
    for (const { upload, index, bytes, checksum } of chunksOf(file.extents, { offset: 0, length: size })) {
      const chunk = { owner: { bucket: bucket.id, path }, upload, index };
      fragments.push((await assembler.whole(chunk, { expected: { size: bytes, checksum }, signal })).bytes);
    }
    return parseKeyRecord(Buffer.concat(fragments).toString()).versions;
  }
}

function versionUsedBy(attributes: ReadonlyMap<string, string> | undefined): KeyVersion | undefined {
  const text = attributes?.get(s3EnvelopeAttribute);
  const envelope = text ? envelopeOf({ attributes: { [s3EnvelopeAttribute]: text } }) : undefined;
  return envelope && versionIn(envelope);
}

function refusalOf(versions: readonly RecordedVersion[], used: KeyVersion): QuorumError | undefined {
  const known = findVersion(versions, used);
  if (known?.state !== "unneeded" && !known?.retiringBy) return undefined;
  const subject = `the object needs ${keyVersionText(used)}`;
  const advice = `or have an operator run: quorumfs kms keep ${used.key} ${used.version}`;
  if (known.retiringBy) {
    const message = `${subject}, which a rewrap is retiring; try again when that has ended, ${advice}`;
    return new QuorumError({ code: "unavailable", message, details: { retryAfterMs } });
  }
  const message = `${subject}, which a rewrap has called unneeded; try again from a rewrapped source, ${advice}`;
  return new QuorumError({ code: "permission_denied", message, details: { keyUnneeded: true } });
}
