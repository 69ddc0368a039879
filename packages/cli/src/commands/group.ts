import { withWrittenAllow, writtenAllow } from "@quorumfs/core";
import { command, group } from "../command.js";
import { operationOptions } from "../context.js";
import { findNamed } from "../find-named.js";
import { allowOf, grantOptions, listOf } from "../options/grant-options.js";
import { printAccessChange } from "../output/access-change.js";
import { factBlock, grantsText } from "../output/access-text.js";
import { tableText } from "../output/table.js";

const set = command({
  names: ["set"],
  operands: "<name>",
  shape: "NAME",
  completes: ["group"],
  describe: "Create a group, or change its rules and policies",
  details: "--allow replaces all rules, and --policy all policies. What you do not name stays as it is.",
  options: {
    allow: grantOptions.allow,
    policy: grantOptions.policy,
    disabled: { type: "boolean", describe: "Refuse its members everything; --no-disabled ends that" },
  },
  canBeSilent: true,
  examples: [["$0 group set staff --allow read,list:docs --policy own-folder", "Every member gets both"]],
  async run({ operands: [name = ""], values }, context) {
    const { access } = await context.cluster();
    const options = operationOptions(context);
    const before = (await access.groups(options)).find((one) => one.name === name);
    const allow = allowOf(values.allow) ?? before?.allow ?? [];
    const policies = listOf(values.policy) ?? before?.policies ?? [];
    const changed = await access.setGroup(name, { allow, policies, disabled: values.disabled }, options);
    const disabled = values.disabled ?? before?.disabled ?? false;
    await printAccessChange(
      context,
      { name, allow: writtenAllow(allow), policies, ...(disabled && { disabled }), changed },
      factBlock(name, [
        ["status", disabled ? ["disabled: its members are refused everything"] : []],
        ["allowed", writtenAllow(allow)],
        ["policy", policies],
      ]),
    );
  },
});

const list = command({
  names: ["list", "ls"],
  operands: "",
  shape: "",
  describe: "List the groups, with their rights and members",
  details: "People who get a group from their provider are not listed; ROLES names the roles that map a claim to it.",
  options: {},
  examples: [["$0 group list", "All groups"]],
  async run(_input, context) {
    const cluster = await context.cluster();
    const keys = await cluster.keys.list(operationOptions(context));
    const groups = (await cluster.access.groups(operationOptions(context))).map((one) => ({
      ...withWrittenAllow(one),
      members: keys.flatMap(({ name, groups: own }) => (own?.includes(one.name) ? name : [])),
      roles: keys.flatMap(({ name, trust }) =>
        trust && Object.values(trust.groupByClaim).includes(one.name) ? name : [],
      ),
    }));
    const rows = groups.map((one) => [
      one.name,
      `${one.disabled ? "disabled: " : ""}${grantsText(one)}`,
      one.roles.join(", ") || "-",
      one.members.join(", ") || "-",
    ]);
    await context.printer.list(groups, () => tableText(["NAME", "ALLOWED", "ROLES", "MEMBERS"], rows));
  },
});

function membership(verb: "add" | "remove", describe: string) {
  return command({
    names: [verb],
    operands: "<name> <users..>",
    shape: "NAME USER...",
    completes: ["group", "key"],
    describe,
    options: {},
    canBeSilent: true,
    examples: [[`$0 group ${verb} staff alice bob`, "Their other groups stay"]],
    async run({ operands: [name = "", ...users] }, context) {
      const { access, keys } = await context.cluster();
      const options = { ...operationOptions(context), groups: { [verb]: [name] } };
      findNamed(await access.groups(options), "group", name);
      // A mistake in the last name must not leave the first ones changed.
      const changed: string[] = [];
      for (const user of new Set(users)) {
        if ((await keys.set(user, { ...options, dryRun: true })).changed.length > 0) changed.push(user);
      }
      for (const user of changed) await keys.set(user, options);
      const [field, words] = verb === "add" ? ["added", "added to"] : ["removed", "removed from"];
      await printAccessChange(
        context,
        { name, [field]: changed },
        `${changed.join(", ") || "nobody"} ${words} group ${name}`,
      );
    },
  });
}

const remove = command({
  names: ["delete"],
  operands: "<name>",
  shape: "NAME",
  completes: ["group"],
  describe: "Delete a group that has no members, and that no role maps a claim to",
  options: {},
  canBeSilent: true,
  examples: [["$0 group delete staff", "Its policies stay"]],
  async run({ operands: [name = ""] }, context) {
    const { access } = await context.cluster();
    findNamed(await access.groups(operationOptions(context)), "group", name);
    await access.deleteGroup(name, operationOptions(context));
    await context.printer.one({ name, deleted: true }, `group ${name} deleted`);
  },
});

export const groupCommand = group({
  name: "group",
  describe: "Manage groups, whose rules and policies apply to all their members",
  commands: [
    set,
    list,
    membership("add", "Add users to a group"),
    membership("remove", "Remove users from a group"),
    remove,
  ],
});
