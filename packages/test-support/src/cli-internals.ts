export { readDeclaration } from "../../cli/src/declare/declaration.js";
