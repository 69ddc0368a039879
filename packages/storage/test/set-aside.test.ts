import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { openLmdbDisk, setAsideStoresIn, setStoreAside } from "../src/index.js";

describe("setting a store aside", () => {
  let directory: TemporaryDirectory;

  beforeEach(async () => {
    directory = await temporaryDirectory("quorumfs-");
  });

  afterEach(() => directory.remove());

  const put = (round: number): ReturnType<typeof setStoreAside> => {
    mkdirSync(join(directory.path, "records"));
    writeFileSync(join(directory.path, "records", "data"), String(round));
    return setStoreAside({ dataDirectory: directory.path, store: "records" });
  };

  test("renames the store and leaves its siblings alone", () => {
    mkdirSync(join(directory.path, "chunks"));
    expect(put(1)).toEqual({ directory: join(directory.path, "set-aside-1"), removed: [] });
    expect(readdirSync(directory.path).sort()).toEqual(["chunks", "set-aside-1"]);
    expect(readFileSync(join(directory.path, "set-aside-1", "data"), "utf8")).toBe("1");
  });

  test("keeps every store until they are removed, and removes nothing else", async () => {
    for (let round = 1; round <= 11; round += 1) put(round);
    expect(readFileSync(join(directory.path, "set-aside-10", "data"), "utf8")).toBe("10");
    mkdirSync(join(directory.path, "records"));
    const stores = setAsideStoresIn(directory.path);
    expect(await stores.usage()).toEqual({ stores: 11, bytes: 13 });
    await stores.remove();
    expect(readdirSync(directory.path)).toEqual(["records"]);
  });

  test("fails with advice if the store does not exist", () => {
    expect(() => setStoreAside({ dataDirectory: directory.path, store: "records" })).toThrow(
      expect.objectContaining({ code: "unavailable", message: expect.stringContaining("move it away by hand") }),
    );
  });

  test("lets a new store take its place while the old one can still be opened", async () => {
    const path = join(directory.path, "records");
    const first = openLmdbDisk({ directory: path });
    await first.commit([{ table: first.table("t"), key: Buffer.from("k"), value: Buffer.from("v") }]);
    await first.close();
    const { directory: aside } = setStoreAside({ dataDirectory: directory.path, store: "records" });
    const second = openLmdbDisk({ directory: path });
    expect(second.table("t").get(Buffer.from("k"))).toBeUndefined();
    await second.close();
    const old = openLmdbDisk({ directory: aside });
    expect(Buffer.from(old.table("t").get(Buffer.from("k")) ?? []).toString()).toBe("v");
    await old.close();
  });
});
