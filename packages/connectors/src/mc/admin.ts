/** `mc admin`: users, groups, policies and service accounts, and the token for Prometheus. */
import { createHmac } from "node:crypto";
import { invalidArgument, isRecord, lastingAccountsText, newKeyPair, strangerAt } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { print } from "./adapters/local.js";
import { readPolicy } from "./anonymous.js";
import type { Invocation, McCommand } from "./command.js";
import { adminErrorOf, recordOf, type Remote } from "./remote.js";

/** As long as MinIO's client makes it. */
const tokenSeconds = 100 * 365 * 86_400;

/** A command whose first operand is the alias. */
function admin(
  names: readonly string[],
  operands: string,
  run: (remote: Remote, operands: readonly string[], mc: Invocation) => Promise<void>,
  flags: McCommand["flags"] = [],
): McCommand {
  return {
    names: names.map((name) => `admin ${name}`),
    operands: `ALIAS ${operands}`.trim(),
    flags,
    run: async ([alias, ...others], mc) => run(await mc.remote(alias), others, mc),
  };
}

export const adminCommands: readonly McCommand[] = [
  admin(["info"], "", async (remote, _operands, mc) => {
    const info = recordOf(await remote.admin("GET", "info"));
    const { onlineDisks, offlineDisks } = isRecord(info["backend"]) ? info["backend"] : {};
    await mc.say(`${String(onlineDisks)} drives online, ${String(offlineDisks)} drives offline`, { info });
  }),
  admin(["user add"], "[ACCESS_KEY] [SECRET_KEY]", async (remote, given, mc) => {
    // MinIO's chart passes them as lines of the input.
    const lines = given.length < 2 ? (await readPolicy("-")).toString().split("\n") : [];
    const [accessKey = "", secretKey = ""] = [...given, ...lines];
    const body = await sealed(remote, { secretKey, status: "enabled" });
    // First, since the caller may be changing its own password.
    const accounts = await accountsOf(remote, accessKey);
    await remote.admin("PUT", "add-user", { query: { accessKey }, body });
    await mc.say(`Added user \`${accessKey}\` successfully.`, { accessKey });
    if (accounts.length > 0) await print(`mc: ${lastingAccountsText(accessKey, accounts)}\n`, process.stderr);
  }),
  admin(["user remove", "user rm"], "USER", async (remote, [accessKey = ""], mc) => {
    await remote.admin("DELETE", "remove-user", { query: { accessKey } });
    await mc.say(`Removed user \`${accessKey}\` successfully.`, { accessKey });
  }),
  ...(["Enable", "Disable"] as const).map((verb) =>
    admin([`user ${verb.toLowerCase()}`], "USER", async (remote, [accessKey = ""], mc) => {
      await remote.admin("PUT", "set-user-status", { query: { accessKey, status: `${verb.toLowerCase()}d` } });
      await mc.say(`${verb}d user \`${accessKey}\` successfully.`, { accessKey });
    }),
  ),
  admin(["user info"], "USER", async (remote, [accessKey = ""], mc) => {
    const user = userOf(accessKey, recordOf(await remote.admin("GET", "user-info", { query: { accessKey } })));
    await mc.say(`AccessKey: ${accessKey}\nStatus: ${user.userStatus}\nPolicyName: ${user.policyName}`, user);
  }),
  admin(["user list", "user ls"], "", async (remote, _operands, mc) => {
    const { unseal } = await import("@quorumfs/s3-gateway/documents");
    const users = recordOf(await unseal(await remote.admin("GET", "list-users"), sealerOf(remote)));
    for (const user of Object.entries(users).map(([accessKey, fields]) => userOf(accessKey, fields))) {
      await mc.say(`${user.userStatus.padEnd(9)}  ${user.accessKey.padEnd(20)}  ${user.policyName}`, user);
    }
  }),
  admin(
    ["user svcacct add", "accesskey create"],
    "[USER]",
    async (remote, [targetUser], mc) => {
      const made = newKeyPair(systemRandom());
      const [accessKey, secretKey] = [mc.text("access-key") ?? made.accessKey, mc.text("secret-key") ?? made.secretKey];
      const file = mc.text("policy");
      const policy = file === undefined ? undefined : recordOf(await readPolicy(file));
      const account = {
        targetUser,
        accessKey,
        secretKey,
        policy,
        name: mc.text("name"),
        description: mc.text("description"),
      };
      await remote.admin("PUT", "add-service-account", { body: await sealed(remote, account) });
      await mc.say(`Access Key: ${accessKey}\nSecret Key: ${secretKey}\nExpiration: no-expiry`, {
        accessKey,
        secretKey,
      });
    },
    ["access-key", "secret-key", "policy", "name", "description"],
  ),
  admin(["user svcacct info", "accesskey info"], "ACCESS_KEY", async (remote, [accessKey = ""], mc) => {
    const { unseal } = await import("@quorumfs/s3-gateway/documents");
    const answer = await remote.admin("GET", "info-service-account", { query: { accessKey } });
    const { parentUser, accountStatus } = recordOf(await unseal(answer, sealerOf(remote)));
    const lines = `AccessKey: ${accessKey}\nParentUser: ${String(parentUser)}\nStatus: ${String(accountStatus)}`;
    await mc.say(lines, { accessKey, parentUser, accountStatus });
  }),
  admin(["group add"], "GROUP USER...", async (remote, [group, ...members], mc) => {
    await remote.admin("PUT", "update-group-members", { body: Buffer.from(JSON.stringify({ group, members })) });
    await mc.say(`Added members \`${members.join(",")}\` to group \`${group}\` successfully.`, {
      groupName: group,
      members,
    });
  }),
  admin(["policy create", "policy add"], "POLICY FILE", async (remote, [name = "", file = ""], mc) => {
    await remote.admin("PUT", "add-canned-policy", { query: { name }, body: await readPolicy(file) });
    await mc.say(`Created policy \`${name}\` successfully.`, { policy: name });
  }),
  admin(["policy info"], "POLICY", async (remote, [name = ""]) => {
    const info = recordOf(await remote.admin("GET", "info-canned-policy", { query: { name, v: "2" } }));
    await print(`${JSON.stringify(info)}\n`);
  }),
  admin(["policy list", "policy ls"], "", async (remote, _operands, mc) => {
    const policies = Object.keys(recordOf(await remote.admin("GET", "list-canned-policies")));
    for (const policy of policies.sort()) await mc.say(policy, { policy });
  }),
  ...(["attach", "detach"] as const).map((verb) =>
    admin([`policy ${verb}`], "POLICY...", (remote, policies, mc) => associate(remote, verb, policies, mc), [
      "user",
      "group",
    ]),
  ),
  admin(["policy set"], "POLICY user=USER|group=GROUP", async (remote, [policyName = "", holder = ""], mc) => {
    const [, kind, userOrGroup] = /^(user|group)=(.+)$/.exec(holder) ?? [];
    if (userOrGroup === undefined) throw invalidArgument("name the holder as user=USER or group=GROUP");
    const query = { policyName, userOrGroup, isGroup: String(kind === "group") };
    await remote.admin("PUT", "set-user-or-group-policy", { query });
    await mc.say(`Policy \`${policyName}\` is set on ${kind} \`${userOrGroup}\``, { policy: policyName });
  }),
  admin(["prometheus generate"], "[cluster|node]", async ({ alias }, [scope = "cluster"], mc) => {
    if (scope !== "cluster" && scope !== "node") throw invalidArgument("the server has metrics for cluster and node");
    const claims = {
      iss: "prometheus",
      sub: alias.accessKey,
      exp: Math.floor(systemClock().wallMs() / 1000) + tokenSeconds,
    };
    const signed = [{ alg: "HS512", typ: "JWT" }, claims].map((part) =>
      Buffer.from(JSON.stringify(part)).toString("base64url"),
    );
    const signature = createHmac("sha512", alias.secretKey).update(signed.join(".")).digest("base64url");
    const { protocol, host } = new URL(alias.url);
    const job = { bearerToken: [...signed, signature].join("."), metricsPath: `/minio/v2/metrics/${scope}` };
    const lines = [
      `- job_name: minio-job${scope === "node" ? "-node" : ""}`,
      `  bearer_token: ${job.bearerToken}`,
      `  metrics_path: ${job.metricsPath}`,
      `  scheme: ${protocol.slice(0, -1)}`,
      `  static_configs:\n  - targets: ['${host}']`,
    ];
    await mc.say(["scrape_configs:", ...lines].join("\n"), job);
  }),
];

async function associate(remote: Remote, verb: "attach" | "detach", policies: readonly string[], mc: Invocation) {
  const [user, group] = [mc.text("user"), mc.text("group")];
  if ((user === undefined) === (group === undefined)) throw invalidArgument("name either --user or --group");
  const body = await sealed(remote, { policies, user, group });
  await remote.admin("POST", `idp/builtin/policy/${verb}`, { body }).catch((thrown: unknown) => {
    // Scripts run at each start.
    if (adminErrorOf(thrown).code !== "XMinioAdminPolicyChangeAlreadyApplied") throw thrown;
  });
  const [done, to] = verb === "attach" ? ["Attached", "To"] : ["Detached", "From"];
  const holder = user === undefined ? `Group: ${group}` : `User: ${user}`;
  await mc.say(`${done} Policies: [${policies.join(" ")}]\n${to} ${holder}`, { user, group });
}

/** Empty also if the user is new, or the caller may not list them. */
async function accountsOf(remote: Remote, user: string): Promise<string[]> {
  const answer = await remote.admin("GET", "list-service-accounts", { query: { user } }).catch(() => undefined);
  if (!answer) return [];
  const { unseal } = await import("@quorumfs/s3-gateway/documents");
  const { accounts } = recordOf(await unseal(answer, sealerOf(remote)));
  return [accounts].flat().flatMap((account) => (isRecord(account) ? String(account["accessKey"]) : []));
}

function userOf(accessKey: string, fields: unknown) {
  const { status, policyName } = isRecord(fields) ? fields : {};
  return { accessKey, userStatus: String(status), policyName: typeof policyName === "string" ? policyName : "" };
}

/** The gateway's code is loaded only for the calls that have secrets. */
async function sealed(remote: Remote, value: object): Promise<Buffer> {
  const { seal } = await import("@quorumfs/s3-gateway/documents");
  return Buffer.from(await seal(Buffer.from(JSON.stringify(value)), sealerOf(remote), systemRandom()));
}

function sealerOf({ alias }: Remote) {
  return { secretKey: alias.secretKey, sharer: strangerAt(), signal: new AbortController().signal };
}
