import type { EncryptionSettings } from "@quorumfs/platform";
import type { FlagValues } from "./settings.js";

/** The flags of every service that stores files or secrets. */
export const encryptionFlags = {
  "encrypt-with": {
    type: "string",
    default: "",
    defaultDescription: "no encryption",
    describe:
      "Encrypt the files, records, secrets and private keys that are stored here with the key in this file, or with the one that a command prints: " +
      "a value with a space, or after !, is a command. Existing data is encrypted too",
  },
  "old-key": {
    type: "string",
    default: "",
    defaultDescription: "none",
    describe: "File or command with the key that --encrypt-with had before, to change it",
  },
} as const;

export function encryptionOf(values: Partial<FlagValues<typeof encryptionFlags>>): EncryptionSettings {
  return { encryptWith: values["encrypt-with"] ?? "", oldKey: values["old-key"] ?? "" };
}
