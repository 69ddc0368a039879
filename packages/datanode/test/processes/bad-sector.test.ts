/** A bad sector in the store of a cluster's only DataNode, with the real servers and TLS. */
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "@jest/globals";
import { buildOnce, buildTimeoutMs, startCluster, waitUntil } from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";
import { inMemory, pathTo } from "@quorumfs/test-support/disks";
import { isSoak } from "@quorumfs/test-support/suite";
import { all, lostFiles, noise, overwriteSector } from "../support/bad-sectors.js";

const files = new Map(
  Array.from({ length: isSoak ? 120 : 40 }, (_, index) => [
    `files/${100 + index}`,
    noise(`${index}`, index % 40 < 39 ? 300 : 140_000),
  ]),
);

beforeAll(buildOnce, buildTimeoutMs);

/** Where the start of a leaf of records lies, or of an encrypted node that holds some. */
const places = {
  plain: (bytes: Buffer) => pathTo(inMemory(bytes), "records", Buffer.of(0)).at(-1)?.node ?? 0,
  encrypted: (bytes: Buffer) => {
    const leaf = pathTo(inMemory(bytes), "encrypted", Buffer.alloc(6)).at(-1)?.page;
    const values = Array.from({ length: leaf?.count ?? 0 }, (_, index) => leaf?.value(index));
    return values.flatMap((value) => (value?.kind === "overflow" ? [value.page * 4096] : []));
  },
};

// The storage package's journal-salvage.test.ts also salvages and rebuilds encrypted stores.
const kinds: (keyof typeof places)[] = isSoak ? ["plain", "encrypted"] : ["plain"];

test.each(kinds)(
  "the node starts by itself, serves what is intact and names the rest: %s",
  async (kind) => {
    await using cluster = await startCluster({ kind: "manual", nodes: 1 });
    const keyPath = join(cluster.directory, "key");
    writeFileSync(keyPath, randomBytes(32).toString("hex"), { mode: 0o600 });
    const flags = kind === "plain" ? [] : ["--encrypt-with", keyPath];
    await cluster.startSuperNode("--tls", "required", "--replicas", "1");
    await cluster.startNode(1, "--join", cluster.joinToken, ...flags);
    await cluster.ready();
    const client = await cluster.client(await cluster.login());
    for (const [name, content] of files) await client.put(name, content);
    await cluster.stop(1);

    const path = join(cluster.directory, "node-1/records", kind === "plain" ? "" : "encrypted", "data.mdb");
    const found = [places[kind](readFileSync(path))].flat();
    // Most nodes of the encrypted tree hold records, but which ones is a secret.
    for (const position of found.filter((_, index) => index % 4 === 0)) overwriteSector(path, position);
    await cluster.startNode(1, ...flags);
    await cluster.ready();
    await waitUntil("the status shows the loss", async () => !!(await client.nodes())[0]?.load?.damage.lost);
    const lost = await lostFiles(client, files);
    expect(lost.length).toBeGreaterThan(0);
    expect(lost.length).toBeLessThan(kind === "plain" ? 4 : 70);

    const quorumfs = async (...args: readonly string[]) => {
      const login = { QUORUMFS_LOGIN: join(cluster.directory, "supernode/admin-login.json") };
      const { stdout, stderr } = await runAsUser(cluster.directory, [...args, "-e", cluster.endpoint], login);
      return stdout + stderr;
    };
    if (kind === "plain") {
      expect(await quorumfs("status")).toContain("node 1 has lost files");
      expect(await quorumfs("doctor")).toContain("quorumfs recover report");
      expect(await quorumfs("recover", "report")).toMatch(/missing +any file from files\/ to files\/10\d/);
    }
    expect(await quorumfs("recover", "finish", "--yes")).toContain("The recovery is finished.");
    // A large file may have come back from its spare record meanwhile.
    expect((await all(client.list("files"))).length).toBeGreaterThanOrEqual(files.size - lost.length);
  },
  300_000,
);
