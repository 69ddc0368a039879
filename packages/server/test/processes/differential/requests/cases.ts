/** A case is a new bucket, a few keys, and a series of requests about them. */
import * as fc from "fast-check";
import { mostly, oneIn } from "./manners.js";
import {
  createBucket,
  keyCount,
  listAllVersions,
  onLocks,
  policyOf,
  putNewObject,
  type Step,
  steps,
  versioningOf,
} from "./operations.js";

export interface Case {
  readonly keys: readonly string[];
  readonly steps: readonly Step[];
}

const letter = fc.oneof(
  fc.constantFrom(..."abAZ09"),
  fc.constantFrom(..." +%&=?#;:,@$!*'()[]{}<>\"^`|~._-"),
  fc.constantFrom("ü", "é", "e\u0301", "日", "\uff5e", "😀", "%20", "%2F"),
);
const word = fc.string({ unit: letter, minLength: 1, maxLength: 4 });
const folder = mostly(
  1,
  "",
  fc.oneof(
    fc.constantFrom("dir/", "dir/sub/", "dir-1/"),
    word.map((name) => `${name}/`),
  ),
);
const oddKey = fc.constantFrom(
  ...["dir/", "dir", "/rooted", "/dir/rooted", "a//b", "a/./b", "../a", "back\\slash", "tab\t", "line\nbreak"],
  ...["n".repeat(255), "n".repeat(256), "long/".repeat(190) + "n", "long/".repeat(205)],
);
const key = fc.oneof({ weight: 20, arbitrary: fc.tuple(folder, word).map((parts) => parts.join("")) }, oddKey);

const setUp = (name: string, parameter: string, body: string): Step => ({
  ...createBucket,
  name,
  query: { [parameter]: "" },
  body,
});

/** Reads back everything that the steps have stored. */
export const inspection: readonly Step[] = [
  listAllVersions,
  ...Array.from({ length: keyCount }, (_, key): Step[] => [
    { name: "GetObject", method: "GET", level: "object", key },
    { name: "GetObjectTagging", method: "GET", level: "object", key, query: { tagging: "" } },
    { name: "ListMultipartUploads", method: "GET", level: "bucket", key, query: { uploads: "", prefix: "{key}" } },
  ]).flat(),
];

/** @param others the steps that follow the first objects */
const casesWith = (start: fc.Arbitrary<Step[]>, others: typeof steps): fc.Arbitrary<Case> =>
  fc
    .record({
      keys: fc.uniqueArray(key, { minLength: keyCount, maxLength: keyCount }),
      start,
      policy: oneIn(2, setUp("PutBucketPolicy", "policy", policyOf("GetObject", "PutObject", "ListBucket"))),
      objects: fc.tuple(...Array.from({ length: keyCount }, () => fc.option(putNewObject, { freq: 10 }))),
      others: fc.array(others, { maxLength: 80 }),
    })
    .map(({ keys, start, policy = [], objects, others }) => ({
      keys,
      steps: [start, policy, objects.flatMap((step, key) => (step ? { ...step, key } : [])), ...others].flat(),
    }));

const versioned = [createBucket, setUp("PutBucketVersioning", "versioning", versioningOf("Enabled"))];
const locked = [{ ...createBucket, headers: { "x-amz-bucket-object-lock-enabled": "true" } }];

export const cases: fc.Arbitrary<Case> = fc.oneof(
  { weight: 6, arbitrary: casesWith(fc.constantFrom([createBucket], versioned), steps) },
  casesWith(fc.constant(locked), fc.oneof(steps, onLocks)),
);
