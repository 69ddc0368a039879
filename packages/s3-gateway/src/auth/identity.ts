/** Who has signed a request: a key, a session, or nobody. */
import type { IncomingMessage } from "node:http";
import {
  type AccessCredential,
  type AccessRule,
  anonymousName,
  type Directory,
  type Identity as Rights,
  loopbackOnlyText,
} from "@quorumfs/core";
import { type SessionCredential, Sessions } from "@quorumfs/security";
import { isDirectFromLoopback } from "@quorumfs/service/http";
import { S3Error } from "../s3-error.js";

/** The current access keys; implemented by `AccessKeys` in core. */
export interface Credentials {
  /** @returns undefined if the key is not currently valid for signing */
  find(accessKey: string, wallMs: number): AccessCredential | undefined;
  /** @returns undefined unless the key would be valid if it were enabled */
  findDisabled?(accessKey: string, wallMs: number): AccessCredential | undefined;
  readonly anonymousRules: readonly AccessRule[];
  /** Without it, keys have only their rules, and there are no sessions. */
  readonly directory?: Directory | undefined;
  /** Grows with every change of the keys. */
  readonly revision?: number | undefined;
}

/** The caller, and what it may do. */
export interface Identity extends Rights {
  /** The access key's name, or `anonymous`. */
  readonly name: string;
  /** The access key id that signed the request; undefined for an anonymous caller. */
  readonly accessKey: string | undefined;
  readonly sessionToken?: string | undefined;
  readonly loopbackOnly?: boolean | undefined;
}

const sessionsOf = new WeakMap<Credentials, Sessions>();

/** Also finds the session of this token. A stored key with a token, which may be left in an environment, ignores it. */
export function withSession(credentials: Credentials, sessionToken: string | undefined): Credentials {
  const { directory, anonymousRules } = credentials;
  if (!sessionToken || !directory) return credentials;
  const sessions = sessionsOf.get(credentials) ?? new Sessions();
  sessionsOf.set(credentials, sessions);
  const find = (accessKey: string, wallMs: number): AccessCredential | undefined => {
    const found = credentials.find(accessKey, wallMs) ?? sessions.find(directory, { accessKey, sessionToken }, wallMs);
    if (found === "expired") throw new S3Error("ExpiredToken", "The provided token has expired.");
    return found;
  };
  return { find, anonymousRules, directory };
}

/** @throws S3Error `AccessDenied` if the signer's pair works only on loopback, and the request comes from elsewhere */
export function requireReach({ loopbackOnly }: Pick<Identity, "loopbackOnly">, request: IncomingMessage): void {
  if (loopbackOnly && !isDirectFromLoopback(request))
    throw new S3Error("AccessDenied", `Access denied: ${loopbackOnlyText}.`);
}

export function identityOf(credential: AccessCredential | SessionCredential, { directory }: Credentials): Identity {
  const { name, accessKey, loopbackOnly } = credential;
  const isSession = "sessionIdentity" in credential;
  const rights = isSession ? credential.sessionIdentity : directory?.identityOf(credential);
  const sessionToken = isSession ? credential.sessionToken : undefined;
  return { rules: credential.rules, ...rights, kind: "key", name, accessKey, sessionToken, loopbackOnly };
}

export function anonymousIdentity({ anonymousRules }: Credentials): Identity {
  return { kind: "anonymous", name: anonymousName, accessKey: undefined, rules: anonymousRules };
}

/** The same caller with its current rights. @returns undefined if its key or its session is no longer valid */
export function currentIdentity(
  { accessKey, sessionToken }: Identity,
  credentials: Credentials,
  wallMs: number,
): Identity | undefined {
  if (accessKey === undefined) return anonymousIdentity(credentials);
  const credential = withSession(credentials, sessionToken).find(accessKey, wallMs);
  return credential && identityOf(credential, credentials);
}
