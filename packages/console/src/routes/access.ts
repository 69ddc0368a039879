import type { GroupInfo, NamedPolicy } from "@quorumfs/client";
import { actions, parseAccessRule, QuorumError, refused, writtenAccessRules } from "@quorumfs/core";
import { revisionOf } from "@quorumfs/platform";
import type {
  AccessDocuments,
  CheckAnswer,
  PolicyView,
  ReachView,
  RevokeReport,
  UnconfirmedView,
} from "../api/index.js";
import { readyMadePolicies, withReadyMade } from "../ready-made-policies.js";
import { ifUnchanged, readFields, required, textList, textMap } from "./fields.js";
import { ruleTexts } from "./keys.js";
import type { RequestContext, Routes } from "./route.js";

export const accessRoutes: Routes = {
  "GET /api/access": async ({ client, signal }): Promise<AccessDocuments> => {
    const { access } = await client();
    const [groups, policies] = await Promise.all([access.groups({ signal }), access.policies({ signal })]);
    return {
      groups: groups.map((group) => ({ ...withParsedRules(group), revision: revisionOf.group(group) })),
      policies: policies.map(policyView),
      readyMade: readyMadePolicies(policies).map(policyView),
      actions,
    };
  },
  "PUT /api/access/policy": async (context) => {
    const fields = await readFields(context, ["name", "policy"]);
    const { access } = await context.client();
    const name = required(fields.text("name"), "name");
    const options = ifUnchanged(context);
    const readyMade = readyMadePolicies(await access.policies({ signal: context.signal })).find(
      (one) => one.name === name,
    );
    if (readyMade && options.ifRevision === revisionOf.nothing) {
      throw refused(`policy ${name} is ready-made; choose another name, or edit that one`);
    }
    // To the cluster, the first edit of a ready-made policy creates it.
    if (readyMade && options.ifRevision === policyView(readyMade).revision) options.ifRevision = revisionOf.nothing;
    await access.setPolicy(name, required(fields.text("policy"), "policy"), options);
    context.response.statusCode = 204;
  },
  "DELETE /api/access/policy": async (context) => {
    await (await context.client()).access.deletePolicy(context.query.required("name"), ifUnchanged(context));
    context.response.statusCode = 204;
  },
  "PUT /api/access/group": async (context) => {
    const fields = await readFields(context, ["name", "rules", "policies"]);
    const cluster = await context.client();
    const [name, options] = [required(fields.text("name"), "name"), ifUnchanged(context)];
    const before = options.ifRevision === undefined ? undefined : await findGroup(name, context);
    const policies = textList(fields, "policies") ?? before?.policies ?? [];
    const allow = ruleTexts(fields) ?? before?.allow ?? [];
    await withReadyMade(context, policies, () => cluster.access.setGroup(name, { allow, policies }, options));
    context.response.statusCode = 204;
  },
  "POST /api/access/group/enabled": async (context) => {
    const fields = await readFields(context, ["name", "enabled"]);
    const [name, enabled] = [required(fields.text("name"), "name"), required(fields.flag("enabled"), "enabled")];
    const { access } = await context.client();
    const group = await findGroup(name, context);
    if (!group) throw new QuorumError({ code: "not_found", message: "there is no such group" });
    await access.setGroup(name, { ...group, disabled: !enabled }, ifUnchanged(context));
    context.response.statusCode = 204;
  },
  "DELETE /api/access/group": async (context) => {
    await (await context.client()).access.deleteGroup(context.query.required("name"), ifUnchanged(context));
    context.response.statusCode = 204;
  },
  "POST /api/access/check": async (context): Promise<CheckAnswer> => {
    const fields = await readFields(context, ["who", "action", "resource", "context"]);
    const question = {
      who: required(fields.text("who"), "who"),
      action: required(fields.text("action"), "action"),
      resource: fields.text("resource"),
      context: textMap(fields, "context"),
    };
    return { statement: null, ...(await (await context.client()).access.check(question, { signal: context.signal })) };
  },
  "GET /api/access/reach": async ({ client, query, signal }): Promise<readonly ReachView[]> =>
    (await (await client()).access.reach(query.required("bucket"), { signal })).map(withParsedRules),
  "GET /api/access/unconfirmed": async ({ client, signal }): Promise<UnconfirmedView> =>
    (await client()).keys.confirm({ signal }),
  "POST /api/access/revoke": async (context): Promise<RevokeReport> => {
    const fields = await readFields(context, ["session", "role", "person"]);
    const session = fields.text("session");
    const target =
      session === undefined
        ? { role: required(fields.text("role"), "role"), person: required(fields.text("person"), "person") }
        : { session };
    return (await context.client()).access.revokeSessions(target, { signal: context.signal });
  },
};

function policyView(named: NamedPolicy): PolicyView {
  return { ...named, revision: revisionOf.policy(named.policy) };
}

async function findGroup(name: string, { client, signal }: RequestContext): Promise<GroupInfo | undefined> {
  return (await (await client()).access.groups({ signal })).find((group) => group.name === name);
}

function withParsedRules<Holder extends { readonly allow: readonly string[] }>({ allow, ...rest }: Holder) {
  return { ...rest, rules: writtenAccessRules(allow.map(parseAccessRule)) };
}
