export { localKeys } from "../../security/src/kms/local-keys.js";
