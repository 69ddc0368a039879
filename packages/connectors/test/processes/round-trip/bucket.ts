/** Builds a generated bucket through S3. What the store or the bucket cannot have is left out. */
import type { BucketPlan, Write } from "./cases.js";
import { policyOf, type Store } from "./stores.js";

/** Every file repeats this, so that plain text can be found in a backup. */
export const telltale = "readable content";
export const encryptedTelltale = `${telltale} that is to be encrypted`;

/** Above 128 KiB, content is stored in chunks. */
const sizes = { large: 140_000, "one part": 140_000, empty: 0 };
const retainUntil = new Date("2090-01-01T00:00:00Z");
const metadata = {
  ContentType: "text/x-sample",
  CacheControl: "max-age=60",
  ContentDisposition: 'attachment; filename="a b"',
  ContentLanguage: "fa",
  Metadata: { owner: "ada", "two-words": "a, b" },
};

const settings = {
  tags: ["putBucketTagging", { Tagging: { TagSet: [{ Key: "cost", Value: "low" }] } }],
  lifecycle: [
    "putBucketLifecycleConfiguration",
    {
      LifecycleConfiguration: {
        Rules: [{ ID: "old", Status: "Enabled", Filter: { Prefix: "tmp/" }, Expiration: { Days: 30 } }],
      },
    },
  ],
  cors: [
    "putBucketCors",
    { CORSConfiguration: { CORSRules: [{ AllowedOrigins: ["https://example.com"], AllowedMethods: ["GET"] }] } },
  ],
  website: ["putBucketWebsite", { WebsiteConfiguration: { IndexDocument: { Suffix: "index.html" } } }],
  acl: ["putBucketAcl", { ACL: "public-read" }],
  "public access block": ["putPublicAccessBlock", { PublicAccessBlockConfiguration: { IgnorePublicAcls: true } }],
} as const;
const settingsOfMinio = ["tags", "lifecycle"];

export class Bucket {
  readonly store: Store;
  readonly name: string;
  #plan: Partial<BucketPlan> = {};
  #writeCount = 0;

  constructor(store: Store, name: string) {
    this.store = store;
    this.name = name;
  }

  get #hasLocks(): boolean {
    return this.#plan.versioning?.startsWith("with") ?? false;
  }

  /** @param statements of its policy */
  async create(plan: Partial<BucketPlan>, statements: object[]): Promise<void> {
    if (this.store.isBasic) return void (await this.store.s3.createBucket({ Bucket: this.name }));
    this.#plan = plan;
    const { s3, encryptions, name: storeName } = this.store;
    const Bucket = this.name;
    await s3.createBucket({ Bucket, ObjectLockEnabledForBucket: this.#hasLocks || undefined });
    if (plan.versioning === "on")
      await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: "Enabled" } });
    if (plan.versioning === "with a default retention") {
      const Rule = { DefaultRetention: { Mode: "GOVERNANCE", Days: 1 } };
      await s3.putObjectLockConfiguration({ Bucket, ObjectLockConfiguration: { ObjectLockEnabled: "Enabled", Rule } });
    }
    if (encryptions.includes(plan.encryption)) {
      const byDefault = {
        SSEAlgorithm: plan.encryption,
        KMSMasterKeyID: plan.encryption === "aws:kms" ? "main" : undefined,
      };
      const Rules = [{ ApplyServerSideEncryptionByDefault: byDefault }];
      await s3.putBucketEncryption({ Bucket, ServerSideEncryptionConfiguration: { Rules } });
    }
    for (const name of plan.settings ?? []) {
      const [operation, input] = settings[name];
      if (storeName !== "minio" || settingsOfMinio.includes(name)) await s3[operation]({ Bucket, ...input });
    }
    if (statements.length > 0) await s3.putBucketPolicy({ Bucket, Policy: policyOf(statements) });
  }

  async write(writes: readonly Write[]): Promise<void> {
    for (const write of writes) {
      if (this.store.isBasic && write.path?.endsWith("/")) continue;
      await this.#apply(write).catch((error) => {
        // MinIO keeps no versions of a name that ends with a slash, so a lock refuses the next write.
        if (this.store.name !== "minio" || !error.message.includes("WORM")) throw error;
      });
    }
  }

  /** Hides these files as their owner might: with one more tag, and a private ACL. */
  async withdraw(paths: readonly string[]): Promise<void> {
    const { s3, endpoint } = this.store;
    for (const Key of paths) {
      const object = { Bucket: this.name, Key };
      const { TagSet = [] } = await s3.getObjectTagging(object);
      await s3.putObjectTagging({ ...object, Tagging: { TagSet: [...TagSet, { Key: "withdrawn", Value: "yes" }] } });
      if (endpoint) await s3.putObjectAcl({ ...object, ACL: "private" });
    }
  }

  async #apply(write: Write): Promise<unknown> {
    const { s3 } = this.store;
    if (write.kind === "put") return this.#put(write);
    if (write.kind === "suspend versioning") {
      const VersioningConfiguration = { Status: "Suspended" };
      return this.#plan.versioning === "on" && s3.putBucketVersioning({ Bucket: this.name, VersioningConfiguration });
    }
    const { Versions: all = [] } = await s3.listObjectVersions({ Bucket: this.name });
    const files = all.filter(({ IsLatest }) => IsLatest);
    if (files.length === 0) return undefined;
    const object = { Bucket: this.name, Key: files[write.nth % files.length].Key };
    const Versions = all.filter(({ Key }) => Key === object.Key);
    switch (write.kind) {
      case "delete":
        return s3.deleteObject(object);
      case "tag": {
        const TagSet = Object.entries(write.tags).map(([Key, Value]) => ({ Key, Value }));
        return s3.putObjectTagging({ ...object, Tagging: { TagSet } });
      }
      case "hold":
        return this.#hasLocks && s3.putObjectLegalHold({ ...object, LegalHold: { Status: "ON" } });
      case "purge oldest":
        return (
          !this.#hasLocks && Versions.length > 1 && s3.deleteObject({ ...object, VersionId: Versions.at(-1).VersionId })
        );
    }
  }

  async #put({ path, size, hasMetadata, tags, isPublic, lock, encryption }): Promise<unknown> {
    const { s3, encryptions, name: storeName } = this.store;
    const object = { Bucket: this.name, Key: path };
    const isEncrypted = [encryption, this.#plan.encryption].some((one) => encryptions.includes(one));
    // Each version has content of its own, but many have the same size.
    const line = `${isEncrypted ? encryptedTelltale : telltale}: ${this.name} in ${storeName}, ${++this.#writeCount}\n`;
    const Body = Buffer.alloc(path.endsWith("/") ? 0 : (sizes[size] ?? 100), line);
    const attributes = {
      // SeaweedFS replaces the SDK's default type by a guess of its own.
      ...(hasMetadata ? metadata : { ContentType: "binary/octet-stream" }),
      ...(tags && {
        Tagging: Object.entries(tags)
          .map((pair) => pair.map(encodeURIComponent).join("="))
          .join("&"),
      }),
      ...(isPublic && this.store.endpoint && { ACL: "public-read" }),
      ...(this.#hasLocks && lock === "hold" && { ObjectLockLegalHoldStatus: "ON" }),
      ...(this.#hasLocks &&
        lock === "retention" && { ObjectLockMode: "GOVERNANCE", ObjectLockRetainUntilDate: retainUntil }),
      ...(encryptions.includes(encryption) && { ServerSideEncryption: encryption }),
    };
    if (size !== "one part" || Body.length === 0) return s3.putObject({ ...object, ...attributes, Body });
    const { UploadId } = await s3.createMultipartUpload({ ...object, ...attributes });
    const { ETag } = await s3.uploadPart({ ...object, UploadId, PartNumber: 1, Body });
    return s3.completeMultipartUpload({ ...object, UploadId, MultipartUpload: { Parts: [{ PartNumber: 1, ETag }] } });
  }
}
