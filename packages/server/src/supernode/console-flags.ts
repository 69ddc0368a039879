import { gatewayKmsFlags } from "@quorumfs/service/flags";

/** Separate from console-settings.ts, so that `quorumfs-server` can offer these flags without loading the console. */
export const consoleFlags = {
  "console-port": {
    type: "string",
    default: "7080",
    describe: "Port of the console and /metrics, or the next free one; 0: any free port, off: no console",
  },
  "console-host": {
    type: "string",
    default: "127.0.0.1",
    describe: "Address the console listens on; requires a token or a cluster with TLS unless it is loopback",
  },
  "console-token": {
    type: "string",
    describe: "Token for logging in to the console; safer in a file or the environment, because others can see flags",
    defaultDescription: "none",
  },
  "console-token-file": {
    type: "string",
    describe: "File that contains the console token",
    defaultDescription: "none",
  },
  "console-name": {
    type: "string",
    array: true,
    default: [],
    defaultDescription: "none",
    describe: "Host name that browsers use to reach the console through a proxy; localhost always works",
  },
  "console-allow-http": {
    type: "boolean",
    default: false,
    describe: "With TLS, also serve the console to other machines over HTTP, for example behind a proxy",
  },
  "trusted-proxy": {
    type: "string",
    array: true,
    default: [],
    describe: "Address or range of a proxy whose X-Forwarded headers count in the audit log, and in policies over S3",
  },
  "console-login": {
    choices: ["key", "first-key", "root-user"],
    default: "key",
    describe: "Login that the console asks for; quorumfs-server sets first-key or root-user if it has created one",
  },
  "console-join-command": {
    type: "string",
    describe: "Command that the console shows for a new machine; quorumfs-server sets it",
    defaultDescription: "quorumfs-server",
  },
  "console-cert": {
    type: "string",
    describe: "File with a certificate that browsers know, for the console; read again when it changes",
    defaultDescription: "the cluster's, if it has TLS",
  },
  "console-key": {
    type: "string",
    describe: "File with the private key of --console-cert",
    defaultDescription: "none",
  },
  "console-cert-dir": {
    type: "string",
    describe: "Directory whose folders have a public.crt and private.key each, for browsers that ask for their names",
    defaultDescription: "none",
  },
  ...gatewayKmsFlags,
} as const;
