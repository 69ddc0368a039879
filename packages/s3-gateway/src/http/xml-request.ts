/**
 * Parses request XML, which is untrusted but uses only a few elements. Depth and element count are limited. A thousand
 * keys take 0.4 ms here, 1.3 ms with `@rgrove/parse-xml` and 1.5 ms with `sax`. The former also refuses references to
 * control characters, which keys may contain.
 */
import { isUtf8 } from "node:buffer";
import { S3Error } from "../s3-error.js";

/** Object tags are nested four levels deep. */
const depthMax = 10;
/** Room for ten thousand parts with a number, an ETag and a checksum each, plus any extra elements that clients add. */
const elementsMax = 100_000;
/** Far more than any value needs, even a key with every character as a reference. */
const valueCharsMax = 64 * 1024;
const nameCharsMax = 128;

/** An XML element whose children are looked up by name. */
export class XmlElement {
  /** The text of the element itself. */
  value = "";
  readonly #children: (readonly [name: string, element: XmlElement])[] = [];

  /** Used by the parser. */
  add(name: string): XmlElement {
    const child = new XmlElement();
    this.#children.push([name, child]);
    return child;
  }

  /** Used by the parser. @param decode is called only for a text within the limit */
  addText(text: string, decode = (plain: string) => plain): void {
    // The indentation of ten thousand children would exceed the limit.
    if (this.#children.length > 0 && text.trim() === "") return;
    if (this.value.length + text.length > valueCharsMax)
      throw new S3Error("MalformedXML", `A value in the document has more than ${valueCharsMax} characters.`);
    this.value += decode(text);
  }

  /** The names of the non-empty children. */
  get nonEmptyChildNames(): readonly string[] {
    const nonEmpty = this.#children.filter(([, child]) => child.value.trim() !== "" || child.#children.length > 0);
    return nonEmpty.map(([name]) => name);
  }

  all(name: string): readonly XmlElement[] {
    return this.#children.filter(([childName]) => childName === name).map(([, element]) => element);
  }

  first(name: string): XmlElement | undefined {
    return this.#children.find(([childName]) => childName === name)?.[1];
  }

  /** The text of the first child with this name, if any. */
  text(name: string): string | undefined {
    return this.first(name)?.value;
  }
}

/** @param root the name of the root element; by default, any @throws S3Error `MalformedXML` */
export function parseXml(body: Uint8Array, root?: string): XmlElement {
  // Replacing such bytes would make a rule or a delete name another file than its author meant.
  if (!isUtf8(body)) throw new S3Error("MalformedXML", "The document is not valid UTF-8; save it as UTF-8.");
  const source = Buffer.from(body.buffer, body.byteOffset, body.length).toString("utf8");
  const document = new XmlElement();
  const open: { readonly tag: string; readonly element: XmlElement }[] = [{ tag: "", element: document }];
  let elements = 0;
  let at = 0;
  /** Returns the text before the next `end`, and advances past it. */
  const readUntil = (end: string): string => {
    const endAt = source.indexOf(end, at);
    if (endAt < 0) throw malformed();
    const skipped = source.slice(at, endAt);
    at = endAt + end.length;
    return skipped;
  };
  while (at < source.length) {
    const current = open.at(-1) ?? { tag: "", element: document };
    const mark = source.indexOf("<", at);
    const end = mark < 0 ? source.length : mark;
    if (end > at) current.element.addText(source.slice(at, end), decodeReferences);
    at = end;
    if (mark < 0) break;
    if (source.startsWith("<!--", at)) readUntil("-->");
    else if (source.startsWith("<?", at)) readUntil("?>");
    else if (source.startsWith("<![CDATA[", at)) current.element.addText(readUntil("]]>").slice("<![CDATA[".length));
    // Reject DOCTYPE: no client needs it, and nested entities can expand without bound.
    else if (source.startsWith("<!", at)) throw malformed();
    else {
      const tag = readUntil(">").slice(1);
      if (tag.startsWith("/")) {
        if (open.length === 1 || tag.slice(1).trimEnd() !== current.tag) throw malformed();
        open.pop();
        continue;
      }
      const name = /^[^\s/]+/.exec(tag)?.[0];
      elements += 1;
      if (name === undefined || name.length > nameCharsMax) throw malformed();
      if (elements > elementsMax || open.length > depthMax) throw malformed();
      // Drop the namespace prefix, if there is one.
      const element = current.element.add(name.slice(name.indexOf(":") + 1));
      if (!tag.endsWith("/")) open.push({ tag: name, element });
    }
  }
  const element = document.first(root ?? document.nonEmptyChildNames[0] ?? "");
  if (!element || open.length > 1 || !/^\s*$/.test(document.value)) throw malformed();
  return element;
}

export function malformed(cause?: unknown): S3Error {
  const message = "The XML you provided was not well-formed or did not validate against our published schema.";
  return new S3Error("MalformedXML", message, { cause });
}

const namedEntities: Readonly<Record<string, string>> = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" };
const reference = /&(?:#x([0-9a-f]{1,6})|#(\d{1,7})|(amp|lt|gt|quot|apos));/gi;
const codePointMax = 0x10ffff;

/**
 * Decodes references such as `&amp;` and `&#34;`. Keys may contain any character except NUL, including ones that XML
 * 1.0 cannot represent; SDKs send those as references anyway.
 */
function decodeReferences(text: string): string {
  if (!text.includes("&")) return text;
  return text.replace(reference, (whole, hexadecimal?: string, decimal?: string, name?: string) => {
    if (name !== undefined) return namedEntities[name] ?? whole;
    const codePoint = hexadecimal === undefined ? Number(decimal) : parseInt(hexadecimal, 16);
    return codePoint > codePointMax ? whole : String.fromCodePoint(codePoint);
  });
}
