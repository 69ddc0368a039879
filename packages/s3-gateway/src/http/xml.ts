/** Builds response XML directly from strings, with no intermediate tree. */

const special = /[&<>"\u0000-\u0008\u000b-\u001f\ud800-\udfff\ufffe\uffff]/gu;
/** A much faster first test. It can give false positives, since it also matches valid surrogate pairs. */
const maybeSpecial = new RegExp(special.source);

/** @param content already valid XML */
export function element(name: string, ...content: readonly (string | undefined)[]): string {
  return `<${name}>${content.join("")}</${name}>`;
}

/** An element with escaped text, or an empty string if the value is undefined. */
export function text(name: string, value: string | number | boolean | undefined): string {
  if (value === undefined) return "";
  return `<${name}>${typeof value === "string" ? escaped(value) : String(value)}</${name}>`;
}

export function xmlDocument(root: string, ...content: readonly (string | undefined)[]): string {
  // Unlike `join`, this does not copy a listing, which is copied anyway when it is sent.
  const inner = content.reduce((xml: string, part = "") => xml + part, "");
  return `<?xml version="1.0" encoding="UTF-8"?>\n<${root} xmlns="http://s3.amazonaws.com/doc/2006-03-01/">${inner}</${root}>`;
}

/**
 * Control characters become character references. XML 1.0 forbids those, but S3 writes them and its clients read them.
 */
export function escaped(value: string): string {
  if (!maybeSpecial.test(value)) return value;
  return value.replace(special, (character) => {
    switch (character) {
      case "&":
        return "&amp;";
      case "<":
        return "&lt;";
      case ">":
        return "&gt;";
      case '"':
        return "&quot;";
      default:
        return `&#x${character.charCodeAt(0).toString(16).toUpperCase()};`;
    }
  });
}
