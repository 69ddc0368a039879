/**
 * Logins through an identity provider. The console and the command line both leave the provider to the SuperNode, so
 * only it needs the client's secret, and they never see the provider's tokens.
 */
import {
  type AccessCredential,
  type CallContext,
  type Clock,
  denied,
  invalidArgument,
  type Log,
  type Random,
  type RoleTrust,
  type Route,
  Semaphore,
  Shares,
  strangerAt,
  unaryRoute,
} from "@quorumfs/core";
import {
  type BeginLoginRequest,
  type BeginLoginResponse,
  type ExchangeTokenRequest,
  type FinishLoginRequest,
  type FinishLoginResponse,
  IdentityServiceService,
  type SessionCredentials,
} from "@quorumfs/proto";
import {
  issueRoleSession,
  type SessionTerms,
  TokenVerifier,
  type WebIdentity,
  webIdentityOf,
} from "@quorumfs/security";
import type { AccessKeys } from "../access/access-keys.js";
import type { KnownKeys } from "../access/guard.js";
import type { Provider } from "./provider.js";
import { openTicket, sealTicket } from "./ticket.js";

/** Time to find a password and a second factor. */
const loginMsMax = 10 * 60 * 1000;
/** The default of AssumeRoleWithWebIdentity. */
const sessionMs = 60 * 60 * 1000;
/** How long a provider's configuration is used before it is fetched again. */
const providerMs = 10 * 60 * 1000;
/** Anybody can make these calls, and each may wait for a provider. */
const runningMax = 32;
const callsMax = 288;

export interface LoginOptions {
  readonly keys: AccessKeys;
  readonly knownKeys: KnownKeys;
  readonly clusterId: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

export function loginRoutes(options: LoginOptions): readonly Route[] {
  const logins = new Logins(options);
  // Apart, since a made-up token can wait for the issuer's keys, and must not hold up the renewals of people.
  const [ofPeople, ofTokens] = [newLimit(), newLimit()];
  const service = IdentityServiceService;
  return [
    unaryRoute(service.listLoginRoles, async () => ({ roles: logins.roles })),
    unaryRoute(service.beginLogin, (request, call) => ofPeople(call, () => logins.begin(request))),
    unaryRoute(service.finishLogin, (request, call) => ofPeople(call, () => logins.finish(request))),
    unaryRoute(service.exchangeToken, (request, call) =>
      ofTokens(call, async () => ({ session: await logins.exchange(request) })),
    ),
  ];
}

function newLimit() {
  const calls = new Shares(callsMax, { message: "too many logins at once; try again in a moment" });
  const running = new Semaphore({ unitsMax: runningMax });
  return <Result>({ peer, signal }: CallContext, task: () => Promise<Result>) =>
    calls.run(strangerAt(peer.replace(/:\d+$/, "")), () => running.run(task, signal));
}

class Logins {
  readonly #options: LoginOptions;
  readonly #verifier: TokenVerifier;
  /** A changed role has a new trust, and so discovers its provider anew. */
  readonly #providers = new WeakMap<RoleTrust, { readonly provider: Provider; readonly atMs: number }>();

  constructor(options: LoginOptions) {
    this.#options = options;
    this.#verifier = new TokenVerifier(options);
  }

  get roles(): string[] {
    const { keys, knownKeys, clock } = this.#options;
    const names = [...keys.state.keys.values()].flatMap(({ key }) => (key.identity?.trust?.login ? key.name : []));
    return names.filter((name) => knownKeys.directory.role(name, clock.wallMs())).sort();
  }

  async begin({ role: name, redirectUri }: BeginLoginRequest): Promise<BeginLoginResponse> {
    const { clock, random } = this.#options;
    const { role, trust } = this.#role(name);
    if (!trust.login) throw invalidArgument(`role ${name} is not for logins`);
    const provider = await this.#providerOf(role.name, trust);
    const { ticket, ...shown } = await (redirectUri === ""
      ? provider.beginOnDevice()
      : provider.beginInBrowser(redirectUri));
    const sealed = sealTicket({ ...ticket, untilMs: clock.wallMs() + loginMsMax }, role, random);
    return { userCode: "", intervalMs: 0, ...shown, ticket: sealed };
  }

  async finish(request: FinishLoginRequest): Promise<FinishLoginResponse> {
    const { knownKeys, clock, random } = this.#options;
    const opened = openTicket(request.ticket, (accessKey) => knownKeys.directory.issuer(accessKey, clock.wallMs()));
    if (!opened || ("untilMs" in opened.ticket && clock.wallMs() > opened.ticket.untilMs)) {
      throw denied("this login has expired or was revoked; log in again");
    }
    const { ticket } = opened;
    const { name } = opened.role;
    const tokens = await (await this.#providerOf(name, this.#role(name).trust)).finish(ticket, request.callbackQuery);
    if (typeof tokens === "string") return { slowDown: tokens === "slow_down" };
    // The role may have changed while the provider answered.
    const { role, trust } = this.#role(name);
    const identity = webIdentityOf(tokens.claims, trust);
    const earlier = ticket.kind === "renewal" ? ticket.first : undefined;
    const session = this.#issue(role, identity, earlier);
    const { refreshToken } = tokens;
    if (refreshToken === undefined) return { session, slowDown: false };
    const first = earlier ?? { id: session.accessKey, issuedAtMs: clock.wallMs() };
    const renewal = { kind: "renewal", refreshToken, subject: String(tokens.claims["sub"]), first } as const;
    return { session: { ...session, ticket: sealTicket(renewal, role, random) }, slowDown: false };
  }

  async exchange({ role: name, token }: ExchangeTokenRequest): Promise<SessionCredentials> {
    const { role, trust } = this.#role(name);
    return this.#issue(role, await this.#verifier.verify(token, trust), undefined);
  }

  #issue(role: AccessCredential, identity: WebIdentity, first: SessionTerms["first"]): SessionCredentials {
    const { keys, knownKeys, clusterId, clock, random, log } = this.#options;
    const wallMs = clock.wallMs();
    const terms = { ...identity, first, expiresAtMs: wallMs + sessionMs };
    const session = issueRoleSession(role, terms, { directory: knownKeys.directory, wallMs, random });
    const { person, claims } = identity;
    keys.noteUse(role.name);
    if (!first)
      log.info("session.issued", { key: role.name, session: session.accessKey, person, subject: claims?.["jwt:sub"] });
    return { ...session, person, clusterId, ticket: "" };
  }

  #role(name: string): { readonly role: AccessCredential; readonly trust: RoleTrust } {
    const role = this.#options.knownKeys.directory.role(name, this.#options.clock.wallMs());
    if (role?.identity?.trust) return { role, trust: role.identity.trust };
    throw denied(`there is no role ${JSON.stringify(name.slice(0, 80))}, or it is disabled, revoked or has expired`);
  }

  async #providerOf(role: string, trust: RoleTrust): Promise<Provider> {
    const { keys, clock } = this.#options;
    const known = this.#providers.get(trust);
    if (known && clock.nowMs() - known.atMs < providerMs) return known.provider;
    // Loaded here, since most clusters have no provider.
    const { Provider } = await import("./provider.js");
    const provider = await Provider.discover(trust, keys.get(role).key.identity?.trust?.clientSecret ?? "");
    this.#providers.set(trust, { provider, atMs: clock.nowMs() });
    return provider;
  }
}
