import { isDeepStrictEqual } from "node:util";
import { type Clock, type Log, noop, QuorumError, type Random } from "@quorumfs/core";
import { AccessServiceService } from "@quorumfs/proto";
import { validityOf } from "../adapters/validity.js";
import { CertificateKeeper, type StoredCertificate } from "./certificate-keeper.js";
import { enrol, type EnrolOptions, knownAuthority, renewCertificate, withSuperNode } from "./enrol.js";
import { checkHosts } from "./hosts.js";
import { parseJoin, readJoinToken } from "./join-token.js";
import { certificateNameIn, fingerprintOf, hasAuthorityKeyIdentifier } from "./key-pair.js";

/** Enough to find the leader and ask it, on busy machines. A SuperNode that hangs delays a start by as much. */
const lockOutTimeoutMs = 10_000;

/** Durable, private storage for a node's certificate. */
export interface CertificateFiles {
  /** The directory's path, for use in messages. */
  readonly directory: string;
  read(): Promise<StoredCertificate | undefined>;
  write(certificate: StoredCertificate): Promise<void>;
}

export interface NodeCertificateOptions extends Omit<EnrolOptions, "join"> {
  readonly files: CertificateFiles;
  /** `TOKEN@HOST:PORT`. Needed only once, but an old token left in a unit file does no harm. */
  readonly join: string | undefined;
  /** The current HOST:PORT addresses of the SuperNodes, for renewals. */
  readonly superNodes: () => readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/**
 * Loads the certificate of a DataNode or gateway, or enrols with the join token to get the first one. If the node's
 * hosts have changed, it gets a new certificate before it serves; while no SuperNode answers, it serves with the old
 * one and keeps retrying.
 *
 * @returns undefined if the node has neither a certificate nor a token, and so uses plaintext
 * @throws QuorumError as {@link enrol}; `permission_denied` if the certificate has expired
 */
export async function nodeCertificate(options: NodeCertificateOptions): Promise<CertificateKeeper | undefined> {
  const { files, join, superNodes, hosts, place, networkFor, clock, random, log } = options;
  const storedCertificate = await files.read();
  const isUsable = storedCertificate !== undefined && clock.wallMs() < validityOf(storedCertificate.chain).toMs;
  let certificate = storedCertificate;
  if (join !== undefined && !(isUsable && isForSameCluster(join, storedCertificate))) {
    certificate = { ...(await enrol({ ...options, join })), hosts };
    await files.write(certificate);
  } else if (storedCertificate && !isUsable) {
    const message = `the certificate in ${files.directory} has expired; start once with --join and a token from \`quorumfs token\`, or correct this machine's clock`;
    throw new QuorumError({ code: "permission_denied", message });
  }
  if (!certificate) return undefined;
  checkHosts(hosts);
  const isOutdated = (stored: StoredCertificate): boolean =>
    !isDeepStrictEqual(new Set(stored.hosts), new Set(hosts)) || !hasAuthorityKeyIdentifier(stored.chain);
  const keeper: CertificateKeeper = new CertificateKeeper({
    certificate,
    renew: async (publicKey) => {
      const address = superNodes().join(",");
      const issued = await renewCertificate({ address, network: networkFor(keeper), hosts, place, publicKey });
      return { ...issued, hosts };
    },
    isOutdated,
    store: (renewed) => files.write(renewed),
    clock,
    random,
    log,
  });
  if (join !== undefined && certificate === storedCertificate && options.kind === "gateway")
    await keeper.seekReplacement((stored, signal) => replaceIfLockedOut(stored, { ...options, join, signal }));
  if (isOutdated(keeper.own) || clock.wallMs() < validityOf(keeper.own.chain).fromMs) {
    await keeper.renew().catch((thrown: unknown) => {
      log.warn("tls.certificate-outdated", { wanted: hosts.join(","), reason: QuorumError.from(thrown).message });
    });
  }
  keeper.start();
  return keeper;
}

/**
 * A gateway that starts once without its data directory gets a new key, and the cluster disables the old one. When the
 * directory is back, its certificate is worthless. With a valid token, it then takes its place back.
 *
 * @returns undefined if it keeps its certificate
 * @throws QuorumError if no leader has answered
 */
async function replaceIfLockedOut(
  stored: StoredCertificate,
  options: NodeCertificateOptions & { readonly join: string; readonly signal: AbortSignal },
): Promise<StoredCertificate | undefined> {
  const { join, hosts, networkFor, signal, clock, log } = options;
  const { token, address } = parseJoin(join);
  if (clock.wallMs() >= readJoinToken(token).expiresAtMs) return undefined;
  const refusal = await withSuperNode(
    { address, network: networkFor(knownAuthority(stored.authority, stored)) },
    (channel) => channel.unary(AccessServiceService.listGateways, {}, { timeoutMs: lockOutTimeoutMs, signal }),
  ).then(noop, requireAnswer);
  if (refusal?.code !== "permission_denied" || refusal.details.clockDiffers) return undefined;
  try {
    const displacedId = certificateNameIn(stored.chain)?.id ?? "";
    return { ...(await enrol({ ...options, displacedId })), hosts };
  } catch (thrown) {
    log.error("tls.locked-out", { reason: `${refusal.message}; ${requireAnswer(thrown).message}` });
    return undefined;
  }
}

function requireAnswer(thrown: unknown): QuorumError {
  const error = QuorumError.from(thrown);
  if (error.code === "unavailable" || error.code === "unknown_outcome") throw error;
  return error;
}

function isForSameCluster(join: string, { authority }: StoredCertificate): boolean {
  return fingerprintOf(authority).equals(readJoinToken(parseJoin(join).token).fingerprint);
}
