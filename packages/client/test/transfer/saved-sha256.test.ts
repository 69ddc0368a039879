import { describe, expect, it } from "@jest/globals";
import { SavedSha256 } from "../../src/transfer/write/append-base.js";
import { sha256 } from "../fakes/fake-cluster.js";
import { pattern } from "../fakes/pattern.js";

describe("saved SHA-256", () => {
  it("resumes from a saved state", async () => {
    const bytes = pattern(100_001);
    const first = await SavedSha256.start();
    first.update(bytes.subarray(0, 70_000));
    const etag = sha256(bytes.subarray(0, 70_000)).toString("hex");
    const second = await SavedSha256.resume(first.save(), etag);
    second?.update(bytes.subarray(70_000));
    expect(Buffer.from(second?.digest() ?? []).toString("hex")).toBe(sha256(bytes).toString("hex"));
    // Asking for the digest does not end it.
    first.digest();
    first.update(bytes.subarray(70_000));
    expect(Buffer.from(first.digest()).equals(sha256(bytes))).toBe(true);
  });

  it("rejects an invalid state, or another file's", async () => {
    const hash = await SavedSha256.start();
    hash.update(Buffer.from("a"));
    const etag = sha256(Buffer.from("a")).toString("hex");
    expect(await SavedSha256.resume(hash.save(), sha256(Buffer.from("b")).toString("hex"))).toBeUndefined();
    expect(await SavedSha256.resume(new Uint8Array(0), etag)).toBeUndefined();
    expect(await SavedSha256.resume(hash.save().slice(1), etag)).toBeUndefined();
    expect(await SavedSha256.resume(Buffer.alloc(112), etag)).toBeUndefined();
  });
});
