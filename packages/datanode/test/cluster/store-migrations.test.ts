import { expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { openLocalState } from "../../src/cluster/local-state.js";
import { CountingRandom } from "../support/small-cluster.js";

const bytes = (text: string) => Buffer.from(text, "latin1");
const open = (disk) =>
  openLocalState({ disk, random: new CountingRandom(), log: silentLog, version: "", forgive: false });
const keysOf = (disk: MemoryDisk, table: string) =>
  disk.table(table).rows.map(({ key }) => Buffer.from(key).toString("latin1"));
const formatOf = (disk: MemoryDisk) => [...new SealedTable(disk.table("holdings")).get(bytes("format"))];

/** U+FFFD in UTF-8. */
const replacement = "\xef\xbf\xbd";

/** Needs every migration. */
async function oldStore(format: number[]): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const holdings = new SealedTable(disk.table("holdings"));
  const row = (table: string, key: string) => ({ table: disk.table(table), key: bytes(key), value: Buffer.alloc(0) });
  await disk.commit([
    holdings.write(bytes("format"), Uint8Array.from(format)),
    holdings.write(bytes("mending12345678"), Uint8Array.of(1)),
    ...["a\xff", `b${replacement}`, "c"].map((path) => row("records", `\0\0\0\x81${path}`)),
    ...[`a${replacement}`, `b${replacement}`].map((path) => row("damaged", `r\0\0\0\x81${path}`)),
  ]);
  return disk;
}

test.each([0, 1, 2, 3, 4])("a start that is killed after %i commits leaves the rest to the next one", async (count) => {
  const disk = await oldStore([255, 2]);
  const commit = disk.commit.bind(disk);
  let left = count;
  const killed = Object.assign(disk, {
    commit: (writes) => (left-- > 0 ? commit(writes) : Promise.reject(new Error("killed"))),
  });
  expect(await open(killed).then(() => "started", String)).toBe(count < 4 ? "Error: killed" : "started");
  const restarted = disk.crash();
  await open(restarted);
  expect(keysOf(restarted, "holdings")).toEqual(["format"]);
  expect(formatOf(restarted)).toEqual([6]);
  expect(keysOf(restarted, "damaged")).toEqual(["r\0\0\0\x81a\xff", `r\0\0\0\x81b${replacement}`]);
  expect(keysOf(restarted, "records")).toHaveLength(3);
});

test("migrations count for the new run, and are not repeated", async () => {
  const disk = await oldStore([2]);
  expect((await open(disk)).identity.starts).toMatchObject([{ commits: 1 }]);
  const { commits } = disk;
  await open(disk);
  expect(disk.commits).toBe(commits + 1);
});

test("a new store gets the format that allows links", async () => {
  const disk = new MemoryDisk();
  await open(disk);
  expect(formatOf(disk)).toEqual([6]);
});

test.each([[[7]], [[255, 7]]])("a store of format %j is refused, and left unchanged", async (format) => {
  const disk = await oldStore(format);
  await expect(open(disk)).rejects.toThrow("start a newer release");
  expect(disk.commits).toBe(1);
});
