import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { QuorumError } from "@quorumfs/core";
import {
  type CertificateFromFiles,
  certificateFromFiles,
  type CertificateFromFilesOptions,
} from "./certificate-from-files.js";

export interface ServedCertificatesOptions extends CertificateFromFilesOptions {
  /** As in MinIO, each of its folders may have a further certificate, in `public.crt` and `private.key`. */
  readonly directory?: string | undefined;
}

/**
 * Like {@link certificateFromFiles}, with further certificates for clients that ask for their names. A folder that
 * cannot be read is logged and left out, so that it does not keep the other names from being served.
 *
 * @throws QuorumError `invalid_argument`
 */
export async function servedCertificates(options: ServedCertificatesOptions): Promise<CertificateFromFiles> {
  const folders = options.directory ? await foldersIn(options.directory) : [];
  const main = await certificateFromFiles(options);
  const further: CertificateFromFiles[] = [];
  for (const folder of folders) {
    const files = { certificateFile: join(folder, "public.crt"), keyFile: join(folder, "private.key") };
    try {
      further.push(await certificateFromFiles({ ...options, ...files }));
    } catch (thrown) {
      options.log.warn("tls.certificate-not-read", { reason: QuorumError.from(thrown).message });
    }
  }
  const all = [main, ...further];
  return {
    get own() {
      return main.own;
    },
    get authority() {
      return main.authority;
    },
    get further() {
      return further.map(({ own }) => own);
    },
    onChange: (listener) => {
      const unsubscribes = all.map((one) => one.onChange(listener));
      return () => unsubscribes.forEach((unsubscribe) => unsubscribe());
    },
    close: () => all.forEach((one) => one.close()),
  };
}

/** `CAs` has authorities, and Kubernetes keeps the files of a secret in folders such as `..data`. */
async function foldersIn(directory: string): Promise<string[]> {
  const names = await readdir(directory).catch((cause: unknown) => {
    const message = `cannot read the certificates: ${QuorumError.from(cause).message}`;
    throw new QuorumError({ code: "invalid_argument", message, cause });
  });
  return names
    .filter((name) => name !== "CAs" && !name.startsWith(".") && existsSync(join(directory, name, "public.crt")))
    .toSorted()
    .map((name) => join(directory, name));
}
