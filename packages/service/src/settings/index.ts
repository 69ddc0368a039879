export { parseSettings } from "./adapters/parse-settings.js";
export { readConfigFile, readTextFile } from "./adapters/read-config-file.js";
export { checkSettings, originsOf, withMentionedOrigins } from "./origins.js";
export { environmentName, environmentPrefix, type Settings, settingsFromEnvironment } from "./settings.js";
export { Secret } from "./secret.js";
