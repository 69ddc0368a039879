import { createPublicKey } from "node:crypto";
import {
  type CallContext,
  type CertificateName,
  type CertificateRole,
  certificateTickMs,
  type Clock,
  describePrincipal,
  expiryTimeMs,
  invalidArgument,
  notAllowed,
  pause,
  type Principal,
  QuorumError,
  type Route,
  unaryRoute,
} from "@quorumfs/core";
import {
  type CreateJoinTokenRequest,
  type CreateJoinTokenResponse,
  type IssueCertificateRequest,
  type IssueCertificateResponse,
  type IssueClientCertificateRequest,
  type IssueClientCertificateResponse,
  NodeKind,
  type ProveAuthorityRequest,
  type ProveAuthorityResponse,
  type ShareAuthorityRequest,
  type ShareAuthorityResponse,
  TrustServiceService,
} from "@quorumfs/proto";
import { answerProof, checkHosts, gatewayKeyName, originsOf, readJoinToken, requireReach } from "@quorumfs/security";
import type { AccessKeys } from "../access/access-keys.js";
import type { GatewayKeys } from "../access/gateway-keys.js";
import type { KnownKeys } from "../access/guard.js";
import { makerOf, requireTokenMaker, serverMade } from "../access/makers.js";
import { tokenEpochOf } from "../access/revocation.js";
import type { Notice } from "../events/event-log.js";
import { type Authority, nodeCertificateDays } from "./authority.js";
import type { TlsSetting } from "./tls-setting.js";

const hourMs = 60 * 60 * 1000;
const dayMs = 24 * hourMs;
const tokenMsMax = 7 * dayMs;
const clientDaysDefault = 365;
const placeCharsMax = 500;

type NodeName = Pick<CertificateName, "role" | "id">;

export interface TrustServiceOptions {
  /** Undefined if the cluster has no TLS. */
  readonly authority: Authority | undefined;
  readonly tlsMode: TlsSetting;
  readonly clusterId: string;
  readonly keys: KnownKeys;
  readonly storedKeys: AccessKeys;
  readonly gateways: GatewayKeys;
  readonly notice: Notice;
  readonly clock: Clock;
}

/** The routes of TrustService. */
export function trustRoutes(options: TrustServiceOptions): readonly Route[] {
  const service = new TrustService(options);
  const { issueCertificate, createJoinToken, issueClientCertificate, proveAuthority, shareAuthority } =
    TrustServiceService;
  return [
    unaryRoute(issueCertificate, (request, call) => service.issueCertificate(request, call)),
    unaryRoute(createJoinToken, (request, call) => service.createJoinToken(request, call)),
    unaryRoute(issueClientCertificate, (request, call) => service.issueClientCertificate(request, call)),
    unaryRoute(proveAuthority, (request, call) => service.proveAuthority(request, call)),
    unaryRoute(shareAuthority, (request, call) => service.shareAuthority(request, call)),
  ];
}

class TrustService {
  readonly #options: TrustServiceOptions;

  constructor(options: TrustServiceOptions) {
    this.#options = options;
  }

  async issueCertificate(request: IssueCertificateRequest, call: CallContext): Promise<IssueCertificateResponse> {
    const authority = this.#authority();
    const isNew = request.joinToken !== "";
    const name = isNew ? this.#nameByToken(request, call) : nameOf(call.principal);
    const subject = { hosts: checkHosts(request.hosts), publicKey: checkPublicKey(request.publicKey) };
    const { gateways, storedKeys, clock } = this.#options;
    const wallMs = clock.wallMs();
    // If the old certificate is not valid yet, it may be this clock that is wrong. The new one is valid either way.
    const days = Math.max(nodeCertificateDays, Math.ceil(((call.proved?.untimely?.toMs ?? 0) - wallMs) / dayMs));
    if (name.role === "gateway") {
      const from = call.peer.replace(/:\d+$/, "");
      // `place` is the gateway's machine and port; a new gateway at the same place replaces the old one. The caller's
      // address is added because machines that were cloned from one image may have the same host name.
      const place = request.place ? `${request.place.slice(0, placeCharsMax)} from ${from}` : "";
      const record = { place, certificateExpiresAtMs: wallMs + days * dayMs };
      const by = `a gateway at ${from} with a join token`;
      if (request.displacedId !== undefined) gateways.requireDisplaced(request.displacedId, place);
      if (isNew) {
        await gateways.add(name.id, record, { by, wallMs: expiryTimeMs(clock) });
      } else {
        await gateways.recordRenewal(name.id, record);
      }
    }
    if (isNew) {
      const server =
        name.role === "gateway" ? storedKeys.get(gatewayKeyName(name.id)).key : serverMade("datanode", name.id);
      await storedKeys.issued.noteServer(server, readJoinToken(request.joinToken));
      // A revocation that has come meanwhile has not found the link.
      authority.checkJoinToken(request.joinToken, this.#epoch);
    }
    return authority.issue({ ...name, ...subject, days });
  }

  /** The role and id for a new node's certificate. `proved` is undefined on a plaintext connection. */
  #nameByToken({ joinToken, kind, publicKey }: IssueCertificateRequest, { proved }: CallContext): NodeName {
    if (!proved) throw invalidArgument("a join token must only be sent over TLS");
    const authority = this.#authority();
    authority.checkJoinToken(joinToken, this.#epoch);
    this.#requireMaker(joinToken);
    return { role: roleOf(kind), id: authority.idFor(publicKey) };
  }

  async createJoinToken(request: CreateJoinTokenRequest, call: CallContext): Promise<CreateJoinTokenResponse> {
    const { validMs, superNode } = request;
    if (validMs > tokenMsMax) throw invalidArgument("a join token can be valid for at most 7 days");
    const token = this.#authority().joinToken(validMs === 0 ? hourMs : validMs, {
      kind: superNode ? "supernode" : "node",
      epoch: this.#epoch,
    });
    await this.#options.storedKeys.issued.noteToken(token, makerOf(call.principal));
    const by = describePrincipal(call.principal);
    const nodeKinds = superNode ? "SuperNodes" : "DataNodes and gateways";
    this.#options.notice("token.created", `a join token for ${nodeKinds} was created by ${by}`, {
      fields: { by, expires_at_ms: token.expiresAtMs },
    });
    return token;
  }

  async shareAuthority(
    { joinToken }: ShareAuthorityRequest,
    { proved, principal, peer }: CallContext,
  ): Promise<ShareAuthorityResponse> {
    if (joinToken === "") throw notAllowed(principal, "to join as a SuperNode without a token");
    const { clusterId, tlsMode } = this.#options;
    if (!proved) throw invalidArgument("a join token must only be sent over TLS");
    // The token is checked twice, since a revocation that comes between has not found the link.
    const share = () => this.#authority().share(joinToken, this.#epoch);
    share();
    this.#requireMaker(joinToken);
    await this.#options.storedKeys.issued.noteServer(
      serverMade("supernode", peer.replace(/:\d+$/, "")),
      readJoinToken(joinToken),
    );
    return { ...share(), clusterId, tlsMode };
  }

  async issueClientCertificate(
    request: IssueClientCertificateRequest,
    call: CallContext,
  ): Promise<IssueClientCertificateResponse> {
    const { keys, notice, clock } = this.#options;
    const { name, validMs } = request;
    const authority = this.#authority();
    if (!keys.has(name)) {
      const message = `there is no access key ${JSON.stringify(name.slice(0, 80))}; a certificate gets its rights from the key of the same name`;
      throw new QuorumError({ code: "not_found", message });
    }
    if (keys.directory.role(name, clock.wallMs())) throw invalidArgument(`${name} is a role, which has only sessions`);
    const publicKey = checkPublicKey(request.publicKey);
    const days = validMs === 0 ? clientDaysDefault : validMs / dayMs;
    // A certificate's second decides whether it is older than its key, or than a revocation. So it must not share that
    // second with an earlier revocation, nor with a later key of the same name.
    const nextTick = () => pause(clock, certificateTickMs - (clock.wallMs() % certificateTickMs) + 1, call.signal);
    if (!keys.named(name, clock.wallMs() - certificateTickMs)) await nextTick();
    const issued = await authority.issue({ role: "client", id: name, hosts: [], publicKey, days });
    await this.#options.storedKeys.issued.noteCertificate(name, makerOf(call.principal));
    await nextTick();
    const by = describePrincipal(call.principal);
    notice("key.certified", `access key ${name} was given a certificate by ${by}`, { fields: { key: name, by } });
    return { ...issued, expiresAtMs: clock.wallMs() + days * dayMs };
  }

  async proveAuthority(request: ProveAuthorityRequest, call: CallContext): Promise<ProveAuthorityResponse> {
    const { clusterId, keys, storedKeys, clock } = this.#options;
    const { fingerprint } = this.#authority();
    // A new SuperNode listens before it has stored the operator's key.
    if (storedKeys.list().length === 0)
      throw new QuorumError({ code: "unavailable", message: "the SuperNode is still founding its cluster" });
    return answerProof(request, {
      find: (accessKey) => keys.find(accessKey) ?? keys.findSession(accessKey, request.sessionToken),
      admit: (credential) => requireReach(credential, originsOf(call)),
      fingerprint,
      clusterId,
      wallMs: clock.wallMs(),
    });
  }

  #requireMaker(joinToken: string): void {
    const { storedKeys, clock } = this.#options;
    requireTokenMaker(storedKeys.state, readJoinToken(joinToken), clock.wallMs());
  }

  get #epoch(): string {
    return tokenEpochOf(this.#options.storedKeys.state);
  }

  #authority(): Authority {
    const { authority } = this.#options;
    if (authority) return authority;
    const message = "this cluster has no TLS; start its SuperNode with --tls optional or --tls required";
    throw new QuorumError({ code: "precondition_failed", message });
  }
}

/** A renewed certificate keeps its name. */
function nameOf(principal: Principal | undefined): NodeName {
  // `node` is undefined if the certificate belongs to no member of the cluster.
  const isNode = principal?.kind === "gateway" || (principal?.kind === "datanode" && principal.node !== undefined);
  if (isNode) return { role: principal.kind, id: principal.certificateId };
  throw notAllowed(principal, "to get a certificate; a new node needs a join token");
}

function roleOf(kind: NodeKind): CertificateRole {
  if (kind === NodeKind.NODE_KIND_DATANODE) return "datanode";
  if (kind === NodeKind.NODE_KIND_GATEWAY) return "gateway";
  throw invalidArgument("the kind of node is missing or unknown");
}

function checkPublicKey(der: Uint8Array): Uint8Array {
  try {
    const key = createPublicKey({ key: Buffer.from(der), type: "spki", format: "der" });
    if (key.asymmetricKeyDetails?.namedCurve === "prime256v1") return der;
  } catch {
    // Reported below.
  }
  throw invalidArgument("the public key must use the curve P-256");
}
