/**
 * Copies generated stores with each command that copies, and lets an oracle compare both sides:
 *
 * - Exit code 0 means that the target has all that the command was asked to copy.
 * - Whatever the exit code, no caller reads at the target what the source keeps from it.
 * - Whatever the exit code, the target is no worse than it was.
 * - With a full key and an empty target, the exit code is 0.
 *
 * CONTRIBUTING.md says how to play fresh seeds.
 */
import { inspect } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { describeWith } from "@quorumfs/test-support/needs";
import { soakTest } from "@quorumfs/test-support/suite";
import * as fc from "fast-check";
import { type Case, casesFor, ordinaryCase } from "./cases.js";
import { type Command, commands } from "./commands.js";
import { needlessFailure, Play } from "./play.js";
import { basicStores, startStores, type Stores } from "./stores.js";

const casesPerSeed = 3;
/** On a busy machine, a command may run into one of its time limits. A real refusal happens each time. */
const attemptsMax = 3;
/** Each step of shrinking plays a case. */
const shrinksMax = 150;
const soakMs = Number(process.env["QUORUMFS_TEST_MINUTES"] ?? 5) * 60_000;
const shrinkingMsMax = 30 * 60_000;
const emptyFile = { kind: "put", path: "a", size: "empty" };

describeWith("minio", ...basicStores)("a copy that reports success is whole, and no copy leaks or does harm", () => {
  const stack = new AsyncDisposableStack();
  let shared: { stores: Stores; home: string };

  beforeAll(async () => {
    const { path: home } = stack.adopt(await temporaryDirectory("quorumfs-test-"), (made) => made.remove());
    shared = { home, stores: await startStores(home, stack) };
  });

  afterAll(() => stack.disposeAsync());

  /** @returns its events */
  async function check(command: Command, given: Case): Promise<string[]> {
    for (let attempt = 1; ; attempt += 1) {
      await using play = new Play(command, given, shared);
      await play.run();
      if (play.faults.length === 0) return [...play.events];
      if (attempt < attemptsMax && play.faults.every((fault) => fault === needlessFailure)) continue;
      throw new Error(`${play.faults.join("\n")}\n\n${play.transcript}`);
    }
  }

  /** @returns the events of all its cases */
  async function playSeed(name: string, { seed, kills }: { seed: number; kills: boolean }): Promise<string[]> {
    const events: string[] = [];
    const cases = fc.limitShrink(fc.noBias(casesFor(commands[name], { kills })), shrinksMax);
    let hasFailed = false;
    const property = fc.property(cases, async (given) => {
      const played = await check(commands[name], given).catch((error) => {
        // Shrinking takes minutes, so the first failure is shown at once.
        if (!hasFailed) process.stderr.write(`seed ${seed}, ${name}: ${JSON.stringify(given)}\n${inspect(error)}\n`);
        hasFailed = true;
        throw error;
      });
      events.push("cases", ...played);
    });
    // With the name in its seed, each command gets other cases.
    await fc.assert(property, { seed: fc.hash(`${name} ${seed}`), numRuns: casesPerSeed }).catch((cause) => {
      throw new Error(`seed ${seed} has found a fault`, { cause });
    });
    return events;
  }

  describe.each(Object.keys(commands))("%s", (name) => {
    test("succeeds with a full key and an empty target", async () => {
      expect(await check(commands[name], ordinaryCase(commands[name]))).toEqual(["whole", "had to succeed"]);
    });

    // No seed fixes the moment of a kill, so only the soak suite has kills.
    test(
      "the cases of a fixed seed",
      async () => void (await playSeed(name, { seed: 1, kills: false })),
      shrinkingMsMax,
    );
  });

  const taggedFiles = {
    bucket: { settings: [] },
    writes: [
      { kind: "put", path: "a", size: "large", hasMetadata: true, isPublic: true, tags: { team: "x" } },
      { kind: "put", path: "secret/b.txt" },
    ],
  };

  test.each(basicStores.flatMap((to) => ["replicate to S3", "mc mirror"].map((name) => [name, to])))(
    "%s gives %s the content of files with tags",
    async (name, to) => {
      const given = { stores: ["plain", to], source: taggedFiles, laterWrites: [], isWithdrawn: true };
      const consent = to === "weed" ? undefined : "--allow-loss=tags";
      expect(await check(commands[name], { ...given, flags: commands[name].flags, consent })).toContain("whole");
    },
  );

  test.each([
    ["sync", "plain", []],
    ["mc mirror", "minio", ["--overwrite"]],
    ["import", "named keys", commands.import.flags],
    ["replicate to S3", "minio", ["--verify"]],
    ["replicate to a cluster", "named keys", ["--verify"]],
  ])("%s leaves the files alone that the target's owner has withdrawn", async (name, to, flags) => {
    const given = { stores: ["plain", to], source: taggedFiles, isWithdrawn: true, flags };
    expect(await check(commands[name], given)).toContain("withdrawn");
  });

  test.each(["minio", "named keys"])(
    "import needs one flag for a key of %s that may only list and read",
    async (from) => {
      const writes = [...taggedFiles.writes, ...taggedFiles.writes];
      const source = { bucket: { versioning: "on", settings: ["tags"] }, writes };
      const command = { ...commands.import, asked: () => ["metadata"] };
      const given = { stores: [from, "plain"], source, key: { lacks: [], onlyReads: true }, flags: [] };
      {
        await using refused = new Play(command, given, shared);
        await refused.run();
        expect(refused.transcript).toMatch(/lacks s3:GetBucketVersioning; --skip-denied[^]*exit code 9/);
      }
      expect(await check(command, { ...given, consent: "--skip-denied" })).toEqual(["whole"]);
    },
  );

  test("a restore into a bucket with a public policy opens no file of one that had only a public ACL", async () => {
    const source = { bucket: { settings: ["acl"] }, writes: [{ kind: "put", path: "a" }] };
    const target = { bucket: { settings: ["tags"], isPublic: true }, writes: [] };
    const given = { stores: ["plain", "named keys"], source, target, flags: [] };
    await check(commands["backup and restore of everything"], given);
  });

  test("a restore opens nothing to a reader whose policy at the target lacks the saved Deny", async () => {
    const writes = [
      { kind: "put", path: "a" },
      { kind: "tag", nth: 0, tags: { level: "secret" } },
    ];
    await check(commands["backup and restore of everything"], {
      stores: ["plain", "named keys"],
      source: { bucket: { settings: [] }, denial: { of: "tag", in: "the reader's policy" }, writes },
      target: { writes: [], lacksTheDenial: true },
      flags: [],
    });
  });

  test.each(["replicate to a cluster", "backup and restore under another name"])(
    "%s does not succeed if the target lacks the named key, and the command may not ask for it",
    async (name) => {
      const events = await check(commands[name], {
        stores: ["named keys", "plain"],
        source: { bucket: { settings: [] }, writes: [{ kind: "put", path: "a", encryption: "aws:kms" }] },
        key: { lacks: [], isNoOperator: true },
        flags: [],
      });
      expect(events).toEqual(["not whole"]);
    },
  );

  test.each([
    ["replicate to S3", "encrypted disks", "named keys", undefined],
    ["sync", "named keys", "named keys", { writes: [emptyFile] }],
  ])("%s keeps the encryption of an empty file", async (name, from, to, target) => {
    const source = { bucket: { settings: [] }, writes: [{ ...emptyFile, encryption: "AES256" }] };
    expect(await check(commands[name], { stores: [from, to], source, target, flags: [] })).toContain("whole");
  });

  soakTest(
    "fresh seeds",
    async () => {
      const firstSeed = Number(process.env["SEED"] ?? 1);
      const endMs = performance.now() + soakMs;
      for (let seed = firstSeed; performance.now() < endMs; seed += 1) {
        const events: string[] = [];
        for (const name of Object.keys(commands)) {
          if (performance.now() < endMs) events.push(...(await playSeed(name, { seed, kills: true })));
        }
        const counts = Object.entries(Object.groupBy(events, String)).map(([event, all]) => `${all.length} ${event}`);
        process.stderr.write(`seed ${seed}: ${counts.join(", ")}\n`);
      }
    },
    soakMs + shrinkingMsMax,
  );
});
