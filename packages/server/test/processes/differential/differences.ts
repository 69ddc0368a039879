/**
 * Every known difference from MinIO. Any other fails the differential tests. Prefer to mend one; if it has to stay, make
 * its entry so narrow that it hides nothing else.
 */
import { hasTwoFaults } from "./requests/faults.js";
import { otherCodes, otherSpellings, refusalsOfMinio } from "./requests/details.js";
import {
  entriesOf,
  hasFewerFolders,
  hasSent,
  hasMoreMarkers,
  isVersioned,
  type Mismatch,
  outcomes,
  sends,
  values,
} from "./requests/mismatch.js";
import { sourceKeyOf } from "./requests/operations.js";
import { startDifferences } from "./starts/known.js";

export interface Difference {
  /** What QuorumFS does, and what MinIO does instead. */
  readonly what: string;
  readonly why: string;
  /**
   * Set if a program that works with MinIO cannot mind. docs/reference/MINIO-COMPATIBILITY.md shows all other entries.
   */
  readonly isHarmless?: true;
}

interface RequestDifference extends Difference {
  readonly explains: (mismatch: Mismatch) => boolean;
  /** Whether the case can go on. By default it ends after a change that only one store has accepted. */
  readonly state?: "stays equal" | "differs";
}

const asAmazon = "Amazon S3 does as we do.";
const unsafe = "MinIO's way is unsafe.";

export const requestDifferences: readonly RequestDifference[] = [
  {
    what: "`If-Match` stops a write if there is no object, and a delete if the ETag differs. MinIO goes ahead.",
    why: unsafe,
    explains: (it) =>
      sends(it, /"if-match"/) &&
      (outcomes(it, /^(PutObject|Complete\w+): 200, 404 NoSuchKey/) ||
        outcomes(it, /^DeleteObject: 204, 4(12|04 NoSuchKey)/)),
  },
  {
    what: "Unlike in MinIO, conditions may have lists, weak ETags and `If-Range`, and combine in HTTP's order.",
    why: "Caches and browsers rely on HTTP's rules.",
    explains: (it) =>
      (sends(it, /W\/|0123\\", |if-.*if-/) && outcomes(it, / (304|412)/)) ||
      (sends(it, /"if-range"/) && outcomes(it, /(206|416.*), 200$/)),
  },
  {
    what: "In a versioned bucket, deleting a key without an object adds a delete marker. MinIO adds none.",
    why: asAmazon,
    state: "differs",
    explains: (it) => {
      if (!isVersioned(it) || it.step.query?.["versionId"]) return false;
      if (it.step.name === "DeleteObject")
        return it.ours["x-amz-delete-marker"] === "true" && it.fact.startsWith("x-amz-");
      if (it.step.name === "DeleteObjects")
        return (
          !sends(it, /<VersionId>/) && values(it, /^Deleted.DeleteMarker/) && entriesOf(it.ours, it.fact).every(Boolean)
        );
      return it.earlier.at(-1)?.name === "DeleteObjects" && hasMoreMarkers(it);
    },
  },
  {
    what: "With versioning suspended, a copy onto itself makes the version `null`. MinIO changes the current version.",
    why: asAmazon,
    state: "differs",
    explains: (it) =>
      it.step.name === "CopyObject" &&
      it.keys[sourceKeyOf(it.step)] === it.keys[it.step.key] &&
      hasSent(it, /Suspended/) &&
      values(it, /^x-amz-version-id: #\d+, none$/),
  },
  {
    what: "A bucket that was deleted and created again may reuse the old one's version ids. MinIO's are random.",
    why: "An id is the number that the replicas have voted on.",
    state: "differs",
    explains: (it) =>
      /^(PUT|POST|DELETE)$/.test(it.step.method) &&
      hasSent(it, /"DeleteBucket"/) &&
      values(it, /^x-amz-version-id: #\d+, #\d+$/),
  },
  {
    what: "A key that ends in a slash has versions like any other. MinIO overwrites it.",
    why: asAmazon,
    state: "differs",
    explains: (it) =>
      isVersioned(it) && sends(it, /\/","source"|"DeleteObjects".*"dir\/"/) && /version|marker/i.test(it.fact),
  },
  {
    what: "Listings show `a/b` beside the object `a`. MinIO hides it.",
    why: asAmazon,
    explains: (it) => {
      const keys = it.keys.map((key) => key.replace(/^\//, ""));
      const isHidden = keys.some((folder) => keys.some((key) => key.startsWith(`${folder}/`)));
      return isHidden && it.step.name.startsWith("ListObject") && it.fact !== "outcome";
    },
  },
  {
    what: "A folder whose objects are all behind delete markers is not listed. MinIO lists it.",
    why: asAmazon,
    explains: (it) => isVersioned(it) && sends(it, /"ListObjects/) && hasFewerFolders(it),
  },
  {
    what: "With a delimiter other than `/`, MinIO may repeat a common prefix after a marker, and get no further.",
    why: asAmazon,
    isHarmless: true,
    explains: (it) => sends(it, /"delimiter":"-".*(marker|start-after)|"-","max-keys"/) && it.fact !== "outcome",
  },
  {
    what: "Metadata beyond ASCII comes back as RFC 2047. MinIO returns the bytes that it got.",
    why: asAmazon,
    explains: (it) => values(it, /^x-amz-meta-note: grÃ¼n, =\?UTF-8\?B\?Z3LDvG4=\?=$/),
  },
  {
    what: "MinIO rewrites or drops `Expires`, and stores `Pragma` as `Cache-Control`.",
    why: "QuorumFS stores what the client has sent.",
    explains: (it) =>
      values(it, /^expires: .*, (0|2100-01-01T00:00:00Z)$/) ||
      (hasSent(it, /"CopyObject"/) && values(it, /^expires: none, /)) ||
      (hasSent(it, /"pragma"/) && values(it, /^cache-control: no-cache, none$/)),
  },
  {
    what: "A form without a type, or an empty `Content-Type`, stores `binary/octet-stream`. MinIO guesses from the key.",
    why: "A guess lets an uploader have browsers run its file as a page.",
    explains: (it) =>
      hasSent(it, /"content-type":""|"PostObject"(?!.*Content-Type)/) &&
      values(it, /^content-type: .*, binary\/octet-stream$/),
  },
  {
    what: "Unlike in MinIO, a copy inherits no storage class, and takes new tags only with the directive `REPLACE`.",
    why: asAmazon,
    explains: (it) =>
      (hasSent(it, /"x-amz-tagging":.*"x-amz-metadata-directive":"REPLACE"(?!,"x-amz-tagging-directive":"REPLACE")/) &&
        (values(it, /^(tags|x-amz-tagging-count): .*, none$/) ||
          outcomes(it, /^GetObjectTagging: 400 InvalidTag, 200/))) ||
      (hasSent(it, /"CopyObject"/) && values(it, /(storage-class|StorageClass): [^,]*REDUCED_REDUNDANCY/)),
  },
  {
    what: "A link for a copy may have the new tags in its query. MinIO drops them.",
    why: "The client has asked for them.",
    isHarmless: true,
    explains: (it) =>
      hasSent(it, /"x-amz-tagging":.*"x-amz-tagging-directive":"REPLACE".*"link with headers"/) &&
      values(it, /^(tags|x-amz-tagging-count): none, /),
  },
  {
    what: "A copy of a multipart object keeps its ETag and parts. MinIO gives it an MD5.",
    why: "Tools that compare ETags see that both are equal.",
    state: "differs",
    explains: (it) => it.step.name === "CopyObject" && values(it, /^etag: "\w+", "\w+-\d"$/i),
  },
  {
    what: "A part that a completion lists twice counts once. MinIO repeats its content.",
    why: unsafe,
    state: "differs",
    explains: (it) => sends(it, /<PartNumber>1<.*<PartNumber>1</) && it.ours.outcome === "200",
  },
  {
    what: "An object's parts are numbered from 1 without gaps. MinIO keeps the upload's numbers.",
    why: "Clients read the parts from 1 to their count.",
    explains: (it) =>
      sends(it, /"partNumber":"2"/) &&
      hasSent(it, /<CompleteMultipartUpload><Part><PartNumber>2<|<PartNumber>3</) &&
      outcomes(it, /^(Get|Head)Object: (206, 400( InvalidPart)?|416( InvalidPartNumber)?, 206)$/),
  },
  {
    what: "An empty last part can be read by its number. MinIO answers 416.",
    why: "Clients read the parts from 1 to their count.",
    isHarmless: true,
    explains: (it) =>
      sends(it, /"partNumber":"2"/) &&
      hasSent(it, /"partNumber":"2".*"body":0/) &&
      outcomes(it, /^(Get|Head)Object: 416( InvalidRange)?, 206$/),
  },
  {
    what: "ListMultipartUploads finds all keys with the prefix. MinIO takes it for the whole key.",
    why: asAmazon,
    explains: (it) =>
      values(it, /^Upload\./) &&
      (sends(it, /"key":"\//) || entriesOf(it.ours, "Upload.Key").some((key) => key !== it.keys[it.step.key])),
  },
  {
    what: "A page has at most 1,000 entries, and none with `max-keys=0`. MinIO's may have more.",
    why: asAmazon,
    explains: (it) =>
      values(it, /^Max(Keys|Parts|Uploads): \d+, 1000$/) ||
      (sends(it, /"max-keys":"0"/) && values(it, /, (none|0|false)$/)),
  },
  {
    what: "A public bucket's policy opens older versions, tags and locks only by [their own actions](#policies).",
    why: asAmazon,
    explains: (it) => {
      if (!sends(it, /"signature":"none"/)) return false;
      if (sends(it, /<VersionId>/)) return it.ours["Error.Code"] === "AccessDenied";
      return (
        outcomes(it, /, 403( AccessDenied)?$/) &&
        (sends(it, /ListObjectVersions|versionId|x-amz-tagging|x-amz-object-lock/) ||
          (sends(it, /CopyObject/) && hasSent(it, /tagging/)))
      );
    },
  },
  {
    what: "A public link cannot set `response-content-type`.",
    why: "MinIO's way is unsafe: a browser could be made to run an upload as a page.",
    explains: (it) =>
      sends(it, /"response-content-type".*"signature":"none"/) && outcomes(it, /, 400( InvalidRequest)?$/),
  },
  {
    what: "MinIO does not check the signature of an upload with an unsigned trailer, a link's tags, or a copy's key.",
    why: unsafe,
    isHarmless: true,
    explains: (it) =>
      (sends(it, /"signature":"trailer","signer"/) && outcomes(it, /^(PutObject|UploadPart): .*, 403/)) ||
      outcomes(it, /^(CopyObject|CreateMultipartUpload|PostObject): 20\d, 400 KeyTooLongError/) ||
      (sends(it, /a=1&a=2.*"link \w+ \w*\s?headers"/) && outcomes(it, /, 400 InvalidTag/)),
  },
  {
    what: "ListBuckets without a key succeeds. MinIO answers 403.",
    why: "It lists the buckets of the key `anonymous`, which are none by default.",
    explains: (it) => outcomes(it, /^ListBuckets: 403 AccessDenied, 200/) && it.ours["has the bucket"] === "false",
  },
  {
    what: "A link of Signature Version 2 cannot force a delete, or name a newer operation such as `?retention`.",
    why: "Clients may not sign these, so a link's holder could add them.",
    explains: (it) =>
      sends(it, /"(encryption|object-lock|retention|legal-hold|x-minio-force-delete)".*"v2 link"/) &&
      outcomes(it, /, 403/),
  },
  {
    what: "A bad signature, or a key that is too long, fails all of DeleteObjects. MinIO answers 200 and goes by key.",
    why: "Many programs look only at the status.",
    state: "differs",
    explains: (it) => {
      if (it.step.name !== "DeleteObjects") return false;
      const codes = it.minio["Error.Code"] ?? "";
      const isOnlyMinios =
        /XMinioInvalid|AuthorizationQuery|SignatureDoesNotMatch/.test(codes) ||
        (codes !== "" && sends(it, /link.*"Bearer /));
      return isOnlyMinios || outcomes(it, /200, 400 KeyTooLong/) || (codes !== "" && outcomes(it, /200, 40[03]/));
    },
  },
  {
    what: "A few refusals have other codes: a wrong checksum gets `BadDigest`, and the delete of a locked version 403.",
    why: "The codes are mostly those of Amazon S3.",
    explains: (it) =>
      otherCodes.some(([pair, cause = /^/]) => outcomes(it, pair) && sends(it, cause)) ||
      (sends(it, /<VersionId>/) && values(it, /^Error.Code: InvalidRequest, AccessDenied$/)),
  },
  {
    what: "MinIO refuses some valid requests, such as those for the key `a//b`.",
    why: "Other stores take them.",
    isHarmless: true,
    explains: (it) => refusalsOfMinio.some(([refusal, cause = /^/]) => outcomes(it, refusal) && sends(it, cause)),
  },
  {
    what: "Uploads end with their bucket. MinIO's come back in a new bucket of that name.",
    why: unsafe,
    isHarmless: true,
    state: "differs",
    explains: (it) =>
      hasSent(it, /"DeleteBucket"/) &&
      hasSent(it, /"CreateMultipartUpload"/) &&
      (outcomes(it, /, 404 NoSuchUpload/) || values(it, /^Upload\./)),
  },
  {
    what: "A second completion of an upload succeeds. MinIO no longer knows the upload.",
    why: "The first answer may have been lost.",
    isHarmless: true,
    state: "stays equal",
    explains: (it) => outcomes(it, /^Complete\w+: 4(04 NoSuchUpload|12.*), 200/) && hasSent(it, /"name":"Complete/),
  },
  {
    what: "MinIO accepts half a preflight, some calls on a missing bucket, and a key or version that cannot exist.",
    why: asAmazon,
    isHarmless: true,
    state: "stays equal",
    explains: (it) =>
      (sends(it, /"max-keys":"0"|"prefix":"(\/|\{)/) && outcomes(it, /^ListObject\w*: 200, 404 NoSuchBucket/)) ||
      (sends(it, /"origin"/) && outcomes(it, /^HAProxy's check: 200, 400/)) ||
      outcomes(it, /^(PutBucket\w+|Delete \w+): 20\d, 404 NoSuchBucket/) ||
      (sends(it, /"key":"(long\/){205}/) && outcomes(it, /^(DeleteObject\w*|List\w+): 20\d, 400/)) ||
      (!isVersioned(it) && outcomes(it, /^DeleteObject: 204, 404 NoSuchVersion/)) ||
      (!isVersioned(it) && it.step.name === "DeleteObjects" && it.ours["Error.Code"] === "NoSuchVersion"),
  },
  {
    what: "A request with two faults may get the error for the other one.",
    why: "S3 promises no order.",
    isHarmless: true,
    explains: hasTwoFaults,
  },
  {
    what: "Some answers have a header or element more or less, 204 for 200, or another spelling of a value.",
    why: "They mean the same.",
    isHarmless: true,
    explains: (it) =>
      outcomes(it, /^(Preflight: 204, 200|PutBucketTagging: 200, 204)$/) ||
      otherSpellings.some(([pair, cause = /^/]) => values(it, pair) && sends(it, cause)) ||
      (values(it, /^x-amz-delete-marker: none, true/) &&
        (it.ours.outcome.startsWith("4") || (sends(it, /"DeleteObject".*versionId/) && hasSent(it, /Suspended/)))),
  },
];

export const differences: readonly Difference[] = [...requestDifferences, ...startDifferences];
