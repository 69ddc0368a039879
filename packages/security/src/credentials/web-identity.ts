/** Checks the tokens of an OpenID Connect issuer, such as a company's provider, Kubernetes or a CI system. */
import {
  type Clock,
  groupsOfClaim,
  invalidArgument,
  isLoopback,
  isRecord,
  jwtClaims,
  type Log,
  pause,
  QuorumError,
  type RoleTrust,
  trustsSubject,
} from "@quorumfs/core";
import { type PrivateFile, wallDate } from "@quorumfs/platform";
import type { JSONWebKeySet } from "jose";
import { fetchJson } from "../adapters/fetch-json.js";
import type { SessionTerms } from "./session.js";

/** A key that the issuer has withdrawn is accepted for this long. */
const freshMs = 10 * 60 * 1000;
/** While the issuer cannot be reached, its last keys serve for this long. */
const keptMs = 7 * 24 * 60 * 60 * 1000;
/** Anybody can send a token with an unknown key, and must not be able to flood the issuer through us. */
const fetchEveryMsMin = 2000;
const clockToleranceSeconds = 60;
const claimLengthMax = 255;
/** No HS256, for which the public key would be the secret. */
const algorithms = ["RS", "PS", "ES"]
  .flatMap((family) => [256, 384, 512].map((bits) => family + bits))
  .concat("EdDSA", "Ed25519");

/** What a session keeps of a token. */
export type WebIdentity = Pick<SessionTerms, "person" | "claims" | "groups">;

/** The refusal of a token that was valid once. */
export class TokenExpired extends QuorumError {}

interface FetchedKeys {
  readonly jwks: JSONWebKeySet;
  /** Wall-clock time. */
  readonly atMs: number;
}

export interface IssuerKeysOptions {
  /** Keeps the keys across restarts. */
  readonly file?: PrivateFile | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

export class TokenVerifier {
  readonly #options: IssuerKeysOptions;
  #keys: Promise<Map<string, FetchedKeys>> | undefined;
  readonly #fetches = new Map<string, { readonly atMs: number; readonly done: Promise<void> }>();

  constructor(options: IssuerKeysOptions) {
    this.#options = options;
  }

  /** @throws QuorumError `permission_denied`, also as {@link TokenExpired}; `unavailable` without the issuer's keys */
  async verify(token: string, trust: RoleTrust): Promise<WebIdentity> {
    // Loaded here, since most processes never see a token.
    const { createLocalJWKSet, errors, jwtVerify } = await import("jose");
    const { issuer, audience } = trust;
    const verifyWith = async (jwks: JSONWebKeySet) => {
      const currentDate = wallDate(this.#options.clock.wallMs());
      const { payload, protectedHeader } = await jwtVerify(token.trim(), createLocalJWKSet(jwks), {
        ...{ issuer: spellingsOf(issuer), audience, algorithms, requiredClaims: ["exp", "sub"] },
        ...{ currentDate, clockTolerance: clockToleranceSeconds },
      });
      checkPurpose(payload, protectedHeader.typ, trust);
      return payload;
    };
    try {
      if (trust.jwks) return webIdentityOf(await verifyWith(JSON.parse(trust.jwks) as JSONWebKeySet), trust);
      const claims = await verifyWith(await this.#keysOf(issuer, freshMs)).catch(async (thrown: unknown) => {
        if (thrown instanceof errors.JWKSNoMatchingKey) return verifyWith(await this.#keysOf(issuer, 0));
        throw thrown;
      });
      return webIdentityOf(claims, trust);
    } catch (cause) {
      if (cause instanceof QuorumError) throw cause;
      const refusal = { code: "permission_denied", cause } as const;
      if (cause instanceof errors.JWTExpired) throw new TokenExpired({ ...refusal, message: "the token has expired" });
      const reason = cause instanceof errors.JOSEError ? cause.message : "it cannot be read";
      throw new QuorumError({ ...refusal, message: `the token is not valid for this role: ${reason}` });
    }
  }

  async #keysOf(issuer: string, ageMsMax: number): Promise<JSONWebKeySet> {
    const { clock } = this.#options;
    const keys = await (this.#keys ??= this.#load());
    const ageMs = () => Math.abs(clock.wallMs() - (keys.get(issuer)?.atMs ?? -Infinity));
    if (ageMs() >= ageMsMax) {
      let fetch = this.#fetches.get(issuer);
      const nowMs = clock.nowMs();
      const waitMs = Math.max(0, (fetch?.atMs ?? -Infinity) + fetchEveryMsMin - nowMs);
      // A fetch that has begun may have missed a new key, and clients do not retry a refusal. So wait for the next.
      if (!fetch || waitMs === 0 || (ageMsMax === 0 && fetch.atMs <= nowMs)) {
        const done =
          waitMs === 0 ? this.#fetch(issuer, keys) : pause(clock, waitMs).then(() => this.#fetch(issuer, keys));
        this.#fetches.set(issuer, (fetch = { atMs: nowMs + waitMs, done }));
      }
      await fetch.done;
    }
    const known = keys.get(issuer);
    if (known && ageMs() < keptMs) return known.jwks;
    throw new QuorumError({ code: "unavailable", message: "the keys of the token's issuer cannot be fetched" });
  }

  async #fetch(issuer: string, keys: Map<string, FetchedKeys>): Promise<void> {
    const { file, clock, log } = this.#options;
    try {
      const metadata = await fetchJson(`${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`);
      if (!spellingsOf(issuer).includes(String(metadata["issuer"])))
        throw invalidArgument("its configuration names another issuer");
      const jwks = await fetchJson(checkIssuerUrl(String(metadata["jwks_uri"])));
      keys.set(issuer, { jwks: checkJwks(jwks), atMs: clock.wallMs() });
      await file?.write(JSON.stringify([...keys]));
    } catch (thrown) {
      log.warn("access.issuer-keys-not-fetched", { issuer, reason: QuorumError.from(thrown).message });
    }
  }

  async #load(): Promise<Map<string, FetchedKeys>> {
    try {
      return new Map(JSON.parse((await this.#options.file?.read()) ?? "[]") as [string, FetchedKeys][]);
    } catch {
      // The next fetch replaces a damaged file.
      return new Map();
    }
  }
}

/**
 * An issuer with and without a slash at its end. Both have their configuration at the same address, and that address is
 * all that MinIO's settings tell.
 */
export function spellingsOf(issuer: string): [given: string, other: string] {
  return [issuer, issuer.endsWith("/") ? issuer.slice(0, -1) : `${issuer}/`];
}

/** An issuer signs other things with the same keys, such as logouts and the tokens of other clients. */
function checkPurpose(claims: Readonly<Record<string, unknown>>, type: unknown, { audience }: RoleTrust): void {
  const refusal = (reason: string) =>
    new QuorumError({ code: "permission_denied", message: `the token is not valid for this role: ${reason}` });
  const isOfOtherType =
    typeof type === "string" && /\+|logout/i.test(type) && !/(^|\/)(at|id.?token)\+jwt$/i.test(type);
  if (isOfOtherType || "events" in claims) throw refusal("it is neither an ID token nor an access token");
  // A workload that asks for its own token, as at Google Cloud, is its own client.
  const { azp = audience, sub } = claims;
  if (azp !== audience && azp !== sub) throw refusal('its claim "azp" names another client');
}

/** @throws QuorumError `invalid_argument` unless it is HTTPS, or HTTP on this machine */
export function checkIssuerUrl(url: string): string {
  if (URL.canParse(url) && (url.startsWith("https://") || isLocalIssuer(url))) return url;
  throw invalidArgument(`the issuer's address ${JSON.stringify(url.slice(0, 200))} must begin with https://`);
}

export function isLocalIssuer(url: string): boolean {
  return new URL(url).protocol === "http:" && isLoopback(new URL(url).hostname);
}

/** @throws QuorumError `invalid_argument` */
export function checkJwks(value: unknown): JSONWebKeySet {
  const keys: unknown = isRecord(value) && value["keys"];
  if (!Array.isArray(keys) || keys.length === 0 || !keys.every(isRecord)) {
    throw invalidArgument('the issuer\'s keys must be a JWK set, as in {"keys": [...]}');
  }
  if (keys.some((key) => "d" in key || "k" in key)) throw invalidArgument("give only the issuer's public keys");
  return { keys };
}

/**
 * @param claims have been verified
 * @throws QuorumError `permission_denied` if the role does not trust the subject
 */
export function webIdentityOf(claims: Readonly<Record<string, unknown>>, trust: RoleTrust): WebIdentity {
  // With some providers, anybody can enter any address.
  const { email_verified: verified = true } = claims;
  const isEmailVerified = verified === true || verified === "true";
  const textOf = (name: string): string | undefined => {
    const value = claims[name];
    if (name === "email" && !isEmailVerified) return undefined;
    return typeof value === "string" && value.length <= claimLengthMax && /^\P{Cc}+$/u.test(value) ? value : undefined;
  };
  const subject = textOf("sub");
  if (subject === undefined || !trustsSubject(trust, subject)) {
    const message = `the role does not trust the subject ${JSON.stringify(subject ?? "")}`;
    throw new QuorumError({ code: "permission_denied", message });
  }
  const kept = jwtClaims.flatMap((name) =>
    textOf(name) === undefined ? [] : [[`jwt:${name}`, textOf(name) ?? ""] as const],
  );
  const values = [groupsClaimIn(claims, trust)].flat().filter((value) => typeof value === "string");
  return {
    person: textOf("email") ?? textOf("preferred_username") ?? subject,
    claims: { ...Object.fromEntries(kept), "jwt:iss": trust.issuer, "jwt:aud": trust.audience },
    groups: values.filter((value) => groupsOfClaim(trust, [value]).length > 0),
  };
}

/** A name with dots may be a claim of its own, or a path, as in Keycloak's `realm_access.roles`. */
export function groupsClaimIn(claims: Readonly<Record<string, unknown>>, { groupsClaim }: RoleTrust): unknown {
  return (
    claims[groupsClaim] ??
    groupsClaim.split(".").reduce<unknown>((value, name) => (isRecord(value) ? value[name] : undefined), claims)
  );
}
