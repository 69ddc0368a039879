import { afterEach, expect, it } from "@jest/globals";
import { type AccessKeySet, QuorumError } from "@quorumfs/core";
import { type AccessKey, AccessServiceService as access, type WatchAccessKeysResponse } from "@quorumfs/proto";
import { accessKeySetOf } from "@quorumfs/security";
import type { QuorumFs } from "../../src/index.js";
import { FakeCluster, superNodeAddress } from "../fakes/fake-cluster.js";
import { away, take } from "../fakes/observed-cluster.js";

let client: QuorumFs | undefined;

afterEach(async () => {
  await client?.close();
  client = undefined;
});

interface SuperNode {
  readonly answer?: (path: string, request: unknown) => unknown;
  /** The responses that each watch yields before its stream breaks. */
  readonly watches?: WatchAccessKeysResponse[][];
}

async function open({ answer, watches = [] }: SuperNode): Promise<{ cluster: FakeCluster; fs: QuorumFs }> {
  const cluster = new FakeCluster();
  const real = cluster.network.servers.get(superNodeAddress);
  cluster.network.servers.set(superNodeAddress, {
    unary: async (path, request) => answer?.(path, request),
    serverStream: (path, request, options) => {
      if (path !== access.watchAccessKeys.path && real?.serverStream) return real.serverStream(path, request, options);
      return (async function* () {
        yield* watches.shift() ?? [];
        throw away();
      })();
    },
  });
  client = await cluster.connect();
  return { cluster, fs: client };
}

const keyOf = (name: string, more: Partial<AccessKey> = {}): AccessKey => ({
  name,
  rules: ["read:builds"],
  enabled: true,
  createdAtMs: 1000,
  revokedAtMs: 0,
  pairs: [{ accessKey: name.toUpperCase(), createdAtMs: 1000, expiresAtMs: 0 }],
  ...more,
});

const told = (revision: number, ...keys: readonly AccessKey[]): WatchAccessKeysResponse => ({
  clusterId: "c1",
  revision,
  keys: keys.map((key) => ({ key, secrets: new Map(key.pairs.map(({ accessKey }) => [accessKey, "secret"])) })),
  dayKeys: [],
});

it("create generates a pair, or uses the given one", async () => {
  const asked: unknown[] = [];
  const { cluster, fs } = await open({
    answer: (_, request) => {
      asked.push(request);
      return { key: keyOf("ci"), secretKey: "secret" };
    },
  });
  const made = await cluster.clock.settle(fs.keys.create("ci", { allow: ["read:builds"] }));
  expect(made).toEqual({
    name: "ci",
    allow: ["read:builds"],
    enabled: true,
    createdAt: new Date(1000),
    pairs: [{ accessKey: "CI", createdAt: new Date(1000), expiresAt: undefined }],
    accessKey: "CI",
    secretKey: "secret",
  });
  const pair = { accessKey: "CI", secretKey: "secret" };
  await cluster.clock.settle(fs.keys.create("ci", { allow: ["read:builds"], pair }));
  expect(asked).toEqual([
    { name: "ci", rules: ["read:builds"], accessKey: "", secretKey: "" },
    { name: "ci", rules: ["read:builds"], ...pair },
  ]);
});

it("rotate keeps the old pair working for a day by default", async () => {
  const asked: unknown[] = [];
  const { cluster, fs } = await open({
    answer: (_, request) => {
      asked.push(request);
      return { key: keyOf("ci"), secretKey: "secret" };
    },
  });
  await cluster.clock.settle(fs.keys.rotate("ci"));
  await cluster.clock.settle(fs.keys.rotate("ci", { graceMs: 0 }));
  expect(asked).toEqual([
    { name: "ci", graceMs: 86_400_000 },
    { name: "ci", graceMs: 0 },
  ]);
  await expect(fs.keys.rotate("ci", { graceMs: -1 })).rejects.toMatchObject({ code: "invalid_argument" });
});

it("create reports an unknown outcome, without retrying, if the connection is lost", async () => {
  let calls = 0;
  const { cluster, fs } = await open({
    answer: () => {
      calls += 1;
      throw new QuorumError({ code: "unavailable", message: "connection lost", details: { mayHaveRun: true } });
    },
  });
  await expect(cluster.clock.settle(fs.keys.create("ci", { allow: ["all:*"] }))).rejects.toMatchObject({
    code: "unknown_outcome",
  });
  expect(calls).toBe(1);
});

it("watch resumes after the stream breaks, without yielding the same key set twice", async () => {
  const watches = [[told(1, keyOf("a"))], [told(1, keyOf("a")), told(2)], [told(3, keyOf("b"))]];
  const { cluster, fs } = await open({ watches });
  const sets: readonly AccessKeySet[] = await cluster.clock.settle(take(fs.keys.watch(), 3));
  expect(sets.map(({ revision, credentials }) => [revision, credentials.map(({ name }) => name)])).toEqual([
    [1, ["a"]],
    [2, []],
    [3, ["b"]],
  ]);
});

it("a key set maps each pair to its key's rules, lists anonymous rules separately and drops unknown rules", () => {
  const pairs = [
    { accessKey: "NEW", createdAtMs: 2, expiresAtMs: 0 },
    { accessKey: "OLD", createdAtMs: 1, expiresAtMs: 9 },
  ];
  const key = keyOf("ci", { pairs, enabled: false, rules: ["read:builds", "fly:builds"] });
  const anonymous = keyOf("anonymous", { pairs: [], rules: ["read:site"] });
  const rules = [{ rights: ["read"], bucket: "builds", prefix: "" }];
  const credential = {
    name: "ci",
    rules,
    isEnabled: false,
    secretKey: "secret",
    revokedAtMs: 0,
    keyCreatedAtMs: key.createdAtMs,
  };
  expect(accessKeySetOf(told(7, anonymous, key))).toEqual({
    clusterId: "c1",
    revision: 7,
    credentials: [
      { ...credential, accessKey: "NEW", createdAtMs: 2, expiresAtMs: undefined },
      { ...credential, accessKey: "OLD", createdAtMs: 1, expiresAtMs: 9 },
    ],
    anonymousRules: [{ rights: ["read"], bucket: "site", prefix: "" }],
  });
  expect(accessKeySetOf(told(8, { ...anonymous, enabled: false })).anonymousRules).toEqual([]);
});
