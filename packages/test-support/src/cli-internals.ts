export { plan } from "../../cli/src/declare/declaration.js";
export { readDeclaration } from "../../cli/src/declare/sections.js";
export { readClaims, recordEnd, recordStart } from "../../cli/src/declare/file-record.js";
