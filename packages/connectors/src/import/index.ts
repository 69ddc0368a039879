/** An entry of its own, so that an import does not load the other connectors. */
export { s3CredentialsOf, s3StoreOf } from "../s3/s3-settings.js";
export { Import, type ImportEvent } from "./import.js";
