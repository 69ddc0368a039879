import { describe, expect, test } from "@jest/globals";
import { addressOf } from "../../src/http/address.js";
import { headOf } from "../auth/head.js";

const domains = ["example.com", "s3.example.com", "localhost"];
const of = (path: string, host = "127.0.0.1:9000") => {
  const { bucket, key } = addressOf(headOf(`GET ${path}`, { host }), domains);
  return [bucket, key];
};

describe("the address of a request", () => {
  test.each([
    ["/", undefined, undefined],
    ["//", undefined, undefined],
    ["/photos", "photos", undefined],
    ["/photos/", "photos", undefined],
    ["/photos//a", "photos", "/a"],
    ["/photos/a/../b%2Fc+d", "photos", "a/../b/c+d"],
    ["/photos/%2e%2e/x", "photos", "../x"],
  ])("the path %s names the bucket %s and the key %s", (path, bucket, key) => {
    expect(of(path)).toEqual([bucket, key]);
  });

  test.each([
    ["photos.example.com", "photos"],
    ["a.photos.example.com:9000", "a.photos"],
    ["PHOTOS.s3.example.com", "photos"],
    ["s3.example.com", undefined],
    ["notexample.com", undefined],
    [".s3-uploads.localhost", ".s3-uploads"],
  ])("finds the bucket in the host name %s", (host, bucket) => {
    expect(of("/", host)).toEqual([bucket, undefined]);
  });

  test.each(["//photos/a", "//photos", "///"])("the path %s is refused, since its bucket has no name", (path) => {
    expect(() => of(path)).toThrow(expect.objectContaining({ code: "InvalidBucketName" }));
  });

  test("limits a key to 1024 bytes", () => {
    expect(of(`/photos/${"%C3%A9".repeat(512)}`)[1]).toBe("é".repeat(512));
    expect(() => of(`/photos/${"%C3%A9".repeat(512)}a`)).toThrow(expect.objectContaining({ code: "KeyTooLongError" }));
    expect(() => of("/photos/%ff")).toThrow(expect.objectContaining({ code: "InvalidURI" }));
  });
});
