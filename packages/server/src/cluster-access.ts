/** The server's connection to its cluster, with the administrator's key that is derived from the secret. */
import { connect, logIn, type QuorumFs } from "@quorumfs/client";
import { type KeyPair, QuorumError } from "@quorumfs/core";
import { firstAnswer } from "@quorumfs/security";
import type { DataDirectory } from "./adapters/data-directory.js";
import { isCurrentRoot, type RootUser } from "./minio/root-user.js";
import { shortTimeout } from "./readiness.js";

export interface ClusterAccessOptions {
  /** HOST:PORT of SuperNodes. */
  readonly endpoints: () => readonly string[];
  readonly key: KeyPair;
  readonly directory: Pick<DataDirectory, "isEmpty" | "clusterId" | "setClusterId">;
}

export class ClusterAccess {
  readonly #options: ClusterAccessOptions;
  #client: Promise<QuorumFs> | undefined;

  constructor(options: ClusterAccessOptions) {
    this.#options = options;
  }

  /** Connects on first use. From then on, this machine refuses any other cluster. @throws QuorumError */
  client(): Promise<QuorumFs> {
    return (this.#client ??= this.#connect().catch((error: unknown) => {
      this.#client = undefined;
      throw error;
    }));
  }

  /** Whether the secret may go to a machine that knows this root user. Before the first layout, there is no root yet. */
  async admitsRoot(root: RootUser): Promise<boolean> {
    if (this.#options.directory.isEmpty) return true;
    const cluster = await this.client();
    return (await cluster.status(shortTimeout)).layout === undefined || isCurrentRoot(cluster, root);
  }

  async close(): Promise<void> {
    await (await this.#client?.catch(() => undefined))?.close();
  }

  async #connect(): Promise<QuorumFs> {
    const { key, directory } = this.#options;
    const endpoints = this.#options.endpoints();
    const login = await firstAnswer(endpoints, async (endpoint) => {
      const newLogin = await logIn(endpoint, key).catch((cause: unknown) => {
        const { code, message } = QuorumError.from(cause);
        const reason = code === "permission_denied" ? `${endpoint} refuses the secret: ${message}` : message;
        throw new QuorumError({ code, message: reason, cause });
      });
      if (directory.clusterId === "" || directory.clusterId === newLogin.clusterId) return newLogin;
      const message = `${endpoint} belongs to cluster ${newLogin.clusterId}, but this machine belongs to ${directory.clusterId}`;
      throw new QuorumError({ code: "permission_denied", message });
    });
    await directory.setClusterId(login.clusterId);
    return connect({ endpoints: [...new Set([...login.endpoints, ...endpoints])], login });
  }
}
