/** Attributes are name-value pairs that a file carries besides its content, such as S3's metadata and tags. */
import { invalidArgument } from "../errors/invalid-argument.js";
import { utf8Length } from "./utf8.js";

export const attributesMax = 128;
/** The limit covers names and values together, which are sent with every value and every entry of a listing. */
export const attributesBytesMax = 16 * 1024;

// Protobuf's overhead per map entry: the tags and lengths of the entry, its name and its value.
const entryBytes = 12;
const utf8BytesPerUnitMax = 3;

/** @throws QuorumError `invalid_argument` for more than 128, an empty name, or more than 16 KiB in total */
export function checkAttributes(attributes: ReadonlyMap<string, string>): void {
  if (attributes.size === 0) return;
  if (attributes.size > attributesMax) {
    throw invalidArgument(`a file can have at most ${attributesMax} attributes, got ${attributes.size}`);
  }
  if (attributes.has("")) throw invalidArgument("an attribute must have a name");
  const bytes = textBytes(attributes);
  if (bytes > attributesBytesMax) {
    throw invalidArgument(`attributes can have at most ${attributesBytesMax} bytes in total, got ${bytes}`);
  }
}

/** The encoded size of the attributes, used to fill the pages of a listing. */
export function attributesMessageBytes(attributes: ReadonlyMap<string, string>): number {
  return attributes.size === 0 ? 0 : textBytes(attributes) + attributes.size * entryBytes;
}

/** An upper bound on the encoded size. It must be cheap, since it is computed for every request in a frame. */
export function attributesMessageBytesMax(attributes: ReadonlyMap<string, string>): number {
  let units = 0;
  for (const [name, value] of attributes) units += name.length + value.length;
  return units * utf8BytesPerUnitMax + attributes.size * entryBytes;
}

function textBytes(attributes: ReadonlyMap<string, string>): number {
  let bytes = 0;
  for (const [name, value] of attributes) bytes += utf8Length(name) + utf8Length(value);
  return bytes;
}
