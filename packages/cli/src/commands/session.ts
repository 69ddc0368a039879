import { invalidArgument, QuorumError, withWrittenAllow } from "@quorumfs/core";
import { isoTime } from "@quorumfs/platform";
import { freshLoginIn, loginFileInUse } from "../adapters/logins.js";
import { command, group } from "../command.js";
import { operationOptions } from "../context.js";
import { factBlock, noteUnreached } from "../output/access-text.js";

const revoke = command({
  names: ["revoke"],
  operands: "[id]",
  shape: "ID | --role ROLE --person PERSON",
  describe: "End a session with its renewals, or all sessions that a person has of a role",
  details:
    "Works while no SuperNode is up. The person can log in again, unless the provider refuses. To end all sessions of\n" +
    "a user or a role, use key revoke.",
  options: {
    role: { type: "string", describe: "Name of the role", requiresArg: true },
    person: { type: "string", describe: "The person's name in the audit log, or the claim sub", requiresArg: true },
  },
  canBeSilent: true,
  examples: [
    ["$0 session revoke ASIA2F6KQ4ZT7MXW3BHN", "The id is in the audit log, and in whoami"],
    ["$0 session revoke --role sso --person alice@example.com", "After a laptop was lost"],
  ],
  async run({ operands: [session], values: { role, person } }, context) {
    const target =
      session === undefined ? role && person && { role, person } : (role ?? person) === undefined && { session };
    if (!target) throw invalidArgument("name either a session, or both --role and --person");
    await using cluster = await context.connect(context.config, { connectFromCache: true });
    const result = await cluster.access.revokeSessions(target, operationOptions(context));
    const what = session === undefined ? `the sessions of ${person} in role ${role}` : `session ${session}`;
    await context.printer.one({ ...target, revoked: true, ...result }, `${what} revoked`);
    noteUnreached(context.printer, result, cluster.layout.knownNodes());
  },
});

const credentials = command({
  names: ["credentials"],
  operands: "",
  shape: "",
  describe: "Print the current login for the credential_process of AWS tools",
  details:
    "A session that ends soon is renewed first. In ~/.aws/config:\n\n" +
    "[profile quorumfs]\ncredential_process = quorumfs session credentials",
  options: {},
  examples: [["$0 session credentials --context prod", "Always JSON, with the secret"]],
  async run(_input, context) {
    const path = loginFileInUse(context.config, context.environment);
    if (path === undefined) throw denied("you are not logged in to this cluster");
    const { key, session } = await freshLoginIn(path, context);
    if (!key) throw denied("the login has a certificate, which S3 clients cannot use");
    if (session && session.expiresAtMs <= context.clock.wallMs()) throw denied("the session has ended");
    const value = {
      Version: 1,
      AccessKeyId: key.accessKey,
      SecretAccessKey: key.secretKey,
      SessionToken: key.sessionToken,
      Expiration: session && isoTime(session.expiresAtMs),
    };
    await context.printer.one(value, JSON.stringify(value, undefined, 2));
  },
});

function denied(reason: string): QuorumError {
  return new QuorumError({ code: "permission_denied", message: `${reason}; log in with \`quorumfs login\`` });
}

export const session = group({
  name: "session",
  describe: "Revoke sessions, and hand your own to S3 tools",
  commands: [revoke, credentials],
});

export const whoami = command({
  names: ["whoami"],
  operands: "",
  shape: "",
  describe: "Show who you are logged in as, and the most that you may do",
  options: {},
  examples: [["$0 whoami", "The key or role, and for a session the person and its id"]],
  async run(_input, context) {
    const { clusterId, key: stored } = await (await context.cluster()).status(operationOptions(context));
    const key = stored && withWrittenAllow(stored);
    const text = factBlock(key?.name ?? "the cluster does not know you by a key", [
      ["person", key?.session?.person],
      ["session", key?.session?.id],
      ["allowed", key?.allow],
      ["cluster", clusterId],
    ]);
    await context.printer.one({ clusterId, ...key }, text);
  },
});
