/** The conversation with an OpenID Connect provider: the code flow with PKCE, the device flow, and renewals. */
import { invalidArgument, isRecord, noop, QuorumError, refused, type RoleTrust } from "@quorumfs/core";
import { fetchFromIssuer, groupsClaimIn, isLocalIssuer, reasonOf, spellingsOf } from "@quorumfs/security";
import * as oidc from "openid-client";
import type { Ticket } from "./ticket.js";

/** A login makes up to three calls, within the caller's timeout. */
const timeoutSeconds = 5;
const usualScopes = ["profile", "email", "groups", "offline_access"];
const deviceGrant = "urn:ietf:params:oauth:grant-type:device_code";

type TokenResponse = oidc.TokenEndpointResponse & oidc.TokenEndpointResponseHelpers;
type Begun<Kind extends Ticket["kind"]> = Omit<Extract<Ticket, { kind: Kind }>, "untilMs">;

export interface Tokens {
  readonly claims: Readonly<Record<string, unknown>>;
  readonly refreshToken: string | undefined;
}

/** All methods throw QuorumError: `permission_denied` if the provider refuses, `unavailable` if it does not answer. */
export class Provider {
  readonly #config: oidc.Configuration;
  readonly #trust: RoleTrust;
  readonly #secret: ClientSecret;

  private constructor(config: oidc.Configuration, trust: RoleTrust, secret: ClientSecret) {
    this.#config = config;
    this.#trust = trust;
    this.#secret = secret;
  }

  static discover(trust: RoleTrust, clientSecret: string): Promise<Provider> {
    const [issuer, otherSpelling] = spellingsOf(trust.issuer);
    const secret = new ClientSecret(clientSecret);
    const discoverAt = (url: string) =>
      oidc.discovery(new URL(url), trust.audience, {}, secret.authenticate, {
        execute: isLocalIssuer(issuer) ? [oidc.allowInsecureRequests] : [],
        timeout: timeoutSeconds,
        [oidc.customFetch]: fetchFromProvider,
      });
    return translated(async () => {
      const config = await discoverAt(issuer).catch((thrown: unknown) => {
        const isOtherIssuer =
          thrown instanceof oidc.ClientError && thrown.code === "OAUTH_JSON_ATTRIBUTE_COMPARISON_FAILED";
        if (isOtherIssuer) return discoverAt(otherSpelling);
        throw thrown;
      });
      return new Provider(config, trust, secret);
    });
  }

  async beginInBrowser(redirectUri: string): Promise<{ readonly url: string; readonly ticket: Begun<"browser"> }> {
    if (!URL.canParse(redirectUri)) throw invalidArgument("the address to return to is not a URL");
    const [verifier, state, nonce] = [oidc.randomPKCECodeVerifier(), oidc.randomState(), oidc.randomNonce()];
    const url = oidc.buildAuthorizationUrl(this.#config, {
      redirect_uri: redirectUri,
      scope: this.#scope,
      code_challenge: await oidc.calculatePKCECodeChallenge(verifier),
      code_challenge_method: "S256",
      state,
      nonce,
      ...this.#offlineParameters,
    });
    return { url: url.href, ticket: { kind: "browser", redirectUri, verifier, state, nonce } };
  }

  async beginOnDevice(): Promise<{ url: string; userCode: string; intervalMs: number; ticket: Begun<"device"> }> {
    if (!this.#config.serverMetadata().device_authorization_endpoint) {
      throw refused("the identity provider does not offer the device flow, which a login in the terminal needs");
    }
    const answer = await translated(() =>
      this.#secret.use(() => oidc.initiateDeviceAuthorization(this.#config, { scope: this.#scope })),
    );
    return {
      url: answer.verification_uri_complete ?? answer.verification_uri,
      userCode: answer.user_code,
      intervalMs: (answer.interval ?? 5) * 1000,
      ticket: { kind: "device", deviceCode: answer.device_code },
    };
  }

  /** @returns the provider's word for it, if the person has not finished the device flow */
  finish(ticket: Ticket, callbackQuery: string): Promise<Tokens | "authorization_pending" | "slow_down"> {
    return translated(async () => {
      try {
        const tokens = await this.#secret.use(() => this.#grant(ticket, callbackQuery));
        const renewal = ticket.kind === "renewal" ? ticket : undefined;
        const claims = await this.#claimsOf(tokens, renewal?.subject);
        return { claims, refreshToken: tokens.refresh_token ?? renewal?.refreshToken };
      } catch (thrown) {
        const word = thrown instanceof oidc.ResponseBodyError && thrown.error;
        if (word === "authorization_pending" || word === "slow_down") return word;
        throw thrown;
      }
    });
  }

  #grant(ticket: Ticket, callbackQuery: string): Promise<TokenResponse> {
    switch (ticket.kind) {
      case "browser": {
        const url = new URL(ticket.redirectUri);
        url.search = callbackQuery;
        const checks = { pkceCodeVerifier: ticket.verifier, expectedState: ticket.state, expectedNonce: ticket.nonce };
        return oidc.authorizationCodeGrant(this.#config, url, checks);
      }
      case "device":
        return oidc.genericGrantRequest(this.#config, deviceGrant, { device_code: ticket.deviceCode });
      case "renewal":
        return oidc.refreshTokenGrant(this.#config, ticket.refreshToken);
    }
  }

  /** Many providers tell groups and names only at their userinfo endpoint, and a renewal need not bring an ID token. */
  async #claimsOf(tokens: TokenResponse, knownSubject: string | undefined) {
    const claims = tokens.claims();
    const subject = knownSubject ?? claims?.sub;
    if (subject === undefined || (claims && claims.sub !== subject))
      throw refusal("it has sent no ID token for this person");
    const lacksGroups =
      Object.keys(this.#trust.groupByClaim).length > 0 && !(claims && groupsClaimIn(claims, this.#trust));
    const isComplete = claims && !lacksGroups && (claims["email"] ?? claims["preferred_username"]);
    if (claims && (isComplete || !this.#config.serverMetadata().userinfo_endpoint)) return claims;
    return { ...(await oidc.fetchUserInfo(this.#config, tokens.access_token, subject)), ...claims };
  }

  /** Google lacks the scope `offline_access`, and has a parameter instead. Other providers ignore that. */
  get #offlineParameters(): Readonly<Record<string, string>> {
    const { issuer, scopes_supported: scopes } = this.#config.serverMetadata();
    if (scopes?.includes("offline_access")) return {};
    // It gives a refresh token only when it has just asked for consent.
    return { access_type: "offline", ...(issuer === "https://accounts.google.com" && { prompt: "consent" }) };
  }

  get #scope(): string {
    const { scopes } = this.#trust;
    const supported = this.#config.serverMetadata().scopes_supported ?? usualScopes.slice(0, 2);
    return [
      ...new Set(["openid", ...(scopes.length > 0 ? scopes : usualScopes.filter((one) => supported.includes(one)))]),
    ].join(" ");
  }
}

/**
 * Sends the client's secret in a header or in the body. Providers list both ways, and yet may take only one: Google
 * cannot read the header as the standard encodes it, and others insist on the way that the client was registered with.
 */
class ClientSecret {
  readonly #text: string;
  #usesSecondWay = false;

  /** @param text empty for a public client */
  constructor(text: string) {
    this.#text = text;
  }

  readonly authenticate: oidc.ClientAuth = (server, ...request) => {
    if (this.#text === "") return oidc.None()(server, ...request);
    const listed = server.token_endpoint_auth_methods_supported?.find((way) =>
      /^client_secret_(basic|post)$/.test(way),
    );
    const isInBody = (listed === "client_secret_post") !== this.#usesSecondWay;
    (isInBody ? oidc.ClientSecretPost : oidc.ClientSecretBasic)(this.#text)(server, ...request);
  };

  /** Tries the other way if the provider refuses the client. Such a refusal uses up no code or token. */
  async use<Result>(call: () => Promise<Result>): Promise<Result> {
    const usedSecondWay = this.#usesSecondWay;
    try {
      return await call();
    } catch (thrown) {
      const isClientRefused =
        thrown instanceof oidc.WWWAuthenticateChallengeError ||
        (thrown instanceof oidc.ResponseBodyError && (thrown.status === 401 || thrown.error === "invalid_client"));
      if (!isClientRefused || this.#text === "") throw thrown;
      this.#usesSecondWay = !usedSecondWay;
      return call();
    }
  }
}

/** Google's device flow has `verification_url` where the standard has `verification_uri`. */
const fetchFromProvider: oidc.CustomFetch = async (url, options) => {
  const response = await fetchFromIssuer(url, options as RequestInit);
  if (options.method !== "POST" || !response.ok) return response;
  const answer: unknown = await response.clone().json().catch(noop);
  if (!isRecord(answer) || !("verification_url" in answer)) return response;
  return Response.json({ verification_uri: answer["verification_url"], ...answer });
};

async function translated<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (cause) {
    if (cause instanceof QuorumError) throw cause;
    if (
      cause instanceof oidc.AuthorizationResponseError ||
      (cause instanceof oidc.ResponseBodyError && cause.status < 500 && cause.status !== 429)
    ) {
      throw refusal(cause.error_description ?? cause.error, cause);
    }
    const isOutage = ["OAUTH_TIMEOUT", "OAUTH_RESPONSE_IS_NOT_CONFORM", "OAUTH_RESPONSE_IS_NOT_JSON"];
    const isInvalid = cause instanceof oidc.ClientError && !isOutage.includes(cause.code ?? "");
    if (isInvalid || cause instanceof oidc.WWWAuthenticateChallengeError) throw refusal(reasonOf(cause), cause);
    throw new QuorumError({
      code: "unavailable",
      message: `the identity provider does not answer: ${reasonOf(cause)}`,
      cause,
    });
  }
}

function refusal(reason: string, cause?: unknown): QuorumError {
  return new QuorumError({
    code: "permission_denied",
    message: `the login at the identity provider has failed: ${reason.slice(0, 300)}`,
    cause,
  });
}
