/** Keys, for the servers and the command line. Not a part of the SDK's public interface. */
export { encryptionFor, type NamedEncryption } from "@quorumfs/core";
export { storedBytesOf } from "../model/access-key.js";
export { AcceptedKeys } from "./accepted-keys.js";
export { encryptContent } from "./encrypted-content.js";
export {
  freshlyReportedKeys,
  gatewaysBehind,
  gatewaysLacking,
  holdsVersion,
  missingKeys,
  reportedKeys,
} from "./holders.js";
export { asNeeded, hasKeyRecord, isNeeded, KeyRecord, withVersion } from "./key-record.js";
export { completeRecord, replaceWrapping, type WrappedObject, wrappedObjects } from "./wrapped-objects.js";
export { storedEncryption } from "./stored-encryption.js";
