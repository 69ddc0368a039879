import { Document, Scalar, visit } from "yaml";
import { printable, printableLines } from "./wording.js";

/**
 * YAML that reads back as exactly this value, and is safe to show in a terminal. A text with control characters or
 * invisible marks goes into double quotes, the only place where YAML takes an escape for the character.
 */
export function yamlText(value: object): string {
  // With the quotes that YAML 1.1 needs, so that the result can be pasted into Helm's values.
  const document = new Document(value, { compat: "yaml-1.1", aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value === "string" && (printable(node.value) !== node.value || unsafeInYaml.test(node.value)))
        node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  const text = printableLines(document.toString({ doubleQuotedAsJSON: true, lineWidth: 0 }));
  return text.replace(new RegExp(unsafeInYaml, "g"), (one) => `\\u${one.charCodeAt(0).toString(16)}`).slice(0, -1);
}

/** Line ends in YAML 1.1, and characters that no YAML may contain. */
const unsafeInYaml = /[\u2028\u2029\ufffe\uffff]/;
