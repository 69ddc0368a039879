/** Writes `ListResponse.packed_files`, whose format is described in `file.proto`. */
import { Buffer } from "node:buffer";
import { attributesMessageBytes, type ListedFile, type Value, withoutBlock } from "@quorumfs/core";
import { ListedValue } from "../../store/records/listed-value.js";
import { writeAttributes } from "../../store/records/record.js";

const lengthBytes = 2;
/** Offsets from the end of a file's path. */
const fieldOffsets = { version: 0, size: 8, modifiedAt: 16, etag: 24, attributeCount: 56, attributes: 58 } as const;
const utf8BytesPerUnitMax = 3;

export function packFiles(files: readonly ListedFile[]): Uint8Array {
  let bytesMax = 0;
  for (const { path, value } of files) {
    bytesMax += lengthBytes + path.length * utf8BytesPerUnitMax + fieldOffsets.attributes + attributesBytesOf(value);
  }
  const bytes = Buffer.allocUnsafe(bytesMax);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let offset = 0;
  for (const { path, value } of files) {
    const pathBytes = bytes.write(path, offset + lengthBytes);
    view.setUint16(offset, pathBytes, true);
    offset += lengthBytes + pathBytes;
    view.setFloat64(offset + fieldOffsets.version, value.version.counter, true);
    view.setFloat64(offset + fieldOffsets.size, value.size, true);
    view.setFloat64(offset + fieldOffsets.modifiedAt, value.modifiedAtMs, true);
    bytes.set(value.etag, offset + fieldOffsets.etag);
    if (value instanceof ListedValue && !value.record.isVersioned) {
      view.setUint16(offset + fieldOffsets.attributeCount, value.record.attributeCount, true);
      offset = value.record.copyAttributes(bytes, offset + fieldOffsets.attributes);
    } else {
      const attributes = withoutBlock(value.attributes);
      view.setUint16(offset + fieldOffsets.attributeCount, attributes.size, true);
      offset = writeAttributes(bytes, offset + fieldOffsets.attributes, attributes);
    }
  }
  return bytes.subarray(0, offset);
}

/** Size of a value's attributes in a message, which exceeds their packed size. Does not decode them. */
export function attributesBytesOf(value: Value): number {
  return value instanceof ListedValue ? value.record.attributesMessageBytes : attributesMessageBytes(value.attributes);
}
