import { describe, expect, test } from "@jest/globals";
import { type Level, operationOf } from "../../src/operations/operations.js";
import { checkHeaders, withoutEmptyHeaders } from "../../src/operations/request-headers.js";
import { checkParameters } from "../../src/operations/request-parameters.js";
import { headOf } from "../auth/head.js";

const chosen = (method: string, level: Level, query: string, headers: Readonly<Record<string, string>> = {}) => {
  const head = headOf(`${method} /b/k?${query}`, headers);
  return operationOf(method, level, { query: head.query, header: (name) => head.headers[name] })?.name;
};

describe("the operation of a request", () => {
  test.each([
    ["GET", "bucket", "list-type=2&prefix=a", "ListObjectsV2"],
    ["GET", "bucket", "prefix=&delimiter", "ListObjects"],
    ["PUT", "object", "x-id=PutObject", "PutObject"],
    ["PUT", "object", "X-Amz-Signature=a&X-Amz-Security-Token=&x-amz-acl=", "PutObject"],
    ["DELETE", "object", "versionId=", "DeleteObject"],
    ["PUT", "object", "partNumber=1&uploadId=a", "UploadPart"],
    ["DELETE", "bucket", "lifecycle", "DeleteBucketLifecycle"],
    ["GET", "object", "annotation&annotationName=a", "GetObjectAnnotation"],
    ["GET", "object", "part&uploadId=a&partNumber=1", "GetPart"],
    ["GET", "object", "part=2", "GetObject"],
    ["PATCH", "object", "", undefined],
  ] as const)("a %s of %s?%s is recognized as %s", (method, level, query, name) => {
    expect(chosen(method, level, query)).toBe(name);
  });

  test("recognizes a copy by its header", () => {
    expect(chosen("PUT", "object", "", { "x-amz-copy-source": "b/a" })).toBe("CopyObject");
    expect(chosen("PUT", "object", "partNumber=1&uploadId=a", { "x-amz-copy-source": "b/a" })).toBe("UploadPartCopy");
  });
});

const notImplemented = expect.objectContaining({ code: "NotImplemented" });

describe("query parameters", () => {
  const check = (sender: "client" | "presigned" | "public", method: string, level: Level, query: string) => () => {
    const head = headOf(`${method} /b/k?${query}`, sender === "client" ? { authorization: "AWS a:b" } : {});
    const operation = operationOf(method, level, { query: head.query, header: () => undefined });
    if (!operation) throw new Error("no operation");
    checkParameters(operation, head, sender === "presigned");
  };

  test.each([
    ["public", "GET", "object", "v=3&nocache&1699999999&_=1"],
    ["public", "HEAD", "object", "x-id=GetObject&download"],
    ["presigned", "GET", "object", "X-Amz-Signature=a&x-id=GetObject&nocache"],
    ["presigned", "PUT", "object", "X-Amz-Signature=a&X-Amz-Security-Token=&x-amz-meta-a=b&t=17&1699999999"],
    ["presigned", "PUT", "object", "AWSAccessKeyId=a&Signature=b&Expires=1&content-type="],
    ["client", "GET", "object", "v=3&x-trace"],
    ["client", "GET", "bucket", "list-type=2&metadata=true&prefix=&delimiter&marker=&fetch-owner="],
    ["client", "DELETE", "object", "versionId=&x-id=DeleteObject&x-user=ann"],
  ] as const)("are harmless in a %s %s of %s?%s", (sender, method, level, query) => {
    expect(check(sender, method, level, query)).not.toThrow();
  });

  test.each([
    ["client", "GET", "object", "futureThing"],
    ["client", "GET", "bucket", "future-thing"],
    ["client", "GET", "object", "uploadId=a&partNumber=1"],
    ["client", "DELETE", "bucket", "metadataJournalTable"],
    ["client", "DELETE", "bucket", "x-id=DeleteObject"],
    ["client", "DELETE", "bucket", "versionId=a"],
    ["client", "PUT", "object", "position=10"],
    ["client", "PUT", "object", "x-amz-write-offset-bytes=10"],
    ["presigned", "GET", "object", "futureThing&x-id=GetFutureThing"],
    ["presigned", "PUT", "object", "renameObject"],
    ["presigned", "PUT", "object", "partNumber=1"],
    ["public", "DELETE", "object", "annotation"],
    ["presigned", "GET", "object", "lambdaArn=arn:minio:s3-object-lambda::redact:webhook"],
    ["client", "GET", "bucket", "replication-metrics=2"],
    ["client", "DELETE", "object", "x-minio-force-delete=true"],
  ] as const)("are refused in a %s %s of %s?%s", (sender, method, level, query) => {
    expect(check(sender, method, level, query)).toThrow(notImplemented);
  });
});

describe("headers", () => {
  test("from clients, CDNs and proxies are accepted", () => {
    const names = ["x-amz-user-agent", "x-amz-te", "x-amz-api-version", "x-amz-cf-id", "x-amzn-trace-id", "cookie"];
    const headers = Object.fromEntries(
      [...names, "x-amz-security-token", "x-forwarded-for"].map((name) => [name, "a"]),
    );
    expect(() => checkHeaders("PutObject", headers)).not.toThrow();
  });

  test.each([
    ["GetObject", "x-amz-future"],
    ["PutObject", "content-range"],
    ["PutObject", "if-unmodified-since"],
    ["DeleteObject", "if-none-match"],
    ["PutObjectTagging", "if-match"],
    ["CopyObject", "x-amz-copy-source-range"],
    ["CompleteMultipartUpload", "x-amz-write-offset-bytes"],
  ])("%s rejects %s instead of ignoring it", (operation, name) => {
    expect(() => checkHeaders(operation, { [name]: "1" })).toThrow(notImplemented);
  });

  test.each([
    ["DeleteObjects", "x-minio-force-delete"],
    ["CreateBucket", "x-minio-force-create"],
    ["GetObject", "x-minio-extract"],
    ["PutObject", "x-minio-source-mtime"],
    ["CreateMultipartUpload", "x-amz-meta-snowball-auto-extract"],
    ["PostObject", "x-minio-fanout-list"],
  ])("%s rejects MinIO's %s instead of ignoring it", (operation, name) => {
    expect(() => checkHeaders(operation, { [name]: "true" })).toThrow(notImplemented);
  });

  test("count as absent if they are empty, unless ignoring them would overwrite data", () => {
    const kept = { "x-amz-meta-a": "", "x-amz-copy-source": "", "x-amz-write-offset-bytes": "", "if-match": "" };
    expect(withoutEmptyHeaders({ ...kept, "x-amz-acl": "", "x-amz-storage-class": "", range: "" })).toEqual(kept);
  });
});
