import { describe, expect, it } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { S3Error } from "../src/s3-error.js";

const overload = new QuorumError({ code: "resource_exhausted", message: "DataNode 10.0.0.1:7001 is overloaded" });

it("an error repeats only the ends of a huge input, in whole characters", () => {
  const input = "😀".repeat(100_000);
  const { message, elements } = new S3Error("InvalidArgument", `Bad: ${input}; do this`, { elements: { Key: input } });
  expect(message).toMatch(/^Bad: 😀{1,2000}\.\.\.😀{1,2000}; do this$/u);
  expect(elements.Key.length).toBeLessThan(5000);
});

describe("a cluster error as reported to clients", () => {
  it.each([
    ["resource_exhausted", undefined, "SlowDown", 503],
    ["unknown_outcome", overload, "SlowDown", 503],
    ["unknown_outcome", undefined, "InternalError", 500],
    ["quorum_unavailable", undefined, "ServiceUnavailable", 503],
    ["not_found", undefined, "NoSuchKey", 404],
  ] as const)("%s gets its S3 code and status, and a 5xx hides internal addresses", (code, cause, expected, status) => {
    const error = S3Error.from(new QuorumError({ code, message: "at 10.0.0.1:7001", cause }));
    expect(error).toMatchObject({ code: expected, status });
    if (status >= 500) expect(error.message).not.toContain("10.0.0.1");
  });

  it("asks for a slower retry if other writers have made the outcome unknown", () => {
    const error = new QuorumError({ code: "unknown_outcome", message: "", details: { retryAfterMs: 20 } });
    expect(S3Error.from(error)).toMatchObject({ code: "SlowDown", status: 503 });
  });

  it("names the DataNodes that are down by their numbers only", () => {
    const nodes = [4, 7].map((node) => ({ node, reason: "/mnt/disk hangs" }));
    const details = { nodes, nodesAreDown: true } as const;
    expect(S3Error.from(new QuorumError({ code: "quorum_unavailable", message: "10.0.0.1", details })).message).toBe(
      "This request needs DataNodes 4, 7, which are down. Please try again later.",
    );
  });

  it("does not name the internal uploads bucket", () => {
    const message = "access key gateway is not allowed to write .s3-uploads/parts/00ff/00001";
    expect(S3Error.from(new QuorumError({ code: "permission_denied", message })).message).toBe(
      "access key gateway is not allowed to write the records of open uploads",
    );
  });

  it("is the S3 error that caused it, not the SDK's error that wraps it", () => {
    const refusal = new S3Error("BadDigest", "The checksum did not match.");
    const ended = new QuorumError({ code: "invalid_argument", message: "could not read the content", cause: refusal });
    expect(S3Error.from(ended)).toBe(refusal);
  });
});
