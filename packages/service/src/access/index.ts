export { privateFile } from "@quorumfs/platform";
export { CachedAccessKeys, type CachedAccessKeysOptions } from "./cached-access-keys.js";
export { packRights } from "./key-rights.js";
