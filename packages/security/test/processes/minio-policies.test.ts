/**
 * The same generated policies and requests go to a real MinIO and to a gateway, which gets the policies through the
 * import, and then through `mc`. It must never allow what MinIO refuses. SEED chooses others.
 */
import { AssumeRoleCommand } from "@aws-sdk/client-sts";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { type KeyPair, noop, type SigningKey } from "@quorumfs/core";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { describeWith } from "@quorumfs/test-support/needs";
import {
  addServiceAccount,
  addUser,
  mc,
  type OtherStore,
  sessionOf,
  startOtherStore,
  stsAt,
} from "@quorumfs/test-support/s3";
import { isSoak } from "@quorumfs/test-support/suite";
import { accountPolicyOf, SettingsImport } from "@quorumfs/test-support/connectors-internals";
import {
  bucketCases,
  buckets,
  bystander,
  everything,
  isAllowed,
  knownBucketCase,
  knownCases,
  lockedObject,
  type MinioCase,
  stricterCases,
  userCases,
  userNames,
} from "../support/minio-cases.js";

jest.setTimeout(1_200_000);

type Store = Pick<OtherStore, "url" | "environment">;

const pairOf = (accessKey: string): KeyPair => ({ accessKey, secretKey: "the-secret" });
/** The user whose sessions get the policies. */
const vendor = "vendor";
const lockedBucket = lockedObject.split("/")[0];
const accountOf = (user: number) => pairOf(`account-${user}`);
const rootOf = ({ environment }: Store): KeyPair => ({
  accessKey: environment["AWS_ACCESS_KEY_ID"],
  secretKey: environment["AWS_SECRET_ACCESS_KEY"],
});
const run = (store: Store, line: string, ...more: (string | readonly object[])[]) =>
  mc(store, ...line.split(" "), ...more);

const hasNotAction = ({ statements }: MinioCase) => statements.some(({ NotAction }) => NotAction);
const cases = [...knownCases, ...(await userCases(isSoak ? 12 : 3, isSoak ? 50 : 20))].toSorted(
  (a, b) => Number(hasNotAction(a)) - Number(hasNotAction(b)),
);
/** Users are slow to create, so each gets one policy after the other. */
const rounds = Array.from({ length: cases.length / userNames.length }, (_, round) =>
  cases.slice(round * userNames.length, (round + 1) * userNames.length),
);

describeWith("minio", "mc")("beside a real MinIO", () => {
  let cluster: Cluster<"secure">;
  let minio: OtherStore;
  let ours: Store;
  const answersOfMinio = new Map<MinioCase, boolean[]>();

  beforeAll(async () => {
    [cluster, minio] = await Promise.all([startCluster({ kind: "secure", nodes: 1 }), startOtherStore("minio")]);
    const { accessKey, secretKey } = cluster.adminKey;
    const environment = { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey };
    ours = { url: (await cluster.startGateway()).url, environment };
    await run(minio, "mb --with-versioning", ...buckets.map((bucket) => `m/${bucket}`));
    await addUser(minio, pairOf(bystander));
    await run(minio, "admin group add m", bystander, bystander);
    await savePolicies(minio, rounds[0]);
    await addUsers(minio);
    await run(minio, "admin policy create m", vendor, everything.slice(0, 1));
    await addUser(minio, pairOf(vendor), vendor);
    for (const store of [minio, ours]) {
      await run(store, "mb --with-lock", `m/${lockedBucket}`);
      await isAllowed(store.url, rootOf(store), { operation: "putLocked", target: lockedObject });
    }
  });

  afterAll(() => Promise.all([cluster, minio].map((part) => part?.[Symbol.asyncDispose]())));

  async function savePolicies(store: Store, round: readonly MinioCase[]): Promise<void> {
    await Promise.all(
      round.map(({ statements }, user) => run(store, `admin policy create m policy-${user}`, statements)),
    );
  }

  async function addUsers(store: Store): Promise<void> {
    for (const [user, name] of userNames.entries()) {
      await addUser(store, pairOf(name), `policy-${user}`);
      await addServiceAccount(store, name, accountOf(user));
    }
  }

  async function importSettings(names: readonly string[]): Promise<void> {
    const call = { timeoutMs: 60_000, signal: new AbortController().signal };
    const { accessKey: accessKeyId, secretKey: secretAccessKey } = rootOf(minio);
    const source = {
      endpoint: new URL(minio.url),
      region: "us-east-1",
      credentials: { accessKeyId, secretAccessKey },
      ...call,
    };
    const consent = { sourceId: undefined, lossesMax: 1000 };
    const versions = { tallies: () => [], hasWitness: () => Promise.resolve(true) };
    const verdicts = { verdictOn: () => "listed" } as const;
    const settings = () =>
      new SettingsImport({ source, cluster: cluster.admin, call, accounts: true, verdicts, consent, versions });
    await settings().prepare(names);
    await settings().finish(names);
    await untilInForce();
  }

  /** MinIO 2025-01-20 cannot export its accounts while any policy has a NotAction, so the import is handed these. */
  async function importWithoutExport(round: readonly MinioCase[]): Promise<void> {
    for (const [user, { statements }] of round.entries())
      await cluster.admin.access.setPolicy(`policy-${user}`, accountPolicyOf({ Statement: statements }, noop));
    await untilInForce();
  }

  /** An administrative call returns once the gateway has all earlier changes. */
  const untilInForce = () => isAllowed(ours.url, rootOf(ours), { operation: "groups" });

  /** MinIO cannot give a session a policy with NotAction. */
  async function sessionFor({ url }: Store, one: MinioCase): Promise<SigningKey | undefined> {
    if (hasNotAction(one)) return undefined;
    const Policy = JSON.stringify({ Version: "2012-10-17", Statement: one.statements });
    const input = { RoleArn: "arn:aws:iam::123456789012:role/any", RoleSessionName: "job", Policy };
    return sessionOf(await stsAt(url, pairOf(vendor)).send(new AssumeRoleCommand(input)));
  }

  /** @param user undefined for a caller without a key */
  async function answers(store: Store, one: MinioCase, user?: number): Promise<boolean[]> {
    const { requests } = one;
    const session = requests.some(({ bySession }) => bySession) ? await sessionFor(store, one) : undefined;
    const allowed = [];
    for (const request of requests) {
      // MinIO reports a missing object to these even if they may not read it.
      if (user === undefined || /^get(Tags|\w*Attributes)/.test(request.operation))
        await isAllowed(store.url, rootOf(store), { ...request, operation: "put" });
      const key = user === undefined ? undefined : request.byAccount ? accountOf(user) : pairOf(userNames[user]);
      allowed.push(await isAllowed(store.url, (request.bySession && session) || key, request));
    }
    return allowed;
  }

  async function answersOfRound(store: Store, round: readonly MinioCase[]): Promise<boolean[][]> {
    const all = [];
    for (const [user, one] of round.entries()) all.push(await answers(store, one, user));
    return all;
  }

  /** What we allow and MinIO refuses, and what we refuse without a reason that the manual gives. */
  function faults(one: MinioCase, allowed: readonly boolean[]): string[] {
    return one.requests.flatMap((request, index) => {
      if (allowed[index] === answersOfMinio.get(one)[index]) return [];
      const isListed = Object.values(stricterCases).some((explains) => explains(request, one.statements));
      if (!allowed[index] && isListed && !knownCases.includes(one)) return [];
      return `${allowed[index] ? "allowed" : "refused"} ${JSON.stringify(request)} by ${JSON.stringify(one.statements)}`;
    });
  }

  async function faultsOfRound(round: readonly MinioCase[]): Promise<string[]> {
    return (await answersOfRound(ours, round)).flatMap((allowed, user) => faults(round[user], allowed));
  }

  test("policies of buckets, imported or set with mc, allow nothing that it refuses", async () => {
    const named = [knownBucketCase, ...(await bucketCases(isSoak ? 3 : 1, 20))].map((one, index): MinioCase =>
      JSON.parse(JSON.stringify(one).replaceAll("BUCKET", `site-${index}`)),
    );
    const names = named.map((_, index) => `site-${index}`);
    await run(minio, "mb --with-versioning", ...names.map((name) => `m/${name}`));
    for (const [index, { statements }] of named.entries())
      await run(minio, "anonymous set-json", statements, `m/${names[index]}`);
    await importSettings(names);
    const found = [];
    for (const one of named) {
      answersOfMinio.set(one, await answers(minio, one));
      const allowed = await answers(ours, one);
      // A policy that only makes files public does not cover older versions.
      const isPlain = one.statements.every(({ Effect }) => Effect === "Allow");
      found.push(...faults(one, allowed).filter((fault) => !(isPlain && /^refused \S*Version\w*",/.test(fault))));
    }
    // Through mc, a policy also allows no more than in AWS, so it may refuse more.
    for (const [index, one] of named.entries()) {
      await run(ours, "anonymous set-json", one.statements, `m/${names[index]}`);
      const faultsOfMc = faults(one, await answers(ours, one));
      found.push(...faultsOfMc.filter((fault) => index === 0 || fault.startsWith("allowed")));
    }
    expect(found).toEqual([]);
  });

  test("imported policies of users allow nothing that it refuses", async () => {
    const found = [];
    for (const round of rounds) {
      if (round !== rounds[0]) await savePolicies(minio, round);
      await (round.some(hasNotAction) ? importWithoutExport(round) : importSettings(buckets));
      for (const [user, allowed] of (await answersOfRound(minio, round)).entries())
        answersOfMinio.set(round[user], allowed);
      found.push(...(await faultsOfRound(round)));
    }
    expect(found).toEqual([]);
    const all = [...answersOfMinio.values()].flat();
    for (const answer of [true, false]) expect(all.filter((one) => one === answer).length).toBeGreaterThan(10);
  });

  test("policies that are saved with mc allow nothing that it refuses", async () => {
    for (const name of userNames) await run(ours, "admin user rm m", name);
    await addUsers(ours);
    const found = [];
    for (const round of rounds) {
      await savePolicies(ours, round);
      found.push(...(await faultsOfRound(round)));
    }
    expect(found).toEqual([]);
  });
});
