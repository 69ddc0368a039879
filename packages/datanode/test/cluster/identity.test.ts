import { describe, expect, it } from "@jest/globals";
import { nodeId } from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";
import { MemoryDisk, settle } from "@quorumfs/test-support/fakes";
import { openIdentity, rememberFault, storeMember } from "../../src/cluster/identity.js";
import { CountingRandom } from "../support/small-cluster.js";

const random = new CountingRandom();

describe("identity", () => {
  it("each start has the same store id and the next incarnation", async () => {
    const disk = new MemoryDisk();
    const first = await openIdentity({ disk, random });
    const second = await openIdentity({ disk, random });
    expect(first).toMatchObject({ incarnation: 1, member: undefined });
    expect(second.incarnation).toBe(2);
    expect(Buffer.from(second.storeId)).toEqual(Buffer.from(first.storeId));
  });

  it("trusts no totals that 0.4.0 has stored", async () => {
    const disk = new MemoryDisk();
    await openIdentity({ disk, random });
    expect((await openIdentity({ disk, random })).summarizedSince).toBe(1);
    await disk.commit([new SealedTable(disk.table("node")).write(Buffer.from("summarized"), Buffer.from("1 2"))]);
    expect((await openIdentity({ disk, random })).summarizedSince).toBe(3);
  });

  it("is returned only once it is durable", async () => {
    const disk = new MemoryDisk();
    disk.hold();
    let hasResolved = false;
    const opening = openIdentity({ disk, random }).then(() => (hasResolved = true));
    await settle();
    expect(hasResolved).toBe(false);
    disk.release();
    await opening;
  });

  it("does not count a start that lost power before its commit", async () => {
    const disk = new MemoryDisk();
    await openIdentity({ disk, random });
    disk.hold();
    void openIdentity({ disk, random });
    expect((await openIdentity({ disk: disk.crash(), random })).incarnation).toBe(2);
  });

  it("restores the membership after a restart", async () => {
    const disk = new MemoryDisk();
    await openIdentity({ disk, random });
    await storeMember(disk, { clusterId: "c-1", nodeId: nodeId(7) });
    expect((await openIdentity({ disk: disk.crash(), random })).member).toEqual({ clusterId: "c-1", nodeId: 7 });
  });

  it("leaves a refused store unchanged unless the refusal is cleared", async () => {
    const disk = new MemoryDisk();
    await openIdentity({ disk, random });
    await rememberFault(disk, "rolled_back");
    const { commits } = disk;
    expect(await openIdentity({ disk, random })).toMatchObject({ incarnation: 1, fault: "rolled_back" });
    expect(await openIdentity({ disk: disk.crash(), random })).toMatchObject({ incarnation: 1, fault: "rolled_back" });
    expect(disk.commits).toBe(commits);
    expect(await openIdentity({ disk, random, forgive: true })).toMatchObject({ incarnation: 2, fault: undefined });
    expect(await openIdentity({ disk, random })).toMatchObject({ incarnation: 3, fault: undefined });
  });

  it.each(["store-id", "incarnation", "member", "fault"])("rejects a damaged %s", async (key) => {
    const disk = new MemoryDisk();
    await openIdentity({ disk, random });
    const table = disk.table("node");
    await disk.commit([{ table, key: Buffer.from(key), value: Buffer.from("?") }]);
    await expect(openIdentity({ disk, random })).rejects.toMatchObject({ code: "corrupt" });
  });
});
