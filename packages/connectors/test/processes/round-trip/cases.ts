/** Generates the cases of the round-trip test. Each choice lists the plainest value first, since cases shrink to that. */
import * as fc from "fast-check";
import type { Command } from "./commands.js";

type ValueOf<A> = A extends fc.Arbitrary<infer Value> ? Value : never;

/** Undefined in all but about one of `oneIn` cases. */
const sometimes = <T>(oneIn: number, arbitrary: fc.Arbitrary<T>) =>
  fc.oneof(
    { withCrossShrink: true },
    { weight: oneIn - 1, arbitrary: fc.constant(undefined) },
    { weight: 1, arbitrary },
  );
const maybe = (oneIn: number) => sometimes(oneIn, fc.constant(true));

const path = fc.constantFrom("a", "a", "secret/b.txt", "secret/b.txt", "secret/نامه\u200cها +%20.txt", "folder/");
/** Of the files that exist by then. */
const nth = fc.nat(3);
/** A Deny tests `level=secret`. */
const tags = fc.constantFrom({ level: "secret" }, { team: "a b+c" }, { level: "secret", team: "x" });
const encryption = fc.constantFrom("AES256", "aws:kms");

const put = fc.record({
  kind: fc.constant("put"),
  path,
  /** A record holds a small file itself. The others have chunks. */
  size: sometimes(2, fc.constantFrom("large", "empty", "one part")),
  hasMetadata: maybe(2),
  tags: sometimes(2, tags),
  isPublic: maybe(5),
  lock: sometimes(2, fc.constantFrom("retention", "hold")),
  encryption: sometimes(4, encryption),
});

const write = fc.oneof(
  { weight: 8, arbitrary: put },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("delete"), nth }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("tag"), nth, tags }) },
  fc.record({ kind: fc.constantFrom("purge oldest", "hold", "suspend versioning"), nth }),
);

const bucket = fc.record({
  versioning: fc.constantFrom(undefined, "on", "with locks", "on", "with locks", "with a default retention"),
  encryption: sometimes(4, encryption),
  settings: fc.subarray(["tags", "lifecycle", "cors", "website", "acl", "public access block"], { maxLength: 2 }),
  isPublic: maybe(4),
});

const denial = fc.record({
  of: fc.constantFrom("tag", "folder"),
  in: fc.oneof(
    { weight: 5, arbitrary: fc.constantFrom("the bucket's policy", "the reader's policy") },
    fc.constant("the bucket's policy, for all but the admin"),
  ),
});

/** Without `s3:`. */
const actions = [
  ...["GetObjectTagging", "GetObjectAcl", "GetObjectRetention", "GetObjectLegalHold", "GetObjectVersion"],
  ...["ListBucketVersions", "GetBucketPolicy", "GetEncryptionConfiguration", "GetLifecycleConfiguration"],
  ...["GetBucketTagging", "GetBucketVersioning", "GetBucketObjectLockConfiguration", "GetObjectVersionTagging"],
  ...["PutObjectTagging", "PutObjectAcl", "PutObjectRetention", "PutObjectLegalHold", "DeleteObject"],
  ...["PutBucketPolicy", "PutEncryptionConfiguration", "PutLifecycleConfiguration", "PutBucketVersioning"],
];

const limitedKey = fc.record({
  lacks: fc.oneof(
    // Tags decide who may read, so their rights matter most. A key that may delete a file can copy its hidden tags.
    fc.constantFrom(["GetObjectTagging", "GetObjectVersionTagging", "DeleteObject"], ["PutObjectTagging"]),
    { weight: 2, arbitrary: fc.subarray(actions, { maxLength: 3 }) },
  ),
  isNoOperator: maybe(3),
});

const existingTarget = fc.record({
  /** Undefined for the source's settings. */
  bucket: sometimes(2, bucket),
  /** Somebody else's files, some under the source's names. */
  writes: fc.oneof(fc.constant([]), fc.array(put, { maxLength: 3 })),
  lacksTheDenial: maybe(3),
});

export function casesFor(command: Command, { kills }: { kills: boolean }) {
  return fc.record({
    stores: fc.constantFrom(...command.stores),
    source: fc.record({
      bucket,
      denial: fc.oneof({ withCrossShrink: true }, fc.constant(undefined), { weight: 2, arbitrary: denial }),
      writes: fc.tuple(put, fc.array(write, { maxLength: 6 })).map((writes) => writes.flat()),
    }),
    target: sometimes(3, existingTarget),
    /** The command runs a first time before these, so that the target has an outdated copy. */
    laterWrites: sometimes(3, fc.array(write, { minLength: 1, maxLength: 3 })),
    /** In the end, the owner of the target hides its files, and the command runs once more. */
    isWithdrawn: maybe(4),
    key: sometimes(3, limitedKey),
    flags: fc.oneof(fc.subarray(command.flags), fc.constant(command.flags)),
    lacksSecretsKey: command.backup ? maybe(10) : fc.constant(undefined),
    /** A flag that accepts a loss. */
    consent: sometimes(5, fc.constantFrom(...command.consents)),
    damage: sometimes(4, fc.constantFrom(...command.damage)),
    /** How many versions the target gets before the command is killed. It then runs again. */
    killAfter: kills ? sometimes(8, fc.nat(3)) : fc.constant(undefined),
  });
}

/** Has a little of everything, and no reason to fail. */
export function ordinaryCase({ stores }: Command): Case {
  const file = { kind: "put", path: "a", hasMetadata: true, isPublic: true, lock: "retention" };
  const writes = [
    { ...file, size: "one part" },
    { ...file, size: "large", tags: { level: "secret" }, lock: "hold", encryption: "AES256" },
    { ...file, path: "secret/b.txt" },
    { kind: "delete", nth: 1 },
    { ...file, path: "folder/" },
  ];
  const bucket = { versioning: "with locks", settings: ["tags", "cors"] };
  return {
    stores: stores.find(([, to]) => to === "named keys"),
    source: { bucket, denial: { of: "tag", in: "the reader's policy" }, writes },
    flags: [],
  };
}

export type Case = ValueOf<ReturnType<typeof casesFor>>;
export type BucketPlan = ValueOf<typeof bucket>;
export type Write = ValueOf<typeof write>;
export type Denial = ValueOf<typeof denial>;
export type LimitedKey = ValueOf<typeof limitedKey>;
