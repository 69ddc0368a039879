/** The calls of `mc admin policy` and `mc admin group`. */
import { fromMinioPolicy, toMinioPolicy } from "@quorumfs/core";
import { isoTime } from "@quorumfs/platform";
import type { Answer } from "../http/answer.js";
import { type AdminCall, type AdminOperation, invalid, isEnabled, jsonAnswer, obstacleError } from "./admin-call.js";
import { accessKeyOf } from "./users.js";

export const policyOperations: Readonly<Record<string, AdminOperation>> = {
  "PUT add-canned-policy": async (call) =>
    call.change({ task: "set-policy", name: call.parameter("name"), policy: fromMinioPolicy(await call.text()) }),
  "DELETE remove-canned-policy": (call) => call.change({ task: "remove-policy", name: call.parameter("name") }),
  async "GET info-canned-policy"(call) {
    const name = call.parameter("name");
    const [Policy] = (await call.ask({ task: "get-policy", name })).policies.map(({ policy }) => toMinioPolicy(policy));
    return jsonAnswer(call.parameter("v") === "2" ? { PolicyName: name, Policy } : Policy);
  },
  async "GET list-canned-policies"(call) {
    const { policies } = await call.ask({ task: "list-policies" });
    return jsonAnswer(Object.fromEntries(policies.map(({ name, policy }) => [name, toMinioPolicy(policy)])));
  },
  "POST idp/builtin/policy/attach": (call) => associate(call, "attach-policies", "policiesAttached"),
  "POST idp/builtin/policy/detach": (call) => associate(call, "detach-policies", "policiesDetached"),
  // `mc admin policy set` of older versions of mc.
  "PUT set-user-or-group-policy": (call) =>
    call.change({
      task: "replace-policies",
      name: `${call.parameter("isGroup") === "true" ? "group" : "user"}/${call.parameter("userOrGroup")}`,
      names: call.parameter("policyName").match(/[^,\s]+/g) ?? [],
    }),
  "GET idp/builtin/policy-entities": listEntities,

  async "PUT update-group-members"(call) {
    const fields = await call.json();
    const task = fields.value("isRemove") === true ? "remove-members" : "add-members";
    return call.change({ task, name: fields.text("group"), names: fields.texts("members") });
  },
  "PUT set-group-status": (call) =>
    call.change({ task: "enable-group", name: call.parameter("group"), enabled: isEnabled(call.parameter("status")) }),
  async "GET group"(call) {
    const { groups, keys } = await call.ask({ task: "get-group", name: call.parameter("group") });
    const [group] = groups;
    if (!group) throw obstacleError("no-group");
    // As in MinIO, a disabled group shows no policies, so that `mc admin user policy` leaves them out.
    const [status, policy] = group.disabled ? ["disabled", ""] : ["enabled", group.policies.join(",")];
    return jsonAnswer({ name: group.name, status, members: keys.map(accessKeyOf), policy });
  },
  "GET groups": async (call) => jsonAnswer((await call.ask({ task: "list-groups" })).groups.map(({ name }) => name)),
};

async function associate(call: AdminCall, task: "attach-policies" | "detach-policies", field: string): Promise<Answer> {
  const fields = await call.sealedJson();
  const [user, group] = [fields.text("user"), fields.text("group")];
  if ((user === undefined) === (group === undefined)) throw invalid("The target", "either a user or a group");
  const name = user === undefined ? `group/${group}` : `user/${user}`;
  const { changed } = await call.ask({ task, name, names: fields.texts("policies") });
  return call.sealedAnswer({ [field]: changed, updatedAt: isoTime(call.context.clock.wallMs()) });
}

/** Without a question, this lists the holders of every policy that has any. */
async function listEntities(call: AdminCall): Promise<Answer> {
  const { keys, groups } = await call.ask({ task: "list-entities" });
  const users = keys.map((key) => ({ ...key, name: accessKeyOf(key) }));
  const asked = {
    users: call.parameters("user"),
    groups: call.parameters("group"),
    policies: call.parameters("policy"),
  };
  const groupMappings = (names: readonly string[]) =>
    groups.flatMap(({ name, policies }) =>
      names.includes(name) && policies.length > 0 ? { group: name, policies } : [],
    );
  const userMappings = users
    .filter(({ name }) => asked.users.includes(name))
    .map(({ name, policies, groups: own = [] }) => ({ user: name, policies, memberOfMappings: groupMappings(own) }))
    .filter(({ policies, memberOfMappings }) => policies !== undefined || memberOfMappings.length > 0);
  const held = new Set([...users, ...groups].flatMap(({ policies = [] }) => policies));
  const isAllAsked = Object.values(asked).flat().length === 0;
  const holders = (all: readonly { name: string; policies?: readonly string[] }[], policy: string) => {
    const names = all.flatMap(({ name, policies }) => (policies?.includes(policy) ? name : []));
    return names.length > 0 ? names.sort() : null;
  };
  const policyMappings = [...held]
    .filter((policy) => isAllAsked || asked.policies.includes(policy))
    .sort()
    .map((policy) => ({ policy, users: holders(users, policy), groups: holders(groups, policy) }));
  const timestamp = isoTime(call.context.clock.wallMs());
  return call.sealedAnswer({ timestamp, userMappings, groupMappings: groupMappings(asked.groups), policyMappings });
}
