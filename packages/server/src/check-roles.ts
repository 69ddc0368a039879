/** Lets the roles refuse their settings before the machine waits for its peers, or founds a cluster. */
import * as dataNode from "@quorumfs/datanode/config";
import * as gateway from "@quorumfs/s3-gateway/config";
import { withDefaults } from "@quorumfs/service/flags";
import * as superNode from "@quorumfs/supernode/config";
import type { ServerConfig } from "./config.js";
import { dataNodeSettings, gatewaySettings, superNodeSettings } from "./role-settings.js";

/** @throws QuorumError `invalid_argument` */
export function checkRoles(config: ServerConfig): ServerConfig {
  const ofSuperNode = superNodeSettings(config, { isFounding: false, secretFile: "" });
  superNode.binaryConfigOf(withDefaults(superNode.flags, ofSuperNode));
  dataNode.binaryConfigOf(withDefaults(dataNode.flags, dataNodeSettings(config)));
  gateway.binaryConfigOf(withDefaults(gateway.flags, gatewaySettings(config)));
  return config;
}
