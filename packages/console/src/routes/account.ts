/** A user's own service accounts and password. These are the tasks of `mc admin`, so the SuperNode's rules are too. */
import type { AdminRequest, AdminResult } from "@quorumfs/client";
import { invalidArgument, isAllowedInCluster, newKeyPair, QuorumError, type Random, refused } from "@quorumfs/core";
import type { AccountView, KeySecret } from "../api/index.js";
import { keyViews } from "../views/key-view.js";
import { readFields, required } from "./fields.js";
import { passwordOf, validMsOf } from "./keys.js";
import type { RequestContext, Routes } from "./route.js";

export function accountRoutes(random: Random): Routes {
  return {
    "GET /api/account": async (context): Promise<AccountView> => {
      const { keys } = await administer(context, { task: "list-accounts" });
      const views = keyViews(keys, [], context.clock.wallMs());
      const user = views.find(({ parent }) => parent === null);
      const accessKey = context.viewer().connection.login?.key?.accessKey;
      const rules = user?.rules ?? [];
      const isOperator = isAllowedInCluster(rules, "operate");
      return {
        serviceAccounts: views.filter((key) => key !== user),
        hasPassword: user !== undefined && user.userName === accessKey && !isOperator,
        managesAccounts: isOperator || rules.length === 0,
      };
    },
    "POST /api/account/keys": async (context): Promise<KeySecret> => {
      const fields = await readFields(context, ["label", "limit", "validMs"]);
      const label = required(fields.text("label"), "label");
      const validMs = validMsOf(fields);
      const { accessKey, secretKey } = newKeyPair(random);
      const expiresAtMs = validMs ? context.clock.wallMs() + validMs : 0;
      const policy = fields.text("limit");
      await administer(context, { task: "add-account", name: accessKey, secretKey, label, policy, expiresAtMs });
      context.response.statusCode = 201;
      return { name: label, accessKey, secretKey };
    },
    "DELETE /api/account/keys": async (context) => {
      await administer(context, { task: "remove-account", name: context.query.required("accessKey") });
      context.response.statusCode = 204;
    },
    "POST /api/account/password": async (context) => {
      const fields = await readFields(context, ["current", "password", "endsAccounts"]);
      const key = context.viewer().connection.login?.key;
      // Otherwise an unattended browser would be enough to take the user over.
      if (!key || fields.text("current") !== key.secretKey) throw invalidArgument("the current password is wrong");
      const secretKey = required(passwordOf(fields), "password");
      const task = fields.flag("endsAccounts") ? "reset-user" : "add-user";
      await administer(context, { task, name: key.accessKey, secretKey });
      context.response.statusCode = 204;
    },
  };
}

async function administer({ client, viewer, signal }: RequestContext, request: AdminRequest): Promise<AdminResult> {
  if (!viewer().connection.login) throw invalidArgument("without TLS, nobody is logged in with an access key");
  const result = await (await client()).gateways.administer(undefined, request, { signal });
  if (result.obstacle === undefined) return result;
  if (result.obstacle === "no-account") {
    throw new QuorumError({ code: "not_found", message: "there is no such service account" });
  }
  throw refused(`this login is not a user that can do this for itself (${result.obstacle}); ask an operator`);
}
