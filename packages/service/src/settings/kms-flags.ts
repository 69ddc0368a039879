/** The flags that say where named keys come from, for gateways and for the commands that wrap data keys. */
import { resolve } from "node:path";
import { invalidArgument, type KmsSettings, parseDuration, parseKeyName, type SecretSource } from "@quorumfs/core";
import { Secret } from "./secret.js";

const text = { type: "string", requiresArg: true, defaultDescription: "none" } as const;
/** Shorter than the timeouts of S3 clients, so that they get our error. */
const timeoutDefault = "5s";

export const kmsFlags = {
  "kms-key-file": {
    ...text,
    describe: "File with lines of NAME:KEY, for SSE-KMS and SSE-S3; read again when it changes",
  },
  "kms-secret-key-file": { ...text, describe: "Like --kms-key-file, for a container's secret that others may read" },
  "kms-vault": { ...text, describe: "URL of a transit engine of Vault or OpenBao, like https://vault:8200/v1/transit" },
  "kms-vault-token-file": { ...text, describe: "File with the token for --kms-vault; read again when it changes" },
  "kms-vault-ca": {
    ...text,
    defaultDescription: "the public ones",
    describe: "PEM file with the authority of --kms-vault",
  },
  "kms-vault-timeout": {
    ...text,
    defaultDescription: timeoutDefault,
    describe: "Deadline of each call to --kms-vault",
  },
  "kms-default-key": {
    ...text,
    defaultDescription: "the first in the file",
    describe: "Name of the key for SSE-S3, and for requests that name none",
  },
} as const;

export const kmsSecretFlags = {
  "kms-secret-key": { ...text, secret: true, describe: "NAME:KEY instead of --kms-key-file; not on the command line" },
  "kms-vault-token": { ...text, secret: true, describe: "The token for --kms-vault; not on the command line" },
} as const;

export const gatewayKmsFlags = {
  ...kmsFlags,
  ...kmsSecretFlags,
  "kms-auto-encryption": {
    type: "boolean",
    default: false,
    describe: "Use SSE-KMS for all writes, unless they or their bucket choose",
  },
} as const;

export type KmsFlagValues = {
  readonly [Flag in keyof typeof kmsFlags | keyof typeof kmsSecretFlags]?: string | undefined;
} & { readonly "kms-auto-encryption"?: boolean };

/** @returns undefined if no flag names any keys @throws QuorumError `invalid_argument` */
export function kmsSettingsOf(values: KmsFlagValues): KmsSettings | undefined {
  const { "kms-vault": url, "kms-vault-ca": ca, "kms-vault-timeout": timeout, "kms-default-key": name } = values;
  const { "kms-key-file": privateFile, "kms-secret-key-file": sharedFile } = values;
  if (privateFile && sharedFile) throw invalidArgument("set --kms-key-file or --kms-secret-key-file, not both");
  const keys = sourceOf(
    privateFile || sharedFile,
    values["kms-secret-key"],
    "--kms-key-file or QUORUMFS_KMS_SECRET_KEY",
  );
  const tokenChoice = "--kms-vault-token-file or QUORUMFS_KMS_VAULT_TOKEN";
  const token = sourceOf(values["kms-vault-token-file"], values["kms-vault-token"], tokenChoice);
  const defaultKeyName = name ? parseKeyName(name) : undefined;
  if (!url) {
    if (token || ca || timeout) throw invalidArgument("a token, authority or timeout for Vault needs --kms-vault");
    if (keys) return { kind: "local", keys, defaultKeyName, ...(sharedFile && { othersMayRead: true }) };
    if (!name && !values["kms-auto-encryption"]) return undefined;
    throw invalidArgument(`--kms-${name ? "default-key" : "auto-encryption"} needs --kms-key-file or --kms-vault`);
  }
  if (keys) throw invalidArgument("keys come either from --kms-vault or from a file or variable, not from both");
  if (!token) throw invalidArgument(`--kms-vault needs ${tokenChoice}`);
  if (!defaultKeyName) throw invalidArgument("--kms-vault needs --kms-default-key");
  const timeoutMs = Math.ceil(parseDuration(timeout || timeoutDefault));
  if (timeoutMs < 1 || timeoutMs > 60_000) throw invalidArgument("--kms-vault-timeout must be from 1ms to 60s");
  const caFile = ca ? resolve(ca) : undefined;
  return { kind: "vault", url: engineUrlOf(url, caFile), token, caFile, timeoutMs, defaultKeyName };
}

function sourceOf(file: string | undefined, value: string | undefined, choice: string): SecretSource | undefined {
  if (file && value) throw invalidArgument(`set ${choice}, not both`);
  // A message about a missing file would quote it.
  if (file && /:[\w+/-]{43,}=?$|^hv[sb]\./.test(file)) throw invalidArgument(`${choice}: the flag takes a file's name`);
  if (file) return { file: resolve(file) };
  return value ? { text: new Secret(value) } : undefined;
}

function engineUrlOf(given: string, caFile: string | undefined): string {
  if (!/^https?:\/\/[^/@?#]+(\/|\/v1\/[\w./-]+)?$/.test(given) || !URL.canParse(given)) {
    throw invalidArgument("--kms-vault takes a URL like https://vault:8200/v1/transit");
  }
  const { protocol, hostname, origin, pathname } = new URL(given);
  if (protocol === "http:" && (caFile || !/^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname))) {
    throw invalidArgument("--kms-vault needs https, unless it is on this machine and has no --kms-vault-ca");
  }
  return origin + (pathname.replace(/\/+$/, "") || "/v1/transit");
}
