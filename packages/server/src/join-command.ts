/** The command that starts a further machine with this one's settings. The console adds the peers, host and secret. */
import { dirname } from "node:path";
import { addressOf, isLoopback } from "@quorumfs/core";
import { isWildcard, type ServerConfig } from "./config.js";
import { firstPortDefault, ownFlags } from "./flags.js";
import type { MinioSettings } from "./minio/settings.js";
import { usualSuperNodes } from "./super-node-choice.js";

/** These describe one machine, or one start. */
const localFlags = [
  ...["zone", "machine", "disks", "capacity", "processes", "metadata-dir", "cache-dir", "cache-size", "direct-io"],
  ...["blocking-journal", "first-bucket", "old-key", "forgive-store", "reseed-from", "reseed-lost", "generation"],
  "allow-plaintext",
];

/** It holds no secret. The words in capitals are for the operator to fill in. */
export function joinCommand(config: ServerConfig): string {
  const { self, peers, superNodes, s3Port, tlsNames, passedOn, minio } = config;
  const leftOut = config.publicUrl ? localFlags : [...localFlags, "public-url"];
  const shared = [...new Set(Object.values(passedOn).flat())].filter(
    (arg) => !leftOut.some((flag) => arg.startsWith(`--${flag}=`)),
  );
  const words = [
    minio?.root.isEnabled === false && "MINIO_API_ROOT_ACCESS=off",
    "quorumfs-server",
    ...(minio ? minioWords(minio, config) : [s3Port !== ownFlags["s3-port"].default && `--s3-port=${s3Port}`]),
    self.port !== firstPortDefault && `--port=${self.port}`,
    superNodes.length !== Math.min(peers.length, usualSuperNodes) && `--supernodes=${superNodes.length}`,
    tlsNames.length > 0 && `--tls-name=${tlsNames.join(",")}`,
    // This can be a command, with a token among its arguments.
    ...shared.map((arg) => (arg.startsWith("--encrypt-with=") ? "--encrypt-with=KEY_FILE_OR_COMMAND" : arg)),
  ];
  return words.flatMap((word) => (word ? quoted(word) : [])).join(" ");
}

function minioWords({ s3Host, console: page, scheme }: MinioSettings, { s3Port, passedOn }: ServerConfig) {
  const at = (host: string, port: number) =>
    addressOf(isWildcard(host) ? "" : isLoopback(host) ? host : "OWN_ADDRESS", port);
  const certificate = passedOn.s3.find((arg) => arg.startsWith("--tls-cert="))?.replace(/^.*?=/, "");
  return [
    "server",
    "DIRECTORY",
    `--address=${at(s3Host, s3Port)}`,
    typeof page.port === "number" && `--console-address=${at(page.host, page.port)}`,
    scheme === "https" && certificate && `--certs-dir=${dirname(certificate)}`,
  ];
}

export function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
