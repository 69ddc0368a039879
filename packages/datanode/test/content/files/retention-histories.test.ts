/**
 * Random histories of one file: writes, appends, overwrites, deletes and abandoned uploads, while notices are lost,
 * coordinators die during votes, and nodes restart. After each step the file must match its last write. At the end,
 * once the cluster is healthy and time has passed, every node must hold exactly the chunks of the last version.
 */
import { afterEach, describe, expect, test } from "@jest/globals";
import { type Extent, inlineBytesMax, QuorumError } from "@quorumfs/core";
import type { PutResponse } from "@quorumfs/proto";
import { settle } from "@quorumfs/test-support/fakes";
import { SmallCluster } from "../../support/small-cluster.js";
import { noise, sha256 } from "../../serve/large-files/fixture.js";
import { LargeClient, type PutLarge } from "../../serve/large-files/large-client.js";

const leaseMs = 20_000;
const config = { uploadLeaseMs: leaseMs, retireAfterMs: 1000 };
const stepsPerHistory = 20;
const chunkBytes = 50_000;
const fragmentBytes = inlineBytesMax + 10_000;
const chunksPerUpload = Math.ceil(fragmentBytes / chunkBytes);
const runSeed = Number(process.env["SEED"] ?? 1);

let cluster: SmallCluster;
afterEach(() => cluster.close());

interface Pending {
  readonly content: Buffer;
  readonly extent: Extent;
}

class History {
  readonly #client: LargeClient;
  #state: number;
  #uploads = 0;
  /** The expected content. */
  #content: Buffer | undefined;
  #version = 0;
  /** The highest version that this client knows of. */
  #seen = 0;
  #extents: readonly Extent[] = [];
  /** Puts that may still take effect, because their coordinators died during the vote. */
  #pending: readonly Pending[] = [];

  constructor(client: LargeClient, seed: number) {
    this.#client = client;
    this.#state = seed;
  }

  #draw(below: number): number {
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.#state / 2 ** 32) * below);
  }

  async step(): Promise<string> {
    const through = this.#draw(3);
    switch (this.#draw(11)) {
      case 0:
      case 1:
        await this.#write(through);
        return "write";
      case 2:
      case 3:
        await this.#append(through);
        return "append";
      case 4: {
        const { file } = await passing(cluster.files(through).put("a", "small"));
        this.#made(Buffer.from("small"), file?.version, []);
        return "small";
      }
      case 5:
        if (!this.#content) return "nothing to delete";
        await passing(cluster.files(through).delete("a"));
        this.#made(undefined, 0, []);
        return "delete";
      case 6:
        await this.#upload();
        return "upload left behind";
      case 7: {
        // Some notices get through and some do not.
        const lost = this.#draw(3);
        cluster.network.gate = ({ path, to }) => !path.endsWith("/KeepChunks") || to !== cluster.nodes[lost]?.address;
        return `notices to ${lost} lost`;
      }
      case 8:
      case 9:
        await this.#dieOverWrite(through);
        return `coordinator ${through} dies over a write`;
      default: {
        const node = this.#draw(3);
        await restart(node);
        await cluster.clock.advance(this.#draw(3) * 5000);
        return `restart ${node}`;
      }
    }
  }

  async #upload(): Promise<{ readonly number: number; readonly bytes: Uint8Array; readonly extent: Extent }> {
    const number = (this.#uploads += 1);
    const bytes = noise(fragmentBytes, number);
    // Two of the three replicas get the chunk now; the third has to fetch it later.
    const spared = this.#draw(4);
    const to = [0, 1, 2].filter((node) => node !== spared);
    const extent = await passing(this.#client.upload("a", number, bytes, { chunkBytes, to: () => to }));
    return { number, bytes, extent };
  }

  async #write(through: number): Promise<void> {
    const { number, bytes, extent } = await this.#upload();
    const { file } = await passing(this.#put(number, [extent], { bytes, through }));
    this.#made(Buffer.from(bytes), file?.version, [extent]);
  }

  /**
   * Like the SDK: if the coordinator cannot prove that this is the first attempt, it retries from the version in the
   * error.
   */
  async #put(number: number, extents: readonly Extent[], more: PutLarge): Promise<PutResponse> {
    try {
      return await this.#client.put("a", number, { extents }, { ...more, seenVersion: this.#seen });
    } catch (thrown) {
      const { currentVersion } = QuorumError.from(thrown).details;
      if (QuorumError.from(thrown).code !== "unavailable" || currentVersion === undefined) throw thrown;
      return await this.#client.put("a", number, { extents }, { ...more, seenVersion: currentVersion });
    }
  }

  /** Starts a write whose coordinator dies after sending only some of its vote messages. */
  async #dieOverWrite(through: number): Promise<void> {
    const { number, bytes, extent } = await this.#upload();
    const from = String(cluster.nodes[through]?.nodeId);
    const others = cluster.nodes.filter((_, node) => node !== through).map(({ address }) => address);
    // Usually lets both PREPAREs through, then an ACCEPT to at most one node.
    const framesLeft = new Map(others.map((address) => [address, 1 + this.#draw(2)]));
    cluster.network.gate = (message) => {
      if (message.from !== from || !message.path.endsWith("/Exchange")) return true;
      const left = framesLeft.get(message.to) ?? 0;
      framesLeft.set(message.to, left - 1);
      return left > 0;
    };
    const putting = this.#client
      .put("a", number, { extents: [extent] }, { bytes, through, seenVersion: this.#seen })
      .then(({ file }) => file?.version)
      .catch(() => undefined);
    await settle();
    await cluster.stop(through);
    cluster.network.gate = () => true;
    await restart(through);
    const version = await passing(putting);
    if (version !== undefined) this.#made(Buffer.from(bytes), version, [extent]);
    else this.#pending = [...this.#pending, { content: Buffer.from(bytes), extent }];
  }

  async #append(through: number): Promise<void> {
    if (this.#extents.length === 0 || !this.#content) return;
    const { number, bytes, extent } = await this.#upload();
    const extents = [...this.#extents, extent];
    const condition = { $case: "ifVersion", value: this.#version } as const;
    try {
      const { file } = await passing(this.#put(number, extents, { condition, through }));
      this.#made(Buffer.concat([this.#content, bytes]), file?.version, extents);
    } catch (error) {
      // A pending put took effect, and became the newer version.
      if (this.#pending.length === 0 || QuorumError.from(error).code !== "precondition_failed") throw error;
    }
  }

  #made(content: Buffer | undefined, version: number | undefined, extents: readonly Extent[]): void {
    this.#content = content;
    this.#version = version ?? 0;
    this.#seen = Math.max(this.#seen, this.#version);
    this.#extents = extents;
    this.#pending = [];
  }

  async check(): Promise<void> {
    const through = this.#draw(3);
    const found = await passing(this.#client.get("a", { through })).catch((thrown: unknown) =>
      QuorumError.from(thrown),
    );
    const file = found instanceof QuorumError ? undefined : found.file;
    const happened = this.#pendingWith(file?.etag);
    if (happened) this.#made(happened.content, file?.version, [happened.extent]);
    if (!this.#content) {
      expect(found instanceof QuorumError ? found.code : "found").toBe("not_found");
      return;
    }
    // Nodes sync in the background, so a pending put may take effect at any time, even after the first read.
    const content = await this.#read(through);
    const isPending = this.#pending.some((pending) => pending.content.equals(content));
    if (!isPending) expect(this.#content.equals(content)).toBe(true);
  }

  async #read(through: number): Promise<Uint8Array> {
    const { manifest, content } = await passing(this.#client.get("a", { through }));
    return manifest.length === 0 ? content : passing(this.#client.read("a", { through }));
  }

  #pendingWith(etag: Uint8Array | undefined): Pending | undefined {
    return etag && this.#pending.find(({ content }) => Buffer.from(etag).equals(sha256(content)));
  }

  /** Checks that each node holds exactly the file's chunks, once the cluster is healthy. */
  async checkHeld(): Promise<void> {
    const named = new Set(this.#extents.map(({ upload }) => upload[0]));
    for (let number = 1; number <= this.#uploads; number += 1) {
      const expected = named.has(number) ? Array.from({ length: chunksPerUpload }, (_, index) => index) : [];
      for (const node of cluster.nodes.keys()) {
        const held = await this.#client.held(node, "a", number, chunksPerUpload);
        expect({ number, node, held }).toEqual({ number, node, held: expected });
      }
    }
  }
}

async function restart(index: number): Promise<void> {
  const disk = cluster.disks[index];
  await cluster.stop(index);
  if (disk) await cluster.startNode(index, disk);
}

async function passing<Result>(operation: Promise<Result>): Promise<Result> {
  let ended = false;
  const end = () => (ended = true);
  operation.then(end, end);
  while (!ended) await cluster.clock.advance(10);
  return operation;
}

describe("random histories of a large file (N=3 R=2 W=2)", () => {
  test.each([runSeed, runSeed + 1])(
    "every node ends up with exactly the chunks of the last version (seed %d)",
    async (seed) => {
      cluster = await SmallCluster.start({ config });
      const history = new History(new LargeClient(cluster), seed);
      const steps: string[] = [];
      try {
        for (let step = 0; step < stepsPerHistory; step += 1) {
          steps.push(await history.step());
          await history.check();
        }
        cluster.network.release();
        for (const node of [0, 1, 2]) await restart(node);
        await cluster.clock.advance(3 * leaseMs);
        await settle();
        await history.check();
        await history.checkHeld();
      } catch (error) {
        throw new Error(`seed ${seed}, after: ${steps.join(", ")}`, { cause: error });
      }
    },
  );
});
