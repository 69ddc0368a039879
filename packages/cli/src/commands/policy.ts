import { invalidArgument } from "@quorumfs/core";
import { readText } from "../adapters/read-text.js";
import { command, group } from "../command.js";
import { operationOptions } from "../context.js";
import { findNamed } from "../find-named.js";
import { printAccessChange } from "../output/access-change.js";
import { tableText } from "../output/table.js";

const set = command({
  names: ["set"],
  operands: "<name> <file>",
  shape: "NAME FILE",
  completes: ["policy", "local"],
  describe: "Create or replace a policy from a file with an IAM policy, - for standard input",
  details: "A change applies within a second to all who have the policy. What cannot be enforced exactly is refused.",
  options: {},
  canBeSilent: true,
  examples: [["$0 policy set office-only office.json", "Then give it to somebody with policy attach"]],
  async run({ operands: [name = "", file = ""] }, context) {
    const text = await readText(file, context.terminal);
    const { access } = await context.cluster();
    const changed = await access.setPolicy(name, text, operationOptions(context));
    await printAccessChange(context, { name, changed }, `policy ${name} ${changed ? "saved" : "is unchanged"}`);
  },
});

const list = command({
  names: ["list", "ls"],
  operands: "",
  shape: "",
  describe: "List the policies, and the keys and groups that have them",
  options: {},
  examples: [["$0 policy list", "All named policies; for that of a bucket, see bucket settings"]],
  async run(_input, context) {
    const { access, keys } = await context.cluster();
    const options = operationOptions(context);
    const holders = { keys: await keys.list(options), groups: await access.groups(options) };
    const policies = (await access.policies(options)).map((policy) => {
      const namesOf = (kind: keyof typeof holders) =>
        holders[kind].flatMap(({ name, policies: own }) => (own?.includes(policy.name) ? name : []));
      return { ...policy, keys: namesOf("keys"), groups: namesOf("groups") };
    });
    const rows = policies.map((one) => [one.name, one.groups.join(", ") || "-", one.keys.join(", ") || "-"]);
    await context.printer.list(policies, () => tableText(["NAME", "GROUPS", "KEYS"], rows));
  },
});

const show = command({
  names: ["show"],
  operands: "<name>",
  shape: "NAME",
  completes: ["policy"],
  describe: "Print a policy",
  options: {},
  examples: [["$0 policy show office-only > office.json", "To edit it, and save it with policy set"]],
  async run({ operands: [name = ""] }, context) {
    const { access } = await context.cluster();
    const found = findNamed(await access.policies(operationOptions(context)), "policy", name);
    // The printer would escape the tabs, carriage returns and byte order mark of the text as it was saved.
    await context.printer.one(found, JSON.stringify(JSON.parse(found.policy.trim()), undefined, 2));
  },
});

function attachment(verb: "attach" | "detach", describe: string) {
  const isAttach = verb === "attach";
  return command({
    names: [verb],
    operands: "<name>",
    shape: "NAME --key KEY | --group GROUP",
    completes: ["policy"],
    describe,
    options: {
      key: { type: "string", describe: "Name of the user or role", requiresArg: true },
      group: { type: "string", describe: "Name of the group", requiresArg: true },
    },
    canBeSilent: true,
    examples: [[`$0 policy ${verb} office-only --group staff`, "Its other policies stay"]],
    async run({ operands: [name = ""], values: { key, group: groupName } }, context) {
      const holder = key ?? groupName;
      if (holder === undefined || (key !== undefined && groupName !== undefined))
        throw invalidArgument(`policy ${verb} needs either --key or --group`);
      const { access, keys } = await context.cluster();
      const options = operationOptions(context);
      findNamed(await access.policies(options), "policy", name);
      let changed: boolean;
      if (key === undefined) {
        const { allow, policies } = findNamed(await access.groups(options), "group", holder);
        const others = policies.filter((other) => other !== name);
        changed = await access.setGroup(holder, { allow, policies: isAttach ? [...others, name] : others }, options);
      } else {
        const policies = isAttach ? { add: [name] } : { remove: [name] };
        changed = (await keys.set(key, { ...options, policies })).changed.length > 0;
      }
      const has = isAttach ? (changed ? "now has" : "already has") : changed ? "no longer has" : "does not have";
      await printAccessChange(
        context,
        { name, key, group: groupName, attached: isAttach, changed },
        `${key === undefined ? "group" : "access key"} ${holder} ${has} policy ${name}`,
      );
    },
  });
}

const remove = command({
  names: ["delete", "rm"],
  operands: "<name>",
  shape: "NAME",
  completes: ["policy"],
  describe: "Delete a policy that no key and no group has",
  options: {},
  canBeSilent: true,
  examples: [["$0 policy delete office-only", "policy list shows who still has it"]],
  async run({ operands: [name = ""] }, context) {
    const { access } = await context.cluster();
    findNamed(await access.policies(operationOptions(context)), "policy", name);
    await access.deletePolicy(name, operationOptions(context));
    await context.printer.one({ name, deleted: true }, `policy ${name} deleted`);
  },
});

export const policy = group({
  name: "policy",
  describe: "Manage named IAM policies, and give them to users, roles and groups",
  commands: [
    set,
    list,
    show,
    attachment("attach", "Give a policy to a user, a role or a group"),
    attachment("detach", "Take a policy from a user, a role or a group"),
    remove,
  ],
});
