import { expect } from "@jest/globals";
import * as fc from "fast-check";
import { anyEdit, codeOf, edited, fuzz, fragmentsOf, position } from "@quorumfs/test-support/fuzz";
import { ChunkedDecoder } from "../../src/body/chunked-decoder.js";
import { S3Error } from "../../src/s3-error.js";
import { chunkedBody, exampleSigner } from "./chunked-body.js";

const trailer = ["x-amz-checksum-crc32:NhCmhg=="];

function decode(fragments: readonly Buffer[], { isSigned, hasTrailer }: Record<"isSigned" | "hasTrailer", boolean>) {
  const decoder = new ChunkedDecoder({ signer: isSigned ? exampleSigner() : undefined, hasTrailer });
  try {
    const content = fragments.flatMap((fragment) => decoder.push(fragment));
    // The content is only views of the input, whatever size a chunk claims.
    expect(content.every((view) => fragments.some(({ buffer }) => buffer === view.buffer))).toBe(true);
    return { outcome: "decoded", content: Buffer.concat(content).toString("latin1"), trailer: [...decoder.end()] };
  } catch (thrown) {
    return { outcome: codeOf(thrown, S3Error) };
  }
}

fuzz("a chunked body has one result however it is split, and a signed one never yields other content", {
  input: fc.record({
    chunks: fc.array(fc.string({ unit: fc.constantFrom(..."a05;\r\n"), minLength: 1, maxLength: 40 }), {
      maxLength: 4,
    }),
    isSigned: fc.boolean(),
    hasTrailer: fc.boolean(),
    edits: fc.array(anyEdit, { maxLength: 3 }),
    /** A line or trailer that never ends. */
    tail: fc.constantFrom("", "", "", "f".repeat(5000)),
    cuts: fc.array(position, { maxLength: 6 }),
  }),
  runs: 2000,
  outcomes: ["decoded", "InvalidRequest", "IncompleteBody", "SignatureDoesNotMatch"],
  run({ chunks, edits, tail, cuts, ...kind }) {
    const signer = kind.isSigned ? exampleSigner() : undefined;
    const valid = chunkedBody(chunks, { signer, ...(kind.hasTrailer && { trailer }) });
    const body = Buffer.concat([edited(Buffer.from(valid), edits), Buffer.from(tail)]);
    const result = decode([body], kind);
    expect(decode(fragmentsOf(body, cuts), kind)).toEqual(result);
    const isIntact = body.toString("latin1") === valid;
    if (isIntact || (kind.isSigned && result.outcome === "decoded")) expect(result.content).toBe(chunks.join(""));
    return result.outcome;
  },
});
