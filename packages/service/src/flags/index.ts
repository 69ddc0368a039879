/** What a service's `config.ts` needs. Libraries import that file too, so nothing here loads yargs or winston. */
export { type LogConfig, logConfigOf, logFlags } from "../log/log-flags.js";
export { encryptionFlags, encryptionOf } from "../settings/encryption-flags.js";
export { changedValues } from "../settings/origins.js";
export { Secret } from "../settings/secret.js";
export { type FlagValues, withDefaults } from "../settings/settings.js";
export { gatewayKmsFlags, type KmsFlagValues, kmsFlags, kmsSecretFlags, kmsSettingsOf } from "../settings/kms-flags.js";
