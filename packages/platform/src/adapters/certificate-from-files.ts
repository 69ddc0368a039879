import { createPrivateKey, X509Certificate } from "node:crypto";
import {
  type CancelTimer,
  type Clock,
  invalidArgument,
  type Log,
  type OwnCertificate,
  QuorumError,
  type TlsSource,
} from "@quorumfs/core";
import { decodeText } from "./decode-text.js";
import { readSmallFile } from "./small-file.js";

export interface CertificateFromFilesOptions {
  /** PEM: the certificate followed by its intermediate certificates, as in `fullchain.pem`. */
  readonly certificateFile: string;
  /** PEM, without a passphrase. */
  readonly keyFile: string;
  readonly clock: Clock;
  readonly log: Log;
}

/** An externally renewed certificate, for a port that does not request client certificates. */
export interface CertificateFromFiles extends TlsSource {
  readonly own: OwnCertificate;
  /** Stops polling the files. Idempotent. */
  close(): void;
}

/**
 * Polling is fast enough, since renewals arrive weeks before expiry. It also notices a changed symlink, which a file
 * watcher may miss.
 */
const pollEveryMs = 10_000;
/** The last part of a certificate's life. Tools that renew it do so well before. */
const warnedFraction = 1 / 10;
const warnEveryMs = 24 * 60 * 60 * 1000;

/**
 * Loads a certificate, such as a publicly trusted one, and reloads it soon after the files change.
 *
 * @throws QuorumError `invalid_argument` if a file cannot be read, or the key does not match the certificate
 */
export async function certificateFromFiles(options: CertificateFromFilesOptions): Promise<CertificateFromFiles> {
  const { certificateFile, clock, log } = options;
  const listeners = new Set<() => void>();
  let currentPair = await readPair(options);
  let lastLoggedReason = "";
  let isClosed = false;
  let cancel: CancelTimer;
  let warnedAtMs = -Infinity;
  const warnOfEnd = (): void => {
    const { validFrom, validTo } = new X509Certificate(currentPair.chain);
    const [fromMs, toMs] = [Date.parse(validFrom), Date.parse(validTo)];
    if (toMs - clock.wallMs() > (toMs - fromMs) * warnedFraction || clock.nowMs() - warnedAtMs < warnEveryMs) return;
    warnedAtMs = clock.nowMs();
    log.warn("tls.certificate-ending", { file: certificateFile, reason: `it is valid until ${validTo}; replace it` });
  };
  const poll = async (): Promise<void> => {
    warnOfEnd();
    try {
      const loadedPair = await readPair(options);
      lastLoggedReason = "";
      if (isClosed || (loadedPair.chain === currentPair.chain && loadedPair.privateKey === currentPair.privateKey))
        return;
      currentPair = loadedPair;
      for (const listener of listeners) listener();
      log.info("tls.certificate-read", { file: certificateFile });
    } catch (thrown) {
      // Perhaps only one of the files has been replaced so far. Keep serving the previous certificate.
      const reason = QuorumError.from(thrown).message;
      if (reason !== lastLoggedReason) log.warn("tls.certificate-not-read", { reason });
      lastLoggedReason = reason;
    }
  };
  const schedulePoll = (): void => {
    cancel = clock.after(pollEveryMs, () => {
      void poll().then(() => {
        if (!isClosed) schedulePoll();
      });
    });
  };
  schedulePoll();
  return {
    get own() {
      return currentPair;
    },
    // Trust only this certificate: another one from the same public CA proves nothing.
    get authority() {
      return new X509Certificate(currentPair.chain).toString();
    },
    onChange: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    close: () => {
      isClosed = true;
      cancel();
    },
  };
}

async function readPair({ certificateFile, keyFile }: CertificateFromFilesOptions): Promise<OwnCertificate> {
  const chain = await read(certificateFile);
  const privateKey = await read(keyFile);
  const certificate = parse(certificateFile, "a certificate", () => new X509Certificate(chain));
  const key = parse(keyFile, "a private key without a passphrase", () => createPrivateKey(privateKey));
  if (certificate.checkPrivateKey(key)) return { chain, privateKey };
  throw invalidArgument(`the key in ${keyFile} does not belong to the certificate in ${certificateFile}`);
}

async function read(path: string): Promise<string> {
  try {
    return decodeText(await readSmallFile(path), path);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new QuorumError({ code: "invalid_argument", message: `cannot read the certificate: ${reason}`, cause });
  }
}

function parse<Parsed>(path: string, what: string, parseContent: () => Parsed): Parsed {
  try {
    return parseContent();
  } catch (cause) {
    throw new QuorumError({ code: "invalid_argument", message: `${path} does not contain ${what} in PEM`, cause });
  }
}
