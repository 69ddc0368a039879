/** The library is only an ES module. The build includes it in this file's CommonJS twin, so no other file may load it. */
export { parseXml, XmlElement } from "@rgrove/parse-xml";
