import { chmod, mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { type AccessKeySet, type Log, type LogFields, parseAccessRule, QuorumError } from "@quorumfs/core";
import { waitUntil } from "@quorumfs/test-support";
import { settle, VirtualClock } from "@quorumfs/test-support/fakes";
import { CachedAccessKeys, packRights, privateFile } from "../../src/access/index.js";

let directory: string;
let path: string;
let clock: VirtualClock;
let logged: string[];
const opened: CachedAccessKeys[] = [];

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorumfs-keys-"));
  path = join(directory, "s3/access-keys");
  clock = new VirtualClock();
  logged = [];
});

afterEach(async () => {
  for (const keys of opened.splice(0)) await keys.close();
  await rm(directory, { recursive: true, force: true });
});

/** A fake SuperNode that serves the keys a test sets, or is unreachable if they are undefined. */
class Source {
  #set: AccessKeySet | undefined;
  readonly #waiting = new Set<() => void>();

  publish(set: AccessKeySet | undefined): void {
    this.#set = set;
    for (const wake of this.#waiting) wake();
    this.#waiting.clear();
  }

  async *watch(signal: AbortSignal): AsyncGenerator<AccessKeySet> {
    while (!signal.aborted) {
      const set = this.#set;
      if (!set) throw new QuorumError({ code: "unavailable", message: "no SuperNode answers" });
      yield set;
      while (this.#set === set && !signal.aborted) {
        await new Promise<void>((resolve) => {
          this.#waiting.add(resolve);
          signal.addEventListener("abort", () => resolve(), { once: true });
        });
      }
    }
  }
}

function setOf(revision: number, accessKeys: readonly string[], more: Partial<AccessKeySet> = {}): AccessKeySet {
  const rules = [parseAccessRule("read,list:builds/ci/")];
  const credentials = accessKeys.map((accessKey) => ({
    accessKey,
    secretKey: `secret-${accessKey}-ü"\\`,
    name: "ci",
    rules,
    isEnabled: true,
    createdAtMs: 1,
    revokedAtMs: 0,
    expiresAtMs: accessKey === "OLD" ? clock.wallMs() + 60_000 : undefined,
  }));
  return { clusterId: "c1", revision, credentials, anonymousRules: [parseAccessRule("read:site")], ...more };
}

async function open(source: Source): Promise<CachedAccessKeys> {
  const add = (event: string, fields?: LogFields): void => void logged.push(`${event} ${JSON.stringify(fields)}`);
  const log: Log = { debug: add, info: add, warn: add, error: add, child: () => log };
  const random = { fraction: () => 0.5, bytes: (length: number) => new Uint8Array(length) };
  const keys = new CachedAccessKeys({
    watch: (signal) => source.watch(signal),
    file: privateFile(path),
    clock,
    random,
    log,
  });
  opened.push(keys);
  return keys;
}

const stored = async (text: string): Promise<boolean> => (await readFile(path, "utf8").catch(() => "")).includes(text);

/** Simulates an earlier run of the service that cached these keys. */
async function cacheFromEarlierRun(set: AccessKeySet): Promise<void> {
  const source = new Source();
  source.publish(set);
  const keys = await open(source);
  await keys.ready;
  await waitUntil("the keys are stored", () => stored(`"revision":${set.revision}`));
  await keys.close();
}

test("tracks key changes, and starts from its cache file while no SuperNode answers", async () => {
  const source = new Source();
  source.publish(setOf(1, ["A"]));
  const first = await open(source);
  await first.ready;
  expect(first.find("A")?.rules).toEqual([parseAccessRule("read,list:builds/ci/")]);
  expect(first.find("B")).toBeUndefined();
  source.publish(setOf(2, ["B", "OLD"]));
  await waitUntil("the new keys are there", () => first.find("B") !== undefined);
  expect(first.find("A")).toBeUndefined();
  await waitUntil("the new keys are stored", () => stored('"revision":2'));
  await first.close();
  expect((await stat(path)).mode & 0o777).toBe(0o600);

  const second = await open(new Source());
  await second.ready;
  expect(second.find("B")).toEqual(setOf(2, ["B"]).credentials[0]);
  expect(second.anonymousRules).toEqual([parseAccessRule("read:site")]);
  expect(second.find("OLD")).toBeDefined();
  await clock.advance(60_000);
  expect(second.find("OLD")).toBeUndefined();
  expect(logged.filter((line) => line.startsWith("access.not-followed"))).toHaveLength(1);
  expect(logged.join()).not.toContain("secret-");
});

test("without a cache file, becomes ready on the SuperNode's first answer", async () => {
  const source = new Source();
  const keys = await open(source);
  let isReady = false;
  void keys.ready.then(() => (isReady = true));
  await waitUntil("an attempt has failed", () => logged.length > 0);
  expect(isReady).toBe(false);
  source.publish(setOf(1, ["A"]));
  await clock.advance(10_000);
  await keys.ready;
  expect(keys.find("A")).toBeDefined();
  expect(logged.at(-1)).toContain("access.followed");
});

test("a service that was shut out for its release takes the keys again after its upgrade", async () => {
  await cacheFromEarlierRun(setOf(8, [], { anonymousRules: [] }));
  const source = new Source();
  source.publish(setOf(7, ["A"]));
  const keys = await open(source);
  await waitUntil("the key is known", async () => keys.find("A") !== undefined);
});

test("reconnects at once on reconnectNow(), however long the SuperNode was down", async () => {
  const source = new Source();
  const keys = await open(source);
  await waitUntil("an attempt has failed", () => logged.length > 0);
  await clock.advance(60_000);
  source.publish(setOf(1, ["A"]));
  await settle();
  expect(keys.find("A")).toBeUndefined();
  keys.reconnectNow();
  await waitUntil("the keys are there", () => keys.find("A") !== undefined);
});

test("reports for how long the SuperNode has not confirmed the cached keys", async () => {
  await cacheFromEarlierRun(setOf(1, ["A"]));
  const source = new Source();
  const keys = await open(source);
  await keys.ready;
  await waitUntil("an attempt has failed", () => logged.some((line) => line.startsWith("access.not-followed")));
  await clock.advance(60_000);
  expect(keys.unconfirmedMs).toBe(60_000);
  source.publish(setOf(1, ["A"]));
  await clock.advance(10_000);
  await waitUntil("it follows again", () => logged.at(-1)?.startsWith("access.followed") === true);
  await clock.advance(60_000);
  expect(keys.unconfirmedMs).toBe(0);
  source.publish(undefined);
  await waitUntil("the SuperNode is gone", () => logged.at(-1)?.startsWith("access.not-followed") === true);
  await clock.advance(5_000);
  expect(keys.unconfirmedMs).toBe(5_000);
});

test("ignores and rewrites a damaged cache file", async () => {
  await cacheFromEarlierRun(setOf(1, ["A"]));
  await writeFile(path, (await readFile(path, "utf8")).replace("builds/ci", "builds/cj"));
  const source = new Source();
  const keys = await open(source);
  await waitUntil("an attempt has failed", () => logged.some((line) => line.startsWith("access.not-followed")));
  expect(logged.some((line) => line.startsWith("access.cache-damaged"))).toBe(true);
  expect(keys.find("A")).toBeUndefined();
  source.publish(setOf(1, ["A"]));
  await clock.advance(10_000);
  await waitUntil("the file is right again", () => stored("builds/ci"));
  expect(keys.find("A")).toBeDefined();
});

test("keys of another cluster are refused", async () => {
  await cacheFromEarlierRun(setOf(1, ["A"]));
  const source = new Source();
  source.publish(setOf(5, ["B"], { clusterId: "c2" }));
  const keys = await open(source);
  await waitUntil("the problem is logged", () => logged.some((line) => line.startsWith("access.foreign-cluster")));
  expect(logged.at(-1)).toContain(`delete ${path}`);
  expect(keys.find("B")).toBeUndefined();
  expect(keys.find("A")).toBeDefined();
  expect(await stored("c1")).toBe(true);
});

test.each([0, 8])(
  "keeps the cached keys if the SuperNode went back to revision %i, but not deleted ones",
  async (old) => {
    await cacheFromEarlierRun(setOf(9, ["A"]));
    const source = new Source();
    source.publish(setOf(old, [], { anonymousRules: [] }));
    const keys = await open(source);
    await waitUntil("the problem is logged", () => logged.some((line) => line.startsWith("access.keys-kept")));
    expect(keys.find("A")).toBeDefined();
    source.publish(setOf(10, []));
    await waitUntil("the key is gone", () => keys.find("A") === undefined);
  },
);

test.each([8, 9])("after an earlier release was given no keys, takes those of revision %i", async (revision) => {
  await cacheFromEarlierRun(setOf(9, [], { anonymousRules: [] }));
  const source = new Source();
  source.publish(setOf(revision, ["A"]));
  const keys = await open(source);
  await waitUntil("the key is there", () => keys.find("A") !== undefined);
  expect(keys.revision).toBe(revision);
});

test("the cache file stays private even if a world-readable draft was left behind", async () => {
  await cacheFromEarlierRun(setOf(1, ["A"]));
  await writeFile(`${path}.${process.pid}.new`, "left");
  await chmod(`${path}.${process.pid}.new`, 0o644);
  await cacheFromEarlierRun(setOf(2, ["B"]));
  expect((await stat(path)).mode & 0o777).toBe(0o600);
});

test("adopted rights survive a restart, and give way to the SuperNode's next keys", async () => {
  await cacheFromEarlierRun(setOf(1, ["KEPT", "DELETED"]));
  const first = await open(new Source());
  await first.ready;
  await first.adopt(packRights(setOf(3, ["KEPT", "NEW"])));
  await first.close();

  const source = new Source();
  const second = await open(source);
  await second.ready;
  const known = () => ["KEPT", "DELETED", "NEW"].filter((accessKey) => second.find(accessKey));
  expect([known(), second.rightsRevision, second.rights]).toEqual([["KEPT"], 3, undefined]);
  source.publish(setOf(3, ["KEPT", "NEW"]));
  second.reconnectNow();
  await waitUntil("the new key has its secret", () => known().includes("NEW"));
});

test.each([
  ["are damaged", () => ({ revision: 2, packed: Buffer.from("nonsense") })],
  ["belong to another cluster", () => packRights(setOf(2, [], { clusterId: "c2" }))],
  ["have another revision than they claim", () => ({ ...packRights(setOf(0, [])), revision: 2 })],
])("rights that %s change nothing", async (_what, rights) => {
  await cacheFromEarlierRun(setOf(1, ["A"]));
  const keys = await open(new Source());
  await keys.ready;
  await expect(keys.adopt(rights())).rejects.toMatchObject({ code: "invalid_argument" });
  expect(keys.find("A")).toBeDefined();
});
