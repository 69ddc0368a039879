import { describe, expect, it } from "@jest/globals";
import { ChunkedDecoder, type ChunkedDecoderOptions } from "../../src/body/chunked-decoder.js";
import { chunkedBody, exampleSigner } from "./chunked-body.js";

const chunks = ["hello\r\n0\r\n", "x", "a".repeat(300)];
const trailer = ["x-amz-checksum-crc32:NhCmhg=="];

interface Decoded {
  readonly content: string;
  readonly trailer: readonly (readonly [string, string])[];
}

function decode(fragments: readonly string[], options: Partial<ChunkedDecoderOptions> = {}): Decoded {
  const decoder = new ChunkedDecoder({ signer: undefined, hasTrailer: true, ...options });
  const content = fragments.flatMap((fragment) => decoder.push(Buffer.from(fragment, "latin1")));
  return { content: Buffer.concat(content).toString("latin1"), trailer: [...decoder.end()] };
}

function codeOf(run: () => unknown): unknown {
  try {
    return run();
  } catch (thrown) {
    return (thrown as { readonly code: string }).code;
  }
}

describe("chunked bodies", () => {
  it.each([
    ["unsigned, with a trailer", () => ({ signer: undefined, hasTrailer: true })],
    ["signed", () => ({ signer: exampleSigner(), hasTrailer: false })],
    ["signed, with a trailer", () => ({ signer: exampleSigner(), hasTrailer: true })],
  ])("%s: decodes when split at any point", (_, options) => {
    const { signer, hasTrailer } = options();
    const body = chunkedBody(chunks, { signer, ...(hasTrailer && { trailer }) });
    const expected = { content: chunks.join(""), trailer: hasTrailer ? [["x-amz-checksum-crc32", "NhCmhg=="]] : [] };
    expect(decode([...body], options())).toEqual(expected);
    for (let cut = 0; cut <= body.length; cut += 1) {
      expect(decode([body.slice(0, cut), body.slice(cut)], options())).toEqual(expected);
    }
  });

  it("rejects a signed body with any byte changed or missing", () => {
    const options = () => ({ signer: exampleSigner(), hasTrailer: true });
    const body = chunkedBody(["hello", "world"], { signer: exampleSigner(), trailer });
    for (let at = 0; at < body.length; at += 1) {
      const other = body.slice(0, at) + (body[at] === "1" ? "2" : "1") + body.slice(at + 1);
      const outcome = codeOf(() => decode([other], options()));
      expect([at, outcome]).toEqual([
        at,
        expect.stringMatching(/^(SignatureDoesNotMatch|InvalidRequest|IncompleteBody)$/),
      ]);
    }
    const end = body.lastIndexOf("\r\n\r\n");
    for (let length = 0; length < end; length += 1) {
      const outcome = codeOf(() => decode([body.slice(0, length)], options()));
      expect([length, outcome]).toEqual([
        length,
        expect.stringMatching(/^(SignatureDoesNotMatch|InvalidRequest|IncompleteBody)$/),
      ]);
    }
  });

  it("rejects signed chunks that are reordered, dropped or repeated", () => {
    const body = chunkedBody(["one", "two"], { signer: exampleSigner() });
    const [first = "", second = "", last = ""] = body.split(/(?<=one\r\n|two\r\n)/);
    const options = () => ({ signer: exampleSigner(), hasTrailer: false });
    expect(decode([first, second, last], options()).content).toBe("onetwo");
    for (const other of [
      [second, first, last],
      [first, last],
      [first, first, second, last],
    ]) {
      expect(codeOf(() => decode(other, options()))).toBe("SignatureDoesNotMatch");
    }
  });

  it("accepts the endings that aws-sdk-js, minio-go and aws-cli send", () => {
    const expected = { content: "hello", trailer: [["x-amz-checksum-crc32", "NhCmhg=="]] };
    expect(decode(["5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n"])).toEqual(expected);
    expect(decode(["5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\n\r\n\r\n\r\n"])).toEqual(expected);
    const signed = chunkedBody(["hello"], { signer: exampleSigner(), trailer });
    const spaced = signed.replace("==\r\nx-amz-trailer", "==\n\r\nx-amz-trailer");
    expect(decode([spaced], { signer: exampleSigner() })).toEqual(expected);
  });

  it.each([
    ["no framing at all", "hello world", "IncompleteBody"],
    ["an invalid size", "xyz\r\n", "InvalidRequest"],
    ["an endless first line", "1".repeat(300), "InvalidRequest"],
    ["a size above the largest file", "fffffffffffffffff\r\n", "InvalidRequest"],
    ["a chunk that is longer than its declared size", "2\r\nhello\r\n0\r\n\r\n", "InvalidRequest"],
    ["no last chunk", "5\r\nhello\r\n", "IncompleteBody"],
    ["an endless trailer", `0\r\na:${"b".repeat(5000)}`, "InvalidRequest"],
    ["a trailer without a name", "0\r\nhello\r\n\r\n", "InvalidRequest"],
    ["a checksum twice", "0\r\na:1\r\na:2\r\n\r\n", "InvalidRequest"],
  ])("rejects a body with %s", (_, body, code) => {
    expect(codeOf(() => decode([body]))).toBe(code);
    expect(codeOf(() => decode([...body]))).toBe(code);
  });

  it("rejects a trailer that was not announced", () => {
    expect(codeOf(() => decode(["0\r\na:1\r\n\r\n"], { hasTrailer: false }))).toBe("InvalidRequest");
  });
});
