/**
 * Remembers the authority that the server on this machine has proven with a key. The proof takes two TLS connections,
 * which a script would otherwise pay for each command.
 *
 * The file is signed with the key, so it counts only for a command that has the same key. The signature also covers the
 * random id of this boot, or a copy of the file in a backup or a CI cache could be used to test guesses of the password.
 * A thief would find that id in the system's log, so the file must not be kept where disks are encrypted.
 */
import { createHmac } from "node:crypto";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Login } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";
import { privateFile } from "@quorumfs/platform";
import type { Environment } from "../settings.js";
import { cacheDirectory } from "./context-file.js";

export class ProvenAuthority {
  readonly #endpoint: string;
  readonly #bootIdFile: string;
  readonly #path: string | undefined;

  constructor(endpoint: string, environment: Environment, bootIdFile = "/proc/sys/kernel/random/boot_id") {
    this.#endpoint = endpoint;
    this.#bootIdFile = bootIdFile;
    // A new cluster says that it encrypts only once a DataNode has joined.
    const directory = environment["QUORUMFS_ENCRYPT_WITH"] ? undefined : cacheDirectory(environment);
    this.#path = directory && join(directory, `authority-${encodeURIComponent(endpoint)}`);
  }

  /**
   * @param findKey called only if something is remembered
   * @returns undefined if nothing is remembered for this key, or anything fails
   */
  async recall(findKey: () => Promise<KeyPair | undefined>): Promise<Login | undefined> {
    try {
      if (this.#path === undefined) return undefined;
      const [signature, clusterId = "", ...lines] = readFileSync(this.#path, "utf8").split("\n");
      const key = await findKey();
      const login = { endpoints: [this.#endpoint], clusterId, authority: lines.join("\n"), key };
      return key && signature === this.#sign(login, key) ? login : undefined;
    } catch {
      return undefined;
    }
  }

  /** Does nothing if the file cannot be written, or the system has no id of its boot. */
  async remember(login: Login, key: KeyPair): Promise<void> {
    try {
      const text = `${this.#sign(login, key)}\n${login.clusterId}\n${login.authority}`;
      if (this.#path !== undefined) await privateFile(this.#path).write(text);
    } catch {
      // The next command proves the authority again.
    }
  }

  forget(): void {
    try {
      if (this.#path !== undefined) rmSync(this.#path);
    } catch {
      // Each command then tries it first, and only starts more slowly.
    }
  }

  #sign({ clusterId, authority }: Login, { accessKey, secretKey }: KeyPair): string {
    const bootId = readFileSync(this.#bootIdFile, "utf8");
    const signed = ["quorumfs-proven-authority-1", bootId, this.#endpoint, accessKey, clusterId, authority];
    return createHmac("sha256", secretKey).update(JSON.stringify(signed)).digest("hex");
  }
}
