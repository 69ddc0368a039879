/** The stores that all cases share: three of our servers with TLS, a MinIO, and the basic ones. Each case leaves them empty. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { S3 } from "@aws-sdk/client-s3";
import type { KeyPair } from "@quorumfs/core";
import { patienceMs, startCluster, waitUntil } from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";
import { addPolicy, addUser, awsCredentials, startOtherStore } from "@quorumfs/test-support/s3";

/** Only targets. The cases give them no users, settings or versions. */
export const basicStores = ["rclone@serve", "garage", "weed"] as const;

export type StoreName = "plain" | "named keys" | "encrypted disks" | "minio" | (typeof basicStores)[number];
export type Store = Awaited<ReturnType<typeof startOurs | typeof startMinio | typeof startBasic>>;
export type Stores = Record<StoreName, Store>;

const pairOf = (name: string) => ({ accessKey: name, secretKey: `${name}-password` });
const [reader, cleaner] = [pairOf("reader"), pairOf("cleaner")];

export const policyOf = (Statement: object[]) => JSON.stringify({ Version: "2012-10-17", Statement });
export const allowAll = { Effect: "Allow", Action: "s3:*", Resource: "arn:aws:s3:::*" };

/** The admin fills the store, and the oracle looks with its key. The cleaner may also bypass a retention. */
function clientsAt(url: string, pairs: Record<"admin" | "cleaner", KeyPair>) {
  const signer = { sign: async (request) => request };
  // On a busy machine, one attempt may time out.
  const config = { endpoint: url, region: "us-east-1", forcePathStyle: true, maxAttempts: 5 };
  const as = (pair, more = {}) => new S3({ ...config, credentials: awsCredentials(pair), ...more });
  const callers = { reader: as(reader), anonymous: as(reader, { signer }) };
  const [s3, cleaning] = [as(pairs.admin), as(pairs.cleaner)];
  return {
    url,
    s3,
    cleaning,
    callers,
    closeClients: () => [s3, cleaning, ...Object.values(callers)].forEach((one) => one.destroy()),
  };
}

/** @param home gets the logins of the copying keys */
export async function startStores(home: string, stack: AsyncDisposableStack): Promise<Stores> {
  const secretFile = (name: string, text: string) => {
    writeFileSync(join(home, name), text, { mode: 0o600 });
    return join(home, name);
  };
  const namedKey = `main:${randomBytes(32).toString("base64")}`;
  const withKeys = { QUORUMFS_KMS_KEY_FILE: secretFile("named.keys", namedKey) };
  const withDisks = { QUORUMFS_ENCRYPT_WITH: secretFile("disk.key", randomBytes(32).toString("hex")) };
  // One by one, or two may find the same free ports.
  const stores = [
    await startOurs("plain", {}, stack),
    await startOurs("named keys", withKeys, stack),
    await startOurs("encrypted disks", withDisks, stack),
    await startMinio(namedKey, stack),
  ];
  for (const name of basicStores) stores.push(await startBasic(name, stack));
  for (const { endpoint, copier } of stores.filter((store) => store.endpoint)) {
    const key = { QUORUMFS_ACCESS_KEY: copier.accessKey, QUORUMFS_SECRET_KEY: copier.secretKey };
    const { code, stderr } = await runAsUser(home, ["login", endpoint], key);
    if (code !== 0) throw new Error(stderr);
  }
  await Promise.all(stores.map(empty));
  return Object.fromEntries(stores.map((store) => [store.name, store]));
}

async function startOurs(name: StoreName, environment: Record<string, string>, stack: AsyncDisposableStack) {
  const machine = stack.use(await startCluster({ kind: "machine", environment }));
  const client = await machine.client(undefined, { timeoutMs: patienceMs, failFast: false });
  const { keys, access, buckets, snapshots } = client;
  const copierName = `copier-${name.replace(" ", "-")}`;
  const copier = pairOf(copierName);
  await access.setPolicy(copierName, policyOf([allowAll]));
  await keys.create(copierName, { policies: [copierName], pair: copier });
  await keys.create("cleaner", { allow: ["all,bypass,operate:*"], pair: cleaner });
  await keys.confirm();
  const lasting = new Set((await keys.list()).map((key) => key.name));
  const clients = clientsAt(machine.s3Url, { admin: (await machine.login()).key, cleaner });
  stack.defer(clients.closeClients);
  const keyFile = environment["QUORUMFS_KMS_KEY_FILE"];
  const encryptsDisks = "QUORUMFS_ENCRYPT_WITH" in environment;
  return {
    ...{ ...clients, name, copier, keyFile, encryptsDisks },
    endpoint: machine.endpoints[0],
    chunksDirectory: join(machine.directory, "data/datanode/chunks"),
    encryptions: keyFile ? ["AES256", "aws:kms"] : encryptsDisks ? ["AES256"] : [],
    async setCopier(statements: object[], { isOperator }) {
      await access.setPolicy(copierName, policyOf(statements));
      await keys.set(copierName, { allow: isOperator ? ["all,bypass,operate:*"] : [], policies: [copierName] });
      await keys.confirm();
    },
    async addReader(statements: object[]) {
      await access.setPolicy("reader", policyOf(statements));
      await keys.create("reader", { policies: ["reader"], pair: reader });
      await keys.confirm();
    },
    settle: () => keys.confirm(),
    async removeUsers() {
      for (const key of await keys.list()) if (!lasting.has(key.name)) await keys.delete(key.name);
      for (const policy of await access.policies())
        if (policy.name !== copierName) await access.deletePolicy(policy.name);
    },
    /** An import remembers the users and settings that it has made, and would not make them again. */
    async forgetImports() {
      if (!(await buckets.list({ internal: true })).some((bucket) => bucket.name === ".imports")) return;
      for await (const file of client.list(".imports")) await client.delete(file.name);
    },
    /** A killed backup leaves one behind, and a bucket with snapshots cannot be deleted. */
    async removeSnapshots(bucket: string) {
      for (const snapshot of (await buckets.info(bucket)).snapshots ?? [])
        await snapshots.delete(bucket, snapshot.name);
    },
  };
}

async function startMinio(namedKey: string, stack: AsyncDisposableStack) {
  const minio = stack.use(await startOtherStore("minio", { MINIO_KMS_SECRET_KEY: namedKey }));
  const copier = pairOf("copier-minio");
  for (const pair of [copier, reader]) {
    await addPolicy(minio, pair.accessKey, policyOf([allowAll]));
    await addUser(minio, pair, pair.accessKey);
  }
  const { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey } = minio.environment;
  const root = { accessKey, secretKey };
  const clients = clientsAt(minio.url, { admin: root, cleaner: root });
  stack.defer(clients.closeClients);
  await clients.s3.deleteBucket({ Bucket: minio.bucket });
  const nothing = async () => undefined;
  return {
    ...{ ...clients, name: "minio", copier, encryptions: ["AES256", "aws:kms"] },
    setCopier: (statements: object[], { isOperator }) =>
      addPolicy(
        minio,
        copier.accessKey,
        policyOf([...statements, ...(isOperator ? [{ Effect: "Allow", Action: "admin:*" }] : [])]),
      ),
    addReader: (statements: object[]) => addPolicy(minio, "reader", policyOf(statements)),
    removeUsers: () => addPolicy(minio, "reader", policyOf([{ ...allowAll, Action: "s3:GetBucketLocation" }])),
    settle: nothing,
    forgetImports: nothing,
    removeSnapshots: nothing,
  };
}

async function startBasic(name: StoreName, stack: AsyncDisposableStack) {
  const { url, s3: client, environment } = stack.use(await startOtherStore(name));
  const copier = { accessKey: environment.AWS_ACCESS_KEY_ID, secretKey: environment.AWS_SECRET_ACCESS_KEY };
  const { region, forcePathStyle, requestChecksumCalculation } = client.config;
  const config = { endpoint: url, region, forcePathStyle, requestChecksumCalculation, maxAttempts: 5 };
  const s3 = stack.adopt(new S3({ ...config, credentials: awsCredentials(copier) }), (one) => one.destroy());
  const nothing = async () => undefined;
  return {
    ...{ name, url, s3, copier, isBasic: true, hasTags: name === "weed", callers: {}, encryptions: [] },
    ...{ setCopier: nothing, addReader: nothing, settle: nothing },
  };
}

export async function empty(store: Store): Promise<void> {
  // No command looks beyond its own bucket there, but SeaweedFS has room for only a few.
  if (store.name === "weed") {
    for (const { Name: Bucket } of (await store.s3.listBuckets()).Buckets ?? [])
      await store.s3.deleteBucket({ Bucket });
  }
  if (store.isBasic) return;
  // On a busy machine, a request may time out.
  await waitUntil(`${store.name} has no buckets`, () => removeBuckets(store).then(() => true));
  await store.removeUsers();
  await store.forgetImports();
}

async function removeBuckets(store: Store): Promise<void> {
  const s3 = store.cleaning;
  for (const { Name: Bucket } of (await s3.listBuckets()).Buckets ?? []) {
    // This fails for one whose deletion has begun.
    await s3.deleteBucketPolicy({ Bucket }).catch(() => undefined);
    await store.removeSnapshots(Bucket);
    const { Versions = [], DeleteMarkers = [] } = await s3.listObjectVersions({ Bucket });
    for (const { Key, VersionId } of [...Versions, ...DeleteMarkers]) {
      const version = { Bucket, Key, VersionId };
      await s3.deleteObject(version).catch(async () => {
        await s3.putObjectLegalHold({ ...version, LegalHold: { Status: "OFF" } });
        await s3.deleteObject({ ...version, BypassGovernanceRetention: true });
      });
    }
    await s3.deleteBucket({ Bucket });
  }
}
