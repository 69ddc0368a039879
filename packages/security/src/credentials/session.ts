/**
 * Temporary credentials. Nothing about a session is stored: its token says what it is, and its access key and secret
 * are hashes of that token under the day key of the pair that it was derived from. So whoever can check that pair can
 * check its sessions, without a SuperNode, and they end when the pair does.
 *
 * The holder of a pair can compute sessions of it without asking. That gains nothing, since they have no further
 * rights. Nobody holds the pair of a role.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import {
  type AccessCredential,
  compileStoredPolicy,
  type Directory,
  groupsOfClaim,
  type Identity,
  isUserOfMinio,
  type Policy,
  principalsOf,
  QuorumError,
  type Random,
  type RoleTrust,
  sessionRevocationName,
  trustsSubject,
} from "@quorumfs/core";
import { LRUCache } from "lru-cache";
import { dayOf, signingKeyFor } from "./day-keys.js";

/** The header with which a native caller sends its token. */
export const sessionHeader = "quorumfs-session";

/** DataNodes keep yesterday's day keys and no older ones, so it cannot be more than a day. */
export const sessionMsMax = 24 * 60 * 60 * 1000;
/** A person who is removed at the provider keeps access for this long. */
const loginSessionMs = 15 * 60 * 1000;
/** It must fit into a header, beside a long path. */
const sessionTokenLengthMax = 8192;
/** The clock of the gateway that issued a session may be ahead by as much as that of a client. */
const aheadMsMax = 15 * 60 * 1000;
const cachedMax = 10_000;
const tokenPattern = /^qfs1\.([\w-]{4,200})\.(\d{1,15})\.([\w-]+)$/;
const idLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

export interface SessionTerms {
  readonly expiresAtMs: number;
  readonly person: string;
  /** Limits the session. */
  readonly policy?: string | undefined;
  /** For a role: the claims of the token that was exchanged, by condition key. */
  readonly claims?: Readonly<Record<string, string>> | undefined;
  /** For a role: the values of the groups claim that stand for a group. */
  readonly groups?: readonly string[] | undefined;
  /** For a session that was renewed: the first one, so that revoking that also ends this. */
  readonly first?: { readonly id: string; readonly issuedAtMs: number } | undefined;
}

export interface IssuedSession {
  readonly accessKey: string;
  readonly secretKey: string;
  readonly sessionToken: string;
  readonly expiresAtMs: number;
}

/** A session, in the shape of the pair that it was derived from. */
export interface SessionCredential extends AccessCredential {
  readonly sessionToken: string;
  readonly sessionIdentity: Identity;
}

/** The session ends no later than `issuer` does. */
export function issueSession(
  issuer: AccessCredential,
  terms: SessionTerms,
  { wallMs, random }: { readonly wallMs: number; readonly random: Random },
): IssuedSession {
  const issuedAtMs = Math.floor(wallMs);
  const expiresAtMs = Math.floor(
    Math.min(terms.expiresAtMs, issuedAtMs + sessionMsMax, issuer.expiresAtMs ?? Infinity),
  );
  const content = JSON.stringify({ ...terms, expiresAtMs, nonce: encode(random.bytes(12)) });
  const sessionToken = `qfs1.${encode(issuer.accessKey)}.${issuedAtMs}.${encode(content)}`;
  const pair = pairOf(issuer, issuedAtMs, sessionToken);
  if (!pair) throw new RangeError("a session can be issued only with a secret");
  return { ...pair, sessionToken, expiresAtMs };
}

/**
 * A session for somebody whose token a role trusts.
 *
 * @throws QuorumError `permission_denied`
 */
export function issueRoleSession(
  role: AccessCredential,
  terms: SessionTerms,
  options: { readonly directory: Directory; readonly wallMs: number; readonly random: Random },
): IssuedSession {
  const { directory, wallMs } = options;
  const { person, groups = [], first } = terms;
  const trust = role.identity?.trust;
  const refusal = (reason: string) => new QuorumError({ code: "permission_denied", message: `${person} ${reason}` });
  if (!admits(role, groups)) throw refusal(`is in no group that has access through role ${role.name}`);
  if (first && isSessionRevoked(directory, role.name, { ...terms, first }))
    throw refusal("was logged out by an operator");
  const expiresAtMs = Math.min(terms.expiresAtMs, trust?.login ? wallMs + loginSessionMs : Infinity);
  const session = issueSession(role, { ...terms, expiresAtMs }, options);
  if (session.sessionToken.length > sessionTokenLengthMax) throw refusal("has more groups than fit into a session");
  return session;
}

/**
 * Even a session without rights gets what is open to any key, so an account at the provider is not enough for one.
 *
 * @param groups the values of the token's groups claim
 */
function admits({ rules, identity }: AccessCredential, groups: readonly string[]): boolean {
  if (!identity?.trust) return false;
  const { trust, groups: ownGroups, policies } = identity;
  if (rules.length + ownGroups.length + policies.length + groupsOfClaim(trust, groups).length > 0) return true;
  // A role for named subjects may have all its rights from the policies of buckets.
  return Object.keys(trust.groupByClaim).length === 0 && trust.subjects.every((pattern) => /[^*?]/.test(pattern));
}

/** Whether the role, as it is now, would still give this session. */
function stillTrusts(role: AccessCredential, trust: RoleTrust, { claims = {}, groups = [] }: SessionTerms): boolean {
  const isSameClient = claims["jwt:iss"] === trust.issuer && claims["jwt:aud"] === trust.audience;
  return isSameClient && trustsSubject(trust, claims["jwt:sub"] ?? "") && admits(role, groups);
}

function isSessionKey(accessKey: string): boolean {
  return /^ASIA[A-Z2-7]{16}$/.test(accessKey);
}

/** Whether the session itself, or its person, has been revoked. */
function isSessionRevoked(
  directory: Directory,
  role: string,
  {
    person,
    claims,
    first,
  }: Pick<SessionTerms, "person" | "claims"> & { readonly first: NonNullable<SessionTerms["first"]> },
): boolean {
  if (directory.revokedAtMs(sessionRevocationName({ session: first.id })) > 0) return true;
  return [person, claims?.["jwt:sub"]].some(
    (name) =>
      name !== undefined && directory.revokedAtMs(sessionRevocationName({ role, person: name })) >= first.issuedAtMs,
  );
}

interface Verified {
  readonly issuer: AccessCredential;
  readonly identities: Directory["identities"];
  readonly issuedAtMs: number;
  readonly terms: SessionTerms;
  readonly credential: SessionCredential;
}

/** Checks sessions, and remembers those that it has found genuine. */
export class Sessions {
  /** By access key, oldest first. */
  readonly #verified = new LRUCache<string, Verified>({ max: cachedMax });

  /** @returns undefined if the token is not genuine, or the session or its issuer is no longer valid */
  find(
    directory: Directory,
    { accessKey, sessionToken }: { readonly accessKey: string; readonly sessionToken: string },
    wallMs: number,
  ): SessionCredential | "expired" | undefined {
    const known = this.#verified.get(accessKey);
    const isCurrent =
      known?.credential.sessionToken === sessionToken &&
      known.identities === directory.identities &&
      known.issuer === directory.issuer(known.issuer.accessKey, wallMs);
    const verified = isCurrent ? known : verify(directory, accessKey, sessionToken, wallMs);
    if (!verified) return undefined;
    if (!isCurrent) this.#verified.set(accessKey, verified);
    const { issuer, issuedAtMs, terms, credential } = verified;
    const own = { id: accessKey, issuedAtMs };
    const isRevoked = [own, terms.first ?? own].some((first) =>
      isSessionRevoked(directory, issuer.name, { ...terms, first }),
    );
    if (isRevoked || issuedAtMs > wallMs + aheadMsMax) return undefined;
    return wallMs < terms.expiresAtMs ? credential : "expired";
  }
}

function verify(directory: Directory, accessKey: string, sessionToken: string, wallMs: number): Verified | undefined {
  if (sessionToken.length > sessionTokenLengthMax || !isSessionKey(accessKey)) return undefined;
  const [, issuerText = "", time, content = ""] = tokenPattern.exec(sessionToken) ?? [];
  const issuedAtMs = Number(time);
  const issuer = directory.issuer(decode(issuerText), wallMs);
  const pair = issuer && pairOf(issuer, issuedAtMs, sessionToken);
  if (!pair || !timingSafeEqual(Buffer.from(pair.accessKey), Buffer.from(accessKey))) return undefined;
  const trust = issuer.identity?.trust;
  const terms = parseTerms(decode(content), trust !== undefined);
  if (!terms || terms.expiresAtMs > issuedAtMs + sessionMsMax) return undefined;
  const { person, policy, claims, groups = [], expiresAtMs } = terms;
  if (trust && !stillTrusts(issuer, trust, terms)) return undefined;
  const identity = directory.identityOf(issuer, trust && groupsOfClaim(trust, groups));
  const limits = policy === undefined ? [] : [sessionPolicyOf(policy, identity)];
  const session = { id: terms.first?.id ?? accessKey, person, claims };
  const sessionIdentity = { ...identity, limits: [...(identity.limits ?? []), ...limits], session };
  const credential = { ...issuer, ...pair, dayKeys: undefined, expiresAtMs, sessionToken, sessionIdentity };
  return { issuer, identities: directory.identities, issuedAtMs, terms, credential };
}

/** It means what the user's own policies mean. MinIO's root user has none, but any cluster may have a key `root`. */
function sessionPolicyOf(text: string, user: Identity): Policy {
  const meaning = isUserOfMinio(user) ? "minio" : principalsOf(user)[0] === "user/root" ? "capped" : undefined;
  return compileStoredPolicy(text, { title: "the session's policy", meaning });
}

/** A user can write the terms of its own sessions, so nothing in them is believed that could add a right. */
function parseTerms(text: string, isOfRole: boolean): SessionTerms | undefined {
  try {
    const terms = JSON.parse(text) as SessionTerms;
    if (isOfRole) return terms;
    const { expiresAtMs, person, policy } = terms;
    const isValid = Number.isSafeInteger(expiresAtMs) && typeof person === "string" && isSessionName(person);
    return isValid && (policy === undefined || typeof policy === "string")
      ? { expiresAtMs, person, policy }
      : undefined;
  } catch {
    return undefined;
  }
}

/** AWS's rule for RoleSessionName. */
export function isSessionName(name: string): boolean {
  return /^[\w+=,.@-]{1,64}$/.test(name);
}

function pairOf(issuer: AccessCredential, issuedAtMs: number, token: string) {
  // A Date ends in the year 275760.
  const dayKey = issuedAtMs < 1e14 ? signingKeyFor(issuer, dayOf(issuedAtMs)) : undefined;
  if (!dayKey) return undefined;
  // With the pair's time in the hash, a key that is deleted and created again does not bring its sessions back.
  const hash = (purpose: string): Buffer =>
    createHmac("sha256", dayKey).update(`quorumfs-session\n${purpose}\n${issuer.createdAtMs}\n${token}`).digest();
  const id = Array.from(hash("id").subarray(0, 16), (byte) => idLetters.charAt(byte % idLetters.length)).join("");
  return { accessKey: `ASIA${id}`, secretKey: hash("secret").subarray(0, 20).toString("hex") };
}

function encode(content: string | Uint8Array): string {
  return Buffer.from(content).toString("base64url");
}

function decode(text: string): string {
  return Buffer.from(text, "base64url").toString();
}
