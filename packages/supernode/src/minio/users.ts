/** The tasks of `mc admin user` and `mc admin accesskey`. */
import { type AdminAction, type AdminTask, invalidArgument, newKeyPair, parseGroup } from "@quorumfs/core";
import { type AccessKey, CreateAccessKeyRequest, KeyIdentityChange, SetAccessKeyRequest } from "@quorumfs/proto";
import {
  type AdminCall,
  findDocument,
  findKey,
  findUser,
  freeName,
  isOperator,
  isOwner,
  isUser,
  keysWhere,
  type Outcome,
  requireAdmin,
  requireMaySwitch,
  requireMayTakeOver,
  type Task,
} from "./admin-call.js";
import { requireRoom, requireRoomForAccount } from "./room.js";

/** How many service accounts a user can give itself. The room for keys is shared by the whole cluster. */
const ownAccountsMax = 100;

export const userTasks = {
  "add-user": addUser,
  async "reset-user"(call) {
    const { keys, request, by } = call;
    const user = findUser(call, request.name);
    requireMayManage(call, "admin:RemoveServiceAccount", user);
    // The password goes first, so that the old one cannot make a further account.
    const outcome = user ? await addUser(call) : "no-user";
    for (const name of keys.state.accountsOf((parent) => parent === user?.name)) await keys.delete(name, by);
    return outcome;
  },
  async "remove-user"(call) {
    requireAdmin(call, "admin:DeleteUser");
    const user = findUser(call, call.request.name);
    if (!user) return "no-user";
    if (user.name === call.caller.name) throw invalidArgument("a user cannot remove itself");
    await call.keys.delete(user.name, call.by);
    return {};
  },
  async "enable-user"(call) {
    const { name, enabled = true } = call.request;
    requireMaySwitch(call, "User");
    const user = findUser(call, name);
    if (!user) return "no-user";
    if (user.name === call.caller.name) throw invalidArgument("a user cannot change its own status");
    await call.keys.setEnabled({ name: user.name, enabled }, call.by);
    return {};
  },
  "get-user"(call) {
    const user = findUser(call, call.request.name);
    requireAdmin(call, "admin:GetUser", user);
    return user ? { keys: [user] } : "no-user";
  },
  "list-users"(call) {
    requireAdmin(call, "admin:ListUsers");
    return { keys: keysWhere(call, isUser) };
  },

  "add-account": addAccount,
  "update-account": (call) =>
    withAccount(call, "admin:UpdateServiceAccount", async (account, owner) => {
      requireRoomForAccount(call, owner, account);
      const { name } = account;
      const { secretKey, policy: limit, enabled, expiresAtMs, label, description } = call.request;
      const pair = secretKey ? { accessKey: call.request.name, secretKey } : {};
      const change = SetAccessKeyRequest.fromPartial({ name, ...pair, expiresAtMs, identity: { limit } });
      await call.keys.set({ ...change, label, description }, call.by, call.caller.name);
      if (enabled !== undefined) await call.keys.setEnabled({ name, enabled }, call.by);
      return {};
    }),
  "remove-account": (call) =>
    withAccount(call, "admin:RemoveServiceAccount", async ({ name }) => {
      await call.keys.delete(name, call.by);
      return {};
    }),
  "get-account": (call) =>
    withAccount(call, "admin:ListServiceAccounts", (account, owner) => {
      const groups = (owner.identity?.groups ?? []).flatMap((name) => findDocument(call, "group", name) ?? []);
      const inherited = groups.map(({ text }) => parseGroup(text)).flatMap((one) => (one.disabled ? [] : one.policies));
      const policies = [...new Set([...(owner.identity?.policies ?? []), ...inherited])];
      return {
        keys: [account, owner],
        documents: policies.flatMap((name) => findDocument(call, "policy", name) ?? []),
      };
    }),
  "list-accounts"(call) {
    const { names } = call.request;
    const owners = names.length > 0 ? names.map((name) => findOwner(call, name)) : [findOwner(call, undefined)];
    for (const owner of owners) requireAdmin(call, "admin:ListServiceAccounts", owner);
    return withTheirAccounts(
      call,
      owners.flatMap((owner) => owner ?? []),
    );
  },
  "list-all-accounts"(call) {
    requireAdmin(call, "admin:ListUsers");
    requireAdmin(call, "admin:ListServiceAccounts");
    const parents = new Set(
      keysWhere(call, ({ identity }) => Boolean(identity?.parent)).map((key) => key.identity?.parent),
    );
    const isShown = (key: AccessKey) => isUser(key) || key.name === call.caller.name || parents.has(key.name);
    return withTheirAccounts(
      call,
      keysWhere(call, (key) => isOwner(key) && isShown(key)),
    );
  },
} satisfies Partial<Record<AdminTask, Task>>;

/** For a user that exists, this changes the secret. */
async function addUser(call: AdminCall): Promise<Outcome> {
  const { keys, request, caller, by } = call;
  const { name: accessKey, secretKey = "", enabled = true } = request;
  const existing = findKey(call, accessKey);
  requireAdmin(call, "admin:CreateUser", existing && isUser(existing) ? existing : undefined);
  if (existing && !isUser(existing)) return "not-a-user";
  if (existing) requireMayTakeOver(call, existing);
  // Without either, the keys would make up a pair.
  if (accessKey === "") throw invalidArgument("a user needs an access key");
  if (!existing) requireRoom(call, "keys");
  const name = existing?.name ?? freeName(call, accessKey);
  if (existing) await keys.set(SetAccessKeyRequest.fromPartial({ name, accessKey, secretKey }), by, caller.name);
  else
    await keys.create(
      CreateAccessKeyRequest.fromPartial({ name, accessKey, secretKey, identity: {} }),
      by,
      caller.name,
    );
  // The caller was enabled when it called. If it is not any more, an operator has just disabled it.
  if (!enabled || name !== caller.name) await keys.setEnabled({ name, enabled }, by);
  return {};
}

async function addAccount(call: AdminCall): Promise<Outcome> {
  const { keys, request, caller, random, by } = call;
  const { name: accessKey, secretKey = "", policy: limit, expiresAtMs, label, description } = request;
  const owner = findOwner(call, request.parent);
  requireMayManage(call, "admin:CreateServiceAccount", owner);
  if (!owner) return "no-user";
  if (findKey(call, accessKey)) return "access-key-taken";
  const isOwn = owner.name === caller.name && !isOperator(owner);
  const isUnrevoked = ({ identity, pairs }: AccessKey) => identity?.parent === owner.name && pairs.length > 0;
  if (isOwn && keysWhere(call, isUnrevoked).length >= ownAccountsMax) {
    throw invalidArgument(`a user can give itself at most ${ownAccountsMax} service accounts`);
  }
  requireRoomForAccount(call, owner);
  // A bucket's policy may name a key that does not exist yet, so a user must not choose the name of its own.
  const name = freeName(call, isOwn ? `${owner.name.slice(0, 40)}.${newKeyPair(random).accessKey}` : accessKey);
  const identity = KeyIdentityChange.fromPartial({ parent: owner.name, limit });
  await keys.create(
    { name, rules: [], accessKey, secretKey, expiresAtMs, identity, label, description },
    by,
    caller.name,
  );
  return {};
}

/** @param accessKey undefined stands for the caller, or for its user if it is a service account */
function findOwner(call: AdminCall, accessKey: string | undefined): AccessKey | undefined {
  const { keys, caller } = call;
  const own = () => keys.get(keys.get(caller.name).key.identity?.parent || caller.name).key;
  const key = accessKey ? findKey(call, accessKey) : own();
  return key && isOwner(key) ? key : undefined;
}

function requireMayManage(call: AdminCall, action: AdminAction, owner: AccessKey | undefined): void {
  // As in MinIO, a user needs this action for its own service accounts too.
  requireAdmin(call, action, action === "admin:UpdateServiceAccount" ? undefined : owner);
  if (owner && action !== "admin:ListServiceAccounts") requireMayTakeOver(call, owner);
}

function withAccount(
  call: AdminCall,
  action: AdminAction,
  task: (account: AccessKey, owner: AccessKey) => ReturnType<Task>,
): ReturnType<Task> {
  const account = findKey(call, call.request.name);
  const owner = call.keys.state.keys.get(account?.identity?.parent ?? "")?.key;
  requireMayManage(call, action, owner);
  return account && owner ? task(account, owner) : "no-account";
}

function withTheirAccounts(call: AdminCall, owners: readonly AccessKey[]): Outcome {
  const names = new Set(owners.map(({ name }) => name));
  return { keys: keysWhere(call, ({ name, identity }) => names.has(identity?.parent || name)) };
}
