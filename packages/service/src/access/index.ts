export { privateFile } from "@quorumfs/platform";
export { CachedAccessKeys } from "./cached-access-keys.js";
export { packRights } from "./key-rights.js";
