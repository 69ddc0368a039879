import { expect, test } from "@jest/globals";
import { withMetadata } from "../../src/files/metadata.js";
import { previewTypeOf } from "../../src/files/preview.js";

test.each([
  ["notes.pdf", "text/plain", undefined],
  ["clip.mp4", "image/png", undefined],
  ["clip.mp4", "application/pdf", "application/pdf"],
  ["sound", "audio/x-wav", "audio/wav"],
  ["clip.mp4", "binary/octet-stream", "video/mp4"],
  ["notes.pdf", undefined, "application/pdf"],
])("%s of the type %s is previewed as %s", (path, type, expected) =>
  expect(previewTypeOf({ path, attributes: type ? { "content-type": type } : {} })).toBe(expected),
);

const save = (stored, metadata) =>
  withMetadata(stored, { metadata: Object.entries(metadata).map(([name, value]) => ({ name, value })), tags: [] });

test.each([
  [{ "two words": "" }, "S3 cannot show"],
  [{ größe: "" }, "S3 cannot show"],
  [{ Owner: "", owner: "" }, "the same name"],
  [{ owner: "", "x-amz-meta-owner": "" }, "the same name"],
  [{ "content-type": "a\nb" }, "control characters"],
])("the metadata %j is refused, unless the file has it already", (metadata, message) => {
  expect(() => save({}, metadata)).toThrow(message);
  expect(save(metadata, { ...metadata, Project_1: "ü" })).toEqual({ ...metadata, Project_1: "ü" });
});
