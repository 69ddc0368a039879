/** What must hold for the store of every release once today's processes have opened it. */
import { createHash } from "node:crypto";
import { expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type OldCluster, told } from "./old-store.js";
import { until } from "./until.js";

/** Declares the tests that change no file. */
export function checkStore(old: OldCluster, clientNow: () => QuorumFs): void {
  test("the cluster is the same: id, nodes, buckets with their quorums", async () => {
    const client = clientNow();
    const { clusterId, replicas, nodes, buckets, ready } = await client.status();
    expect({ clusterId, replicas, ready }).toEqual({ clusterId: old.clusterId, replicas: old.replicas, ready: true });
    // Each has been started once more.
    expect(nodes).toMatchObject(old.nodes.map((node) => ({ ...node, incarnation: node.incarnation + 1 })));
    expect(told(buckets)).toMatchObject(old.buckets);
  });

  test("the layout and its history are there", async () => {
    const client = clientNow();
    const { number, shares, change } = await client.layout.show();
    const partitions = await client.layout.partitions();
    const history = await client.layout.history();
    expect({ number, shares, change }).toMatchObject({ number: old.layout.number, shares: old.layout.shares });
    expect(partitions.map(({ nodes }) => nodes.join("")).join(" ")).toBe(old.layout.partitions);
    expect(told(history)).toMatchObject(old.layout.history);
  });

  test("the events are there, and new ones continue their numbers", async () => {
    const client = clientNow();
    const { events } = await client.events({ limit: 1000 });
    const isOld = ({ id }: { readonly id: number }) => id <= (old.events[0]?.id ?? 0);
    expect(told(events.filter(isOld))).toMatchObject(old.events);
    expect(events.filter((event) => !isOld(event))).not.toEqual([]);
  });

  test("every file is there with its version, size, etag, time, attributes and content, and no other", async () => {
    const client = clientNow();
    expect(await listAll(client)).toMatchObject(old.files);
    for (const file of old.files) {
      expect({ kind: "file", ...told((await client.stat(file.name)).file) }).toMatchObject(file);
      expect(await hashOfContent(client, file.name)).toBe(old.hashes?.[file.name] ?? file.etag);
    }
  });

  test("what was deleted stays deleted", async () => {
    const client = clientNow();
    for (const name of old.deleted) {
      await expect(client.stat(name)).rejects.toMatchObject({ code: "not_found" });
      await expect(client.get(name)).rejects.toMatchObject({ code: "not_found" });
    }
  });

  test("every file has all its copies, and a scrub finds no damage", async () => {
    const client = clientNow();
    const { files, underReplicated, unreachable } = await client.state({ totalsOnly: true }).totals();
    expect({ files, underReplicated, unreachable }).toEqual({
      files: old.files.length,
      underReplicated: 0,
      unreachable: [],
    });
    await client.scrub.start({ restart: true, bytesPerSecond: 1e9 });
    await until("the scrubs have ended", async () =>
      (await client.scrub.status()).every(({ scrub }) => scrub?.state === "idle" && scrub.passEndedAt !== undefined),
    );
    const none = { recordsDamaged: 0, recordsRepaired: 0, chunksDamaged: 0, chunksRepaired: 0 };
    for (const { scrub } of await client.scrub.status()) {
      expect(scrub).toMatchObject({ damage: none });
      expect(scrub?.recordsChecked).toBeGreaterThanOrEqual(old.files.length);
    }
  });
}

/** Declares the test that overwrites every file. */
export function checkVersions(old: OldCluster, clientNow: () => QuorumFs): void {
  test("versions continue from where they were", async () => {
    const client = clientNow();
    for (const { name, version } of old.files) {
      await expect(client.put(name, "new", { ifVersion: version + 1, timeoutMs: 60_000 })).rejects.toMatchObject({
        code: "precondition_failed",
        details: { currentVersion: version },
      });
      const { file } = await client.put(name, "new", { ifVersion: version, timeoutMs: 60_000 });
      expect(file.version).toBeGreaterThan(version);
    }
    const { version } = (await client.put("files/deleted", "back", { timeoutMs: 60_000 })).file;
    expect(version).toBeGreaterThan(2);
  });
}

export async function allOf<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

export async function listAll(client: QuorumFs) {
  const files: unknown[] = [];
  for (const { name } of await client.buckets.list()) files.push(...(await allOf(client.list(name))));
  return told(files);
}

/** The last change of each file of the bucket `files`, by name. */
export async function changesSince(client: QuorumFs, since: string) {
  const changes = await allOf(client.watch("files", { since, follow: false }));
  return Object.fromEntries(changes.map(({ name, type, version }) => [name, `${type} ${version}`]));
}

export async function hashOfContent(
  client: QuorumFs,
  name: string,
  consistency: "linearizable" | "relaxed" = "linearizable",
) {
  const { content } = await client.get(name, { consistency });
  return createHash("sha256").update(content).digest("hex");
}
