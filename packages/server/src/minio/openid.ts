/** `MINIO_IDENTITY_OPENID_*`: each provider becomes a role for logins. */
import type { AccessKeyInfo, QuorumFs } from "@quorumfs/client";
import { invalidArgument, type Log, minioPolicies, QuorumError } from "@quorumfs/core";
import { Secret } from "@quorumfs/service/settings";
import type { Variables } from "./variables.js";

export interface OpenIdRole {
  readonly name: string;
  readonly issuer: string;
  readonly audience: string;
  readonly clientSecret: Secret | undefined;
  readonly scopes: readonly string[];
  readonly groupsClaim: string;
  /** The policies that everybody with an account at the provider gets. */
  readonly policies: readonly string[];
}

const prefix = "IDENTITY_OPENID_";
const discoveryPath = "/.well-known/openid-configuration";
/** Roles of this name belong to the settings, and are turned off when those are gone. */
const roleName = /^minio-openid(-|$)/;

/** @throws QuorumError `invalid_argument` */
export function openIdRolesOf(variables: Variables): readonly OpenIdRole[] {
  return variables.names.flatMap((variable) => {
    const [, id] = /^IDENTITY_OPENID_CONFIG_URL(_.+|)$/.exec(variable) ?? [];
    if (id === undefined || variables.isTurnedOff(variable)) return [];
    const take = (name: string) => variables.take(prefix + name + id);
    const list = (name: string) => take(name)?.match(/[^\s,]+/g) ?? [];
    const [url = "", audience, secret] = [take("CONFIG_URL"), take("CLIENT_ID"), take("CLIENT_SECRET")];
    take("ENABLE");
    if (!url.endsWith(discoveryPath)) throw invalidArgument(`MINIO_${variable} must end with ${discoveryPath}`);
    if (audience === undefined) throw invalidArgument(`MINIO_${variable} needs MINIO_${prefix}CLIENT_ID${id}`);
    return {
      name: `minio-openid${id.toLowerCase().replace("_", "-")}`,
      issuer: url.slice(0, -discoveryPath.length),
      audience,
      clientSecret: secret === undefined ? undefined : new Secret(secret),
      scopes: list("SCOPES"),
      groupsClaim: (take("CLAIM_PREFIX") ?? "") + (take("CLAIM_NAME") ?? "policy"),
      policies: list("ROLE_POLICY"),
    };
  });
}

/** Whether the settings say anything about providers, if only that they are off. */
export function mentionsOpenId({ names }: Variables): boolean {
  return names.some((name) => name.startsWith(prefix));
}

/** What the owner has to do so that people can log in with a role. */
export function openIdNotices({ name, groupsClaim, policies }: OpenIdRole): readonly string[] {
  const mapping = `the claim ${groupsClaim} gives rights only after \`quorumfs role set ${name} --map VALUE=GROUP\``;
  return [
    `for the role ${name}, allow the redirect URI CONSOLE/login/callback at the provider`,
    ...(policies.length === 0 ? [mapping] : []),
  ];
}

/** Makes the roles match the settings, and keeps what `quorumfs role set --map` has added. */
export async function setOpenIdRoles(
  cluster: QuorumFs,
  { roles, keepsRoles }: { readonly roles: readonly OpenIdRole[]; readonly keepsRoles: boolean },
  log: Log,
): Promise<void> {
  const { keys, access } = cluster;
  const existing = (await keys.list()).filter(({ name, trust }) => trust && roleName.test(name));
  for (const key of existing.filter(({ name, enabled }) => enabled && !roles.some((role) => role.name === name))) {
    const consequence = keepsRoles ? "the role stays as it is" : "the role is disabled until it has them again";
    log.warn("server.key-not-set", {
      key: key.name,
      reason: `this machine lacks its MINIO_${prefix}*; ${consequence}`,
    });
    if (!keepsRoles) await turnOff(cluster, key);
  }
  for (const { name, policies: wanted, clientSecret, ...provider } of roles) {
    const warn = (reason: string) => log.warn("server.key-not-set", { key: name, reason });
    const known = (await access.policies()).map((policy) => policy.name);
    for (const policy of wanted.filter((one) => !known.includes(one))) {
      const builtIn = minioPolicies.get(policy);
      if (builtIn === undefined) warn(`the policy ${policy} does not exist; create it, and start again`);
      else await access.setPolicy(policy, builtIn);
    }
    const policies = wanted.filter((policy) => known.includes(policy) || minioPolicies.has(policy));
    const before = existing.find((key) => key.name === name);
    const trust = { ...before?.trust, ...provider, login: true, clientSecret: clientSecret?.reveal() };
    try {
      await (before ? keys.set(name, { trust, policies }) : keys.create(name, { trust, policies }));
      if (before?.enabled === false) {
        if (before.trust?.login) warn(`the role is disabled; \`quorumfs key enable ${name}\` lets people log in`);
        else await keys.enable(name);
      }
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      if (code !== "invalid_argument") throw thrown;
      warn(message);
      // It would go on trusting the provider of earlier settings.
      if (before?.enabled) await turnOff(cluster, before);
    }
  }
}

/**
 * Ends the role's logins and sessions, and keeps its map. That it is no longer for logins tells it from a role that an
 * operator has disabled, which no start may enable.
 */
async function turnOff({ keys }: QuorumFs, { name, trust }: AccessKeyInfo): Promise<void> {
  if (trust) await keys.set(name, { trust: { ...trust, login: false, scopes: [] } });
  await keys.disable(name);
}
