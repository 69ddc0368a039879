/** Compares paged listings with a naive reference implementation. */
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import {
  CreateMultipartUploadCommand,
  ListMultipartUploadsCommand,
  ListObjectsCommand,
  ListObjectsV2Command,
  ListObjectVersionsCommand,
  type S3Client,
} from "@aws-sdk/client-s3";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const Bucket = "files";
const long = "k".repeat(1000);
const keys = [
  ...["a", "a/", "a/1", "a/2/x", "a//y", "a0", "a/\u0001", "b\n1", "b/é", "b/\u{1f600}", "b/\uffee"],
  ...["c-d", "c/d/e", "c/d/f", "c/e", "/r", "//s", " sp", "+p", "%25", `e/${long}`, `e/${long}1`],
];
let cluster: GatewayCluster;
let client: S3Client;

beforeAll(async () => {
  cluster = await startGatewayCluster();
  client = cluster.s3Client();
  await Promise.all(keys.map((key) => cluster.admin.put(`${Bucket}/${key}`, "x")));
  await Promise.all(
    [...keys, "a", "c/d/e"].map((Key) => client.send(new CreateMultipartUploadCommand({ Bucket, Key }))),
  );
});

afterAll(() => cluster[Symbol.asyncDispose]());

const compare = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b));

/** Keys and common prefixes in order, as one list. */
function listed(all: readonly string[], { prefix = "", delimiter = "", after = "" }): readonly string[] {
  const rolled = all
    .filter((key) => key.startsWith(prefix) && compare(key, after) > 0)
    .map((key) => {
      const at = delimiter === "" ? -1 : key.indexOf(delimiter, prefix.length);
      return at < 0 ? key : `${key.slice(0, at + delimiter.length)}…`;
    });
  // A common prefix must come after the marker too.
  return [...new Set(rolled)].filter((name) => byName(name, after) > 0).sort(byName);
}

const byName = (a: string, b: string) => compare(a.replace(/…$/, ""), b.replace(/…$/, ""));

interface Page {
  readonly entries?: readonly { readonly Key?: string | undefined }[] | undefined;
  readonly CommonPrefixes?: readonly { readonly Prefix?: string | undefined }[] | undefined;
  readonly IsTruncated?: boolean | undefined;
}

/** In the order of the pages. */
async function allPages<Marker>(
  fetch: (marker: Marker | undefined) => Promise<readonly [Page, Marker]>,
): Promise<string[]> {
  const found: string[] = [];
  let marker: Marker | undefined;
  for (let pages = 1; pages < 100; pages += 1) {
    const [{ entries = [], CommonPrefixes = [], IsTruncated }, next] = await fetch(marker);
    const names = entries.map(({ Key = "" }) => decodeURIComponent(Key));
    const prefixes = CommonPrefixes.map(({ Prefix = "" }) => `${decodeURIComponent(Prefix)}…`);
    found.push(...[...names, ...prefixes].sort(byName));
    if (!IsTruncated) return found;
    marker = next;
  }
  throw new Error("the listing has no end");
}

const EncodingType = "url";
const decoded = (marker: string | undefined) => marker && decodeURIComponent(marker);

describe.each([
  ["", ""],
  ["", "/"],
  ["a", "/"],
  ["a/", "/"],
  ["", "a"],
  ["c/", "/"],
  ["e/", ""],
  ["", "//"],
])("prefix %j, delimiter %j", (Prefix, Delimiter) => {
  const asked = { Bucket, Prefix, Delimiter, EncodingType } as const;
  const wanted = listed(keys, { prefix: Prefix, delimiter: Delimiter });
  const pageSizes = Prefix === "" && Delimiter === "/" ? [1, 3] : [3];

  test.each(pageSizes)("lists each object once and in order, %i per page", async (MaxKeys) => {
    const second = allPages<string | undefined>(async (ContinuationToken) => {
      const page = await client.send(new ListObjectsV2Command({ ...asked, MaxKeys, ContinuationToken }));
      return [{ ...page, entries: page.Contents }, page.NextContinuationToken];
    });
    const first = allPages<string | undefined>(async (Marker) => {
      const page = await client.send(new ListObjectsCommand({ ...asked, MaxKeys, Marker }));
      return [{ ...page, entries: page.Contents }, decoded(page.NextMarker)];
    });
    const versions = allPages<string | undefined>(async (KeyMarker) => {
      const page = await client.send(new ListObjectVersionsCommand({ ...asked, MaxKeys, KeyMarker }));
      return [{ ...page, entries: page.Versions }, decoded(page.NextKeyMarker)];
    });
    expect(await second).toEqual(wanted);
    expect(await first).toEqual(wanted);
    expect(await versions).toEqual(wanted);
  });

  test("lists each upload once, 2 per page", async () => {
    const found = await allPages<readonly [string | undefined, string | undefined]>(async (markers) => {
      const [KeyMarker, UploadIdMarker] = markers ?? [];
      const page = await client.send(
        new ListMultipartUploadsCommand({ ...asked, MaxUploads: 2, KeyMarker, UploadIdMarker }),
      );
      return [{ ...page, entries: page.Uploads }, [decoded(page.NextKeyMarker), page.NextUploadIdMarker]];
    });
    const twice = ["a", "c/d/e"].filter((key) => wanted.includes(key));
    expect(found.sort(byName)).toEqual([...wanted, ...twice].sort(byName));
  });
});

test.each(["a/", "a/1", "a", "c/", "c/d", "c/d/", "c/d/e", "b/", "zz"])("starts after %j", async (StartAfter) => {
  const found = await allPages<undefined>(async () => {
    const page = await client.send(new ListObjectsV2Command({ Bucket, Delimiter: "/", StartAfter, EncodingType }));
    return [{ ...page, entries: page.Contents }, undefined];
  });
  expect(found).toEqual(listed(keys, { delimiter: "/", after: StartAfter }));
});
