import { existsSync } from "node:fs";

/** Ours, and those of other programs that our commands read too. */
const readHere = /^(QUORUMFS|MINIO|MC|AWS)_/;

/**
 * For a Service named `quorumfs-s3`, Kubernetes gives every pod `QUORUMFS_S3_PORT=tcp://ADDRESS:PORT`. No setting is
 * named like its other variables.
 */
const serviceLink = /^QUORUMFS_(\w+_)?PORT=(tcp|udp|sctp):\/\//;

/**
 * Removes from the variables what nobody has meant to set: the addresses of Kubernetes' Services, and the line ends that
 * `echo … | base64` and files from Windows leave. A command calls it first, so that no reader of a variable has to.
 */
export function tidyEnvironment(environment: Record<string, string | undefined>): void {
  for (const [name, value = ""] of Object.entries(environment)) {
    if (!readHere.test(name)) continue;
    // MinIO drops spaces too, so its clients know the password without them.
    const tidy = name.startsWith("MINIO_") ? value.trim() : value.replace(/[\r\n]+$/, "");
    if (serviceLink.test(`${name}=${value}`)) delete environment[name];
    // Data may have been stored in a directory whose name has the line end.
    else if (tidy !== value && !existsSync(value.slice(value.lastIndexOf(",") + 1))) environment[name] = tidy;
  }
}
