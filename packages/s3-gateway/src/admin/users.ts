/** The calls of `mc admin user` and `mc admin accesskey`. MinIO's clients know a key by its access key alone. */
import type { AccessKeyInfo } from "@quorumfs/client";
import { fromMinioPolicy, newKeyPair, parseIsoTime, toMinioPolicy } from "@quorumfs/core";
import { isoTime } from "@quorumfs/platform";
import type { Answer } from "../http/answer.js";
import {
  type AdminCall,
  type AdminOperation,
  type Fields,
  invalid,
  isEnabled,
  jsonAnswer,
  obstacleError,
} from "./admin-call.js";

export const userOperations: Readonly<Record<string, AdminOperation>> = {
  async "PUT add-user"(call) {
    const fields = await call.sealedJson();
    const user = { secretKey: fields.text("secretKey"), enabled: isEnabled(fields.text("status") ?? "enabled") };
    return call.change({ task: "add-user", name: call.parameter("accessKey"), ...user });
  },
  "DELETE remove-user": (call) => call.change({ task: "remove-user", name: call.parameter("accessKey") }),
  "PUT set-user-status": (call) =>
    call.change({
      task: "enable-user",
      name: call.parameter("accessKey"),
      enabled: isEnabled(call.parameter("status")),
    }),
  async "GET user-info"(call) {
    const { keys } = await call.ask({ task: "get-user", name: call.parameter("accessKey") });
    return jsonAnswer(keys.map(userJson)[0]);
  },
  async "GET list-users"(call) {
    const { keys } = await call.ask({ task: "list-users" });
    return call.sealedAnswer(Object.fromEntries(keys.map((user) => [accessKeyOf(user), userJson(user)])));
  },

  "PUT add-service-account": addAccount,
  async "POST update-service-account"(call) {
    const fields = await call.sealedJson();
    const status = fields.text("newStatus");
    const change = {
      secretKey: fields.text("newSecretKey"),
      enabled: status === undefined ? undefined : isEnabled(status),
      policy: limitIn(fields, "newPolicy"),
      label: fields.text("newName"),
      description: fields.text("newDescription"),
      expiresAtMs: expiryIn(fields, "newExpiration"),
    };
    return call.change({ task: "update-account", name: call.parameter("accessKey"), ...change }, 204);
  },
  "DELETE delete-service-account": (call) =>
    call.change({ task: "remove-account", name: call.parameter("accessKey") }, 204),
  "GET info-service-account": (call) => describeAccount(call, {}),
  "GET info-access-key": (call) =>
    describeAccount(call, {
      AccessKey: call.parameter("accessKey"),
      userType: "Service Account",
      userProvider: "builtin",
    }),
  async "GET list-service-accounts"(call) {
    const { keys } = await call.ask({ task: "list-accounts", names: call.parameters("user").filter(Boolean) });
    return call.sealedAnswer({ accounts: byOwner(keys).flatMap(([, accounts]) => accounts) });
  },
  async "GET list-access-keys-bulk"(call) {
    const task = call.parameter("all") === "true" ? "list-all-accounts" : "list-accounts";
    const { keys } = await call.ask({ task, names: call.parameters("users") });
    const listType = call.parameter("listType");
    // Sessions are not stored, so there are none to list. A list of one kind leaves out the users who have none.
    const entries = byOwner(keys)
      .filter(([, accounts]) => listType !== "sts-only" && (listType !== "svcacc-only" || accounts.length > 0))
      .map(([user, accounts]) => {
        const serviceAccounts = listType === "users-only" || accounts.length === 0 ? null : accounts;
        return [user, { serviceAccounts, stsKeys: null }];
      });
    return call.sealedAnswer(Object.fromEntries(entries));
  },
};

export function accessKeyOf({ pairs, name }: AccessKeyInfo): string {
  return pairs[0]?.accessKey ?? name;
}

function userJson({ policies, enabled, groups, createdAt }: AccessKeyInfo): object {
  const status = enabled ? "enabled" : "disabled";
  return { policyName: policies?.join(","), status, memberOf: groups, updatedAt: createdAt };
}

function accountJson(account: AccessKeyInfo, owner: AccessKeyInfo) {
  return {
    parentUser: accessKeyOf(owner),
    accountStatus: account.enabled ? "on" : "off",
    impliedPolicy: account.limit === undefined,
    name: account.label,
    description: account.description,
    expiration: account.expiresAt,
  };
}

/** Each user's access key, with its service accounts. */
function byOwner(keys: readonly AccessKeyInfo[]): [string, object[]][] {
  const owners = new Map(
    keys.flatMap((key) => (key.parent ? [] : [[key.name, { key, accounts: Array.of<object>() }]])),
  );
  for (const account of keys) {
    const owner = owners.get(account.parent ?? "");
    const expiration = account.expiresAt ?? isoTime(0);
    owner?.accounts.push({ ...accountJson(account, owner.key), accessKey: accessKeyOf(account), expiration });
  }
  return [...owners.values()].map(({ key, accounts }) => [accessKeyOf(key), accounts]);
}

async function addAccount(call: AdminCall): Promise<Answer> {
  const fields = await call.sealedJson();
  const generated = newKeyPair(call.context.random);
  const accessKey = fields.text("accessKey") ?? generated.accessKey;
  const secretKey = fields.text("secretKey") ?? generated.secretKey;
  const expiresAtMs = expiryIn(fields, "expiration") ?? 0;
  await call.ask({
    task: "add-account",
    name: accessKey,
    secretKey,
    parent: fields.text("targetUser"),
    policy: limitIn(fields, "policy"),
    label: fields.text("name"),
    description: fields.text("description") ?? fields.text("comment"),
    expiresAtMs,
  });
  return call.sealedAnswer({ credentials: { accessKey, secretKey, expiration: isoTime(expiresAtMs) } });
}

async function describeAccount(call: AdminCall, more: object): Promise<Answer> {
  const { keys, policies } = await call.ask({ task: "get-account", name: call.parameter("accessKey") });
  const [account, owner] = keys;
  if (!account || !owner) throw obstacleError("no-account");
  const inherited = {
    Version: "2012-10-17",
    Statement: policies.flatMap(({ policy }) => toMinioPolicy(policy).Statement),
  };
  const policy = JSON.stringify(account.limit === undefined ? inherited : toMinioPolicy(account.limit));
  return call.sealedAnswer({ ...accountJson(account, owner), policy, ...more });
}

/** A document with nothing in it stands for no limit. */
function limitIn(fields: Fields, name: string): string | undefined {
  const document = fields.value(name);
  if (document === undefined) return undefined;
  const isBlank =
    typeof document === "object" &&
    Object.values(document ?? {})
      .flat()
      .every((value) => !value);
  return isBlank ? "" : fromMinioPolicy(JSON.stringify(document));
}

/** The start of 1970, or of the year 1, stands for never. */
function expiryIn(fields: Fields, name: string): number | undefined {
  const text = fields.text(name);
  if (text === undefined) return undefined;
  const atMs = text.startsWith("0001-") ? 0 : parseIsoTime(text);
  if (atMs === undefined || !(atMs >= 0)) throw invalid(name, "a time in the future");
  return atMs;
}
