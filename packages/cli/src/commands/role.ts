import type { AccessKeyInfo, RoleTrust, RoleTrustOptions } from "@quorumfs/client";
import { invalidArgument, withWrittenAllow } from "@quorumfs/core";
import { fingerprintOf } from "@quorumfs/security";
import type { InferredOptionTypes } from "yargs";
import { readSecret } from "../adapters/read-text.js";
import { command, group } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { findNamed } from "../find-named.js";
import { documentOf, grantOptions, grantsOf, listOf, splitPair } from "../options/grant-options.js";
import { noteUnconfirmed, printAccessChange } from "../output/access-change.js";
import { factBlock, keyFacts } from "../output/access-text.js";

const text = { type: "string", requiresArg: true } as const;

const trustOptions = {
  issuer: { ...text, describe: "URL of the provider, as in the claim iss of its tokens" },
  audience: { ...text, describe: "What the claim aud must contain; for --login, the client's id at the provider" },
  subject: {
    ...text,
    array: true,
    describe: "Pattern with * and ? for the claim sub; repeatable; with --login, default: *",
  },
  jwks: { ...text, describe: "File with the issuer's public keys, or none: fetch them from the issuer" },
  "groups-claim": { ...text, describe: "The claim that lists a person's groups", defaultDescription: "groups" },
  map: { ...text, array: true, describe: "The group for a value of that claim, as VALUE=GROUP, or none; repeatable" },
  login: {
    type: "boolean",
    describe: "People can log in with this role, in the console and with quorumfs login --sso",
  },
  "client-secret-file": { ...text, describe: "For --login: file with the client's secret, - for standard input" },
  scope: { ...text, array: true, describe: "For --login: a scope to ask for, or none for the usual ones; repeatable" },
} as const;

/** What the flags do not name stays as it was `before`. */
async function trustOf(
  values: InferredOptionTypes<typeof trustOptions>,
  before: RoleTrust | undefined,
  { terminal }: Context,
): Promise<RoleTrustOptions> {
  const { issuer = before?.issuer, audience = before?.audience, subject: subjects = before?.subjects } = values;
  const { login = before?.login ?? false, "client-secret-file": secretFile } = values;
  if (issuer === undefined || audience === undefined) throw invalidArgument("a role needs --issuer and --audience");
  if (!subjects && !login) throw invalidArgument("a role needs --subject, or --login for people");
  // A value can contain an equals sign, as LDAP's names do. The name of a group cannot.
  const pairs = listOf(values.map)?.map((pair) => splitPair(pair, { at: "last", usage: "--map as VALUE=GROUP" }));
  const jwks = (await documentOf(values.jwks, terminal)) ?? before?.jwks;
  return {
    ...{ issuer, audience, login, jwks },
    ...(subjects && { subjects }),
    groupsClaim: values["groups-claim"] ?? before?.groupsClaim ?? "",
    groupByClaim: pairs ? Object.fromEntries(pairs) : (before?.groupByClaim ?? {}),
    scopes: listOf(values.scope) ?? (login && before ? before.scopes : []),
    clientSecret: secretFile === undefined ? undefined : await readSecret(secretFile, terminal),
  };
}

const create = command({
  names: ["create"],
  operands: "<name>",
  shape: "NAME --issuer URL --audience AUDIENCE --subject PATTERN...",
  describe: "Create a role, which gives sessions to those who have a token of a provider",
  details: "A role is an access key without a secret. Disable, revoke and rotate it with quorumfs key.",
  options: { ...trustOptions, ...grantOptions },
  examples: [
    [
      "$0 role create sso --issuer https://id.example.com --audience quorumfs --login --map employees=staff",
      "People log in with the company's accounts",
    ],
    [
      "$0 role create app --issuer https://kubernetes.default.svc --jwks keys.json --audience quorumfs --subject 'system:serviceaccount:prod:*' --allow all:app",
      "For the pods of a namespace",
    ],
  ],
  async run({ operands: [name = ""], values }, context) {
    const change = { ...(await grantsOf(values, context.terminal)), trust: await trustOf(values, undefined, context) };
    const { keys } = await context.cluster();
    const {
      accessKey: _,
      secretKey: _none,
      ...key
    } = await keys.create(name, { ...operationOptions(context), ...change });
    await print(key, context);
  },
});

const set = command({
  names: ["set"],
  operands: "<name>",
  shape: "NAME",
  completes: ["role"],
  describe: "Change whom a role trusts, or its rights",
  details: "A repeatable flag replaces all earlier values. What you do not name stays as it is.",
  options: { ...trustOptions, ...grantOptions },
  canBeSilent: true,
  examples: [["$0 role set sso --map employees=staff --map ops=operators", "Replaces the mapping"]],
  async run({ operands: [name = ""], values }, context) {
    const { trust: before } = findNamed(await listRoles(context), "role", name);
    const change = { ...(await grantsOf(values, context.terminal)), trust: await trustOf(values, before, context) };
    const { keys } = await context.cluster();
    await print(await keys.set(name, { ...operationOptions(context), ...change }), context);
    await noteUnconfirmed(context);
  },
});

const list = command({
  names: ["list", "ls"],
  operands: "",
  shape: "",
  describe: "List the roles, and the command with which people log in",
  options: {},
  examples: [["$0 role list", "All roles"]],
  async run(_input, context) {
    const roles = await Promise.all((await listRoles(context)).map((key) => withUsage(key, context)));
    await context.printer.list(roles, () => roles.map(roleBlock).join("\n\n") || "no roles");
  },
});

const remove = command({
  names: ["delete", "rm"],
  operands: "<name>",
  shape: "NAME",
  completes: ["role"],
  describe: "Delete a role, which ends its sessions",
  options: {},
  canBeSilent: true,
  examples: [["$0 role delete app", "Cannot be undone; key disable can"]],
  async run({ operands: [name = ""] }, context) {
    findNamed(await listRoles(context), "role", name);
    await (await context.cluster()).keys.delete(name, operationOptions(context));
    await printAccessChange(context, { name, deleted: true }, `role ${name} deleted`);
  },
});

async function listRoles(context: Context): Promise<AccessKeyInfo[]> {
  const { keys } = await context.cluster();
  return (await keys.list(operationOptions(context))).filter(({ trust }) => trust);
}

/** Adds what others need to use the role. The fingerprint is that of the authority which this user trusts already. */
async function withUsage(key: AccessKeyInfo, context: Context) {
  const { config } = context;
  const authority = (await context.loginOf(config))?.authority;
  const fingerprint = authority && fingerprintOf(authority).toString("hex");
  const loginCommand = `quorumfs login ${config.endpoints.join(",")} --sso --role ${key.name} --fingerprint ${fingerprint}`;
  return {
    ...withWrittenAllow(key),
    arn: `arn:aws:iam:::role/${key.name}`,
    fingerprint,
    redirectUri: key.trust?.login ? "https://CONSOLE/login/callback" : undefined,
    loginCommand: key.trust?.login && fingerprint ? loginCommand : undefined,
  };
}

function roleBlock(role: Awaited<ReturnType<typeof withUsage>>): string {
  const { issuer, audience, subjects, jwks, groupsClaim, groupByClaim = {}, scopes } = role.trust ?? {};
  return factBlock(role.enabled ? role.name : `${role.name} (disabled)`, [
    ["ARN", role.arn],
    ["issuer", jwks ? `${issuer} (with fixed keys)` : issuer],
    ["audience", audience],
    ["subject", subjects],
    ["scope", scopes],
    ["maps", Object.entries(groupByClaim).map(([value, name]) => `${value} in claim ${groupsClaim} to group ${name}`)],
    ...keyFacts(role),
    ["redirect URI", role.redirectUri],
    role.loginCommand ? ["log in with", role.loginCommand] : ["fingerprint", role.fingerprint],
  ]);
}

async function print(key: AccessKeyInfo, context: Context): Promise<void> {
  const shown = await withUsage(key, context);
  await context.printer.one(shown, roleBlock(shown));
  if (shown.redirectUri)
    context.printer.note("Register the redirect URI at the provider, with the console's HOST:PORT for CONSOLE.");
}

export const role = group({
  name: "role",
  describe: "Manage roles, for single sign-on and for the tokens of Kubernetes and CI systems",
  commands: [create, set, list, remove],
});
