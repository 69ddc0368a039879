import { actions, parseAccessRule, QuorumError, writtenAccessRules } from "@quorumfs/core";
import type { AccessDocuments, CheckAnswer, ReachView, RevokeReport, UnconfirmedView } from "../api/index.js";
import { readyMadePolicies, storeReadyMade } from "../ready-made-policies.js";
import { readFields, required, textList, textMap } from "./fields.js";
import { ruleTexts } from "./keys.js";
import type { Routes } from "./route.js";

export const accessRoutes: Routes = {
  "GET /api/access": async ({ client, signal }): Promise<AccessDocuments> => {
    const { access } = await client();
    const [groups, policies] = await Promise.all([access.groups({ signal }), access.policies({ signal })]);
    return { groups: groups.map(withParsedRules), policies, readyMade: readyMadePolicies(policies), actions };
  },
  "PUT /api/access/policy": async (context) => {
    const fields = await readFields(context, ["name", "policy"]);
    const { access } = await context.client();
    const name = required(fields.text("name"), "name");
    await access.setPolicy(name, required(fields.text("policy"), "policy"), { signal: context.signal });
    context.response.statusCode = 204;
  },
  "DELETE /api/access/policy": async ({ client, query, response, signal }) => {
    await (await client()).access.deletePolicy(query.required("name"), { signal });
    response.statusCode = 204;
  },
  "PUT /api/access/group": async (context) => {
    const fields = await readFields(context, ["name", "rules", "policies"]);
    const cluster = await context.client();
    const group = { allow: ruleTexts(fields), policies: textList(fields, "policies") ?? [] };
    await storeReadyMade(cluster, group.policies, context.signal);
    await cluster.access.setGroup(required(fields.text("name"), "name"), group, { signal: context.signal });
    context.response.statusCode = 204;
  },
  "POST /api/access/group/enabled": async (context) => {
    const { signal } = context;
    const fields = await readFields(context, ["name", "enabled"]);
    const [name, enabled] = [required(fields.text("name"), "name"), required(fields.flag("enabled"), "enabled")];
    const { access } = await context.client();
    const group = (await access.groups({ signal })).find((one) => one.name === name);
    if (!group) throw new QuorumError({ code: "not_found", message: "there is no such group" });
    await access.setGroup(name, { ...group, disabled: !enabled }, { signal });
    context.response.statusCode = 204;
  },
  "DELETE /api/access/group": async ({ client, query, response, signal }) => {
    await (await client()).access.deleteGroup(query.required("name"), { signal });
    response.statusCode = 204;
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

function withParsedRules<Holder extends { readonly allow: readonly string[] }>({ allow, ...rest }: Holder) {
  return { ...rest, rules: writtenAccessRules(allow.map(parseAccessRule)) };
}
