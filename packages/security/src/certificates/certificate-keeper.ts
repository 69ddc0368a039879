import {
  BackOff,
  type Clock,
  type Log,
  pause,
  QuorumError,
  type Random,
  type TlsSource,
  watchForStep,
} from "@quorumfs/core";
import { validityOf } from "../adapters/validity.js";
import { certificateNameIn, newCertificateKeys } from "./key-pair.js";

/** What a certificate authority issues. */
export interface IssuedCertificate {
  /** PEM: the certificate followed by its issuers. */
  readonly chain: string;
  /** PEM: the authority to trust. */
  readonly authority: string;
}

/** Everything that a process needs for TLS. */
export interface StoredCertificate extends IssuedCertificate {
  readonly privateKey: string;
  /** The hosts named in the certificate request. A stored certificate without them is renewed. */
  readonly hosts?: readonly string[] | undefined;
}

export interface CertificateKeeperOptions {
  readonly certificate: StoredCertificate;
  /** Requests a replacement certificate from the authority. */
  readonly renew: (publicKey: Uint8Array) => Promise<IssuedCertificate>;
  /** Whether a certificate must be replaced at once, however long it is still valid. Default: never. */
  readonly isOutdated?: (certificate: StoredCertificate) => boolean;
  /** Stores a new certificate durably. */
  readonly store: (certificate: StoredCertificate) => Promise<void>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/**
 * The fraction of its lifetime after which a certificate is renewed. It is renewed this early because the issuer may be
 * down for days.
 */
const renewAtFraction = 2 / 3;
const checkEveryMs = 60 * 60 * 1000;
const replacementBackOff = { firstMs: 1000, longestMs: 10_000 };
const retryBackOff = { firstMs: 10_000, longestMs: checkEveryMs };

/** Holds a process's certificate and renews it before it expires. */
export class CertificateKeeper implements TlsSource {
  readonly #options: CertificateKeeperOptions;
  readonly #listeners = new Set<() => void>();
  readonly #closing = new AbortController();
  #certificate: StoredCertificate;
  #replacementLoop: Promise<void> | undefined;
  #renewalLoop: Promise<void> | undefined;

  constructor(options: CertificateKeeperOptions) {
    this.#options = options;
    this.#certificate = options.certificate;
  }

  get authority(): string {
    return this.#certificate.authority;
  }

  get own(): StoredCertificate {
    return this.#certificate;
  }

  /** The id in the certificate; empty, like `clusterId`, if it is not a cluster certificate. */
  get id(): string {
    return certificateNameIn(this.#certificate.chain)?.id ?? "";
  }

  get clusterId(): string {
    return certificateNameIn(this.#certificate.chain)?.clusterId ?? "";
  }

  get expiresAtMs(): number {
    return validityOf(this.#certificate.chain).toMs;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Starts automatic renewal. */
  start(): void {
    this.#renewalLoop ??= this.#run();
  }

  /** Renews the certificate now. */
  async renew(): Promise<void> {
    const { renew, log } = this.#options;
    const { privateKey, publicKey } = newCertificateKeys();
    await this.#install({ ...(await renew(publicKey)), privateKey });
    log.info("tls.certificate-renewed", { expiresAtMs: this.expiresAtMs });
  }

  /**
   * Installs the certificate that `ask` returns, if any. Resolves after the first attempt; if `ask` fails, further ones
   * follow in the background.
   */
  async seekReplacement(
    ask: (current: StoredCertificate, signal: AbortSignal) => Promise<StoredCertificate | undefined>,
  ): Promise<void> {
    const { clock, random, log } = this.#options;
    const { signal } = this.#closing;
    const onNotStored = (thrown: unknown): void =>
      log.error("tls.locked-out", {
        reason: `the new certificate was not stored: ${QuorumError.from(thrown).message}`,
      });
    const attempt = async (): Promise<boolean> => {
      try {
        const replacement = await ask(this.#certificate, signal);
        // Asking again would enroll another key each time.
        if (replacement) await this.#install(replacement).catch(onNotStored);
        return true;
      } catch (thrown) {
        log.info("tls.certificate-not-checked", { reason: QuorumError.from(thrown).message });
        return false;
      }
    };
    const repeat = async (): Promise<void> => {
      const backOff = new BackOff(replacementBackOff, random);
      do await pause(clock, backOff.nextMs(), signal);
      while (!signal.aborted && !(await attempt()));
    };
    if (!(await attempt())) this.#replacementLoop = repeat();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([this.#renewalLoop, this.#replacementLoop]);
  }

  async #install(certificate: StoredCertificate): Promise<void> {
    await this.#options.store(certificate);
    this.#certificate = certificate;
    for (const listener of this.#listeners) listener();
  }

  async #run(): Promise<void> {
    const { isOutdated, clock, random, log } = this.#options;
    const { signal } = this.#closing;
    const backOff = new BackOff(retryBackOff, random);
    while (!signal.aborted) {
      const wait = watchForStep(clock);
      if (!this.#isRenewalDue() && isOutdated?.(this.#certificate) !== true) {
        await wait(checkEveryMs, signal);
        continue;
      }
      try {
        await this.renew();
        backOff.reset();
        // The new certificate may be due too, if the authority is about to expire.
        await wait(checkEveryMs, signal);
      } catch (thrown) {
        const { expiresAtMs } = this;
        log.warn("tls.certificate-not-renewed", { reason: QuorumError.from(thrown).message, expiresAtMs });
        await wait(backOff.nextMs(), signal);
      }
    }
  }

  /** A certificate that is not valid yet was issued while a clock was ahead. */
  #isRenewalDue(): boolean {
    const wallMs = this.#options.clock.wallMs();
    const { fromMs, toMs } = validityOf(this.#certificate.chain);
    return wallMs < fromMs || wallMs >= fromMs + (toMs - fromMs) * renewAtFraction;
  }
}
