import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, jest, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { createLog } from "../../src/log/adapters/process-log.js";
import type { LogLevel } from "../../src/log/log-flags.js";
import { measureVolumes } from "../../src/process/adapters/measure-volumes.js";

describe("process log", () => {
  let directory: TemporaryDirectory;

  beforeEach(async () => {
    directory = await temporaryDirectory("quorumfs-");
  });

  afterEach(() => directory.remove());

  function open(level: LogLevel) {
    return createLog({ component: "datanode", id: 2, directory: directory.path, level, console: "none" });
  }

  async function lines(): Promise<readonly Record<string, unknown>[]> {
    const text = await readFile(join(directory.path, "datanode-2.log"), "utf8");
    return text
      .split("\n")
      .filter(Boolean)
      .map((line) => JSON.parse(line) as Record<string, unknown>);
  }

  test("closing waits until everything is in the file", async () => {
    const log = open("info");
    for (let index = 0; index < 2000; index += 1) log.info("tick", { index });
    await log.close();
    await log.close();
    expect(await lines()).toHaveLength(2000);
  });

  test("logs an event with its fields, which cannot override the component and id", async () => {
    const log = open("info");
    log.child({ peer: 3 }).warn("peer.lost", { id: 99, component: "x", reason: "gone" });
    await log.close();
    const [line] = await lines();
    expect(line).toMatchObject({
      level: "warn",
      message: "peer.lost",
      peer: 3,
      reason: "gone",
      id: 2,
      component: "datanode",
    });
  });

  test("a quiet process keeps the lines of weeks", async () => {
    using now = jest.spyOn(Date, "now");
    for (let day = 1; day <= 21; day += 1) {
      now.mockReturnValue(new Date(2030, 0, day, 12).getTime());
      const log = open("info");
      log.info("tick");
      await log.close();
    }
    expect(await lines()).toHaveLength(21);
  });

  test("its file counts as ours in df", async () => {
    await open("info").close();
    expect(await measureVolumes({ data: [], logs: directory.path })).toMatchObject([{ entries: [{ part: "logs" }] }]);
  });

  test("drops events below the log level", async () => {
    const log = open("warn");
    log.info("nothing");
    log.debug("nothing");
    log.child({ a: 1 }).info("nothing");
    log.error("something");
    await log.close();
    expect((await lines()).map(({ message }) => message)).toEqual(["something"]);
  });

  test("logs an error's code and cause", async () => {
    const log = open("info");
    const cause = new Error("EIO");
    log.error("disk.failed", { error: new QuorumError({ code: "unavailable", message: "the disk refused", cause }) });
    await log.close();
    const [line] = await lines();
    expect(line).toMatchObject({
      error: { code: "unavailable", message: "the disk refused", cause: { message: "EIO" } },
    });
  });

  test("fails at startup on an unwritable directory, but survives its later removal", async () => {
    await writeFile(join(directory.path, "file"), "");
    const below = join(directory.path, "file", "logs");
    const options = { component: "x", level: "info", console: "none" } as const;
    expect(() => createLog({ ...options, directory: below })).toThrow("cannot write logs to");
    const gone = join(directory.path, "gone");
    const log = createLog({ ...options, directory: gone });
    await rm(gone, { recursive: true });
    log.info("nobody.hears");
    await log.close();
  });
});
