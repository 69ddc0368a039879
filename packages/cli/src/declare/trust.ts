/** The fields of a role that say whose tokens it accepts. Except for the client's secret, they are replaced together. */
import { isDeepStrictEqual } from "node:util";
import type { RoleTrust } from "@quorumfs/client";
import { checkIssuerUrl, checkJwks } from "@quorumfs/security";
import { parseJsonText, readJsonText, readTexts } from "./documents.js";
import type { Entry } from "./entry.js";

export const trustFields = ["issuer", "audience", "subjects", "jwks", "groupsClaim", "map", "login", "scopes"] as const;

type TrustFields = Partial<Record<(typeof trustFields)[number] | "clientSecret", Entry>>;

/** @throws QuorumError `invalid_argument` */
export function readTrust(entry: Entry, fields: TrustFields): RoleTrust {
  const { issuer, audience, jwks, groupsClaim, map, scopes, clientSecret } = fields;
  const login = fields.login?.flag() ?? false;
  const subjects = readTexts(fields.subjects) ?? (login ? ["*"] : []);
  if (!issuer || !audience || subjects.length === 0)
    throw entry.error("a role needs issuer and audience, and subjects or login: true");
  const forLogins = scopes ?? clientSecret;
  if (forLogins && !login) throw forLogins.error("only a role with login: true can have scopes and a clientSecret");
  if (login || !jwks) issuer.check(() => checkIssuerUrl(issuer.text()));
  if (jwks && !jwks.isMap) throw jwks.error("jwks must be a map with keys; JSON can be pasted without quotes");
  jwks?.check(() => checkJwks(jwks.value));
  return {
    issuer: issuer.text(),
    audience: audience.text(),
    subjects,
    jwks: jwks && readJsonText(jwks),
    groupsClaim: groupsClaim?.text() ?? "groups",
    groupByClaim: Object.fromEntries(map?.entries().map(([value, group]) => [value, group.text()]) ?? []),
    login,
    scopes: readTexts(scopes) ?? [],
  };
}

/** The inverse of {@link readTrust}. */
export function declaredTrust(trust: RoleTrust): Partial<Record<(typeof trustFields)[number], unknown>> {
  const { issuer, audience, subjects, jwks, groupsClaim, groupByClaim, login, scopes } = trust;
  return {
    ...{ issuer, audience, subjects },
    ...(jwks && { jwks: parseJsonText(jwks) }),
    ...(groupsClaim !== "groups" && { groupsClaim }),
    ...(Object.keys(groupByClaim).length > 0 && { map: groupByClaim }),
    ...(login && { login }),
    ...(scopes.length > 0 && { scopes }),
  };
}

export function changedTrustFields(before: RoleTrust, after: RoleTrust): string[] {
  const [a, b] = [declaredTrust(before), declaredTrust(after)];
  return trustFields.filter((field) => !isDeepStrictEqual(a[field], b[field]));
}
