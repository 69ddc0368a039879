export { plan, readDeclaration } from "../../cli/src/declare/declaration.js";
