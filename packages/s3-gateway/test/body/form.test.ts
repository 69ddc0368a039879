import type { IncomingMessage } from "node:http";
import { finished } from "node:stream/promises";
import { setImmediate } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "@jest/globals";
import { systemClock } from "@quorumfs/platform";
import { type FileOptions, readForm } from "../../src/body/form.js";
import { requestHeadOf } from "../../src/http/request-head.js";
import { type LocalServer, startLocalServer } from "../auth/local-server.js";

const clock = systemClock();
let server: LocalServer;
let options: FileOptions = {};
let outcome: Promise<unknown> = Promise.resolve();
let onFragment: () => void = () => undefined;
/** Stands for the checks that the gateway runs between the fields and the file. */
let beforeFile: (request: IncomingMessage) => Promise<unknown> = async () => undefined;

beforeAll(async () => {
  server = await startLocalServer((request, response) => {
    const read = async () => {
      const form = await readForm(request, requestHeadOf(request), { clock });
      await beforeFile(request);
      const file = form.openFile(options);
      let size = 0;
      await file.writeTo(async (fragment) => {
        size += fragment.length;
        onFragment();
      });
      return { fields: [...form.fields], headers: form.headers, size, digests: file.check() };
    };
    outcome = read();
    outcome.then(
      (found) => response.end(JSON.stringify(found)),
      (error: { readonly code?: string; readonly stack: string }) =>
        response.end(JSON.stringify(error.code ?? error.stack)),
    );
  });
});
afterAll(() => server.close());

async function post(body: FormData | string, headers: Record<string, string> = {}): Promise<unknown> {
  const response = await fetch(server.endpoint, { method: "POST", body, headers });
  return response.json();
}

function formOf(fields: Readonly<Record<string, string>>, file?: string | Uint8Array): FormData {
  const form = new FormData();
  for (const [name, value] of Object.entries(fields)) form.append(name, value);
  if (file !== undefined) form.append("file", new Blob([file]), "my photo.jpg");
  return form;
}

describe("a form", () => {
  it("is refused if the file's name would make its key huge", async () => {
    expect(await post(formOf({ key: "${filename}".repeat(1800) }, "hello"))).toBe("MalformedPOSTRequest");
  });

  it("yields its fields and the file that follows them", async () => {
    const fields = { Key: "user/${filename}", acl: "private", "x-amz-meta-name": "ü" };
    expect(await post(formOf(fields, "hello"))).toEqual({
      fields: [
        ["key", "user/my photo.jpg"],
        ["acl", "private"],
        ["x-amz-meta-name", "ü"],
      ],
      headers: { key: "user/my photo.jpg", "x-amz-acl": "private", "x-amz-meta-name": "Ã¼" },
      size: 5,
      digests: { md5: "5d41402abc4b2a76b9719d911017c592", size: 5 },
    });
  });

  it("accepts a large file and an empty one", async () => {
    expect(await post(formOf({ key: "k" }, new Uint8Array(5_000_000)))).toMatchObject({ size: 5_000_000 });
    expect(await post(formOf({ key: "k" }, ""))).toMatchObject({ size: 0 });
  });

  it("rejects a file that is too large, too small or has the wrong digest", async () => {
    options = { sizeRange: { min: 2, max: 4 } };
    expect(await post(formOf({ key: "k" }, "hello"))).toBe("EntityTooLarge");
    expect(await post(formOf({ key: "k" }, "h"))).toBe("EntityTooSmall");
    expect(await post(formOf({ key: "k" }, "hell"))).toMatchObject({ size: 4 });
    options = {};
    expect(await post(formOf({ key: "k", "x-amz-checksum-sha256": "sailorjerry" }, "hello"))).toBe("BadDigest");
    expect(await post(formOf({ key: "k", "x-amz-checksum-crc32": "NhCmhg==" }, "hello"))).toMatchObject({ size: 5 });
  });

  it("accepts a file name on every part, as python-requests sends them", async () => {
    const part = (name: string, value: string): string =>
      `--x\r\nContent-Disposition: form-data; name="${name}"; filename="${name}"\r\n\r\n${value}\r\n`;
    const headers = { "Content-Type": "multipart/form-data; boundary=x" };
    expect(await post(`${part("key", "k")}${part("file", "hello")}--x--\r\n`, headers)).toMatchObject({
      fields: [["key", "k"]],
      size: 5,
    });
    expect(await post(`${part("key", "k")}${part("file", "hello")}`, headers)).toBe("MalformedPOSTRequest");
    expect(await post(part("key", "k").slice(0, -10), headers)).toBe("MalformedPOSTRequest");
  });

  it("fails if the client disconnects in the middle of the file", async () => {
    const controller = new AbortController();
    const start = `--x\r\nContent-Disposition: form-data; name="file"\r\n\r\n${"x".repeat(100_000)}`;
    async function* endless(): AsyncGenerator<Buffer> {
      yield Buffer.from(start);
      await new Promise<void>((resolve) => (onFragment = resolve));
      controller.abort();
      yield Buffer.from("x");
    }
    const headers = { "Content-Type": "multipart/form-data; boundary=x" };
    const init = { method: "POST", body: endless(), headers, signal: controller.signal, duplex: "half" };
    await expect(fetch(server.endpoint, init as RequestInit)).rejects.toThrow();
    await expect(outcome).rejects.toMatchObject({ code: "IncompleteBody" });
  });

  it("rejects a truncated file, without crashing, if it ends before the gateway has begun to read it", async () => {
    beforeFile = async (request) => {
      await finished(request);
      await setImmediate();
    };
    const body = '--x\r\nContent-Disposition: form-data; name="file"\r\n\r\nhello';
    expect(await post(body, { "Content-Type": "multipart/form-data; boundary=x" })).toBe("MalformedPOSTRequest");
    beforeFile = async () => undefined;
  });

  it("rejects a missing file, a body that is not a form, and oversized fields", async () => {
    expect(await post(formOf({ key: "k" }))).toBe("InvalidArgument");
    expect(await post("hello")).toBe("MalformedPOSTRequest");
    expect(await post("hello", { "Content-Type": "multipart/form-data" })).toBe("MalformedPOSTRequest");
    expect(await post("hello", { "Content-Type": "multipart/form-data; boundary=x" })).toBe("MalformedPOSTRequest");
    expect(await post(formOf({ key: "k".repeat(30_000) }, "hello"))).toBe("MalformedPOSTRequest");
    const many = Object.fromEntries(Array.from({ length: 101 }, (_, index) => [`f${index}`, "x"]));
    expect(await post(formOf(many, "hello"))).toBe("MalformedPOSTRequest");
  });
});
