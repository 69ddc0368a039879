/** What people do on one machine. Each check throws if it fails, and can be repeated. */
import type { LinkInfo } from "@quorumfs/client";
import { splitAddress } from "@quorumfs/core";
import { expectEqual, expectRefusal, expectThat } from "../daily/expect.js";
import { bucket as Bucket, type Host, type Key } from "./adapters/lan.js";
import type { Fault, Site } from "./faults.js";

/** One is part of its record, and the other has a chunk. Neither fits into a packet. */
const fileSizes = [4 * 1024, 200 * 1024];

/** Writes, reads, lists and deletes. The larger file stays, for {@link readKept}. */
export async function useFiles(host: Host, name: string): Promise<void> {
  const keys = fileSizes.map((size) => `${name}/${size}`);
  for (const Key of keys) {
    await host.s3.putObject({ Bucket, Key, Body: contentOf(Key) });
    await read(host, Key);
  }
  const { Contents = [] } = await host.s3.listObjectsV2({ Bucket, Prefix: `${name}/` });
  expectEqual(
    "the listing",
    Contents.map(({ Key }) => Key),
    keys.toSorted(),
  );
  await host.s3.deleteObject({ Bucket, Key: keys[0] });
}

export async function readKept(host: Host, name: string): Promise<void> {
  await expectRefusal(host.s3.headObject({ Bucket, Key: `${name}/${fileSizes[0]}` }), "404");
  await read(host, `${name}/${fileSizes[1]}`);
}

async function read({ s3 }: Host, Key: string): Promise<void> {
  const bytes = await (await s3.getObject({ Bucket, Key })).Body?.transformToByteArray();
  expectThat(bytes !== undefined && contentOf(Key).equals(bytes), `${Key} has the wrong content`);
}

/** A key ends with its file's size. */
function contentOf(key: string): Buffer {
  return Buffer.alloc(Number(key.split("/").at(-1)), key);
}

/** The bucket stays: a DataNode that is up but cannot be called delays a deletion. */
export async function useBucket({ s3 }: Host, name: string): Promise<void> {
  const own = { Bucket: name };
  const deny = { Effect: "Deny", Principal: "*", Action: "s3:GetObject", Resource: `arn:aws:s3:::${name}/private/*` };
  await s3.createBucket(own);
  await s3.putBucketVersioning({ ...own, VersioningConfiguration: { Status: "Enabled" } });
  await s3.putObjectLockConfiguration({ ...own, ObjectLockConfiguration: { ObjectLockEnabled: "Enabled" } });
  await s3.putBucketPolicy({ ...own, Policy: JSON.stringify({ Version: "2012-10-17", Statement: [deny] }) });
  const { VersionId } = await s3.putObject({ ...own, Key: "file", Body: name });
  await s3.deleteObject({ ...own, Key: "file", VersionId });
}

export async function uploadInParts(host: Host, name: string): Promise<void> {
  const { s3 } = host;
  const file = { Bucket, Key: `${name}/${fileSizes[1]}` };
  const { UploadId } = await s3.createMultipartUpload(file);
  const { ETag } = await s3.uploadPart({ ...file, UploadId, PartNumber: 1, Body: contentOf(file.Key) });
  await s3.completeMultipartUpload({ ...file, UploadId, MultipartUpload: { Parts: [{ PartNumber: 1, ETag }] } });
  await read(host, file.Key);
}

export async function useQuotaAndSnapshot(host: Host, name: string): Promise<void> {
  await host.quorumfs(["bucket", "set", Bucket, "--quota", "100GiB"]);
  await host.quorumfs(["snapshot", "create", Bucket, name]);
}

export function writeWith(host: Host, key: Key): Promise<unknown> {
  return host.s3With(key).putObject({ Bucket, Key: `keys/${host.name}`, Body: key.accessKey });
}

interface Finding {
  readonly check: string;
  readonly level: string;
  readonly message: string;
  readonly advice?: string;
  readonly links?: readonly LinkInfo[];
}

/** `doctor` must name a broken link and its cause, blame no other, and give up no machine that runs. */
export async function checkDoctor(host: Host, site: Site, diagnosis: Fault["diagnosis"]): Promise<string> {
  const { findings } = await host.quorumfs<{ findings: readonly Finding[] }>(["doctor", "--no-disk"], {
    mayFail: true,
  });
  const complaints = findings.filter(
    ({ check, level }) => level !== "ok" && /^(supernode|links|nodes|ports)$/.test(check),
  );
  const said = complaints
    .map(({ level, check, message, advice }) => `\n    ${level} ${check}: ${message} -> ${advice}`)
    .join("");
  if (!diagnosis) {
    expectThat(complaints.length === 0, `it complains:${said}`);
    expectThat(
      findings.some(({ check }) => check === "links"),
      "it has tried no link",
    );
    return said;
  }
  expectThat(diagnosis.words.test(said), `it does not name the fault:${said}`);
  expectThat(
    complaints.some(({ level }) => level === "error"),
    `it finds no error:${said}`,
  );
  for (const { from = host.name, to: address } of complaints.flatMap(({ links = [] }) => links)) {
    const { host: to, port } = splitAddress(address);
    expectThat(diagnosis.breaks({ from, to, port }, site), `it blames the way from ${from} to ${address}:${said}`);
  }
  const takesForDead = /--lost|quorumfs recover|supernode replace|start (it|the missing)/.test(said);
  expectThat(!site.victim.isOn || !takesForDead, `it takes a running machine for dead:${said}`);
  return said;
}
