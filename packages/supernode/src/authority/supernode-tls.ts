import {
  authorityEnding,
  type Clock,
  type Log,
  type OwnCertificate,
  QuorumError,
  type Random,
  type TlsSource,
} from "@quorumfs/core";
import { CertificateKeeper, newCertificateKeys } from "@quorumfs/security";
import { Authority } from "./authority.js";

/** Durable storage for a cluster's certificate authority. */
export interface AuthorityFiles {
  /** The directory's path, for use in messages. */
  readonly directory: string;
  /**
   * Returns undefined if there is no authority yet. `clusterId` is undefined until a cluster has adopted the authority,
   * for example one that an operator has supplied.
   */
  read(): Promise<{ readonly own: OwnCertificate; readonly clusterId: string | undefined } | undefined>;
  write(authority: { readonly own: OwnCertificate; readonly clusterId: string }): Promise<void>;
}

export interface SuperNodeTlsOptions {
  readonly files: AuthorityFiles;
  /** DNS names and IP addresses for clients that check them, such as browsers. */
  readonly hosts: readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** The cluster's certificate authority, and the certificate that it has issued to this SuperNode. */
export class SuperNodeTls implements TlsSource {
  readonly #options: SuperNodeTlsOptions;
  readonly #listeners = new Set<() => void>();
  #keeper: CertificateKeeper | undefined;
  #opening: Promise<Authority> | undefined;

  constructor(options: SuperNodeTlsOptions) {
    this.#options = options;
  }

  get authority(): string {
    return this.#requireKeeper().authority;
  }

  get own(): OwnCertificate {
    return this.#requireKeeper().own;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Opens the existing authority, or creates one for a new cluster.
   *
   * @param clock dates the certificates that it issues
   * @throws QuorumError `invalid_argument` if the existing one belongs to another cluster
   */
  open(clusterId: string, clock = this.#options.clock): Promise<Authority> {
    return (this.#opening ??= this.#open(clusterId, clock));
  }

  /**
   * Opens the existing authority, whichever cluster it belongs to.
   *
   * @returns false if there is none, or if no cluster has adopted it yet
   */
  async openKnown(clock?: Clock): Promise<boolean> {
    const stored = await this.#options.files.read();
    if (stored?.clusterId === undefined) return false;
    await this.open(stored.clusterId, clock);
    return true;
  }

  /** Idempotent. */
  async close(): Promise<void> {
    await this.#keeper?.close();
  }

  async #open(clusterId: string, clock: Clock): Promise<Authority> {
    const { files, hosts, random, log } = this.#options;
    const own = await this.#authorityFor(clusterId);
    const authority = new Authority({ own, clusterId, clock, random });
    const renew = (publicKey: Uint8Array) => {
      const ending = authorityEnding({ expiresAtMs: authority.expiresAtMs, wallMs: clock.wallMs() });
      if (ending) log.warn("tls.authority-ending", { reason: `${ending.message}; ${ending.advice}` });
      return authority.issue({ role: "supernode", hosts, publicKey });
    };
    const { privateKey, publicKey } = newCertificateKeys();
    const certificate = { ...(await renew(publicKey)), privateKey };
    // A new certificate is issued at each start, so there is nothing to store.
    const keeper = new CertificateKeeper({ certificate, renew, store: async () => undefined, clock, random, log });
    keeper.onChange(() => {
      for (const listener of this.#listeners) listener();
    });
    keeper.start();
    this.#keeper = keeper;
    log.info("tls.authority", { directory: files.directory });
    return authority;
  }

  async #authorityFor(clusterId: string): Promise<OwnCertificate> {
    const { files, clock } = this.#options;
    const stored = await files.read();
    if (stored?.clusterId !== undefined && stored.clusterId !== clusterId) {
      const message =
        `the authority in ${files.directory} belongs to cluster ${stored.clusterId}, but this is cluster ${clusterId}; ` +
        "start the SuperNode with the data directory that belongs to it";
      throw new QuorumError({ code: "invalid_argument", message });
    }
    if (stored?.clusterId !== undefined) return stored.own;
    const { createAuthority } = await import("./adapters/certificates.js");
    const own = stored?.own ?? (await createAuthority({ clusterId, wallMs: clock.wallMs() }));
    await files.write({ own, clusterId });
    return own;
  }

  #requireKeeper(): CertificateKeeper {
    if (this.#keeper) return this.#keeper;
    throw new QuorumError({ code: "internal", message: "the SuperNode has no certificate yet" });
  }
}
