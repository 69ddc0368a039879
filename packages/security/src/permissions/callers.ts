import {
  type AccessCredential,
  type AccessRule,
  type CallContext,
  type CertificateName,
  certificateTickMs,
  type Clock,
  denied,
  type Directory,
  type Identity,
  ipAddressIn,
  isLoopbackAddress,
  localPeer,
  loopbackOnlyText,
  type KeyPair,
  noPolicy,
  type Origin,
  claimsMax,
  claimsPrefix,
  plaintextSuffix,
  type Policy,
  type Principal,
  type ProvedCaller,
  QuorumError,
  type Surroundings,
} from "@quorumfs/core";
import { accessHeader, checkAccess } from "../credentials/access-proof.js";
import { refusalByTime } from "../credentials/clock-skew.js";
import { hasSecret } from "../credentials/day-keys.js";
import { type SessionCredential, sessionHeader, Sessions } from "../credentials/session.js";

/**
 * With this header, a program that acts for somebody else names that caller's address. Requests must then be allowed
 * from both addresses, so the header can only take rights away, and nobody needs to be trusted with it.
 */
export const forwardedForHeader = "quorumfs-forwarded-for";

/** Looks up access keys; see `AccessKeys` in core. */
export interface KeyLookup {
  /** False until this node has received the access keys. */
  readonly isKnown: boolean;
  find(accessKey: string): AccessCredential | undefined;
  /** The key that a certificate names; undefined if it is invalid, or was revoked after the certificate was issued. */
  named(name: string, issuedAtMs: number): AccessCredential | undefined;
  readonly anonymousRules: readonly AccessRule[];
  /** Without it, keys have only their rules, and there are no sessions. */
  readonly directory?: Directory | undefined;
}

export interface CallersOptions {
  /** Undefined until this node has joined a cluster. */
  readonly clusterId: () => string | undefined;
  /** `off`: callers are not authenticated. `optional`: a caller without TLS may do everything. */
  readonly tlsMode: () => "off" | "optional" | "required";
  /** This server, as callers know it from its certificate: `datanode/ID`, or `supernode`. */
  readonly server: () => string;
  /** The node id of the member with this certificate id; undefined if there is none. */
  readonly nodeOf: (certificateId: string) => number | undefined;
  readonly keys: KeyLookup;
  /** Default: no bucket has a policy. */
  readonly buckets?: Pick<Surroundings, "bucketPolicy" | "hasPublicBucket">;
  /** Admits DataNodes and gateways whose certificates are not valid yet, so that they can renew them. */
  readonly admitsPostdated?: boolean;
  /** Likewise admits those whose certificates have expired after this time. */
  readonly admitsExpiredAfterMs?: () => number;
  readonly clock: Pick<Clock, "wallMs" | "isInDoubt">;
}

/** Each gateway has its own access key, whose secret is never revealed. Disabling that key locks the gateway out. */
export function gatewayKeyName(certificateId: string): string {
  return `gateway-${certificateId}`;
}

/** @throws QuorumError `permission_denied` if the pair works only on loopback, and the call comes from elsewhere */
export function requireReach({ loopbackOnly }: AccessCredential, origins: readonly Origin[]): void {
  const isNear = ({ isLocal, address, claimedAddresses = [] }: Origin): boolean =>
    (isLocal === true || isLoopbackAddress(address)) && claimedAddresses.length === 0;
  if (loopbackOnly && !origins.every(isNear)) throw denied(loopbackOnlyText);
}

/** A caller that may do everything, because the cluster does not require TLS and so cannot demand credentials. */
const trusted: Principal = { kind: "trusted" };

/** Authenticates callers. */
export class Callers {
  readonly #options: CallersOptions;
  readonly #sessions = new Sessions();

  constructor(options: CallersOptions) {
    this.#options = options;
  }

  /**
   * Verifies the caller's credentials.
   *
   * @returns a function that gives the caller's current identity. Call it again when keys change while a stream is
   *   open; it throws `permission_denied` once the credentials are no longer valid.
   * @throws QuorumError `permission_denied` if the credentials are invalid
   */
  identify(call: CallContext): () => Principal {
    const { proved, identity } = call;
    // `proved` is what TLS has verified, and is undefined over plaintext. `identity` holds the caller's own headers.
    if (!proved) return () => this.#withoutTls();
    const { name, issuedAtMs } = proved.fault === undefined ? proved : this.#despiteFault(proved);
    if (name) return () => this.#fromCertificate(name, issuedAtMs, call);
    const access = identity.get(accessHeader);
    if (access !== undefined) return this.#fromAccessKey(access, call);
    return () => this.#withoutKey(call);
  }

  /** For a caller that can only send the secret itself. @returns undefined if the pair is wrong or no longer valid */
  identifyBySecret({ accessKey, secretKey }: KeyPair, origin: Origin): Principal | undefined {
    const credential = this.#options.keys.find(accessKey);
    return credential && hasSecret(credential, secretKey) ? this.#principalOf(credential, [origin]) : undefined;
  }

  /** Finds a key, or else a session if the caller has sent a token. */
  #find(
    accessKey: string,
    sessionToken: string | undefined,
  ): AccessCredential | SessionCredential | "expired" | undefined {
    const { keys, clock } = this.#options;
    const credential = keys.find(accessKey);
    if (credential || sessionToken === undefined || !keys.directory) return credential;
    return this.#sessions.find(keys.directory, { accessKey, sessionToken }, clock.wallMs());
  }

  #principalOf(credential: AccessCredential | SessionCredential, origins: readonly Origin[]): Principal {
    requireReach(credential, origins);
    const { name, rules } = credential;
    const identity: Partial<Identity> | undefined =
      "sessionIdentity" in credential
        ? credential.sessionIdentity
        : this.#options.keys.directory?.identityOf(credential);
    return { rules, ...identity, kind: "key", name, surroundings: this.#surroundingsOf(origins) };
  }

  #surroundingsOf(origins: readonly Origin[]): Surroundings {
    const { buckets, clock } = this.#options;
    return {
      origins,
      wallMs: () => clock.wallMs(),
      bucketPolicy: (bucket): Policy => buckets?.bucketPolicy(bucket) ?? noPolicy,
      hasPublicBucket: () => buckets?.hasPublicBucket() ?? false,
    };
  }

  /** TLS judges dates by the machine's clock. The cluster's time overrules its refusal. */
  #despiteFault({ fault, untimely }: ProvedCaller): ProvedCaller {
    const { clock, admitsPostdated = false, admitsExpiredAfterMs } = this.#options;
    const message = `the caller is refused: ${fault}`;
    if (!untimely) throw denied(message);
    const { name, fromMs, toMs } = untimely;
    const isNode = name?.role === "datanode" || name?.role === "gateway";
    const wallMs = clock.wallMs();
    const mayBeEarly = isNode && admitsPostdated;
    const mayBeLate = isNode && admitsExpiredAfterMs !== undefined && toMs > admitsExpiredAfterMs();
    if ((wallMs < toMs || mayBeLate) && (wallMs >= fromMs || mayBeEarly)) return untimely;
    throw refusalByTime(message, clock);
  }

  #withoutTls(): Principal {
    if (this.#options.tlsMode() !== "required") return trusted;
    throw denied(
      "this cluster accepts only TLS; clients log in with `quorumfs login`, and nodes join with `--join` and a token",
    );
  }

  #withoutKey(call: CallContext): Principal {
    const { tlsMode, keys } = this.#options;
    if (tlsMode() !== "required") return trusted;
    this.#requireKeys();
    return { kind: "anonymous", rules: keys.anonymousRules, surroundings: this.#surroundingsOf(originsOf(call)) };
  }

  #fromCertificate(name: CertificateName, issuedAtMs: number, call: CallContext): Principal {
    const { clusterId, keys, nodeOf } = this.#options;
    const ownClusterId = clusterId();
    if (ownClusterId !== undefined && name.clusterId !== ownClusterId) {
      throw denied(`this is cluster ${ownClusterId}, but the caller's certificate is for cluster ${name.clusterId}`);
    }
    const { id: certificateId } = name;
    switch (name.role) {
      case "supernode":
        return { kind: "supernode", certificateId };
      case "gateway":
        this.#requireKeys();
        if (keys.named(gatewayKeyName(certificateId), issuedAtMs)) return { kind: "gateway", certificateId };
        throw denied(`this gateway was locked out: access key ${gatewayKeyName(certificateId)} is disabled or revoked`);
      case "datanode": {
        const node = nodeOf(certificateId);
        const claimedNode = call.identity.get("quorumfs-node");
        // A member may have a new certificate that is not known here yet. A request to renew a certificate claims no
        // node id.
        if (node === undefined || claimedNode === undefined || claimedNode === String(node)) {
          return { kind: "datanode", node, certificateId };
        }
        // A node that missed the response to its first Join does not know its id yet, and has a new node's rights.
        if (claimedNode === "0") return { kind: "datanode", node: undefined, certificateId };
        throw denied(
          `the caller claims to be node ${claimedNode.slice(0, 20)}, but has the certificate of node ${node}`,
        );
      }
      case "client": {
        this.#requireKeys();
        const credential = keys.named(certificateId, issuedAtMs);
        const isOlderThanKey = issuedAtMs + certificateTickMs <= (credential?.keyCreatedAtMs ?? 0);
        if (credential && !isOlderThanKey) return this.#principalOf(credential, originsOf(call));
        throw denied(`the certificate for access key ${certificateId} was revoked, or the key is disabled or deleted`);
      }
    }
  }

  /** @throws QuorumError `unavailable`, so that a caller with a valid key retries or tries another node */
  #requireKeys(): void {
    if (this.#options.keys.isKnown) return;
    throw new QuorumError({ code: "unavailable", message: "this node has not received the cluster's access keys yet" });
  }

  #fromAccessKey(text: string, call: CallContext): () => Principal {
    const { server, clock } = this.#options;
    this.#requireKeys();
    const sessionToken = call.identity.get(sessionHeader);
    const find = (accessKey: string): AccessCredential | undefined => {
      const found = this.#find(accessKey, sessionToken);
      if (found === "expired") throw denied("the session has expired; log in again");
      return found;
    };
    const { accessKey, name: keyName } = checkAccess(text, {
      find,
      server: server(),
      wallMs: clock.wallMs(),
      isInDoubt: clock.isInDoubt,
    });
    // The proof is verified only once per stream, because it expires after a few minutes.
    return () => {
      const credential = this.#find(accessKey, sessionToken);
      // Not a refusal, so that a client which has renewed its session repeats its calls with the new one.
      if (credential === "expired") throw new QuorumError({ code: "unavailable", message: "the session has expired" });
      if (credential) return this.#principalOf(credential, originsOf(call));
      if (sessionToken !== undefined) throw denied(`the session of ${keyName} was revoked`);
      throw denied(`access key ${keyName} was disabled, revoked or replaced, or has expired`);
    };
  }
}

export function originsOf({ peer, identity }: CallContext): Origin[] {
  const originAt = (text: string): Origin => ({
    address: ipAddressIn(text),
    claimedAddresses: text.replace(plaintextSuffix, "").split(claimsPrefix)[1]?.split(",", claimsMax),
    isEncrypted: !text.endsWith(plaintextSuffix),
  });
  const forwardedFor = identity.get(forwardedForHeader);
  const own = peer === localPeer ? { ...originAt(""), isLocal: true } : originAt(peer.slice(0, peer.lastIndexOf(":")));
  return forwardedFor === undefined ? [own] : [own, originAt(forwardedFor)];
}
