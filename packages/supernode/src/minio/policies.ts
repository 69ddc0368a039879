/** The tasks of `mc admin policy` and `mc admin group`. */
import {
  type AdminTask,
  fromMinioPolicy,
  type Group,
  invalidArgument,
  minioPolicies,
  parseGroup,
} from "@quorumfs/core";
import { type AccessKey, SetAccessKeyRequest } from "@quorumfs/proto";
import {
  type AdminCall,
  documentsOf,
  findDocument,
  findUser,
  isUser,
  keysWhere,
  type Outcome,
  requireAdmin,
  requireMaySwitch,
  requireMayTakeOver,
  type Task,
} from "./admin-call.js";
import { requireRoom } from "./room.js";

export const policyTasks = {
  async "set-policy"(call) {
    const { name, policy } = call.request;
    requireAdmin(call, "admin:CreatePolicy");
    if (!policy) throw invalidArgument("the policy is empty");
    if (policy.length > (findDocument(call, "policy", name)?.text.length ?? 0)) requireRoom(call, "documents");
    await save(call, { kind: "policy", name, text: policy });
    return {};
  },
  async "remove-policy"(call) {
    const { name } = call.request;
    requireAdmin(call, "admin:DeletePolicy");
    if (minioPolicies.has(name)) throw invalidArgument(`policy ${name} is built in, and cannot be removed`);
    const holders = [
      ...keysWhere(call, () => true).map(({ identity }) => identity),
      ...documentsOf(call, "group").map(({ text }) => parseGroup(text)),
    ];
    if (holders.some((holder) => holder?.policies.includes(name))) return "policy-in-use";
    await save(call, { kind: "policy", name, text: "" });
    return {};
  },
  "get-policy"(call) {
    requireAdmin(call, "admin:GetPolicy");
    const policy = findDocument(call, "policy", call.request.name);
    return policy ? { documents: [policy] } : "no-policy";
  },
  "list-policies"(call) {
    requireAdmin(call, "admin:ListUserPolicies");
    const names = new Set([...minioPolicies.keys(), ...documentsOf(call, "policy").map(({ name }) => name)]);
    return { documents: [...names].flatMap((name) => findDocument(call, "policy", name) ?? []) };
  },
  "list-entities"(call) {
    requireAdmin(call, "admin:ListUserPolicies");
    return { keys: keysWhere(call, isUser), documents: documentsOf(call, "group") };
  },
  "attach-policies"(call) {
    requireAdmin(call, "admin:UpdatePolicyAssociation");
    return changePolicies(call, (before) => [...before, ...call.request.names]);
  },
  "detach-policies"(call) {
    requireAdmin(call, "admin:UpdatePolicyAssociation");
    return changePolicies(call, (before) => before.filter((name) => !call.request.names.includes(name)));
  },
  async "replace-policies"(call) {
    requireAdmin(call, "admin:AttachUserOrGroupPolicy");
    const outcome = await changePolicies(call, () => call.request.names);
    return outcome === "unchanged" ? {} : outcome;
  },

  async "add-members"(call) {
    const { name } = call.request;
    requireAdmin(call, "admin:AddUserToGroup");
    requireMayTakeOver(call, { group: name });
    requireRoom(call, findDocument(call, "group", name) ? "keys" : "documents");
    const users = namedUsers(call);
    if (!users) return "no-user";
    if (!findGroup(call, name)) await saveGroup(call, name, { rules: [], policies: [] });
    for (const user of users) await changeUser(call, user, { groups: { add: [name] } });
    return {};
  },
  /** Without members, this removes the group. */
  async "remove-members"(call) {
    const { name } = call.request;
    requireAdmin(call, "admin:RemoveUserFromGroup");
    const users = namedUsers(call);
    if (!users) return "no-user";
    if (!findGroup(call, name)) return "no-group";
    for (const user of users) await changeUser(call, user, { groups: { remove: [name] } });
    if (users.length > 0) return {};
    if (membersOf(call, name).length > 0) return "group-not-empty";
    await save(call, { kind: "group", name, text: "" });
    return {};
  },
  async "enable-group"(call) {
    const { name, enabled = true } = call.request;
    requireMaySwitch(call, "Group");
    const group = findGroup(call, name);
    if (!group) return "no-group";
    await saveGroup(call, name, { ...group, disabled: !enabled });
    return {};
  },
  "get-group"(call) {
    requireAdmin(call, "admin:GetGroup");
    const group = findDocument(call, "group", call.request.name);
    return group ? { keys: membersOf(call, group.name), documents: [group] } : "no-group";
  },
  "list-groups"(call) {
    requireAdmin(call, "admin:ListGroups");
    return { documents: documentsOf(call, "group") };
  },
} satisfies Partial<Record<AdminTask, Task>>;

async function changePolicies(
  call: AdminCall,
  change: (before: readonly string[]) => readonly string[],
): Promise<Outcome> {
  const [, kind, name = ""] = /^(user|group)\/(.*)$/s.exec(call.request.name) ?? [];
  const user = kind === "user" ? findUser(call, name) : undefined;
  const group = kind === "group" ? findGroup(call, name) : undefined;
  if (!user && !group) return kind === "group" ? "no-group" : "no-user";
  const before = group?.policies ?? user?.identity?.policies ?? [];
  const after = [...new Set(change(before))];
  const add = after.filter((policy) => !before.includes(policy));
  const remove = before.filter((policy) => !after.includes(policy));
  const added = add.flatMap((policy) => findDocument(call, "policy", policy) ?? []);
  if (added.length < add.length) return "no-policy";
  if (add.length + remove.length === 0) return "unchanged";
  for (const policy of added) {
    if (!call.keys.state.documents.has(`policy/${policy.name}`))
      await save(call, { ...policy, text: fromMinioPolicy(policy.text) });
  }
  if (user) await changeUser(call, user, { policies: { add, remove } });
  if (group) await saveGroup(call, name, { ...group, policies: after });
  return { changed: [...add, ...remove] };
}

function findGroup(call: AdminCall, name: string): Group | undefined {
  const document = findDocument(call, "group", name);
  return document && parseGroup(document.text);
}

function membersOf(call: AdminCall, group: string): AccessKey[] {
  return keysWhere(call, (key) => isUser(key) && key.identity?.groups.includes(group) === true);
}

/** Undefined if one of them does not exist. */
function namedUsers(call: AdminCall): AccessKey[] | undefined {
  const users = call.request.names.flatMap((name) => findUser(call, name) ?? []);
  return users.length === call.request.names.length ? users : undefined;
}

async function changeUser(
  { keys, by }: AdminCall,
  { name }: AccessKey,
  identity: Partial<Record<"groups" | "policies", { add?: string[]; remove?: string[] }>>,
): Promise<void> {
  await keys.set(SetAccessKeyRequest.fromPartial({ name, identity }), by);
}

function saveGroup(call: AdminCall, name: string, group: Group): Promise<void> {
  return save(call, { kind: "group", name, text: JSON.stringify(group) });
}

async function save({ documents, by }: AdminCall, document: Record<"kind" | "name" | "text", string>): Promise<void> {
  await documents.set({ document, dryRun: false }, by);
}
