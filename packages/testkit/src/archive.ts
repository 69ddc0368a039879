/**
 * A team's only copy of its data, for the simulator and for nemesis. Each file is written once, so no later write hides
 * its loss. The buckets have the features that delete by themselves, set so that no wanted file is due during a run.
 */
import { Buffer } from "node:buffer";
import type { QuorumFs } from "@quorumfs/client";
import { inlineBytesMax, type LifecycleRule, QuorumError } from "@quorumfs/core";
import type { Prng } from "./simulation/prng.js";

export interface ArchivedFile {
  readonly bucket: string;
  /** Unique across all buckets. */
  readonly path: string;
  readonly size: number;
  /** Set if the file is under a compliance lock. */
  readonly versionId?: string | undefined;
}

const call = { timeoutMs: 3_000 };
const patientCall = { timeoutMs: 30_000 };
/** Inline, and large enough to be coded. */
const sizes = [100, 2 * inlineBytesMax];
const buckets = { plain: "archive", coded: "archive-coded", ruled: "archive-ruled" };
const journal = `${buckets.plain}/journal`;
const monthRule: LifecycleRule = { id: "month", expireDays: 30, expireOlderDays: 30 };
const longAgoMs = 86_400_000;

export class Archive {
  /** The files that were acknowledged, and that nobody has tried to delete, by path. */
  readonly wanted = new Map<string, ArchivedFile>();
  readonly #random: Prng;
  readonly #buckets = Object.values(buckets);
  /** The bucket of every put that was tried, by path. */
  readonly #bucketByPath = new Map<string, string>();
  readonly #deleted: string[] = [];
  readonly #journalLines: string[] = [];
  #names = 0;
  /** New files go to a folder for which no rule stands any more. */
  #folder = 0;

  constructor(random: Prng) {
    this.#random = random;
  }

  async create(client: QuorumFs): Promise<void> {
    const scratchRule = { id: "scratch", prefix: "scratch/", expireAtMs: longAgoMs };
    for (const name of this.#buckets) await client.buckets.create(name);
    await client.buckets.setSettings(buckets.plain, { lifecycle: [monthRule, scratchRule] });
    await client.buckets.setStore(buckets.coded, { scheme: "2+1", afterMs: 0 });
    await this.addLockedBucket(client);
  }

  async addLockedBucket(client: QuorumFs): Promise<void> {
    const name = this.#name("archive-locked");
    const objectLock = { defaultRetention: { mode: "compliance", days: 30 } } as const;
    await unlessFaulty(async () => {
      await client.buckets.create(name, { ...call, versioning: "enabled", objectLock });
      // A SuperNode that went back may have created the bucket alone. It counts once DataNodes have taken a file.
      await this.#put(client, name);
      this.#buckets.push(name);
      await client.buckets.setSettings(name, { lifecycle: [monthRule] }, call);
    });
  }

  /** Has `takeSnapshot` see a rule that is removed afterwards, and that would delete the files which follow. */
  async withPassingRule<Result>(client: QuorumFs, takeSnapshot: () => Promise<Result>): Promise<Result> {
    const rule = { id: "passing", prefix: `${this.#folder + 1}/`, expireAtMs: longAgoMs };
    await setRule(client, rule);
    const snapshot = await takeSnapshot();
    await setRule(client, monthRule);
    this.#folder += 1;
    return snapshot;
  }

  /**
   * Adds a file to each bucket and a line to the journal, and tries to delete some files.
   * @throws Error if a locked version could be purged
   */
  async work(client: QuorumFs): Promise<void> {
    const line = `${this.#name("line")}\n`;
    const victims = [...this.wanted.values()].filter(({ versionId }) => this.#random.chance(versionId ? 0.5 : 0.1));
    const steps = [
      ...this.#buckets.map((bucket) => () => this.#put(client, bucket)),
      ...victims.map((file) => () => this.#delete(client, file)),
      () => client.append(journal, line, call).then(() => this.#journalLines.push(line)),
    ];
    await Promise.all(steps.map(unlessFaulty));
  }

  /** Writes a file that the next lifecycle pass must remove. @returns whether it has */
  async addExpiredFile(client: QuorumFs): Promise<() => Promise<boolean>> {
    const name = `${buckets.plain}/scratch/${this.#name("note")}`;
    await client.put(name, "expired", patientCall);
    return () =>
      client.stat(name, patientCall).then(
        () => false,
        (thrown: unknown) => QuorumError.from(thrown).code === "not_found",
      );
  }

  /** @throws Error naming a file that is lost, back from its deletion, or in another file's bucket */
  async audit(client: QuorumFs): Promise<void> {
    for (const file of this.wanted.values()) {
      const content = await read(client, nameOf(file));
      if (!content.equals(contentOf(file))) throw new Error(`${nameOf(file)} has other content`);
    }
    const text = this.#journalLines.length === 0 ? "" : (await read(client, journal)).toString();
    const lostLine = this.#journalLines.find((line) => !text.includes(line));
    if (lostLine !== undefined) throw new Error(`the journal has lost ${lostLine}`);
    for (const { name: bucket } of await client.buckets.list(patientCall)) {
      if (!bucket.startsWith(buckets.plain)) continue;
      for await (const { name } of client.list(bucket, patientCall)) {
        const origin = this.#bucketByPath.get(name.slice(bucket.length + 1)) ?? bucket;
        if (origin !== bucket) throw new Error(`${name} was written to ${origin}`);
        if (this.#deleted.includes(name)) throw new Error(`${name} is back from its deletion`);
      }
    }
  }

  async #put(client: QuorumFs, bucket: string): Promise<void> {
    const file = { bucket, path: `${this.#folder}/${this.#name("file")}`, size: this.#random.pick(sizes) };
    this.#bucketByPath.set(file.path, bucket);
    const { versionId } = (await client.put(nameOf(file), contentOf(file), call)).file;
    this.wanted.set(file.path, { ...file, versionId });
  }

  async #delete(client: QuorumFs, file: ArchivedFile): Promise<void> {
    const { versionId } = file;
    if (versionId === undefined) this.wanted.delete(file.path);
    await client.delete(nameOf(file), versionId === undefined ? call : { ...call, versionId });
    if (versionId !== undefined) throw new Error(`${nameOf(file)} was purged under a compliance lock`);
    this.#deleted.push(nameOf(file));
  }

  #name(kind: string): string {
    return `${kind}-${(this.#names += 1)}`;
  }
}

/** The first attempt may meet a connection that an earlier loss of power has left dead. */
async function setRule(client: QuorumFs, rule: LifecycleRule): Promise<void> {
  const set = () => client.buckets.setSettings(buckets.ruled, { lifecycle: [rule] }, patientCall);
  await set().catch(set);
}

function nameOf({ bucket, path }: ArchivedFile): string {
  return `${bucket}/${path}`;
}

function contentOf({ path, size }: ArchivedFile): Buffer {
  return Buffer.alloc(size, path);
}

async function read(client: QuorumFs, name: string): Promise<Buffer> {
  try {
    return Buffer.from((await client.get(name, patientCall)).content);
  } catch (cause) {
    throw new Error(`${name} cannot be read: ${QuorumError.from(cause).message}`, { cause });
  }
}

/** Ignores the errors that a fault can explain. */
async function unlessFaulty(step: () => Promise<unknown>): Promise<void> {
  try {
    await step();
  } catch (thrown) {
    if (!(thrown instanceof QuorumError) || thrown.code === "internal") throw thrown;
  }
}
